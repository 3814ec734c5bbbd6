//! [`Story`]: chooses the sentences with which a scene is told.
//!
//! A written scene is short, and is told whole. A generated one may have hundreds of events even after shrinking. Its
//! story has the messages that the violation cites and their causes, the power cuts since the first of them with the
//! deletions before these, and the last few events.

use std::collections::{BTreeMap, BTreeSet};

use super::Event;
use crate::{
    SECOND_NS, disk, explain::format_body, language::Language, rulebook::Citations, translate,
};

/// A generated scene with more sentences is shortened.
const SENTENCES_MAX: usize = 24;
/// The sentences at its end that are told although nothing cites them.
const ENDING_SENTENCES: usize = 6;
/// Fewer sentences than this are told instead of being counted.
const GAP_MIN: usize = 3;
/// So many sentences in a row that differ only in their numbers are told by the first and the last one.
const REPETITIONS_MIN: usize = 5;
/// How far the causes of a cited message are followed. Waiting for a flush takes two of these steps.
const CAUSES_MAX: usize = 3;

/// The transcript of a scene, with what its sentences are about.
pub(super) struct Story<'a> {
    pub(super) transcript: &'a [(u64, Event)],
    /// For the position of a sentence, that of the message or the power cut that it tells.
    pub(super) subjects: &'a BTreeMap<usize, usize>,
    pub(super) citations: &'a Citations,
    /// For the position of a message, that of the one which its sender was handling.
    pub(super) causes: &'a BTreeMap<usize, usize>,
    pub(super) language: Language,
}

struct Sentence {
    at_ns: u64,
    text: String,
    /// True if the violation relies on what it tells.
    is_needed: bool,
}

impl Story<'_> {
    /// All sentences that the script has told.
    pub(super) fn whole(&self) -> Vec<String> {
        let text = |(_, event): &(u64, Event)| match event {
            Event::Told(text) => Some(text.clone()),
            _ => None,
        };
        self.transcript.iter().filter_map(text).collect()
    }

    /// The sentences that explain the violation. Each gap says how many it leaves out.
    pub(super) fn shortened(&self) -> Vec<String> {
        let sentences = self.sentences();
        let count = sentences.len();
        // The referee itself cites the wrong message and the one that has caused it.
        let is_long = count > SENTENCES_MAX && self.citations.len() > 2;
        let ending = if is_long { ENDING_SENTENCES } else { SENTENCES_MAX };
        let mut is_told = vec![false; count];
        let mut room = ending;
        for (position, sentence) in sentences.iter().enumerate().rev() {
            let has_room = room > 0 && !is_repetition(&sentences, position);
            room -= usize::from(has_room);
            is_told[position] = sentence.is_needed || has_room;
        }
        let mut story = Vec::new();
        let mut told_ns = 0;
        let pairs: Vec<(Sentence, bool)> = sentences.into_iter().zip(is_told).collect();
        for row in pairs.chunk_by(|one, other| one.1 == other.1) {
            let last_ns = row[row.len() - 1].0.at_ns;
            if row[0].1 || row.len() < GAP_MIN {
                story.extend(row.iter().map(|(sentence, _)| sentence.text.clone()));
            } else {
                story.push(self.describe_gap(row.len(), (last_ns - told_ns) / SECOND_NS));
            }
            told_ns = last_ns;
        }
        story
    }

    fn describe_gap(&self, count: usize, seconds: u64) -> String {
        if seconds == 0 {
            return translate!(
                self.language,
                "({count} events are left out here.)",
                "({count} événements sont omis ici.)"
            );
        }
        translate!(
            self.language,
            "({count} events are left out here, over {seconds} s.)",
            "({count} événements sont omis ici, sur {seconds} s.)"
        )
    }

    fn causes_of_citations(&self) -> BTreeSet<usize> {
        let cause_of = |position: &usize| self.causes.get(position).copied();
        let chain = |cited| std::iter::successors(cause_of(cited), cause_of).take(CAUSES_MAX);
        self.citations.keys().flat_map(chain).collect()
    }

    /// The last `trim` before each power cut that follows this position, with the number of records that it keeps.
    fn deletions_since(&self, first: usize) -> BTreeMap<usize, usize> {
        let mut deletions = BTreeMap::new();
        let mut last = None;
        for (position, (_, event)) in self.transcript.iter().enumerate().skip(first) {
            match event {
                Event::Sent(message) if message.dest == disk::NAME => {
                    last = disk::records_to_keep(message).map(|keep| (position, keep)).or(last);
                }
                Event::PowerCut(_) => deletions.extend(last.take()),
                _ => {}
            }
        }
        deletions
    }

    /// What the script has told, and a sentence for each cited message about which it has said nothing.
    fn sentences(&self) -> Vec<Sentence> {
        let told: BTreeSet<usize> = self.subjects.values().copied().collect();
        let first_cited = self.citations.keys().next().copied().unwrap_or(usize::MAX);
        let causes = self.causes_of_citations();
        let deletions = self.deletions_since(first_cited);
        let is_needed = |subject: &usize| match self.transcript.get(*subject) {
            Some((_, Event::PowerCut(_))) => *subject > first_cited,
            _ => self.citations.contains_key(subject) || causes.contains(subject),
        };
        // The violation's own sentence tells the message that ends the scene.
        let is_told =
            |position: usize| told.contains(&position) || position + 2 >= self.transcript.len();
        let mut sentences = Vec::new();
        for (position, &(at_ns, ref event)) in self.transcript.iter().enumerate() {
            if let Event::Told(text) = event {
                let is_needed = self.subjects.get(&position).is_some_and(is_needed);
                sentences.push(Sentence { at_ns, text: text.clone(), is_needed });
            } else if let Some(keep) = deletions.get(&position) {
                let text = translate!(
                    self.language,
                    "You deleted the older records on your disk, and kept {keep}.",
                    "Vous avez supprimé les anciens enregistrements de votre disque, et en avez gardé {keep}."
                );
                sentences.push(Sentence { at_ns, text, is_needed: true });
            } else if self.citations.contains_key(&position) && !is_told(position) {
                let text = event.describe(self.language);
                sentences.extend(text.map(|text| Sentence { at_ns, text, is_needed: true }));
            }
        }
        sentences
    }
}

