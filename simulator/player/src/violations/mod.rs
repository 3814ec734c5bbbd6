//! Broken guarantees and refusals as sentences for readers. The simulator describes them for developers, in English.

mod operations;
mod rules;

use clusters::Caption;
use engine::{Finding, Violation};
use kernel::{EntryId, Refusal};

use crate::{explanation::Language, timeline::clean_text};
pub(crate) use operations::describe_operation;
use operations::{describe_counterexample, describe_task};

/// A text in English and French, with placeholders for its values: `{0}`, `{1}`, ...
type Texts = &'static [&'static str; 2];

const TWO_LEADERS: Texts = &[
    "nodes {0} and {1} both lead term {2}, but a term has at most one leader",
    "les nœuds {0} et {1} sont tous les deux leaders du mandat {2}, alors qu'un mandat n'en a qu'un au plus",
];
const TOO_FEW_VOTES: Texts = &[
    "node {0} leads term {1}, but only {2} of {3} voters have a vote for it on their disks: that is not a majority",
    "le nœud {0} est leader du mandat {1}, mais seuls {2} électeurs sur {3} ont une voix pour lui sur leur disque : \
     ce n'est pas une majorité",
];
const INCOMPLETE_LEADER: Texts = &[
    "node {0} leads term {1}, but its log lacks entry {2}, which was committed in term {3}",
    "le nœud {0} est leader du mandat {1}, mais il manque à son journal l'entrée {2}, validée pendant le mandat {3}",
];
const TOO_FEW_COPIES: Texts = &[
    "node {0} treats entry {1} as committed, but only {2} of {3} voters have it on their disks: that is not a majority",
    "le nœud {0} considère l'entrée {1} comme validée, mais seuls {2} électeurs sur {3} l'ont sur leur disque : ce \
     n'est pas une majorité",
];
const OTHER_ENTRY_APPLIED: Texts = &[
    "node {0} applies entry {1}, but another node has applied entry {2} at the same index",
    "le nœud {0} applique l'entrée {1}, mais un autre nœud a appliqué l'entrée {2} au même index",
];
const STALE_READ: Texts = &[
    "node {0} answers a read as of entry {1}, but entry {2} was already committed when the client asked: the answer \
     may be outdated",
    "le nœud {0} répond à une lecture dans l'état de l'entrée {1}, mais l'entrée {2} était déjà validée quand le \
     client a posé sa question : la réponse peut être périmée",
];
const LOG_MISMATCH: Texts = &[
    "node {0} writes entry {1} after entry {2}, but in another log that entry follows entry {3}, or has different \
     contents",
    "le nœud {0} écrit l'entrée {1} après l'entrée {2}, mais dans un autre journal, elle suit l'entrée {3}, ou elle \
     est différente",
];
const WRONG_RECOVERY: Texts = &[
    "after a restart, the log of node {0} ends at entry {1} and matches no earlier state of that log; it had been \
     stored up to entry {2}",
    "après son démarrage, le journal du nœud {0} se termine à l'entrée {1} et ne correspond à aucun de ses états \
     antérieurs ; auparavant, il était enregistré jusqu'à l'entrée {2}",
];
const COMMITTED_AFTER_REFUSAL: Texts = &[
    "entry {0} is committed, but its client was told that the request had been refused",
    "l'entrée {0} est validée, mais son client a appris que sa requête avait été refusée",
];
const COMMITTED_TWICE: Texts = &[
    "entry {0} carries out a request a second time",
    "l'entrée {0} exécute une requête une deuxième fois",
];
const REFUSED_AFTER_EXECUTION: Texts = &[
    "a request was carried out, but its client was told that it had been refused",
    "une requête a été exécutée, mais son client a appris qu'elle avait été refusée",
];
const EMPTY_VOTER: Texts = &[
    "node {0} makes node {1} a voter, although that node's log is empty",
    "le nœud {0} donne le droit de vote au nœud {1}, alors que le journal de celui-ci est vide",
];
const TABLES_DIFFER: Texts = &[
    "after entry {1}, node {0} has different data from another node",
    "après l'entrée {1}, le nœud {0} n'a pas stocké la même chose qu'un autre nœud",
];
const FAILED_WRITE_IGNORED: Texts = &[
    "node {0} goes on after a failed write, although nobody knows what is on its disk",
    "le nœud {0} continue après une écriture qui a échoué, alors que personne ne sait ce qu'il y a sur son disque",
];
const CANNOT_START: Texts = &[
    "node {0} cannot start again, because its tables do not match its log: {1}",
    "le nœud {0} ne peut pas redémarrer, car ses tables ne correspondent pas à son journal : {1}",
];
const APPLIER_STOPPED: Texts =
    &["node {0} cannot apply its log: {1}", "le nœud {0} ne peut pas appliquer son journal : {1}"];

