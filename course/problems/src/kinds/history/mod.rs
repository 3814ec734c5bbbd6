//! Session 5: whether a history is linearizable, and which weaker models it meets. The history checker decides, and
//! `explanation` gives the reasons.
//!
//! Each key has one writer, which writes 1 and then 2. So "older" means "smaller", and the session guarantees leave no
//! room for interpretation.

mod constraints;
mod explanation;
#[cfg(test)]
mod tests;

use history_checker::{
    Consistency, ConsistencyReport, Event, EventKind, History, Limits, ModelResult, OpInput,
    OpOutput, Process,
};
use node_tester::{language::Language, translate};

use super::Variant;
use crate::{Answer, Figure, Problem, Question, dice::Dice, wording::PEOPLE};

const OPERATIONS: usize = 6;
const KEYS: [char; 2] = ['x', 'y'];

/// The models that the question offers, each with its definition.
const MODELS: [(Consistency, [&str; 2]); 5] = [
    (
        Consistency::Linearizable,
        [
            "linearizable: one order of all requests explains the reads, and respects real time",
            "linéarisable : un ordre de toutes les requêtes explique les lectures, et respecte le temps réel",
        ],
    ),
    (
        Consistency::Sequential,
        [
            "sequential: one order of all requests explains the reads, and respects each client's own order",
            "séquentiel : un ordre de toutes les requêtes explique les lectures, et respecte celui de chaque client",
        ],
    ),
    (
        Consistency::Causal,
        [
            "causal: no read misses a write among its causes; a request is caused by its client's earlier requests, \
             by the write that it reads, and by all their causes",
            "causal : aucune lecture ne manque une écriture qui est parmi ses causes ; une requête a pour causes les \
             requêtes antérieures de son client, l'écriture qu'elle lit, et toutes leurs causes",
        ],
    ),
    (
        Consistency::ReadYourWrites,
        [
            "read your writes: no client reads an older value of a key than it has written",
            "lecture de ses écritures : aucun client ne lit, pour une clé, une valeur plus ancienne que celle qu'il a \
             écrite",
        ],
    ),
    (
        Consistency::MonotonicReads,
        [
            "monotonic reads: no client reads an older value of a key than it has read before",
            "lectures monotones : aucun client ne lit, pour une clé, une valeur plus ancienne que celle qu'il a déjà \
             lue",
        ],
    ),
];

/// Two answers, as positions in [`MODELS`].
const LINEARIZABLE: &[usize] = &[0, 1, 2, 3, 4];
const ONLY_SEQUENTIAL: &[usize] = &[1, 2, 3, 4];

/// The answers that a variant aims for.
const TARGETS: [&[usize]; 8] =
    [LINEARIZABLE, LINEARIZABLE, ONLY_SEQUENTIAL, ONLY_SEQUENTIAL, &[2, 3, 4], &[3, 4], &[3], &[4]];

/// What three clients have seen of a store whose replicas lag.
#[derive(Debug)]
pub(super) struct ClientHistory {
    /// In the order in which they begin.
    operations: Vec<Operation>,
}

#[derive(Clone, Copy, Debug)]
struct Operation {
    client: usize,
    key: char,
    is_write: bool,
    /// What it writes, or what it has read.
    value: usize,
    /// The row of the figure in which it begins.
    begin: usize,
    /// The row in which it ends.
    end: usize,
}

/// The letters are not those with which the clients' names begin.
const fn request_name(position: usize) -> char {
    ['P', 'Q', 'R', 'S', 'T', 'U'][position]
}

impl Variant for ClientHistory {
    fn draw(dice: &mut Dice) -> Self {
        let target = dice.pick(&TARGETS);
        // In the classic trap, each read is allowed by itself, but a later read returns the older value.
        let needs_inversion = target == ONLY_SEQUENTIAL && !dice.one_in(3);
        dice.until(|dice| {
            let history = Self::play(dice);
            if needs_inversion && history.misses_finished_write() {
                return None;
            }
            (history.is_instructive() && history.models() == target).then_some(history)
        })
    }

    fn describe(&self, language: Language) -> Problem {
        let statement = language.choose([
            "Three clients use a replicated store in which x and y are 0 at first. Time runs downwards. Each bar is a \
             request, from the moment at which it is sent to its response.",
            "Trois clients utilisent une base répliquée où x et y valent d'abord 0. Le temps s'écoule vers le bas. \
             Chaque barre est une requête, de son envoi à sa réponse.",
        ]);
        let asks = language.choose([
            "Which models does this history satisfy, including those that follow from a stronger one?",
            "Quels modèles cet historique respecte-t-il, y compris ceux qui découlent d'un modèle plus fort ?",
        ]);
        let choices = MODELS.map(|(_, definition)| language.choose(definition).to_owned());
        let question = Question {
            asks: asks.to_owned(),
            answer: Answer::Several { choices: choices.into(), right: self.models() },
            why: explanation::explain(&self.operations, language),
        };
        Problem {
            statement: vec![statement.to_owned()],
            figure: self.figure(language),
            questions: vec![question],
        }
    }
}

