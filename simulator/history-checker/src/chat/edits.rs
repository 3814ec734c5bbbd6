//! [`Edits`]: which texts edited messages may show.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use super::{
    Operation,
    operations::{ChatInput, ChatOutput},
    rule::Rule,
};
use crate::operation::OpEnd;

/// An edit, which may or may not have taken effect.
#[derive(Clone, Copy)]
struct Edit<'a> {
    room: &'a [u8],
    /// The number of the edited message.
    number: u64,
    invoked: usize,
    /// The position of the response; nothing if the outcome is unknown.
    answered: Option<usize>,
    /// The index of the operation.
    index: usize,
}

/// All edits of a history, by their text.
#[derive(Default)]
pub(super) struct Edits<'a> {
    by_text: BTreeMap<&'a [u8], Edit<'a>>,
    /// The texts of the acknowledged edits of each message.
    by_message: BTreeMap<(&'a [u8], u64), Vec<Edit<'a>>>,
}

impl<'a> Edits<'a> {
    pub(super) fn of(operations: &'a [Operation]) -> Self {
        let mut edits = Self::default();
        for (index, Operation { input, invoked, end, .. }) in operations.iter().enumerate() {
            let ChatInput::EditMessage { room, number, text, is_author: true } = input else {
                continue;
            };
            let answered = match end {
                OpEnd::Failed(_) | OpEnd::Ok(_, ChatOutput::Refused) => continue,
                OpEnd::Ok(at, _) => Some(*at),
                _ => None,
            };
            let edit = Edit { room, number: *number, invoked: *invoked, answered, index };
            edits.by_text.insert(text, edit);
            if answered.is_some() {
                edits.by_message.entry((room, *number)).or_default().push(edit);
            }
        }
        edits
    }

    /// True if the text was written by an edit.
    pub(super) fn has_text(&self, text: &[u8]) -> bool {
        self.by_text.contains_key(text)
    }

    /// Checks the text of message `number` in a response to the operation `index`, which was invoked at `invoked`.
    pub(super) fn check_text(
        &self,
        room: &'a [u8],
        number: u64,
        text: &[u8],
        invoked: usize,
        index: usize,
    ) -> Option<(Rule, Vec<usize>)> {
        let shown = self.by_text.get(text);
        if let Some(edit) = shown
            && (edit.room, edit.number) != (room, number)
        {
            return Some((Rule::TwoNumbers, vec![edit.index, index]));
        }
        // The original text is older than every edit. The text of an edit is older than the edits that began after that
        // edit.
        let is_older = |edit: &Edit<'_>| match shown {
            None => true,
            Some(shown) => shown.answered.is_some_and(|answered| answered < edit.invoked),
        };
        let edits = self.by_message.get(&(room, number)).into_iter().flatten();
        let mut finished = edits.filter(|edit| edit.answered.is_some_and(|at| at < invoked));
        let newer = finished.find(|edit| is_older(edit))?;
        Some((Rule::OldText, vec![newer.index, index]))
    }
}
