//! [`Explanation`]: what happened, in a sentence, with the rule behind it and the function that did it.

use clusters::Caption;
use serde_json::{Map, Value, json};

use crate::client_view::read_values;

/// The language of all texts for readers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Language {
    #[default]
    English,
    French,
}

impl Language {
    /// The language with this tag: French for `fr`, English for all others.
    pub(crate) fn from_tag(tag: &str) -> Self {
        if tag == "fr" { Self::French } else { Self::English }
    }

    /// Chooses the text in this language.
    pub(crate) const fn choose(self, [english, french]: [&str; 2]) -> &str {
        match self {
            Self::English => english,
            Self::French => french,
        }
    }
}

/// How important an event is to a reader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Importance {
    /// It happens all the time, such as a heartbeat.
    #[default]
    Routine,
    /// It is part of what the cluster is doing, such as a vote.
    Notable,
    /// It changes the course of the run, such as a new leader.
    TurningPoint,
}

/// A rule of the protocol, with its source.
#[derive(Debug)]
pub(crate) struct Rule {
    /// `O2` is a row of docs/contract.md, § a section of the Raft paper, and "thesis" Ongaro's dissertation.
    pub(crate) source: &'static str,
    pub(crate) text: [&'static str; 2],
}

/// A sentence with placeholders for names and numbers, such as `{node}`.
#[derive(Debug)]
pub(crate) struct Sentence {
    /// The sentence's name, which figures use to look up a simpler wording (`page/view-texts.js`).
    pub(crate) name: &'static str,
    /// The names of its values, in the order in which [`Explanation::new`] takes them. The page gets all of them, also
    /// those for which the text has no placeholder.
    pub(crate) parameters: &'static [&'static str],
    pub(crate) text: [&'static str; 2],
    pub(crate) importance: Importance,
    pub(crate) rule: Option<&'static Rule>,
    /// The function responsible for the event, such as `core/raft/src/election.rs#on_vote`; empty if no node caused the
    /// event.
    pub(crate) code: &'static str,
}

/// A sentence with the values of its placeholders.
#[derive(Clone, Debug)]
pub(crate) struct Explanation {
    pub(crate) sentence: &'static Sentence,
    values: Vec<String>,
    captions: Vec<Caption>,
}

impl Explanation {
    pub(crate) fn new(sentence: &'static Sentence, values: &[&dyn ToString]) -> Self {
        // The values of simulated clients end with a dot. Remove it, so that it is not mistaken for the end of the
        // sentence.
        let without_dots = |value: &&dyn ToString| {
            value.to_string().replace(".,", ",").trim_end_matches('.').to_owned()
        };
        let values = values.iter().map(without_dots).collect();
        Self { sentence, values, captions: Vec::new() }
    }

    /// Adds captions, which fill the placeholders that follow the values.
    pub(crate) fn with_captions(self, captions: &[&Caption]) -> Self {
        Self { captions: captions.iter().copied().cloned().collect(), ..self }
    }

    /// The values of the placeholders, each after its name.
    fn values(&self, language: Language) -> impl Iterator<Item = (&'static str, &str)> {
        let captions = self.captions.iter().map(move |caption| language.choose(caption.texts()));
        let values = self.values.iter().map(String::as_str).chain(captions);
        self.sentence.parameters.iter().copied().zip(values)
    }

    /// The sentence with its values.
    pub(crate) fn text(&self, language: Language) -> String {
        let mut text = language.choose(self.sentence.text).to_owned();
        for (name, value) in self.values(language) {
            text = text.replace(&format!("{{{name}}}"), value);
        }
        text
    }

    /// The sentence with its rule and its code, for the page.
    pub(crate) fn to_json(&self, language: Language) -> Value {
        let rule = self.sentence.rule;
        let rule =
            rule.map(|rule| json!({ "source": rule.source, "says": language.choose(rule.text) }));
        let values = self.values(language).map(|(name, value)| (name.to_owned(), value.into()));
        json!({
            "says": self.text(language),
            "name": self.sentence.name,
            "template": language.choose(self.sentence.text),
            "values": values.collect::<Map<String, Value>>(),
            "read": self.captions.iter().find_map(read_values),
            "weight": self.sentence.importance as u8,
            "rule": rule,
            "code": self.sentence.code,
        })
    }
}
