//! The invariant of the lab `primary-backup`: a read returns only a value that was written, at whichever node.

use std::collections::BTreeMap;

use node_tester::{
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use super::{
    INVENTED,
    model::{Write, write_of},
};
use crate::shared::requests::{Requests, error_code, text};

#[derive(Default)]
pub(super) struct Writes {
    requests: Requests,
    /// How many of the requests for each write were not refused.
    counts: BTreeMap<Write, usize>,
    /// The first reply that has shown each write.
    shown: BTreeMap<Write, usize>,
}

impl Model for Writes {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let is_of_client = !at.names.contains(&message.src);
        if is_of_client {
            self.requests.receive(at, message);
        }
        // In a scene, a `copy` counts as a write too, because the primary that the lab plays has clients of its own.
        if message.kind() == "write" && is_of_client || message.kind() == "copy" && at.is_scene() {
            *self.counts.entry(write_of(&message.body)).or_default() += 1;
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let reply = &message.body;
        let is_write = request.kind() == "write";
        let write = match reply.get("value") {
            Some(value) if !is_write && message.kind() == "read_ok" => {
                (request.text("key"), text(value))
            }
            _ if is_write && error_code(reply).is_some_and(code::is_definite) => {
                write_of(&request.body)
            }
            _ => return Ok(()),
        };
        let count = self.counts.entry(write.clone()).or_default();
        *count -= usize::from(is_write);
        let violation = match self.shown.get(&write) {
            Some(event) if *count == 0 => violation!(
                at,
                INVENTED,
                "That error promises that nothing was written, but a read had returned this value.",
                "Cette erreur promet que rien n'a été écrit, alors qu'une lecture avait renvoyé cette valeur."
            )
            .citing([*event]),
            None if *count == 0 && !is_write => violation!(
                at,
                INVENTED,
                "But no client had written this value to this key, or its write had been refused.",
                "Or aucun client n'avait écrit cette valeur dans cette clé, ou son écriture avait été refusée."
            ),
            _ if is_write => return Ok(()),
            _ => {
                self.shown.entry(write).or_insert(at.event);
                return Ok(());
            }
        };
        Err(request.blame(at, reply, violation))
    }
}
