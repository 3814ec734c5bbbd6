//! The sentences of a generated scene. Heartbeats and their answers repeat, so the story shows them once. A message to
//! the node is shown when it arrives.

use node_tester::{
    explain::format_body,
    language::Language,
    message::Message,
    scenes::{Play, Stage},
    tell, translate,
};
use serde_json::Value;

use super::World;
use crate::shared::raft::messages::{Append, Entry, LogEnd, Op, Sent};

/// The maximum number of entries of one `append` that a sentence lists.
const ENTRIES_TOLD_MAX: usize = 6;

pub(super) fn tell_beginning(play: &mut Play<'_, '_>) {
    let name = play.stage.name().to_owned();
    let count = play.stage.names().len();
    tell!(
        play,
        "You were {name}, one of {count} nodes.",
        "Vous étiez {name}, l'un de {count} nœuds."
    );
}

pub(super) fn describe_request(op: &Op, language: Language) -> String {
    let client = &op.client;
    let request = format_body(&op.request);
    translate!(
        language,
        "The client {client} sent you {request}.",
        "Le client {client} vous a envoyé {request}."
    )
}

fn tell_reply(play: &mut Play<'_, '_>, client: &str, reply: &Value) {
    let reply = format_body(reply);
    tell!(play, "You answered {client} with {reply}.", "Vous avez répondu à {client} par {reply}.");
}

fn describe_op(op: &Op, language: Language) -> String {
    let request = format_body(&op.request);
    let client = &op.client;
    let msg_id = &op.request["msg_id"];
    translate!(
        language,
        "request {msg_id} of {client}, {request}",
        "la requête {msg_id} de {client}, {request}"
    )
}

/// "an `append` of term 2 with `prev_index` 0, ...", and a line for each entry.
fn describe_append(append: &Append, language: Language) -> String {
    let Append { term, previous: LogEnd { term: previous_term, index: previous }, entries, commit } =
        append;
    let fields = format!("`prev_index` {previous}, `prev_term` {previous_term}, `commit` {commit}");
    let describe_entry = |(index, Entry { term, op }): (usize, &Entry)| {
        let op = op.as_ref().map_or_else(|| "null".to_owned(), |op| describe_op(op, language));
        translate!(
            language,
            "\n    entry {index}, term {term}: {op}",
            "\n    entrée {index}, mandat {term} : {op}"
        )
    };
    let mut lines: Vec<String> = (previous + 1..).zip(entries).map(describe_entry).collect();
    if lines.len() > ENTRIES_TOLD_MAX {
        lines.splice(ENTRIES_TOLD_MAX - 2..lines.len() - 1, ["\n    ...".to_owned()]);
    }
    let lines = lines.concat();
    match entries.len() {
        0 => translate!(
            language,
            "a heartbeat of term {term} ({fields}).",
            "un battement de cœur du mandat {term} ({fields})."
        ),
        1 => translate!(
            language,
            "an entry in term {term} ({fields}):{lines}",
            "une entrée pendant le mandat {term} ({fields}) :{lines}"
        ),
        count => translate!(
            language,
            "{count} entries in term {term} ({fields}):{lines}",
            "{count} entrées pendant le mandat {term} ({fields}) :{lines}"
        ),
    }
}

/// The sentence for the arrival of a peer's message.
pub(crate) fn describe_received(stage: &Stage<'_>, peer: &str, body: &Value) -> String {
    let language = stage.language();
    match Sent::parse(&Message::new(peer, stage.name(), body.clone()), language) {
        Ok(Sent::RequestVote { term, end: LogEnd { term: last_term, index } }) => translate!(
            language,
            "{peer} asked for your vote in term {term} (`last_index` {index}, `last_term` {last_term}).",
            "{peer} a demandé votre voix pour le mandat {term} (`last_index` {index}, `last_term` {last_term})."
        ),
        Ok(Sent::Vote { term, is_granted: true }) => translate!(
            language,
            "The vote of {peer} for you in term {term} arrived.",
            "La voix que {peer} vous accorde pour le mandat {term} est arrivée."
        ),
        Ok(Sent::Vote { term, .. }) => translate!(
            language,
            "{peer} refused to vote for you, and reported term {term}.",
            "{peer} vous a refusé sa voix, avec le mandat {term}."
        ),
        Ok(Sent::Append(append)) => {
            let append = describe_append(&append, language);
            translate!(language, "{peer} sent you {append}", "{peer} vous a envoyé {append}")
        }
        Ok(Sent::Acknowledgement { term, index }) => translate!(
            language,
            "{peer} acknowledged index {index} in term {term}.",
            "{peer} a acquitté l'index {index} dans le mandat {term}."
        ),
        Ok(Sent::Rejection { term, hint }) => translate!(
            language,
            "{peer} rejected an `append`, with the term {term} and the hint {hint}.",
            "{peer} a rejeté un `append`, avec le mandat {term} et l'indication {hint}."
        ),
        Ok(Sent::Forward(op)) => {
            let op = describe_op(&op, language);
            translate!(language, "{peer} forwarded {op}.", "{peer} vous a transmis {op}.")
        }
        _ => format!("{peer}: {}", format_body(body)),
    }
}

impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    /// Returns the sentence, unless it was the last one about its subject.
    pub(super) fn unless_told(
        &mut self,
        subject: (&'static str, usize),
        sentence: String,
    ) -> Option<String> {
        let last = self.told.insert(subject, sentence.clone());
        Some(sentence).filter(|sentence| last.as_ref() != Some(sentence))
    }

    pub(super) fn tell_sent(
        &mut self,
        play: &mut Play<'_, '_>,
        to: usize,
        message: &Message,
        sent: &Sent,
    ) {
        let dest = &message.dest;
        let language = play.language();
        let (subject, sentence) = match sent {
            Sent::RequestVote { term, .. } => (
                ("campaign", 0),
                translate!(
                    language,
                    "You campaigned in term {term}.",
                    "Vous vous êtes présenté au mandat {term}."
                ),
            ),
            Sent::Vote { term, is_granted: true } => (
                ("answer", to),
                translate!(
                    language,
                    "You gave {dest} your vote in term {term}.",
                    "Vous avez donné votre voix à {dest} pour le mandat {term}."
                ),
            ),
            Sent::Vote { term, .. } => (
                ("answer", to),
                translate!(
                    language,
                    "You refused to vote for {dest}, and reported term {term}.",
                    "Vous avez refusé votre voix à {dest}, avec le mandat {term}."
                ),
            ),
            Sent::Append(append) => return self.tell_append(play, append),
            Sent::Acknowledgement { term, index } => (
                ("answer", to),
                translate!(
                    language,
                    "You acknowledged index {index} to {dest} in term {term}.",
                    "Vous avez acquitté l'index {index} auprès de {dest} dans le mandat {term}."
                ),
            ),
            Sent::Rejection { term, .. } => (
                ("answer", to),
                translate!(
                    language,
                    "You rejected an `append` from {dest}, and reported term {term}.",
                    "Vous avez rejeté un `append` de {dest}, avec le mandat {term}."
                ),
            ),
            Sent::Forward(op) => {
                let op = describe_op(op, language);
                let sentence = translate!(
                    language,
                    "You forwarded {op} to {dest}.",
                    "Vous avez transmis à {dest} {op}."
                );
                (("forward", 0), sentence)
            }
            Sent::Reply(body) => return tell_reply(play, dest, body),
            Sent::Request => return play.tell_sent(message),
            Sent::Other => return,
        };
        if let Some(sentence) = self.unless_told(subject, sentence) {
            play.tell(sentence);
        }
    }

    /// Adds to the story that the node leads, and adds each entry of its term when that entry is first sent.
    fn tell_append(&mut self, play: &mut Play<'_, '_>, append: &Append) {
        let term = append.term;
        let language = play.language();
        let sentence = translate!(
            language,
            "You became the leader of term {term}.",
            "Vous êtes devenu le leader du mandat {term}."
        );
        if let Some(sentence) = self.unless_told(("leader", 0), sentence) {
            play.tell(sentence);
        }
        for (place @ LogEnd { index, .. }, op) in append.places() {
            if place.term == term && place > self.last_told_entry {
                self.last_told_entry = place;
                let op = op.map_or_else(|| "null".to_owned(), |op| describe_op(op, language));
                tell!(
                    play,
                    "You sent your new entry {index}: {op}.",
                    "Vous avez envoyé votre entrée {index} : {op}."
                );
            }
        }
    }
}
