//! A room: clients post messages, which get the numbers 1, 2, 3 and so on. A reader at each node must get all of them,
//! once and in order, but may get them late.

use std::collections::BTreeSet;

use history_checker::chat::{ChatInput, ChatOutput, Guarantees, Rule, ShownMessage, check_chat};
use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Circumstances, FollowUp, Workload, convert_history, is_of_other_trial, require_read_back,
    violation,
};
use crate::{
    BrokenRule, Operation,
    recorder::events,
    trial::{Step, Stop},
};

const TEXT_PREFIX: &str = "message-";

struct Reader {
    node: usize,
    /// The number of the last message that it has got.
    after: u64,
    is_reading: bool,
    /// True if its node has served it. Some servers let only their leader do that.
    is_served: bool,
}

pub(super) struct Room {
    node_count: usize,
    tag: String,
    /// One for each node, and in the last review a second one, which begins with the first message.
    readers: Vec<Reader>,
    post_count: u64,
    /// The highest number that a post has got, and the index of that operation.
    highest: (u64, usize),
    /// The same when the last review began.
    target: (u64, usize),
    review_rounds: usize,
}

impl Room {
    pub(super) fn new(node_count: usize, tag: String) -> Self {
        let mut room = Self {
            node_count,
            tag,
            readers: Vec::new(),
            post_count: 0,
            highest: (0, 0),
            target: (0, 0),
            review_rounds: 0,
        };
        room.add_readers();
        room
    }

    fn add_readers(&mut self) {
        let readers = (0..self.node_count).map(|node| Reader {
            node,
            after: 0,
            is_reading: false,
            is_served: false,
        });
        self.readers.extend(readers);
    }

    fn read(&mut self, reader: usize) -> Value {
        self.readers[reader].is_reading = true;
        json!({ "type": "read", "after": self.readers[reader].after, "reader": reader })
    }

    fn post(&mut self) -> Value {
        self.post_count += 1;
        let text = format!("{TEXT_PREFIX}{}{}", self.tag, self.post_count);
        json!({ "type": "post", "id": self.post_count, "text": text })
    }

    /// The readers of the last review that do not have all messages yet.
    fn behind(&self) -> Vec<usize> {
        let late = self.node_count..self.readers.len();
        let is_any_served = late.clone().any(|it| self.readers[it].is_served);
        let is_behind = |it: &Reader| it.after < self.target.0 && (it.is_served || !is_any_served);
        late.filter(|reader| is_behind(&self.readers[*reader])).collect()
    }
}

/// The number and the text of each message that a read has got.
fn messages(operation: &Operation) -> impl Iterator<Item = (u64, &str)> {
    let messages =
        operation.result().and_then(|result| result["messages"].as_array()).into_iter().flatten();
    messages.map(|it| {
        (it["number"].as_u64().unwrap_or_default(), it["text"].as_str().unwrap_or_default())
    })
}

fn posted_number(operation: &Operation) -> Option<u64> {
    Some(operation.result()?.get("number")?.as_u64().unwrap_or_default())
}

impl Workload for Room {
    fn requests(&mut self, node: usize, rng: &mut Rng) -> Vec<Value> {
        if rng.ratio(3, 5) {
            return if self.readers[node].is_reading { Vec::new() } else { vec![self.read(node)] };
        }
        vec![self.post()]
    }

    fn probe(&mut self, _: Option<&str>) -> Value {
        self.post()
    }

    fn observe(&mut self, index: usize, operation: &Operation, _: &mut Rng) -> Option<FollowUp> {
        self.highest = self.highest.max((posted_number(operation).unwrap_or_default(), index));
        let reader = &mut self.readers[operation.request["reader"].as_u64()? as usize];
        reader.is_reading = false;
        reader.is_served |= operation.result().is_some();
        reader.after = messages(operation).last().map_or(reader.after, |(number, _)| number);
        None
    }

    fn begin_review(&mut self, _: usize, is_last: bool) {
        if is_last {
            self.target = self.highest;
            self.add_readers();
        }
    }

    fn review(&mut self) -> Vec<(usize, Value)> {
        let mut requests = Vec::new();
        for reader in self.behind() {
            let node = self.readers[reader].node;
            requests.push((node, self.read(reader)));
            // A connection on which nothing is pushed may belong to a node that hangs. A post shows whether it does.
            requests.extend((self.review_rounds % 10 == 9).then(|| (node, self.post())));
        }
        self.review_rounds += usize::from(!requests.is_empty());
        requests
    }