fn fill(texts: Texts, values: &[&dyn ToString], language: Language) -> String {
    language.choose(Caption::new(*texts, values).texts()).to_owned()
}

/// Describes what a run has found. The first line is a summary, the others show what clients saw.
pub(crate) fn describe_finding(finding: &Finding, language: Language) -> String {
    match finding {
        Finding::Safety(violation) | Finding::Liveness(violation) => {
            describe_violation(violation, language)
        }
        Finding::Assertion(message) => fill(
            &[
                "an assertion in the code failed: {0}",
                "une assertion du code n'est pas vérifiée : {0}",
            ],
            &[message],
            language,
        ),
        Finding::Simulator(message) => message.clone(),
    }
}

/// The summary in both languages.
pub(crate) fn summarize_finding(finding: &Finding) -> Caption {
    let summary = |language| {
        let text = describe_finding(finding, language);
        text.lines().next().unwrap_or_default().trim_end_matches([' ', ':']).to_owned()
    };
    Caption::new([&summary(Language::English), &summary(Language::French)], &[])
}

fn describe_violation(violation: &Violation, language: Language) -> String {
    let say = |texts, values: &[&dyn ToString]| fill(texts, values, language);
    let entry =
        |id: &EntryId| say(&["{0} of term {1}", "{0} du mandat {1}"], &[&id.index, &id.term]);
    let with_lines = |summary: &str, lines: &str| summary.to_owned() + &clean_text(lines);
    match violation {
        Violation::TwoLeaders(first, second, term) => {
            say(TWO_LEADERS, &[&first.node, &second.node, term])
        }
        Violation::TooFewVotes(leader, term, votes, voters) => {
            say(TOO_FEW_VOTES, &[&leader.node, term, votes, voters])
        }
        Violation::IncompleteLeader(leader, term, id, earlier) => {
            say(INCOMPLETE_LEADER, &[&leader.node, term, &entry(id), earlier])
        }
        Violation::TooFewCopies(node, id, copies, voters) => {
            say(TOO_FEW_COPIES, &[node, &entry(id), copies, voters])
        }
        Violation::OtherEntryApplied(node, id, other) => {
            say(OTHER_ENTRY_APPLIED, &[node, &entry(id), &entry(other)])
        }
        Violation::StaleRead(node, index, commit) => say(STALE_READ, &[node, index, commit]),
        Violation::LogMismatch(node, id, before, other) => {
            say(LOG_MISMATCH, &[node, &entry(id), &entry(before), &entry(other)])
        }
        Violation::WrongRecovery(node, last, durable) => {
            say(WRONG_RECOVERY, &[node, &entry(last), &entry(durable)])
        }
        Violation::CommittedAfterRefusal(id, ..) => say(COMMITTED_AFTER_REFUSAL, &[&entry(id)]),
        Violation::CommittedTwice(id, ..) => say(COMMITTED_TWICE, &[&entry(id)]),
        Violation::RefusedAfterExecution(..) => say(REFUSED_AFTER_EXECUTION, &[]),
        Violation::EmptyVoter(node, voter) => say(EMPTY_VOTER, &[node, voter]),
        Violation::TablesDiffer(node, index) => say(TABLES_DIFFER, &[node, index]),
        Violation::FailedWriteIgnored(node) => say(FAILED_WRITE_IGNORED, &[node]),
        Violation::CannotStart(peer, reason) => say(CANNOT_START, &[&peer.node, reason]),
        Violation::ApplierStopped(node, error) => say(APPLIER_STOPPED, &[node, error]),
        Violation::Stalled(stall, state) => {
            with_lines(language.choose(*rules::stall(*stall)), state)
        }
        Violation::NotLinearizable(found) => describe_counterexample(found, language),
        Violation::Queue(rule, task, lines) => describe_task(*rule, task, lines, language),
        Violation::Chat(rule, lines) if language == Language::French => {
            with_lines(rules::chat_rule_in_french(*rule), lines)
        }
        Violation::ChatDisplay(error, lines) if language == Language::French => {
            with_lines(rules::display_error_in_french(*error), lines)
        }
        Violation::Chat(..) | Violation::ChatDisplay(..) | Violation::Other(_) => {
            clean_text(&violation.to_string())
        }
    }
}

