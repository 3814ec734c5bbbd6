//! `lin-kv`: a key/value store with `read`, `write` and `cas` that must be linearizable.
//!
//! Errors 20 and 22 count as observations of the key, although Maelstrom ignores them. A counterexample is a small set
//! of operations that is not linearizable, even when every write that they could have seen is added.

use std::collections::{BTreeMap, BTreeSet};

use history_checker::{
    Event, EventKind, History, Limits, OpInput, OpOutput, Process, check_linearizability,
};
use kernel::Rng;
use serde_json::{Value, json};

use super::{
    CustomWorkload, Workload, WorkloadKind,
    replies::{Status, integer, show, status},
};
use crate::{
    SECOND_NS,
    history::{Operation, Outcome},
    language::Language,
    message::{code, node_name},
    options::Options,
    translate,
    verdict::{Verdict, Violation},
};

/// A key is replaced after about this many writes. Otherwise writes with unknown outcomes would accumulate and explain
/// any read.
const WRITES_PER_KEY: usize = 50;
/// A counterexample with more operations than this is not minimized, because each attempt needs a linearizability
/// search.
const MINIMIZED_OPERATIONS_MAX: usize = 256;
const SHOWN_OPERATIONS_MAX: usize = 12;

/// The clients of a key/value store.
pub struct LinKv {
    options: Options,
    key_count: u64,
    /// The number of requests after which all keys are replaced.
    period: u64,
    timeout_ns: u64,
}

impl LinKv {
    /// The clients of a run with these options.
    pub fn new(options: &Options) -> Self {
        let groups = options.concurrency.div_ceil(2 * options.node_count);
        let key_count = options.key_count.unwrap_or(groups) as u64;
        let period = 2 * key_count * options.max_writes_per_key.unwrap_or(WRITES_PER_KEY) as u64;
        let timeout_ns = SECOND_NS.max(options.latency_ns.saturating_mul(10));
        Self { options: options.clone(), key_count, period, timeout_ns }
    }
}

impl Workload for LinKv {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let key = number / self.period * self.key_count + rng.below(self.key_count);
        match rng.below(6) {
            0..3 => json!({ "type": "read", "key": key }),
            3 => json!({ "type": "write", "key": key, "value": rng.below(5) }),
            _ => json!({ "type": "cas", "key": key, "from": rng.below(5), "to": rng.below(5) }),
        }
    }

    fn timeout_ns(&self) -> u64 {
        self.timeout_ns
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        check(&self.options, history)
    }
}

/// Checks that the requests `read`, `write` and `cas` of a history are linearizable.
pub fn check(options: &Options, history: &[Operation]) -> Verdict {
    // Group the operations by key. String keys sort first, followed by numeric keys in numeric order.
    let mut keys: BTreeMap<(Option<u64>, String), Vec<Access>> = BTreeMap::new();
    for (index, operation) in history.iter().enumerate() {
        let key = &operation.request["key"];
        let access = Access::new(options.workload, index, operation);
        keys.entry((key.as_u64(), key.to_string())).or_default().extend(access);
    }

    let mut verdict = Verdict::default();
    let language = options.language;
    for ((_, key), accesses) in &keys {
        match search(accesses, Limits::default()) {
            history_checker::Verdict::Linearizable => {}
            history_checker::Verdict::Unknown => {
                verdict.undecided = Some(translate!(
                    language,
                    "Key {key} has too many concurrent requests to try all their orders. Lower `--concurrency`.",
                    "La clé {key} a trop de requêtes concurrentes pour essayer tous leurs ordres. Réduisez \
                     `--concurrency`."
                ));
            }
            history_checker::Verdict::NotLinearizable(found) => {
                let culprit = found.unexplained.process.0 as usize;
                let mut violation = explain(history, accesses, culprit, language);
                let is_stricter = options.workload == WorkloadKind::LinKv
                    && keys.values().all(|accesses| maelstrom_accepts(accesses));
                violation.stricter = is_stricter.then(|| {
                    translate!(
                        language,
                        "Maelstrom does not check errors 20 and 22, or reads that return null.",
                        "Maelstrom ne vérifie ni les erreurs 20 et 22, ni les lectures qui renvoient null."
                    )
                });
                verdict.violation = Some(violation);
                break;
            }
        }
    }
    verdict
}

