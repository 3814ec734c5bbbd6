//! Describes a step of a run in one sentence.

use crate::{
    disk,
    explain::format_body,
    language::Language,
    report::Report,
    trace::{Event, Party, SentMessage},
    translate,
};

/// The maximum number of message types that a sentence lists.
const LISTED_MAX: usize = 3;

/// What happens in the step with this number.
pub(crate) fn describe_event(report: &Report, number: usize, language: Language) -> String {
    let step = &report.trace.steps[number];
    let messages = &report.trace.messages;
    // The trace records the disk's reply in the same step as the request, but the node did not send that reply.
    let is_of_actor = |sent: &&SentMessage| sent.from != Party::Service(disk::NAME);
    let sent: Vec<&SentMessage> = messages[step.sent.clone()].iter().filter(is_of_actor).collect();
    let list = list_messages(&sent, language);

    match step.event {
        Event::Start(node) => translate!(language, "n{node} starts.", "n{node} démarre."),
        Event::Turn(_, Some(input)) | Event::Service(input) => {
            let from = messages[input].from;
            let to = messages[input].to;
            let text = messages[input].text();
            let gets = translate!(
                language,
                "{to} gets {text} from {from}",
                "{to} reçoit {text} de {from}"
            );
            if sent.is_empty() {
                return format!("{gets}.");
            }
            translate!(language, "{gets}, and sends {list}.", "{gets}, et envoie {list}.")
        }
        Event::Turn(node, None) if sent.is_empty() => {
            translate!(
                language,
                "n{node} runs, and sends nothing.",
                "n{node} s'exécute, sans rien envoyer."
            )
        }
        Event::Turn(node, None) => {
            translate!(language, "n{node} sends {list}.", "n{node} envoie {list}.")
        }
        Event::Crash(node, 0) => translate!(language, "n{node} is down.", "n{node} est en panne."),
        Event::Request(index) => {
            let operation = &report.history[index];
            let client = operation.client + 1;
            let node = operation.node;
            let body = format_body(&operation.request);
            translate!(
                language,
                "c{client} sends {body} to n{node}.",
                "c{client} envoie {body} à n{node}."
            )
        }
        Event::Response(index) => describe_response(report, index, language),
        Event::Story(ref sentence) => sentence.clone(),
        Event::TimeLimit => translate!(
            language,
            "The time limit is reached: all faults end, and no more requests begin.",
            "La limite de temps est atteinte : toutes les pannes cessent, et plus aucune requête ne commence."
        ),
        _ => step.event.describe_fault(language).unwrap_or_default(),
    }
}

fn describe_response(report: &Report, index: usize, language: Language) -> String {
    let operation = &report.history[index];
    let client = operation.client + 1;
    let node = operation.node;
    let outcome = operation.describe_outcome(language);
    let gets =
        translate!(language, "c{client} {outcome} from n{node}", "c{client} {outcome} de n{node}");
    match report.remark(index).unwrap_or_default().trim_end_matches('.') {
        "" => format!("{gets}."),
        remark => translate!(language, "{gets}: {remark}.", "{gets} : {remark}."),
    }
}

/// Summarizes messages by type and receivers, such as "append to n1, n2; write_ok to c3".
fn list_messages(messages: &[&SentMessage], language: Language) -> String {
    let groups: Vec<_> = messages.chunk_by(|one, other| one.kind == other.kind).collect();
    let describe = |group: &&[&SentMessage]| {
        let mut receivers: Vec<String> =
            group.iter().filter(|sent| !sent.is_copy).map(|sent| sent.to.to_string()).collect();
        receivers.dedup();
        let kind = &group[0].kind;
        let count = receivers.len();
        let receivers = receivers.join(", ");
        if count > 4 {
            translate!(language, "{kind} to {count} receivers", "{kind} à {count} destinataires")
        } else {
            translate!(language, "{kind} to {receivers}", "{kind} à {receivers}")
        }
    };
    let listed = groups.iter().take(LISTED_MAX).map(describe).collect::<Vec<_>>();
    let more = if groups.len() > LISTED_MAX {
        language.choose([" and more", ", entre autres"])
    } else {
        ""
    };
    format!("{}{more}", listed.join(language.choose(["; ", " ; "])))
}