    fn progress(&self) -> u64 {
        self.readers.iter().map(|reader| reader.after.min(self.target.0)).sum()
    }

    fn check(
        &self,
        operations: &[Operation],
        Circumstances { is_overdue, .. }: Circumstances,
    ) -> Step {
        let mut shown = operations.iter().flat_map(messages);
        if let Some((_, text)) =
            shown.find(|(_, text)| is_of_other_trial(text, TEXT_PREFIX, &self.tag))
        {
            return Err(Stop::Misconfigured(format!(
                "The room has {text}, which an earlier cluster has stored. Let the nodes keep their data in \
                 {{folder}}, or add working-folder = \"{{folder}}\"."
            )));
        }
        let texts: BTreeSet<&str> = operations.iter().map(|it| it.text("text")).collect();
        let has_read_back =
            operations.iter().flat_map(messages).any(|(_, text)| texts.contains(text));
        require_read_back(has_read_back, operations, ("read", "text"))?;
        let known = highest_numbers(operations);
        let (history, origins) =
            convert_history(operations, |operation| convert(&known, operation));
        if let Some(found) =
            check_chat(&history, &Guarantees { kept_messages_min: 0, page_messages_max: 1 })
        {
            let (rule, summary) = match found.rule {
                Rule::NeverPosted => (
                    BrokenRule::NeverPosted,
                    "A reader got a message that nobody had posted, or whose post was refused.",
                ),
                Rule::TwoNumbers => (BrokenRule::TwoNumbers, "One message has two numbers."),
                Rule::DuplicateNumber => {
                    (BrokenRule::DuplicateNumber, "Two messages have the same number.")
                }
                Rule::MissingMessage => (
                    BrokenRule::Gap,
                    "A reader got a message other than the one that follows its last.",
                ),
                Rule::ReplyFirst => (BrokenRule::Gap, "A message has a number below 1."),
                _ => (
                    BrokenRule::LostMessage,
                    "A post got a lower number than a message that was known before it began.",
                ),
            };
            return violation(
                rule,
                summary,
                found.operations.iter().map(|at| origins[*at]).collect(),
            );
        }
        let Some(&reader) = self.behind().first().filter(|_| is_overdue) else { return Ok(()) };
        let last_read = operations.iter().rposition(|it| it.request["reader"] == reader);
        let missed = self.readers[reader].after + 1;
        let post = operations
            .iter()
            .position(|it| posted_number(it) == Some(missed))
            .unwrap_or(self.target.1);
        let evidence = last_read.into_iter().chain([post]).collect();
        violation(
            BrokenRule::LostMessage,
            "An acknowledged message has never reached a reader.",
            evidence,
        )
    }
}

/// The highest number that any response has had, at each position of the history.
fn highest_numbers(operations: &[Operation]) -> Vec<u64> {
    let events = events(operations, 0..operations.len()).into_iter();
    let highest = events.scan(0, |highest, (index, is_end)| {
        let numbers = messages(&operations[index])
            .map(|(number, _)| number)
            .chain(posted_number(&operations[index]));
        *highest = numbers.filter(|_| is_end).fold(*highest, u64::max);
        Some(*highest)
    });
    highest.collect()
}

/// Each message of a read becomes a page of its own. Its room is said to end with the latest message that anybody knew
/// by then, because a reader may be behind.
fn convert(known: &[u64], operation: &Operation) -> Vec<(ChatInput, Option<ChatOutput>)> {
    if operation.kind() == "post" {
        let input = ChatInput::PostMessage {
            room: Vec::new(),
            text: operation.text("text").into(),
            reply_to: 0,
        };
        return vec![(
            input,
            posted_number(operation).map(|number| ChatOutput::Posted { epoch: 0, number }),
        )];
    }
    let known = known[operation.positions.0];
    let mut after = operation.request["after"].as_u64().unwrap_or_default();
    let pages = messages(operation).map(|(number, text)| {
        let lines =
            vec![ShownMessage { number, text: text.into(), reply_to: 0, edits: 0, time_ms: 0 }];
        let input =
            ChatInput::Read { room: Vec::new(), after: std::mem::replace(&mut after, number) };
        (input, Some(ChatOutput::Page { epoch: 0, first: 1, last: number.max(known), lines }))
    });
    pages.collect()
}