/// True if this workload treats errors 20 (missing key) and 22 (failed comparison) as valid answers.
pub(super) const fn has_refusals(workload: WorkloadKind) -> bool {
    matches!(
        workload,
        WorkloadKind::LinKv | WorkloadKind::Custom(CustomWorkload { has_refusals: true, .. })
    )
}

/// True if the reply is an error that reports the state of the key: it does not exist, or has another value.
pub fn is_refusal(operation: &Operation) -> bool {
    let Outcome::Error { code, .. } = operation.outcome else { return false };
    matches!(
        (operation.kind(), code),
        ("read" | "cas", code::KEY_DOES_NOT_EXIST) | ("cas", code::PRECONDITION_FAILED)
    )
}

/// What an operation says about the value that the key had.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Observation {
    Absent,
    Is(String),
    IsNot(String),
}

/// An operation that observes or may change its key. Values are JSON texts.
#[derive(Clone, Debug)]
struct Access {
    index: usize,
    start: u64,
    /// `None` if the outcome is unknown.
    end: Option<u64>,
    observed: Option<Observation>,
    written: Option<String>,
}

impl Access {
    fn new(workload: WorkloadKind, index: usize, operation: &Operation) -> Option<Self> {
        let field = |name: &str| operation.request[name].to_string();
        let status = status(workload, operation);

        // Operations that neither observe the key nor may have changed it are irrelevant.
        let (observed, written) = match (operation.kind(), status) {
            (kind, _) if !matches!(kind, "read" | "write" | "cas") => return None,
            (_, Status::Failed) if !is_refusal(operation) => return None,
            (_, Status::Failed) => match operation.outcome {
                Outcome::Error { code: code::KEY_DOES_NOT_EXIST, .. } => {
                    (Some(Observation::Absent), None)
                }
                _ => (Some(Observation::IsNot(field("from"))), None),
            },
            ("write", _) => (None, Some(field("value"))),
            ("cas", _) => (Some(Observation::Is(field("from"))), Some(field("to"))),
            (_, Status::Unknown) => return None,
            (_, Status::Ok(body)) if body["value"].is_null() => (Some(Observation::Absent), None),
            (_, Status::Ok(body)) => {
                let value = integer(&body["value"])
                    .map_or_else(|| show(&body["value"]), |value| value.to_string());
                (Some(Observation::Is(value)), None)
            }
        };
        let end = (status != Status::Unknown).then_some(operation.end.order);
        Some(Self { index, start: operation.start.order, end, observed, written })
    }

    fn input_and_output(&self) -> (OpInput, OpOutput) {
        let bytes = |text: &String| text.as_bytes().to_vec();
        let cas = |from, to| OpInput::CompareAndSet { expected: Some(bytes(from)), new: bytes(to) };
        match (&self.observed, &self.written) {
            (Some(Observation::Is(from)), Some(to)) => (cas(from, to), OpOutput::Written),
            (_, Some(value)) => (OpInput::Write(bytes(value)), OpOutput::Written),
            (Some(Observation::Is(value)), None) => {
                (OpInput::Read, OpOutput::Found(Some(bytes(value))))
            }
            (Some(Observation::IsNot(value)), None) => (cas(value, value), OpOutput::Mismatch),
            (_, None) => (OpInput::Read, OpOutput::Found(None)),
        }
    }

    fn ends_before(&self, moment: u64) -> bool {
        self.end.is_some_and(|end| end < moment)
    }

    /// True if `reader` may have observed this write: the value matches, and the write began before `reader` ended.
    fn may_explain(&self, reader: &Self) -> bool {
        let fits = match (&reader.observed, &self.written) {
            (Some(Observation::Is(value)), Some(written)) => value == written,
            (Some(Observation::IsNot(value)), Some(written)) => value != written,
            _ => false,
        };
        fits && self.index != reader.index && !reader.ends_before(self.start)
    }

    fn remark(&self, language: Language) -> String {
        match (&self.observed, &self.written) {
            (_, Some(value)) if self.end.is_none() => {
                translate!(
                    language,
                    "it may set the key to {value} at any later time",
                    "elle peut donner à la clé la valeur {value} à tout moment par la suite"
                )
            }
            (Some(Observation::Is(from)), Some(to)) => {
                translate!(
                    language,
                    "it changes the key from {from} to {to}",
                    "elle fait passer la clé de {from} à {to}"
                )
            }
            (_, Some(value)) => translate!(
                language,
                "it sets the key to {value}",
                "elle donne à la clé la valeur {value}"
            ),
            (Some(Observation::Is(value)), None) => {
                translate!(language, "it finds {value}", "elle trouve {value}")
            }
            (Some(Observation::IsNot(value)), None) => {
                translate!(
                    language,
                    "it finds something other than {value}",
                    "elle trouve autre chose que {value}"
                )
            }
            (_, None) => translate!(language, "it finds no value", "elle ne trouve aucune valeur"),
        }
    }
}

