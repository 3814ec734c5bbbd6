//! An HTML page that shows why a history violates a model. It is a single file without external resources.

mod timeline;

use ::history_checker::{
    Consistency, ConsistencyReport, Counterexample, Evidence, ModelResult, OpEnd, OpInput,
    Operation,
};

use clusters::page::BASE_STYLE;
use notation::html::escape;

use super::{describe, history_file::RecordedHistory, report};

const STYLE: &str = include_str!("page.css");

/// The start of every such page, by which it is recognised.
pub(super) const START: &str = "<!doctype html>\n<!-- archipel check -->\n";

/// The maximum number of operations listed from the linearizable prefix.
const OPERATIONS_MAX: usize = 60;

/// Returns the page; `None` if no model is violated.
pub(super) fn draw(recorded: &RecordedHistory, results: &ConsistencyReport) -> Option<String> {
    let broken = Consistency::ALL.into_iter().find_map(|model| match results.result(model) {
        ModelResult::Violated(evidence) => Some(evidence),
        _ => None,
    })?;
    let title = report::verdict(recorded, results);
    Some(draw_evidence(recorded, results, &title, results.counterexample.as_ref(), broken))
}

/// Returns the page with the evidence against a model weaker than linearizability; `None` if that model is not
/// violated.
pub(super) fn draw_for_model(
    recorded: &RecordedHistory,
    results: &ConsistencyReport,
    model: Consistency,
) -> Option<String> {
    let ModelResult::Violated(evidence) = results.result(model) else { return None };
    let title = format!("{} violates the model {}", recorded.name, model.name());
    Some(draw_evidence(recorded, results, &title, None, evidence))
}

fn draw_evidence(
    recorded: &RecordedHistory,
    results: &ConsistencyReport,
    title: &str,
    counterexample: Option<&Counterexample>,
    broken: &Evidence,
) -> String {
    let title = escape(title);
    let mut page = format!(
        "{START}<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <title>{title}</title>\n<style>\n{BASE_STYLE}{STYLE}</style>\n</head>\n<body>\n<main>\n<h1>{title}</h1>\n"
    );
    if let Some(witness) = counterexample {
        page.push_str(&introduction(recorded, witness));
    }
    page.push_str(&timeline::draw(recorded, counterexample, broken));
    page.push_str(&models_table(recorded, results));
    if let Some(witness) = counterexample {
        page.push_str(&prefix_table(recorded, witness));
    }
    page.push_str("</main>\n</body>\n</html>\n");
    page
}

fn introduction(recorded: &RecordedHistory, witness: &Counterexample) -> String {
    let key = escape(&describe::key(&witness.key));
    let stuck = escape(&describe::operation_with_lines(recorded, &witness.unexplained));
    let explanation = if witness.is_longest {
        "The history is linearizable up to this operation's response, but not once the response is included."
    } else {
        "The check could not decide within its limits whether the history before this operation's response is \
         linearizable."
    };
    format!(
        "<p class=\"lead\">For <b>{key}</b>, no valid order includes this operation:</p>\n\
         <p class=\"stuck-line\">{stuck}</p>\n<p>{explanation}</p>\n"
    )
}

/// The order that explains the longest linearizable prefix, with the value of the key after each operation.
fn prefix_table(recorded: &RecordedHistory, witness: &Counterexample) -> String {
    let hidden = witness.prefix.len().saturating_sub(OPERATIONS_MAX);
    let mut rows = String::new();
    let mut state: Option<Vec<u8>> = None;
    for (index, operation) in witness.prefix.iter().enumerate() {
        state = value_after(state, operation);
        if index < hidden {
            continue;
        }
        rows.push_str(&format!(
            "<tr><td>{}</td><td>{}</td><td>{}</td></tr>\n",
            index + 1,
            escape(&describe::operation_with_lines(recorded, operation)),
            escape(&describe::optional(state.as_ref())),
        ));
    }
    let note = match hidden {
        0 => String::new(),
        _ => {
            format!("<p>The first {} are not shown.</p>\n", report::count_noun(hidden, "operation"))
        }
    };
    format!(
        "<h2>The longest linearizable prefix</h2>\n<p>This order of {} explains all responses until then. \
         The numbers match the timeline.</p>\n{note}<div class=\"wide\"><table>\n\
         <thead><tr><th></th><th>Operation</th><th>Value afterwards</th></tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table></div>\n",
        report::count_noun(witness.prefix.len(), "operation"),
    )
}