/// True if a sentence stands inside a long row of sentences that differ only in their numbers.
fn is_repetition(sentences: &[Sentence], position: usize) -> bool {
    let words = |sentence: &Sentence| sentence.text.replace(|it: char| it.is_ascii_digit(), "");
    let own = words(&sentences[position]);
    let is_alike = |other: &&Sentence| words(other) == own;
    let before = sentences[..position].iter().rev().take(REPETITIONS_MIN).take_while(is_alike);
    let after = sentences[position + 1..].iter().take(REPETITIONS_MIN).take_while(is_alike);
    let before = before.count();
    let after = after.count();
    before > 0 && after > 0 && before + 1 + after >= REPETITIONS_MIN
}

impl Event {
    /// A sentence that quotes its message, if it has one.
    pub(super) fn describe(&self, language: Language) -> Option<String> {
        match self {
            Self::Received(message) => {
                let src = &message.src;
                let text = format_body(&message.body);
                Some(translate!(language, "{src} sent you {text}.", "{src} vous a envoyé {text}."))
            }
            Self::Sent(message) => {
                let dest = &message.dest;
                let text = format_body(&message.body);
                Some(translate!(
                    language,
                    "You sent {text} to {dest}.",
                    "Vous avez envoyé {text} à {dest}."
                ))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::{Event, Language, Story};
    use crate::message::Message;

    fn shorten(events: Vec<Event>, subjects: &[(usize, usize)], cited: &[usize]) -> Vec<String> {
        Story {
            transcript: &events.into_iter().map(|event| (0, event)).collect::<Vec<_>>(),
            subjects: &BTreeMap::from_iter(subjects.iter().copied()),
            citations: &cited.iter().map(|event| (*event, None)).collect(),
            causes: &BTreeMap::new(),
            language: Language::English,
        }
        .shortened()
    }

    fn told(text: &str) -> Event {
        Event::Told(text.to_owned())
    }

    #[test]
    fn a_long_story_keeps_the_cited_messages_and_the_power_cuts_after_them() {
        let put = |task| Event::Received(Message::new("c1", "n0", json!({ "type": task })));
        let mut events =
            vec![put("a"), told("A came."), put("b"), Event::PowerCut(0), told("Cut.")];
        events.extend(('A'..='Z').map(|letter| told(&letter.to_string())));
        let story = shorten(events, &[(1, 0), (4, 3)], &[0, 2, 3]);
        let gap = "(20 events are left out here.)";
        assert_eq!(story, ["A came.", "c1 sent you b.", "Cut.", gap, "U", "V", "W", "X", "Y", "Z"]);
    }

    #[test]
    fn a_row_of_similar_sentences_is_told_by_its_first_and_its_last() {
        let campaigns = (1..=19).map(|term| told(&format!("Term {term}.")));
        let events = [told("Start.")].into_iter().chain(campaigns).chain([told("End.")]).collect();
        let gap = "(17 events are left out here.)";
        assert_eq!(shorten(events, &[], &[]), ["Start.", "Term 1.", gap, "Term 19.", "End."]);
    }
}
