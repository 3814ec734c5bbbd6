//! What clients saw, as the lines below the summary of a violation.

use clusters::{Caption, WorkQueue};
use history_checker::{Counterexample, OpEnd, OpInput, OpOutput, Operation, queue};

use super::{Texts, fill, rules};
use crate::{explanation::Language, timeline::clean_text};

const UNKNOWN: Texts = &["outcome unknown", "issue inconnue"];
const REFUSED: Texts = &["refused", "refusé"];

/// A call and its result: `Client 0 completes t1 with token 1: accepted.`
pub(crate) fn describe_operation(
    client: u64,
    [call, result]: &[Caption; 2],
    language: Language,
) -> String {
    let call = language.choose(call.texts());
    let result = language.choose(result.texts());
    fill(
        &["Client {0} {1}: {2}.", "Le client {0} {1} : {2}."],
        &[&client, &call, &result],
        language,
    )
}

pub(super) fn describe_task(
    rule: queue::Rule,
    task: &str,
    operations: &[(usize, queue::Operation)],
    language: Language,
) -> String {
    let rule = language.choose(*rules::queue_rule(rule));
    let mut text = fill(&["{0} (task {1}):", "{0} (tâche {1}) :"], &[&rule, &task], language);
    for (_, operation) in operations {
        let result = match &operation.end {
            OpEnd::Ok(_, output) => WorkQueue::detail_response(output),
            OpEnd::Failed(_) => Caption::new(*REFUSED, &[]),
            OpEnd::Unknown => Caption::new(*UNKNOWN, &[]),
        };
        let captions = [WorkQueue::detail_call(&operation.input), result];
        text += "\n  ";
        text += &describe_operation(operation.process.0, &captions, language);
    }
    text
}

pub(super) fn describe_counterexample(found: &Counterexample, language: Language) -> String {
    let summary = &[
        "no order explains what clients have seen of {0}:",
        "aucun ordre n'explique ce que les clients ont vu de {0} :",
    ];
    let mut text = fill(summary, &[&readable(&found.key)], language);
    let hidden = found.hidden_count();
    if hidden > 0 {
        text += &fill(
            &["\nafter {0} other requests", "\naprès {0} autres requêtes"],
            &[&hidden],
            language,
        );
    }
    for operation in &found.prefix[hidden..] {
        text += &register_line(operation, language);
    }
    text += language
        .choose(["\nthis request fits nowhere:", "\ncette requête n'a de place nulle part :"]);
    text + &register_line(&found.unexplained, language)
}

fn register_line(operation: &Operation, language: Language) -> String {
    let say = |texts, values: &[&dyn ToString]| fill(texts, values, language);
    let call = match &operation.input.op {
        OpInput::Read => say(&["read", "lecture"], &[]),
        OpInput::Write(value) => say(&["write {0}", "écriture de {0}"], &[&readable(value)]),
        OpInput::CompareAndSet { expected, new } => {
            let nothing = language.choose(["nothing", "absente"]).as_bytes();
            say(
                &["set {0} if {1}", "écriture de {0} si la valeur est {1}"],
                &[&readable(new), &readable(expected.as_deref().unwrap_or(nothing))],
            )
        }
        OpInput::Delete => say(&["delete", "suppression"], &[]),
    };
    let (result, value): (Texts, &[u8]) = match &operation.end {
        OpEnd::Ok(_, OpOutput::Found(Some(value))) => (&["found {0}", "{0}"], value),
        OpEnd::Ok(_, OpOutput::Found(None)) => (&["found nothing", "rien trouvé"], &[]),
        OpEnd::Ok(_, OpOutput::Written) => (&["written", "écrit"], &[]),
        OpEnd::Ok(_, OpOutput::Mismatch) => {
            (&["not done, found something else", "pas fait, la valeur était une autre"], &[])
        }
        OpEnd::Ok(_, OpOutput::Deleted(true)) => (&["deleted", "supprimé"], &[]),
        OpEnd::Ok(_, OpOutput::Deleted(false)) => (&["nothing to delete", "rien à supprimer"], &[]),
        OpEnd::Failed(_) => (REFUSED, &[]),
        OpEnd::Unknown => (UNKNOWN, &[]),
    };
    say(
        &["\n  process {0}: {1}: {2}", "\n  processus {0} : {1} : {2}"],
        &[&operation.process.0, &call, &say(result, &[&readable(value)])],
    )
}

fn readable(value: &[u8]) -> String {
    clean_text(&String::from_utf8_lossy(value))
}