impl ClientHistory {
    /// A run in which a read returns any value whose write has begun, as a lagging replica could.
    fn play(dice: &mut Dice) -> Self {
        let writers = KEYS.map(|_| dice.roll(0..=PEOPLE.len() - 1));
        let mut latest_values = [0; KEYS.len()];
        let mut operations: Vec<Operation> = Vec::new();
        // For each client, the position and the key of its open request.
        let mut open = [None; PEOPLE.len()];
        let mut row = 0;
        while row < 2 * OPERATIONS {
            let client = dice.roll(0..=PEOPLE.len() - 1);
            if let Some((position, key)) = open[client].take() {
                let operation: &mut Operation = &mut operations[position];
                operation.end = row;
                if !operation.is_write {
                    operation.value = dice.roll(0..=latest_values[key]);
                }
            } else if operations.len() < OPERATIONS {
                let key: usize = dice.roll(0..=KEYS.len() - 1);
                let is_write = writers[key] == client && latest_values[key] < 2 && !dice.one_in(4);
                latest_values[key] += usize::from(is_write);
                open[client] = Some((operations.len(), key));
                let value = latest_values[key];
                operations.push(Operation {
                    client,
                    key: KEYS[key],
                    is_write,
                    value,
                    begin: row,
                    end: row,
                });
            } else {
                continue;
            }
            row += 1;
        }
        Self { operations }
    }

    /// True if everybody takes part, each read concerns a key that is written, and one overlaps such a write. The order
    /// in which the requests begin must not explain all reads, or there would be nothing to search for.
    fn is_instructive(&self) -> bool {
        let (writes, reads): (Vec<&Operation>, Vec<&Operation>) =
            self.operations.iter().partition(|operation| operation.is_write);
        let overlaps_write = |read: &&Operation| {
            writes.iter().any(|write| {
                write.key == read.key && write.begin < read.end && read.begin < write.end
            })
        };
        let fits_beginnings = |read: &&Operation| {
            writes.iter().filter(|write| write.key == read.key && write.begin < read.begin).count()
                == read.value
        };
        (2..=3).contains(&writes.len())
            && !reads.iter().all(fits_beginnings)
            && (0..PEOPLE.len())
                .all(|client| self.operations.iter().any(|one| one.client == client))
            && reads.iter().all(|read| writes.iter().any(|write| write.key == read.key))
            && reads.iter().any(overlaps_write)
            && reads.iter().any(|read| read.value > 0)
    }

    /// True if a read returns an older value than a write that has ended before the read began.
    fn misses_finished_write(&self) -> bool {
        let mut reads = self.operations.iter().filter(|operation| !operation.is_write);
        reads.any(|read| {
            let mut finished =
                self.operations.iter().filter(|write| write.is_write && write.end < read.begin);
            finished.any(|write| write.key == read.key && write.value > read.value)
        })
    }

    /// For each row of the figure, the position of the operation that begins or ends in it.
    fn rows(&self) -> impl Iterator<Item = (usize, usize)> {
        (0..2 * OPERATIONS).filter_map(|row| {
            let position =
                self.operations.iter().position(|one| one.begin == row || one.end == row)?;
            Some((row, position))
        })
    }

    /// The positions in [`MODELS`] of those that hold, according to the history checker.
    fn models(&self) -> Vec<usize> {
        let mut history = History::default();
        for (row, position) in self.rows() {
            let Operation { client, key, is_write, value, begin, .. } = self.operations[position];
            let bytes = value.to_string().into_bytes();
            let kind = if row == begin {
                let op = if is_write { OpInput::Write(bytes) } else { OpInput::Read };
                EventKind::Invoke { key: key.to_string().into_bytes(), op }
            } else if is_write {
                EventKind::Ok(OpOutput::Written)
            } else {
                EventKind::Ok(OpOutput::Found((value > 0).then_some(bytes)))
            };
            let event = Event { time_ns: row as u64, process: Process(client as u64), kind };
            history.push(event).expect("a client has one request at a time");
        }
        let report = ConsistencyReport::check(&history, Limits::default());
        (0..MODELS.len())
            .filter(|model| *report.result(MODELS[*model].0) == ModelResult::Holds)
            .collect()
    }

    fn figure(&self, language: Language) -> Figure {
        let mut lines = Vec::new();
        let mut description = Vec::new();
        let request = language.choose(["request", "requête"]);
        for (row, position) in self.rows() {
            let Operation { client, key, is_write, value, begin, .. } = self.operations[position];
            let client = PEOPLE[client];
            let name = request_name(position);
            let label = match (row == begin, is_write) {
                (true, true) => translate!(
                    language,
                    "{name}: write {key} = {value}",
                    "{name} : écrire {key} = {value}"
                ),
                (true, false) => translate!(language, "{name}: read {key}", "{name} : lire {key}"),
                (false, true) => translate!(language, "{name}: ok", "{name} : ok"),
                (false, false) => {
                    translate!(language, "{name}: returns {value}", "{name} : renvoie {value}")
                }
            };
            lines.push(format!("{client}: {label}"));
            lines.push(if row == begin {
                format!("{client} begins: {request}")
            } else {
                format!("{client} ends")
            });
            description.push(format!("{client}, {label}."));
        }
        let parts = PEOPLE.map(|name| format!("{name}: {name}")).into();
        Figure::Diagram { kind: "sequence", parts, lines, description }
    }
}