/// The value of the key after an operation that took effect.
fn value_after(state: Option<Vec<u8>>, operation: &Operation) -> Option<Vec<u8>> {
    let is_mismatch = matches!(operation.end, OpEnd::Ok(_, ::history_checker::OpOutput::Mismatch));
    match &operation.input.op {
        OpInput::Write(value) => Some(value.clone()),
        OpInput::CompareAndSet { expected, new } if !is_mismatch && *expected == state => {
            Some(new.clone())
        }
        OpInput::Delete => None,
        OpInput::Read | OpInput::CompareAndSet { .. } => state,
    }
}

fn models_table(recorded: &RecordedHistory, results: &ConsistencyReport) -> String {
    let mut rows = String::new();
    for model in Consistency::ALL {
        let finding = results.result(model);
        let (name, _) = report::describe_result(recorded, finding);
        rows.push_str(&format!(
            "<tr><td>{}</td><td><span class=\"{name}\">{name}</span></td><td>{}</td></tr>\n",
            model.name(),
            evidence_cell(recorded, finding),
        ));
    }
    format!(
        "<h2>Consistency models</h2>\n<p>{}</p>\n<div class=\"wide\"><table>\n\
         <thead><tr><th>Model</th><th>Result</th><th>Evidence</th></tr></thead>\n\
         <tbody>\n{rows}</tbody>\n</table></div>\n",
        escape(&report::strongest(results)),
    )
}

fn evidence_cell(recorded: &RecordedHistory, finding: &ModelResult) -> String {
    match finding {
        ModelResult::Holds => String::new(),
        ModelResult::Unknown(reason) => escape(&report::describe_reason(recorded, reason)),
        ModelResult::Violated(evidence) => {
            let lines = describe::evidence(recorded, evidence, OPERATIONS_MAX);
            let mut lines: Vec<String> = lines.iter().map(|line| escape(line)).collect();
            if evidence.operations.len() > OPERATIONS_MAX {
                lines.push(format!(
                    "<small>… {} more</small>",
                    evidence.operations.len() - OPERATIONS_MAX
                ));
            }
            if evidence.is_shortest {
                lines.push(String::from(
                    "<small>No smaller set of operations violates the model.</small>",
                ));
            }
            lines.join("<br>")
        }
    }
}

#[cfg(test)]
mod tests {
    use ::history_checker::{
        ConsistencyReport, Event, EventKind, History, Limits, OpInput, OpOutput, Process,
    };

    use super::{RecordedHistory, draw};

    fn recorded(found: Option<&[u8]>) -> RecordedHistory {
        let mut history = History::default();
        let key = b"<k>".to_vec();
        let op = OpInput::Write(b"1".to_vec());
        for (process, kind) in [
            (1, EventKind::Invoke { key: key.clone(), op }),
            (1, EventKind::Ok(OpOutput::Written)),
            (2, EventKind::Invoke { key, op: OpInput::Read }),
            (2, EventKind::Ok(OpOutput::Found(found.map(<[u8]>::to_vec)))),
        ] {
            history.push(Event { time_ns: 0, process: Process(process), kind }).unwrap();
        }
        RecordedHistory { name: "h.jsonl".to_owned(), history, lines: vec![1, 2, 3, 4] }
    }

    fn page(found: Option<&[u8]>) -> Option<String> {
        let recorded = recorded(found);
        draw(&recorded, &ConsistencyReport::check(&recorded.history, Limits::default()))
    }

    #[test]
    fn a_page_needs_no_other_file_and_names_the_operation_that_cannot_be_explained() {
        let page = page(None).unwrap();
        assert!(page.contains("process 2: read &lt;k&gt; found nothing (lines 3 and 4)"), "{page}");
        assert!(page.contains("color-scheme: light dark"));
        for external in ["http://", "https://", "<script", "<link", "<img", "<k>"] {
            assert!(
                !page.replace("http://www.w3.org/2000/svg", "").contains(external),
                "{external}"
            );
        }
    }

    #[test]
    fn there_is_no_page_if_every_model_holds() {
        assert_eq!(page(Some(b"1")), None);
    }
}
