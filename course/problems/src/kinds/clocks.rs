//! Sessions 6 and 7: Lamport and vector timestamps in a space-time diagram, and which events are concurrent.

use node_tester::{language::Language, translate};

use super::Variant;
use crate::{
    Answer, Figure, Problem, Question,
    dice::Dice,
    wording::{PEOPLE, joined, letter, list},
};

const NODES: usize = PEOPLE.len();
const EVENTS: usize = 11;
const MESSAGES: usize = 4;
/// The most rows that an arrow goes down. A steeper arrow would touch other events.
const DELAY_MAX: usize = 4;
/// How many events the question about concurrency offers.
const CHOICES: usize = 5;
const ROW_PIXELS: usize = 27;

/// A run whose first question asks for a Lamport timestamp.
#[derive(Debug)]
pub(super) struct LamportClocks(Run);

/// A run whose first question asks for a vector timestamp.
#[derive(Debug)]
pub(super) struct VectorClocks(Run);

#[derive(Debug)]
struct Run {
    /// From the top of the figure to its bottom. An event is identified by its position here.
    events: Vec<Event>,
    /// The event whose timestamp is asked for.
    stamped: usize,
    /// The event that the second question compares with the `candidates`.
    compared: usize,
    candidates: Vec<usize>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Event {
    node: usize,
    /// The event before it on the same node.
    previous: Option<usize>,
    /// If it receives a message: the event that has sent that message.
    send: Option<usize>,
    lamport: usize,
    vector: [usize; NODES],
}

impl Variant for LamportClocks {
    fn draw(dice: &mut Dice) -> Self {
        // Without a target, most timestamps would be 5 or 6.
        let timestamp = dice.roll(4..=8);
        Self(Run::draw(dice, |event| event.lamport == timestamp))
    }

    fn describe(&self, language: Language) -> Problem {
        let Self(run) = self;
        let name = letter(run.stamped);
        let question = Question {
            asks: translate!(
                language,
                "Each node has a Lamport clock that starts at 0, and every event counts. What is the timestamp of \
                 {name}?",
                "Chaque nœud a une horloge de Lamport qui part de 0, et tout événement compte. Quelle est \
                 l'estampille de {name} ?"
            ),
            answer: Answer::Numbers(vec![run.events[run.stamped].lamport]),
            why: run.explain_timestamp(|event| event.lamport.to_string(), language),
        };
        run.problem(question, language)
    }
}

impl Variant for VectorClocks {
    fn draw(dice: &mut Dice) -> Self {
        Self(Run::draw(dice, |event| !event.vector.contains(&0)))
    }

    fn describe(&self, language: Language) -> Problem {
        let Self(run) = self;
        let name = letter(run.stamped);
        let question = Question {
            asks: translate!(
                language,
                "Each node has a vector clock that starts at [0,0,0], and every event counts. What is the timestamp \
                 of {name}, in the order Ada, Ben, Cleo?",
                "Chaque nœud a une horloge vectorielle qui part de [0,0,0], et tout événement compte. Quelle est \
                 l'estampille de {name}, dans l'ordre Ada, Ben, Cleo ?"
            ),
            answer: Answer::Numbers(run.events[run.stamped].vector.into()),
            why: run
                .explain_timestamp(|event| format!("[{}]", joined(event.vector, ",")), language),
        };
        run.problem(question, language)
    }
}

/// Events with their timestamps. `None` if the figure would be hard to read.
fn play(dice: &mut Dice) -> Option<Vec<Event>> {
    let mut events: Vec<Event> = Vec::new();
    for position in 0..EVENTS {
        let node = dice.roll(0..=NODES - 1);
        let can_send = |send: &usize| {
            events[*send].node != node
                && events[*send].send.is_none()
                && events.iter().all(|event| event.send != Some(*send))
                && !passes_close_to_event(&events, *send, node)
        };
        let senders: Vec<usize> =
            (position.saturating_sub(DELAY_MAX)..position).filter(can_send).collect();
        let send =
            if senders.is_empty() || dice.one_in(2) { None } else { Some(dice.pick(&senders)) };
        let previous = events.iter().rposition(|event| event.node == node);
        let [own, received] =
            [previous, send].map(|cause| cause.map(|cause| events[cause]).unwrap_or_default());
        let mut vector = std::array::from_fn(|entry| own.vector[entry].max(received.vector[entry]));
        vector[node] += 1;
        let lamport = own.lamport.max(received.lamport) + 1;
        events.push(Event { node, previous, send, lamport, vector });
    }
    let ends_of_message = |event: &Event| Some([events[event.send?].node, event.node]);
    let messages: Vec<[usize; 2]> = events.iter().filter_map(ends_of_message).collect();
    let takes_part = |node: usize| messages.iter().any(|ends| ends.contains(&node));
    (messages.len() == MESSAGES && (0..NODES).all(takes_part)).then_some(events)
}

/// True if an arrow from `send` to the next event, on `receiver`, would cross the middle lane next to an event.
fn passes_close_to_event(events: &[Event], send: usize, receiver: usize) -> bool {
    let is_close = |row: usize| (2 * row).abs_diff(send + events.len()) < 2;
    events[send].node.abs_diff(receiver) == 2
        && (send..events.len()).any(|row| events[row].node == 1 && is_close(row))
}

impl Run {
    fn draw(dice: &mut Dice, is_worth_asking: impl Fn(&Event) -> bool) -> Self {
        let concurrent_count = dice.roll(1..=3);
        dice.until(|dice| {
            let events = play(dice)?;
            let mut late = dice.shuffled(EVENTS - 4..EVENTS).into_iter();
            let stamped = late.find(|event| is_worth_asking(&events[*event]))?;
            let compared = dice.roll(2..=EVENTS - 3);
            let elsewhere =
                (0..EVENTS).filter(|other| events[*other].node != events[compared].node);
            let candidates = dice.subset(elsewhere, CHOICES);
            let run = Self { events, stamped, compared, candidates };
            let is_instructive =
                run.candidates.len() == CHOICES && run.concurrent().len() == concurrent_count;
            is_instructive.then_some(run)
        })
    }