/// Searches for a linearization of one key's accesses. Each access is a separate process, numbered by its index.
fn search(accesses: &[Access], limits: Limits) -> history_checker::Verdict {
    let mut events = Vec::new();
    for access in accesses {
        let (op, output) = access.input_and_output();
        events.push((access.start, access.index, EventKind::Invoke { key: Vec::new(), op }));
        events.push(match access.end {
            Some(end) => (end, access.index, EventKind::Ok(output)),
            None => (u64::MAX, access.index, EventKind::Info),
        });
    }
    events.sort_by_key(|(order, ..)| *order);

    let mut history = History::default();
    for (_, index, kind) in events {
        let event = Event { time_ns: 0, process: Process(index as u64), kind };
        history
            .push(event)
            .expect("an operation ends after it has begun, with an output that fits its input");
    }
    check_linearizability(&history, limits)
}

fn maelstrom_accepts(accesses: &[Access]) -> bool {
    let is_checked = |access: &&Access| matches!(access.observed, None | Some(Observation::Is(_)));
    let checked: Vec<Access> = accesses.iter().filter(is_checked).cloned().collect();
    search(&checked, Limits::default()) == history_checker::Verdict::Linearizable
}

/// The write that began last among those that were acknowledged before `reader` began.
fn last_write_before<'a>(accesses: &'a [Access], reader: &Access) -> Option<&'a Access> {
    accesses.iter().rfind(|access| access.written.is_some() && access.ends_before(reader.start))
}

/// The writes that `reader` may have observed: their value matches, and was not definitely overwritten before `reader`
/// began.
fn sources<'a>(accesses: &'a [Access], reader: &'a Access) -> impl Iterator<Item = &'a Access> {
    let overwritten_before = last_write_before(accesses, reader).map_or(0, |write| write.start);
    accesses
        .iter()
        .filter(move |write| write.may_explain(reader) && !write.ends_before(overwritten_before))
}

/// The chosen operations, plus the writes that they may have observed ([`sources`]), treated as plain writes. This
/// subset is linearizable if the whole history is.
fn with_sources(accesses: &[Access], chosen: &[&Access]) -> Vec<Access> {
    let mut part: BTreeMap<usize, Access> =
        chosen.iter().map(|access| (access.index, (*access).clone())).collect();
    for source in chosen.iter().flat_map(|reader| sources(accesses, reader)) {
        part.entry(source.index).or_insert_with(|| Access { observed: None, ..source.clone() });
    }
    part.into_values().collect()
}

/// Finds a small set of operations that is not linearizable. `culprit` is the first operation whose reply cannot be
/// explained.
fn minimize(accesses: &[Access], culprit: &Access) -> Option<Vec<Access>> {
    let limits = Limits { steps_max: 200_000, ..Limits::default() };
    let is_broken = |chosen: &[&Access]| {
        matches!(
            search(&with_sources(accesses, chosen), limits),
            history_checker::Verdict::NotLinearizable(_)
        )
    };

    let mut candidates: Vec<&Access> =
        accesses.iter().filter(|access| !culprit.ends_before(access.start)).collect();
    // Operations with an unknown outcome come last. Except for a `cas`, they only matter as writes that others may have
    // observed, and `with_sources` adds those anyway.
    let distance = |access: &&Access| {
        access.end.map_or(u64::MAX, |end| end.abs_diff(culprit.end.unwrap_or(end)))
    };
    candidates.sort_by_key(distance);

    // Double the number of candidates until they are not linearizable.
    let mut lengths =
        (1..=MINIMIZED_OPERATIONS_MAX.ilog2()).map(|power| candidates.len().min(1 << power));
    let length = lengths.find(|length| is_broken(&candidates[..*length]))?;
    candidates.truncate(length);

    // Then remove each candidate that the counterexample does not need.
    for position in (0..length).rev() {
        let removed = candidates.remove(position);
        if !is_broken(&candidates) {
            candidates.insert(position, removed);
        }
    }
    Some(with_sources(accesses, &candidates))
}

