//! [`Summary`]: the result of `archipel lab test`, for people and as JSON. Its caller escapes the text.

use lab_check::{Outcome, Repetition};
use node_tester::{
    MILLISECOND_NS,
    history::Outcome as RequestOutcome,
    report::{Failure, Report},
    trace::Event,
    verdict::Figure,
};
use serde_json::{Map, Value, json};

use super::run_options::RunOptions;

pub(super) struct Summary<'a> {
    pub(super) outcome: &'a Outcome,
    pub(super) first_seed: u64,
    pub(super) run_options: &'a RunOptions,
}

/// The numbers of requests that got a reply, an error, and neither.
fn count_requests(report: &Report) -> [usize; 3] {
    let mut counts = [0; 3];
    for operation in &report.history {
        counts[match operation.outcome {
            RequestOutcome::Reply(_) => 0,
            RequestOutcome::Error { .. } => 1,
            RequestOutcome::Timeout => 2,
        }] += 1;
    }
    counts
}

fn count_faults(report: &Report) -> usize {
    report.trace.steps.iter().filter(|step| matches!(step.event, Event::FaultStart(_))).count()
}

/// "1 fault", "2 faults".
fn plural(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

fn size(report: &Report) -> String {
    format!(
        "{} and {}",
        plural(report.history.len(), "request"),
        plural(count_faults(report), "fault")
    )
}

fn figure_line(figure: &Figure) -> String {
    let Figure { name, value, unit, targets, .. } = figure;
    let with_unit =
        |value: f64| format!("{} {unit}", (value * 100.0).round() / 100.0).trim_end().to_owned();
    let targets = targets.iter().map(|(challenge, bound)| {
        format!(
            "{challenge}: under {}, {}",
            with_unit(*bound),
            if value < bound { "met" } else { "missed" }
        )
    });
    format!("  {name:<36}{:>10}   {}", with_unit(*value), targets.collect::<Vec<_>>().join("; "))
        .trim_end()
        .to_owned()
}

impl Summary<'_> {
    /// The run that is explained.
    pub(super) fn smallest(&self) -> &Report {
        self.outcome.shrunk.as_ref().unwrap_or(&self.outcome.report)
    }

    fn command(&self, subcommand: &str) -> String {
        self.run_options.command_line(subcommand, &self.smallest().options, self.smallest().seed)
    }

    pub(super) fn to_text(&self) -> String {
        let Outcome { report, runs, .. } = self.outcome;
        let time = if report.options.is_real_time { "real" } else { "virtual" };
        let workload = report.options.workload.name();
        let nodes = plural(report.options.node_count, "node");
        let [replies, errors, timeouts] = count_requests(report);
        let mut lines = vec![format!(
            "{workload} on {nodes} in {time} time, seed {}: {} ({replies} ok, {}, {}), {}",
            report.seed,
            plural(report.history.len(), "request"),
            plural(errors, "error"),
            plural(timeouts, "timeout"),
            plural(count_faults(report), "fault"),
        )];
        lines.extend(report.figures.iter().map(figure_line));
        lines.extend(report.notes.iter().map(|note| format!("Note: {note}")));
        lines.push(String::new());
        match (&report.failure, &report.undecided) {
            (Some(_), _) => lines.extend(self.failure_lines()),
            (None, Some(reason)) => lines.push(format!("Undecided. {reason}")),
            (None, None) if *runs == 1 => lines.push("Valid.".to_owned()),
            (None, None) => {
                lines.push(format!("Valid, with all {runs} seeds from {}.", self.first_seed));
            }
        }
        lines.join("\n")
    }

    fn failure_lines(&self) -> Vec<String> {
        let Outcome { report, repetition, shrunk, .. } = self.outcome;
        let mut lines = vec![format!("Invalid. {}", self.smallest().explain()), String::new()];
        let weight = |report: &Report| report.history.len() + count_faults(report);
        if let Some(shrunk) = shrunk.as_ref().filter(|shrunk| weight(shrunk) < weight(report)) {
            lines.push(format!("The run was shrunk from {} to {}.", size(report), size(shrunk)));
        }
        if let Some(Repetition::Differs([first, second])) = repetition {
            lines.extend([
                "A second run of this seed was different. The program depends on something that the lab does not \
                 control, such as addresses in memory or files. The first difference:"
                    .to_owned(),
                format!("  first run:   {first}"),
                format!("  second run:  {second}"),
            ]);
        }
        if report.options.is_real_time {
            lines.push("A run in real time cannot be repeated exactly. This command uses the same requests and \
                 faults:".into());
            lines.push(format!("  {}", self.command("test")));
        } else {
            lines.extend(["Repeat it:".to_owned(), format!("  {}", self.command("test"))]);
            lines.extend(["Watch it:".to_owned(), format!("  {}", self.command("play"))]);
        }
        lines
    }

    pub(super) fn to_json(&self) -> Value {
        let Outcome { report, runs, .. } = self.outcome;
        let [ok, errors, timeouts] = count_requests(report);
        let figure = |figure: &Figure| {
            let targets: Map<_, _> =
                figure.targets.iter().map(|(name, bound)| ((*name).into(), json!(bound))).collect();
            (figure.key.to_owned(), json!({ "value": figure.value, "targets": targets }))
        };
        json!({
            "valid": (report.failure.is_some() || report.undecided.is_none()).then_some(report.failure.is_none()),
            "workload": report.options.workload.name(),
            "time": if report.options.is_real_time { "real" } else { "virtual" },
            "runs": runs,
            "seed": report.seed,
            "hash": format!("{:016x}", report.hash),
            "requests": { "ok": ok, "errors": errors, "timeouts": timeouts },
            "faults": count_faults(report),
            "figures": report.figures.iter().map(figure).collect::<Map<_, _>>(),
            "notes": report.notes,
            "undecided": report.undecided,
            "failure": self.smallest().failure.as_ref().map(|failure| self.failure_json(failure)),
            "command": self.command("test"),
        })
    }

    fn failure_json(&self, failure: &Failure) -> Value {
        let smallest = self.smallest();
        let mut json = match failure {
            Failure::Violation(violation) => {
                let line = |(ns, text)| json!({ "atMs": ns / MILLISECOND_NS, "text": text });
                json!({
                    "guarantee": violation.guarantee,
                    "summary": violation.summary,
                    "story": smallest.story().into_iter().map(line).collect::<Vec<_>>(),
                    "stricterThanMaelstrom": violation.stricter,
                })
            }
            Failure::Misbehaviour(misbehaviour) => json!({
                "summary": misbehaviour.sentence,
                "node": format!("n{}", misbehaviour.node),
                "lastInput": misbehaviour.last_input,
                "log": misbehaviour.log_end,
            }),
        };
        json["rule"] = failure.rule().into();
        json["requests"] = smallest.history.len().into();
        json["faults"] = count_faults(smallest).into();
        json["repeats"] =
            json!(self.outcome.repetition.as_ref().map(|again| matches!(again, Repetition::Same)));
        if let Some(Repetition::Differs(messages)) = &self.outcome.repetition {
            json["difference"] = json!(messages);
        }
        json
    }
}
