//! A question or an exercise for a whole class. It is not a form, so it neither stores nor shows anybody's progress.

use notation::html::escape;

use super::Slide;
use crate::{Answers, Language, Task, exercises, inserts::inline, questions};

/// The texts of a question or an exercise, in HTML.
pub(super) struct Quiz {
    pub(super) asks: String,
    /// The right choice after its letter, the short answer, or the hint for breaking a cluster.
    pub(super) answer: String,
    pub(super) why: String,
    /// In the order of the session's page.
    pub(super) choices: Vec<LetteredChoice>,
    /// The right forms of a short answer, separated by `|`.
    pub(super) accepts: String,
    /// The wrong answers that must not appear alongside the right answer, separated by `|`.
    pub(super) rivals: String,
}

pub(super) struct LetteredChoice {
    pub(super) letter: char,
    pub(super) text: String,
    pub(super) is_right: bool,
    pub(super) misconception: Option<String>,
}

impl Slide {
    /// What the slide asks, if anything.
    pub(super) fn quiz(&self, language: Language) -> Result<Option<Quiz>, String> {
        let insert = self.inserts().find(|(kind, _)| ["question", "exercise"].contains(kind));
        insert.map(|(kind, name)| Quiz::of(kind, name, language)).transpose()
    }
}

impl Quiz {
    pub(super) fn of(kind: &str, name: &str, language: Language) -> Result<Self, String> {
        let new = |asks, why| Self {
            asks: inline(asks, language),
            answer: String::new(),
            why: inline(why, language),
            choices: Vec::new(),
            accepts: String::new(),
            rivals: String::new(),
        };
        if let Some(question) = questions().iter().find(|question| question.id == name) {
            let quiz = Self {
                rivals: escape(&question.rivals.join("|")),
                ..new(&question.asks, &question.why)
            };
            return quiz.with_answers(name, &question.answers, language);
        }
        let exercise = exercises().iter().find(|exercise| exercise.id == name);
        let exercise = exercise.ok_or_else(|| format!("there is no {kind} {name}"))?;
        let quiz = new(&exercise.asks, &exercise.why);
        match &exercise.task {
            Task::Predict(answers) => quiz.with_answers(name, answers, language),
            Task::Break { hint, .. } => Ok(Self { answer: inline(hint, language), ..quiz }),
        }
    }

    fn with_answers(
        mut self,
        id: &str,
        answers: &Answers,
        language: Language,
    ) -> Result<Self, String> {
        if let Answers::Short(accepts) = answers {
            self.accepts = escape(&accepts.join("|"));
            let own = accepts.get(usize::from(language == Language::French));
            self.answer = escape(own.or_else(|| accepts.first()).ok_or("`accepts` is empty")?);
        }
        let right = answers.right_choice()?;
        for (letter, (index, choice)) in ('A'..).zip(answers.shuffled(id)) {
            let text = inline(&choice.text, language);
            let is_right = index == right;
            if is_right {
                self.answer = format!("{letter} · {text}");
            }
            let misconception = choice.misconception.as_ref().map(|text| inline(text, language));
            self.choices.push(LetteredChoice { letter, text, is_right, misconception });
        }
        Ok(self)
    }
}
