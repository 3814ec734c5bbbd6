//! Runs a scenario of `archipel chaos` as a part of a stage, and explains its verdict to a learner.

use std::time::Duration;

use chaos::{
    BrokenRule, Config, Consistency, Observer, Operation, Options, Outcome, Scenario,
    ScenarioReport, ScenarioVerdict, Violation, node_name,
};
use node_tester::{blame::quote, language::Translated};

use super::{Node, StageRun, Step, broken, crash::Crash};

/// The seed is fixed, so every check sends the same requests, apart from the names of keys and tasks.
const SEED: u64 = 1;
/// The time limit of a scripted scenario, which normally ends after a few seconds.
const TIME_MAX: Duration = Duration::from_secs(120);
/// The duration of the random scenario, which always runs until its time is up.
const RANDOM_TIME: Duration = Duration::from_secs(25);
/// How many of the last requests an undecided trial shows.
const LAST_REQUESTS: usize = 8;

struct LastReport(Option<ScenarioReport>);

impl Observer for LastReport {
    fn on_step(&mut self, _: &Scenario, _: &str) {}

    fn on_report(&mut self, report: ScenarioReport) {
        self.0 = Some(report);
    }
}

impl StageRun<'_> {
    /// Stops the stage's cluster, and runs a scenario on a new cluster. `settings` is the text of a `cluster.toml`
    /// without the list of nodes.
    pub fn trial(&self, nodes: &[Node], scenario: Scenario, settings: &str) -> Step {
        let config = Config::for_cluster(settings, self.prepare(nodes)?)
            .map_err(|error| broken(error.message))?;
        self.state().log_folder = self.folder.join(scenario.name());
        self.say(text!(
            "the check starts afresh, and many clients send requests at once; only the relevant requests are shown",
            "la vérification repart de zéro, avec de nombreux clients à la fois ; voici les requêtes qui comptent"
        ));

        let time = if scenario == Scenario::Random { RANDOM_TIME } else { TIME_MAX };
        let options = Options {
            scenarios: &[scenario],
            seed: SEED,
            time,
            is_time_limit: true,
            folder: &self.folder,
        };
        let mut last = LastReport(None);
        chaos::run(&config, options, &mut last).map_err(broken)?;
        let report = last.0.expect("each scenario has a report");

        match &report.verdict {
            ScenarioVerdict::Passed => Ok(()),
            ScenarioVerdict::Skipped(reason) => Err(broken(reason)),
            ScenarioVerdict::Violated(violation) => {
                self.record_violation(&report, violation);
                Err(self.fail(explain(violation.rule)))
            }
            ScenarioVerdict::Undecided(_) => {
                let last = report.operations.iter().rev().take(LAST_REQUESTS).rev();
                for operation in last {
                    self.record_operation(operation);
                }
                Err(self.undecided(text!(
                    "Too few requests have succeeded to tell whether your program is correct. If this machine is \
                     busy, close some programs and check again. Otherwise, look at the last requests.",
                    "Trop peu de requêtes ont abouti pour savoir si votre programme est correct. Si cette machine est \
                     chargée, fermez quelques programmes et recommencez. Sinon, examinez les dernières requêtes."
                )))
            }
        }
    }

    /// Adds the events that led to a violation to the transcript.
    fn record_violation(&self, report: &ScenarioReport, violation: &Violation) {
        for line in report.story(violation, self.check.language) {
            match line.operation {
                Some(index) => self.record_operation(&report.operations[index]),
                None => self.state().add_at(line.time, line.text, false),
            }
        }

        let mut state = self.state();
        if let Some((node, _)) = violation.crash {
            state.crash = Some(Crash { node, status: None });
            state.members[node].has_listened = !report.faults.is_empty();
        } else {
            state.log_cutoff = report.span(violation).1;
        }
    }

    fn record_operation(&self, operation: &Operation) {
        let Operation { client, node, response, outcome, began, .. } = operation;
        let what = operation.describe_in(self.check.language);
        let mut text = format!("client {client} → {}  {what}", node_name(*node));
        // Quote only what the server sent. Any other text is the tester's own error message, which is not translated.
        if matches!(outcome, Outcome::Done(_))
            || response.starts_with(|first: char| first.is_ascii_digit())
        {
            text += &format!("  [{}]", quote(response.as_bytes()));
        }
        self.state().add_at(*began, text, true);
    }
}

