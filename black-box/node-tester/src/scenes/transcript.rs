//! [`Transcript`]: the events of a scene, and the links between them from which its story is built.

use std::collections::BTreeMap;

use super::{Event, story::Story};
use crate::{language::Language, rulebook::Citations};

/// Everything that has happened in a scene. An event is identified by its position in the transcript.
#[derive(Default)]
pub(super) struct Transcript {
    events: Vec<(u64, Event)>,
    /// Maps each sentence to the event that it describes.
    subjects: BTreeMap<usize, usize>,
    /// Maps each message to the message that its sender was handling.
    causes: BTreeMap<usize, usize>,
    /// The event to which the script is reacting. New sentences describe this event, and new messages are caused by it.
    pub(super) subject: Option<usize>,
}

impl Transcript {
    /// The events in order, each with its virtual time in nanoseconds.
    pub(super) fn events(&self) -> &[(u64, Event)] {
        &self.events
    }

    pub(super) fn into_events(self) -> Vec<(u64, Event)> {
        self.events
    }

    /// Appends an event and returns its position.
    pub(super) fn record(&mut self, now_ns: u64, event: Event) -> usize {
        self.events.push((now_ns, event));
        self.events.len() - 1
    }

    /// Like [`Self::record`], for a message that may have been caused by an earlier message.
    pub(super) fn record_message(
        &mut self,
        now_ns: u64,
        event: Event,
        cause: Option<usize>,
    ) -> usize {
        let position = self.record(now_ns, event);
        if let Some(cause) = cause {
            self.causes.insert(position, cause);
        }
        position
    }

    /// Appends a sentence of the story, which describes the event at position `subject`, if any.
    pub(super) fn tell(&mut self, now_ns: u64, subject: Option<usize>, sentence: String) {
        let position = self.record(now_ns, Event::Told(sentence));
        if let Some(subject) = subject {
            self.subjects.insert(position, subject);
        }
    }

    pub(super) fn story<'a>(&'a self, citations: &'a Citations, language: Language) -> Story<'a> {
        Story {
            transcript: &self.events,
            subjects: &self.subjects,
            causes: &self.causes,
            citations,
            language,
        }
    }
}