/// Why a node refuses a request.
pub(crate) fn caption_refusal(refusal: &Refusal) -> Caption {
    // `{0}` is the node's own text.
    let texts = match refusal {
        Refusal::NoLeader => &["it knows no leader", "il ne connaît aucun leader"],
        Refusal::LeadershipLost => &["{0}", "le leader a changé avant de l'accepter"],
        Refusal::Busy => &["{0}", "trop de requêtes attendent"],
        Refusal::Transferring => &["{0}", "le leader est en train de céder son rôle"],
        Refusal::DiskFull => &["{0}", "le disque du leader est plein"],
        Refusal::TooLarge { limit } => {
            return Caption::new(
                ["{0}", "elle dépasse la limite de {1} octets"],
                &[refusal, limit],
            );
        }
        Refusal::ChangeInProgress => &["{0}", "un autre changement de composition est en cours"],
        Refusal::NotCaughtUp { .. } => &["{0}", "le nouveau membre n'a pas rattrapé son retard"],
        Refusal::Stopping => &["it is stopping", "il est en train de s'arrêter"],
        Refusal::TooFewVoters => &["{0}", "la majorité des nouveaux électeurs est injoignable"],
        Refusal::TooMuchWork => &["{0}", "elle demande trop de travail"],
        Refusal::TooManySessions => &["{0}", "il y a trop de clés d'idempotence"],
        Refusal::InvalidChange(_) => &["{0}"; 2],
    };
    Caption::new(*texts, &[refusal])
}

#[cfg(test)]
mod tests {
    use engine::Violation;
    use history_checker::{
        Counterexample, KeyedInput, OpEnd, OpInput, OpOutput, Operation, Process,
        queue::{self, Delivery, QueueInput, QueueOutput, TakenTask},
    };
    use kernel::{EntryId, Incarnation, Index, NodeId, PeerId, Term};

    use super::{describe_violation, summarize_finding};
    use crate::explanation::Language;

    #[test]
    fn nodes_and_entries_have_the_names_that_readers_know() {
        let leader = PeerId { node: NodeId(3), incarnation: Incarnation(2) };
        let id = EntryId { index: Index(7), term: Term(2) };
        let found = Violation::IncompleteLeader(leader, Term(4), id, Term(3));
        assert_eq!(
            found.to_string(),
            "3.2 leads term 4 without 7@2, which was committed in term 3"
        );
        assert_eq!(
            describe_violation(&found, Language::English),
            "node 3 leads term 4, but its log lacks entry 7 of term 2, which was committed in term 3"
        );
        assert_eq!(
            summarize_finding(&found.into()).texts()[1],
            "le nœud 3 est leader du mandat 4, mais il manque à son journal l'entrée 7 du mandat 2, validée pendant le \
             mandat 3"
        );
    }

    #[test]
    fn what_clients_saw_is_translated_line_by_line() {
        let operation = |process, op, output| Operation {
            process: Process(process),
            input: KeyedInput { key: b"key0".into(), op },
            invoked: 0,
            end: OpEnd::Ok(1, output),
        };
        let found = Violation::NotLinearizable(Box::new(Counterexample {
            key: b"key0".into(),
            prefix: vec![operation(0, OpInput::Write(b"2.".into()), OpOutput::Written)],
            unexplained: operation(1, OpInput::Read, OpOutput::Found(None)),
            is_longest: true,
        }));
        assert_eq!(
            describe_violation(&found, Language::French),
            "aucun ordre n'explique ce que les clients ont vu de key0 :\n  processus 0 : écriture de 2 : écrit\n\
             cette requête n'a de place nulle part :\n  processus 1 : lecture : rien trouvé"
        );
        assert_eq!(
            summarize_finding(&found.into()).texts()[0],
            "no order explains what clients have seen of key0"
        );
    }

    #[test]
    fn each_task_of_a_take_is_described() {
        let task = |name: &str, token, lease_end_ns| TakenTask {
            delivery: Delivery { task: name.into(), token },
            number: 1,
            priority: 512,
            failures: token - 1,
            lease_end_ns,
        };
        let tasks = vec![task("t1", 3, 71_114_000), task("t2", 1, 72_114_000)];
        let take = queue::Operation {
            process: Process(0),
            input: QueueInput::Take { queues: Vec::new(), count: 10, holder: None },
            invoked: 0,
            end: OpEnd::Ok(1, QueueOutput::Taken { cluster_time_ns: 51_114_000, tasks }),
        };
        let found = Violation::Queue(queue::Rule::TooManyAttempts, "t1".into(), vec![(4, take)]);
        assert_eq!(
            describe_violation(&found, Language::English),
            "a task was delivered more often than allowed (task t1):\n  Client 0 asks for tasks: at 51 ms on the \
             queue's clock, it gets t1 with token 3 and a lease until 71 ms (failed attempts: 2), and t2 with token 1 \
             and a lease until 72 ms (failed attempts: 0)."
        );
    }
}