/// Explains a broken rule to a learner. The summaries of `archipel chaos` assume knowledge of its configuration.
fn explain(rule: BrokenRule) -> Translated {
    match rule {
        BrokenRule::Unavailable => text!(
            "All servers are running and the network works, but requests keep failing.",
            "Tous les serveurs tournent et le réseau fonctionne, mais les requêtes continuent d'échouer."
        ),
        BrokenRule::LostWrite => text!(
            "An acknowledged write is lost: after a certain point, no read returns its value.",
            "Une écriture confirmée est perdue : à partir d'un certain moment, aucune lecture ne la retrouve."
        ),
        BrokenRule::StaleRead => text!(
            "A stale read returned an old value, although a client had already written or read a newer value.",
            "Une lecture a renvoyé un état périmé, alors qu'un client avait déjà écrit ou lu un état plus récent."
        ),
        BrokenRule::UnwrittenValue => text!(
            "A read has returned a value that nobody has written to this key.",
            "Une lecture a renvoyé une valeur que personne n'a écrite sous cette clé."
        ),
        BrokenRule::RefusedWrite => text!(
            "A write was refused, and yet a read has returned its value.",
            "Une écriture a été refusée, et pourtant une lecture a renvoyé sa valeur."
        ),
        BrokenRule::Model(Consistency::Eventual) => text!(
            "The writes have stopped, but the servers do not converge on a value that was written.",
            "Les écritures ont cessé, mais les serveurs ne finissent pas par s'accorder sur une valeur écrite."
        ),
        BrokenRule::ChangedResult => text!(
            "One payment was both paid and declined.",
            "Un même paiement a été à la fois accepté et refusé."
        ),
        BrokenRule::LostPayment => text!(
            "The card was charged less than the sum of the payments that the bank has confirmed.",
            "Le montant débité de la carte est inférieur à la somme des paiements confirmés par la banque."
        ),
        BrokenRule::ChargedTwice => text!(
            "The card was charged more than the sum of its payments: a repeated id was charged again.",
            "Le montant débité de la carte dépasse la somme de ses paiements : un id répété a été débité de nouveau."
        ),
        BrokenRule::TwoHolders => text!(
            "A task was delivered again while a worker still held its lease.",
            "Une tâche a été redistribuée alors que son bail courait encore."
        ),
        BrokenRule::NeverPut => text!(
            "A task was delivered that the queue had never accepted.",
            "Une tâche a été distribuée alors que la file ne l'avait jamais acceptée."
        ),
        BrokenRule::DeliveredAfterEnd => text!(
            "A task was delivered after it was completed.",
            "Une tâche a été distribuée alors qu'elle était déjà terminée."
        ),
        BrokenRule::LostTask => text!(
            "A task is lost: it was accepted and never completed, but the queue no longer delivers it.",
            "Une tâche est perdue : elle a été acceptée et jamais terminée, mais la file ne la distribue plus."
        ),
        // A crash gets its own explanation when the stage ends.
        BrokenRule::Crash
        | BrokenRule::NotLinearizable
        | BrokenRule::NeverPosted
        | BrokenRule::TwoNumbers
        | BrokenRule::DuplicateNumber
        | BrokenRule::Gap
        | BrokenRule::LostMessage
        | BrokenRule::Model(_) => text!(
            "The responses contradict each other: no order of these requests explains them all.",
            "Les réponses se contredisent : aucun ordre de ces requêtes ne les explique toutes."
        ),
    }
}
