//! The rules and figures that all workloads share: every kind of request succeeds sometimes, enough requests succeed,
//! and how many messages and how much time they take.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::Value;

use super::{
    Workload, WorkloadKind, lin_kv,
    replies::{describe_failure, malformation, reply},
};
use crate::{
    MILLISECOND_NS,
    history::{Operation, Outcome},
    message::{Message, code},
    options::{Nemesis, Options, Selection},
    translate,
    verdict::{Figure, Verdict, Violation},
};

/// If this many requests of one type fail and none succeeds, faults or an election no longer excuse the failures.
const CONCLUSIVE_FAILURES: usize = 10;
/// With fewer failures than this, a request type that never succeeds only gets a note, provided that other requests
/// succeed.
const SUSPICIOUS_FAILURES: usize = 3;

/// Wraps a workload, and adds the shared rules and figures to its verdict.
pub(super) struct WithGeneralRules {
    pub(super) workload: Box<dyn Workload>,
    pub(super) options: Options,
}

impl Workload for WithGeneralRules {
    fn setup(&self) -> Option<Value> {
        self.workload.setup()
    }

    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        self.workload.request(number, client, rng)
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        self.workload.follow_up(operation)
    }

    fn may_copy(&self, message: &Message) -> bool {
        self.workload.may_copy(message)
    }

    fn observe(&mut self, node: usize, now_ns: u64, message: &Message) {
        self.workload.observe(node, now_ns, message);
    }

    fn has_final_phase(&self) -> bool {
        self.workload.has_final_phase()
    }

    fn settling_ns(&self) -> u64 {
        self.workload.settling_ns()
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.workload.final_request(client)
    }

    fn timeout_ns(&self) -> u64 {
        self.workload.timeout_ns()
    }

    fn check(&self, history: &[Operation], server_messages: u64) -> Verdict {
        let mut verdict = self.workload.check(history, server_messages);
        let successes: Vec<bool> =
            history.iter().map(|operation| self.is_success(operation)).collect();
        self.check_kinds(history, &successes, &mut verdict);
        verdict.violation =
            verdict.violation.or_else(|| self.check_availability(history, &successes));
        if verdict.violation.is_some() {
            verdict.undecided = None;
        }

        if self.options.rate == 0.0 && self.options.races == 0 {
            verdict.notes.push(translate!(
                self.options.language,
                "With --rate 0, clients send nothing before the time limit, so this run says little about the program.",
                "Avec --rate 0, les clients n'envoient rien avant la limite de temps : cette exécution dit peu de \
                 chose du programme."
            ));
        }
        verdict.notes.extend(self.note_malformed_replies(history));
        verdict.figures.splice(..0, self.figures(history, &successes, server_messages));
        verdict
    }
}

impl WithGeneralRules {
    /// True if the request got a valid answer. In `lin-kv`, that includes the errors for a missing key and a failed
    /// comparison.
    fn is_success(&self, operation: &Operation) -> bool {
        let workload = self.options.workload;
        reply(workload, operation).is_some()
            || (lin_kv::has_refusals(workload) && lin_kv::is_refusal(operation))
    }

    /// Formats a count, such as "2 `read` requests".
    fn count_requests(&self, count: usize, kind: &str) -> String {
        let s = if count == 1 { "" } else { "s" };
        translate!(
            self.options.language,
            "{count} `{kind}` request{s}",
            "{count} requête{s} `{kind}`"
        )
    }

    /// Looks for a request type that never succeeded. Such a violation replaces the workload's own, which is usually
    /// just a consequence.
    fn check_kinds(&self, history: &[Operation], successes: &[bool], verdict: &mut Verdict) {
        let mut kinds: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, operation) in history.iter().enumerate() {
            // A timeout does not count if the node was down or paused.
            if !(operation.is_interrupted && operation.outcome == Outcome::Timeout) {
                kinds.entry(operation.kind()).or_default().push(index);
            }
        }
        kinds.retain(|_, indexes| !indexes.iter().any(|index| successes[*index]));