    fn happens_before(&self, earlier: usize, later: usize) -> bool {
        let [first, second] = [earlier, later].map(|event| self.events[event].vector);
        earlier != later && first.iter().zip(second).all(|(own, other)| *own <= other)
    }

    /// The positions in `candidates` of the events that are concurrent with `compared`.
    fn concurrent(&self) -> Vec<usize> {
        let is_concurrent = |choice: &usize| {
            let other = self.candidates[*choice];
            !self.happens_before(other, self.compared) && !self.happens_before(self.compared, other)
        };
        (0..self.candidates.len()).filter(is_concurrent).collect()
    }

    /// The events on a path between two events, of which the first happens before the second.
    fn path(&self, from: usize, to: usize) -> Vec<usize> {
        if from == to {
            return vec![from];
        }
        let Event { previous, send, .. } = self.events[to];
        let mut causes = previous.into_iter().chain(send);
        let cause = causes.find(|cause| *cause == from || self.happens_before(from, *cause));
        let mut path =
            self.path(from, cause.expect("an event's past is that of its direct causes"));
        path.push(to);
        path
    }

    fn problem(&self, about_timestamp: Question, language: Language) -> Problem {
        let statement = language.choose([
            "Three nodes exchange messages. Time runs downwards, and each letter is an event: a node sends a message \
             along an arrow, receives one, or does something by itself.",
            "Trois nœuds échangent des messages. Le temps s'écoule vers le bas, et chaque lettre est un événement : un \
             nœud envoie un message le long d'une flèche, en reçoit un, ou agit de son côté.",
        ]);
        Problem {
            statement: vec![statement.to_owned()],
            figure: self.figure(language),
            questions: vec![about_timestamp, self.ask_for_concurrent(language)],
        }
    }

    fn figure(&self, language: Language) -> Figure {
        let across_percent = |node: usize| 14 + 36 * node;
        let down = |row: usize| 50 + ROW_PIXELS * row;
        let mut parts = Vec::new();
        let mut lines = Vec::new();
        let mut description = Vec::new();
        for (node, name) in PEOPLE.iter().enumerate() {
            let across = across_percent(node);
            parts.push(format!("lane {across},26 {across},{}", down(EVENTS)));
            parts.push(format!("{name} {across},14 19x26: {name}"));
            let own = (0..EVENTS).filter(|event| self.events[*event].node == node);
            let own = list(own.map(letter), language);
            description.push(translate!(
                language,
                "On the line of {name}: {own}.",
                "Sur la ligne « {name} » : {own}."
            ));
        }
        for (row, event) in self.events.iter().enumerate() {
            let name = letter(row);
            let across = across_percent(event.node);
            parts.push(format!("{name} {across},{} 7x22 round: {name}", down(row)));
            if let Some(send) = event.send.map(letter) {
                lines.push(format!("{send} -> {name}"));
                description.push(translate!(
                    language,
                    "A message goes from {send} to {name}.",
                    "Un message va de {send} à {name}."
                ));
            }
        }
        Figure::Diagram { kind: "boxes", parts, lines, description }
    }