fn explain(
    history: &[Operation],
    accesses: &[Access],
    index: usize,
    language: Language,
) -> Violation {
    let culprit = accesses
        .iter()
        .find(|access| access.index == index)
        .expect("the search saw only these accesses");
    let direct = explain_directly(history, accesses, culprit, language);
    let (summary, evidence) = direct.unwrap_or_else(|| {
        let key = &history[index].request["key"];
        let minimal = minimize(accesses, culprit).filter(|part| part.len() <= SHOWN_OPERATIONS_MAX);
        let which = language.choose(if minimal.is_some() {
            ["these requests", "de ces requêtes"]
        } else {
            ["the requests up to these", "des requêtes jusqu'à celles-ci"]
        });
        let shown: BTreeSet<usize> = match minimal {
            Some(part) => part.iter().map(|access| access.index).collect(),
            None => {
                let earlier = accesses.iter().rev().filter(|access| access.start <= culprit.start);
                earlier.take(SHOWN_OPERATIONS_MAX).map(|access| access.index).collect()
            }
        };
        let summary = translate!(
            language,
            "No order of {which} explains their replies about key {key}, given that a request must come before every \
             request that began after it ended. No other write explains the replies either.",
            "Aucun ordre {which} n'explique leurs réponses sur la clé {key}, sachant qu'une requête terminée avant le \
             début d'une autre doit la précéder. Aucune autre écriture ne les explique non plus."
        );
        let shown = accesses.iter().filter(|access| shown.contains(&access.index));
        (summary, shown.map(|access| (access.index, access.remark(language))).collect())
    });

    Violation {
        rule: "not-linearizable",
        guarantee: translate!(
            language,
            "The store must behave like a single copy: each request takes effect at one moment between its start \
             and its reply (linearizability).",
            "La base doit se comporter comme une copie unique : chaque requête prend effet à un instant situé \
             entre son début et sa réponse (linéarisabilité)."
        ),
        summary,
        evidence,
        ..Violation::default()
    }
}

/// Explains an observation that no write can have caused, because the value was overwritten or never written.
fn explain_directly(
    history: &[Operation],
    accesses: &[Access],
    culprit: &Access,
    language: Language,
) -> Option<(String, Vec<(usize, String)>)> {
    if sources(accesses, culprit).next().is_some() {
        return None;
    }

    let operation = &history[culprit.index];
    let key = &operation.request["key"];
    let kind = operation.kind();
    let node = node_name(operation.node);
    let found = match culprit.observed.as_ref()? {
        Observation::Absent => {
            translate!(language, "that the key does not exist", "que la clé n'existe pas")
        }
        Observation::Is(value) => translate!(language, "the value {value}", "la valeur {value}"),
        Observation::IsNot(value) => {
            translate!(language, "that the value is not {value}", "que la valeur n'est pas {value}")
        }
    };
    let older = accesses.iter().rfind(|write| write.may_explain(culprit));
    let remark = |access: &Access| (access.index, access.remark(language));

    // If no write can have produced the value, show a rejected write of that value, if there is one.
    if let (Some(Observation::Is(value)), None) = (&culprit.observed, older) {
        let refused = history[..culprit.index].iter().rposition(|other| {
            let written = other.request.get("value").or_else(|| other.request.get("to"));
            other.request["key"] == *key && written.is_some_and(|written| show(written) == *value)
        });
        let promise = language.choose([
            "this error promises that nothing was written",
            "cette erreur promet que rien n'a été écrit",
        ]);
        let refused = refused.map(|index| (index, promise.to_owned()));
        let summary = translate!(
            language,
            "A {kind} of key {key} at {node} found {found}, but nobody had written that value.",
            "Un {kind} de la clé {key} sur {node} a trouvé {found}, mais personne n'avait écrit cette valeur."
        );
        return Some((summary, refused.into_iter().chain([remark(culprit)]).collect()));
    }

    // Otherwise the observation is stale.
    let newer = last_write_before(accesses, culprit)?;
    let value = newer.written.as_ref()?;
    let writer = node_name(history[newer.index].node);
    let summary = translate!(
        language,
        "{writer} confirmed that key {key} was set to {value}. A {kind} at {node} began after that, and found \
         {found}. No other write in between can explain this result.",
        "{writer} a confirmé que la clé {key} valait {value}. Un {kind} sur {node} a commencé ensuite, et a trouvé \
         {found}. Aucune autre écriture n'a pu causer cela entre-temps."
    );
    Some((summary, older.into_iter().chain([newer, culprit]).map(remark).collect()))
}