        let language = self.options.language;
        let has_faults =
            !self.options.nemeses.is_empty() && self.options.faults != Selection::Only(Vec::new());
        for (kind, indexes) in kinds {
            let is_suspicious = indexes.len() >= SUSPICIOUS_FAILURES || !successes.contains(&true);
            let is_ignored = !has_faults
                && indexes.iter().all(|index| history[*index].outcome == Outcome::Timeout);
            let misunderstood = indexes.iter().find(|index| is_misunderstood(&history[**index]));
            let requests = self.count_requests(indexes.len(), kind);
            if misunderstood.is_some()
                || indexes.len() >= CONCLUSIVE_FAILURES
                || (is_suspicious && is_ignored)
            {
                let example = *misunderstood.unwrap_or(&indexes[indexes.len() - 1]);
                verdict.violation =
                    Some(self.never_succeeded(history, successes, example, &requests));
                return;
            }

            let sentence = translate!(
                language,
                "Clients sent only {requests}, without any success. Try a longer run to see whether this is a \
                 coincidence.",
                "Les clients n'ont envoyé que {requests}, sans aucun succès. Une exécution plus longue dira si \
                 c'est un hasard."
            );
            if is_suspicious {
                verdict.undecided.get_or_insert(sentence);
            } else {
                verdict.notes.push(sentence);
            }
        }
    }

    /// The violation for `requests` that all failed. `example` is the index of the operation to show.
    fn never_succeeded(
        &self,
        history: &[Operation],
        successes: &[bool],
        example: usize,
        requests: &str,
    ) -> Violation {
        let language = self.options.language;
        let failure = describe_failure(self.options.workload, &history[example], language);
        let others = if successes.contains(&true) {
            ""
        } else {
            language.choose([
                " No request of any kind has succeeded, at any node.",
                " Aucune requête n'a réussi, quels que soient son type et le nœud.",
            ])
        };
        Violation {
            rule: "never-succeeded",
            guarantee: translate!(
                language,
                "Every kind of request must succeed at least once.",
                "Chaque type de requête doit réussir au moins une fois."
            ),
            summary: translate!(
                language,
                "Clients sent {requests}, without any success. In this example, {failure}.{others}",
                "Les clients ont envoyé {requests}, sans aucun succès. Dans cet exemple, {failure}.{others}"
            ),
            evidence: vec![(example, String::new())],
            ..Violation::default()
        }
    }

    fn check_availability(&self, history: &[Operation], successes: &[bool]) -> Option<Violation> {
        let required = self.options.availability?;
        let failures: Vec<usize> = (0..history.len()).filter(|index| !successes[*index]).collect();
        let success_count = history.len() - failures.len();
        if failures.is_empty() || success_count as f64 / history.len() as f64 >= required {
            return None;
        }

        let language = self.options.language;
        let percent = (required * 1e6).round() / 1e4;
        let demand = if required >= 1.0 {
            translate!(language, "Every request must succeed", "Chaque requête doit réussir")
        } else {
            translate!(
                language,
                "At least {percent}% of the requests must succeed",
                "Au moins {percent} % des requêtes doivent réussir"
            )
        };
        let failed = failures.len();
        let total = history.len();
        let s = if total == 1 { "" } else { "s" };
        Some(Violation {
            rule: "availability",
            guarantee: translate!(
                language,
                "{demand}, even during faults, because `--availability` demands it.",
                "{demand}, même pendant les pannes, car `--availability` l'exige."
            ),
            summary: translate!(
                language,
                "{failed} of {total} request{s} did not succeed.",
                "Requêtes en échec : {failed} sur {total}."
            ),
            evidence: failures.iter().take(3).map(|index| (*index, String::new())).collect(),
            ..Violation::default()
        })
    }

    /// One sentence for each kind of request that got malformed replies.
    fn note_malformed_replies(&self, history: &[Operation]) -> impl Iterator<Item = String> {
        let mut kinds: BTreeMap<&str, (usize, String)> = BTreeMap::new();
        for operation in history {
            if let Some(clause) =
                malformation(self.options.workload, operation, self.options.language)
            {
                let (count, _) = kinds.entry(operation.kind()).or_insert((0, clause));
                *count += 1;
            }
        }
        kinds.into_iter().map(|(kind, (count, clause))| {
            let requests = self.count_requests(count, kind);
            translate!(
                self.options.language,
                "{requests} got a malformed reply, which leaves the outcome unknown. In the first case, {clause}.",
                "Pour {requests}, la réponse est mal formée, et l'issue reste donc inconnue. Dans le premier cas, \
                 {clause}."
            )
        })
    }

    fn figures(
        &self,
        history: &[Operation],
        successes: &[bool],
        server_messages: u64,
    ) -> Vec<Figure> {
        if history.is_empty() {
            return Vec::new();
        }
        let mut figures = vec![Figure {
            name: "messages per operation",
            key: "messagesPerOperation",
            value: server_messages as f64 / history.len() as f64,
            unit: "",
            targets: targets(&self.options, 30.0, 20.0),
        }];

        let answered = history.iter().zip(successes).filter(|(_, is_success)| **is_success);
        let mut latencies_ns: Vec<u64> = answered
            .map(|(operation, _)| operation.end.ns.saturating_sub(operation.start.ns))
            .collect();
        latencies_ns.sort_unstable();
        for (name, key, percent) in [
            ("median request latency", "medianRequestLatencyMs", 50),
            ("99th percentile of request latency", "p99RequestLatencyMs", 99),
            ("maximum request latency", "maximumRequestLatencyMs", 100),
        ] {
            figures.extend(percentile(&latencies_ns, percent).map(|latency_ns| {
                let value = (latency_ns / 1000) as f64 / 1000.0;
                Figure { name, key, value, unit: "ms", targets: Vec::new() }
            }));
        }
        figures
    }
}

/// True if a failed operation got a malformed reply, or was rejected as unsupported or malformed. No fault excuses
/// that.
const fn is_misunderstood(operation: &Operation) -> bool {
    matches!(
        operation.outcome,
        Outcome::Reply(_)
            | Outcome::Error { code: code::NOT_SUPPORTED | code::MALFORMED_REQUEST, .. }
    )
}

/// True if the faults of a run can keep a correct node from answering its own clients.
pub fn may_stop_nodes(options: &Options) -> bool {
    options.nemeses.contains(&Nemesis::PowerCut) || options.nemeses.contains(&Nemesis::Pause)
}

/// The bounds that challenges 3d and 3e of Gossip Glomers set for a figure, if the run's options match these
/// challenges.
pub(super) fn targets(options: &Options, bound_3d: f64, bound_3e: f64) -> Vec<(&'static str, f64)> {
    let is_challenge = options.workload == WorkloadKind::Broadcast
        && options.node_count == 25
        && options.rate == 100.0
        && options.latency_ns == 100 * MILLISECOND_NS
        && options.nemeses.is_empty();
    if is_challenge { vec![("3d", bound_3d), ("3e", bound_3e)] } else { Vec::new() }
}

/// A percentile of sorted values, as Maelstrom computes it.
pub(super) fn percentile(sorted: &[u64], percent: usize) -> Option<u64> {
    sorted.get(sorted.len() * percent / 100).or_else(|| sorted.last()).copied()
}