    /// Computes the timestamps of all events that lead to `stamped`.
    fn explain_timestamp(&self, stamp: fn(&Event) -> String, language: Language) -> Vec<String> {
        let explain = |position: usize| {
            let event = &self.events[position];
            let name = letter(position);
            let owner = PEOPLE[event.node];
            let before =
                stamp(&event.previous.map(|previous| self.events[previous]).unwrap_or_default());
            let after = stamp(event);
            let Some(send) = event.send else {
                return translate!(
                    language,
                    "{name}: {owner} counts from {before} to {after}.",
                    "{name} : {owner} passe de {before} à {after}."
                );
            };
            let received = stamp(&self.events[send]);
            let sender = letter(send);
            translate!(
                language,
                "{name}: {owner} takes the maximum of {before} and the {received} from {sender}, and counts on to \
                 {after}.",
                "{name} : {owner} prend le maximum de {before} et du {received} venu de {sender}, puis passe à {after}."
            )
        };
        let past = (0..EVENTS).filter(|event| self.happens_before(*event, self.stamped));
        past.chain([self.stamped]).map(explain).collect()
    }

    fn ask_for_concurrent(&self, language: Language) -> Question {
        let name = letter(self.compared);
        let explain = |other: &usize| {
            let [upper, lower] = [self.compared.min(*other), self.compared.max(*other)];
            let other = letter(*other);
            if !self.happens_before(upper, lower) {
                return translate!(
                    language,
                    "{other} is concurrent with {name}: no path leads from either to the other.",
                    "{other} et {name} sont concurrents : aucun chemin ne mène de l'un à l'autre."
                );
            }
            let path = joined(self.path(upper, lower).into_iter().map(letter), " → ");
            translate!(
                language,
                "{other} is not concurrent with {name}: {path}.",
                "{other} et {name} ne sont pas concurrents : {path}."
            )
        };
        Question {
            asks: translate!(
                language,
                "Which of these events are concurrent with {name}?",
                "Lesquels de ces événements sont concurrents de {name} ?"
            ),
            answer: Answer::Several {
                choices: self.candidates.iter().map(|event| letter(*event).to_string()).collect(),
                right: self.concurrent(),
            },
            why: self.candidates.iter().map(explain).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{CHOICES, EVENTS, LamportClocks, NODES, Run, VectorClocks};
    use crate::sample::Sample;

    fn is_step(run: &Run, from: usize, to: usize) -> bool {
        from < to
            && (run.events[from].node == run.events[to].node || run.events[to].send == Some(from))
    }

    /// Follows the lines and arrows, without any clock.
    fn reaches(run: &Run, from: usize, to: usize) -> bool {
        from == to || (from..=to).any(|next| is_step(run, from, next) && reaches(run, next, to))
    }

    /// The number of events on the longest path that ends with this event.
    fn longest_path(run: &Run, to: usize) -> usize {
        let causes = (0..to).filter(|from| is_step(run, *from, to));
        1 + causes.map(|from| longest_path(run, from)).max().unwrap_or(0)
    }

    fn candidates_where(run: &Run, is_chosen: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..CHOICES).filter(|choice| is_chosen(run.candidates[*choice])).collect()
    }

    fn concurrent(run: &Run) -> Vec<usize> {
        candidates_where(run, |other| {
            !reaches(run, other, run.compared) && !reaches(run, run.compared, other)
        })
    }

    /// How many events of each node satisfy a condition.
    fn counts(run: &Run, is_counted: impl Fn(usize) -> bool) -> Vec<usize> {
        let count = |node: usize| {
            (0..EVENTS)
                .filter(|event| run.events[*event].node == node && is_counted(*event))
                .count()
        };
        (0..NODES).map(count).collect()
    }

    #[test]
    fn lamport_timestamps_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<LamportClocks>::draw();
        sample.assert_agrees_with(|LamportClocks(run)| {
            vec![vec![longest_path(run, run.stamped)], concurrent(run)]
        });
        sample.assert_best_guess_at_most(25);
        sample.assert_rule_fails("a node counts its own events", 0, 70, |LamportClocks(run)| {
            vec![counts(run, |event| event <= run.stamped)[run.events[run.stamped].node]]
        });
        sample.assert_rule_fails(
            "only equal timestamps are concurrent",
            1,
            60,
            |LamportClocks(run)| {
                candidates_where(run, |other| {
                    longest_path(run, other) == longest_path(run, run.compared)
                })
            },
        );
    }

    #[test]
    fn vector_timestamps_match_brute_force_and_cannot_be_guessed() {
        let sample = Sample::<VectorClocks>::draw();
        sample.assert_agrees_with(|VectorClocks(run)| {
            vec![counts(run, |event| reaches(run, event, run.stamped)), concurrent(run)]
        });
        sample.assert_best_guess_at_most(15);
        sample.assert_rule_fails("all that is drawn above counts", 0, 60, |VectorClocks(run)| {
            counts(run, |event| event <= run.stamped)
        });
    }
}
