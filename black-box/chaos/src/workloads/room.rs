//! The chat room workload: clients post messages, which the server numbers from 1. A reader at each node must receive
//! every message exactly once and in order, but may lag behind.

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
    recorder::{OperationEvent, events},
    trial::{Step, Stop},
};

const TEXT_PREFIX: &str = "message-";

struct Reader {
    node: usize,
    /// The number of the last message that the reader received.
    after: u64,
    is_reading: bool,
    /// True if at least one of the reader's reads succeeded. Some servers serve reads only at the leader.
    is_served: bool,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Post {
    /// The number that the server assigned to the message.
    number: u64,
    /// The index of the operation.
    index: usize,
}

pub(super) struct Room {
    node_count: usize,
    tag: String,
    /// One reader per node. The last review adds a second reader per node, which starts from the first message.
    readers: Vec<Reader>,
    post_count: u64,
    /// The acknowledged post with the highest number.
    highest: Post,
    /// The value of `highest` when the last review began. The readers must catch up to this post.
    target: Post,
    review_rounds: usize,
}

impl Room {
    pub(super) fn new(node_count: usize, tag: String) -> Self {
        let mut room = Self {
            node_count,
            tag,
            readers: Vec::new(),
            post_count: 0,
            highest: Post::default(),
            target: Post::default(),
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
        let is_any_served = late.clone().any(|reader| self.readers[reader].is_served);
        let is_behind = |reader: &Reader| {
            reader.after < self.target.number && (reader.is_served || !is_any_served)
        };
        late.filter(|reader| is_behind(&self.readers[*reader])).collect()
    }
}

/// The number and the text of each message that a read returned.
fn messages(operation: &Operation) -> impl Iterator<Item = (u64, &str)> {
    let messages =
        operation.result().and_then(|result| result["messages"].as_array()).into_iter().flatten();
    messages.map(|message| {
        (
            message["number"].as_u64().unwrap_or_default(),
            message["text"].as_str().unwrap_or_default(),
        )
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
        let number = posted_number(operation).unwrap_or_default();
        self.highest = self.highest.max(Post { number, index });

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
            // A silent connection may mean that the node is hung. An occasional post tests whether the node responds.
            if self.review_rounds % 10 == 9 {
                requests.push((node, self.post()));
            }
        }
        self.review_rounds += usize::from(!requests.is_empty());
        requests
    }

    fn progress(&self) -> u64 {
        self.readers.iter().map(|reader| reader.after.min(self.target.number)).sum()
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
                "The room contains {text}, which is left over from an earlier cluster. Make the nodes keep their \
                 data in {{folder}}, or add working-folder = \"{{folder}}\"."
            )));
        }

        let texts: BTreeSet<&str> =
            operations.iter().map(|operation| operation.text("text")).collect();
        let has_read_back =
            operations.iter().flat_map(messages).any(|(_, text)| texts.contains(text));
        require_read_back(has_read_back, operations, "read", "text")?;

        check_numbering(operations)?;

        if !is_overdue {
            return Ok(());
        }
        let Some(&reader) = self.behind().first() else { return Ok(()) };
        let last_read =
            operations.iter().rposition(|operation| operation.request["reader"] == reader);
        let missed = self.readers[reader].after + 1;
        let post = operations
            .iter()
            .position(|operation| posted_number(operation) == Some(missed))
            .unwrap_or(self.target.index);
        let evidence = last_read.into_iter().chain([post]).collect();
        violation(
            BrokenRule::LostMessage,
            "An acknowledged message never reached a reader.",
            evidence,
        )
    }
}

/// Checks that every message has one unique number, and that readers received the messages in order.
fn check_numbering(operations: &[Operation]) -> Step {
    let known = highest_numbers(operations);
    let (history, origins) = convert_history(operations, |operation| convert(&known, operation));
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
                "A reader got a message that does not directly follow the previous message it received.",
            ),
            Rule::ReplyFirst => (BrokenRule::Gap, "A message has a number below 1."),
            _ => (
                BrokenRule::LostMessage,
                "A post got a lower number than a message that already existed before the post was sent.",
            ),
        };
        return violation(rule, summary, found.operations.iter().map(|at| origins[*at]).collect());
    }
    Ok(())
}

/// Returns the highest message number seen in any response so far, for each event position in the history.
fn highest_numbers(operations: &[Operation]) -> Vec<u64> {
    let mut highest = 0;
    let mut by_position = Vec::new();
    for OperationEvent { index, is_end, .. } in events(operations, 0..operations.len()) {
        if is_end {
            let operation = &operations[index];
            let numbers = messages(operation).map(|(number, _)| number);
            highest = numbers.chain(posted_number(operation)).fold(highest, u64::max);
        }
        by_position.push(highest);
    }
    by_position
}

/// Converts an operation for the chat checker. Each message of a read becomes a separate page. Each page claims that
/// the room ends at the highest number known when the read began, or at its own message if that is higher. The checker
/// then does not mistake a lagging reader for a violation.
fn convert(known: &[u64], operation: &Operation) -> Vec<(ChatInput, Option<ChatOutput>)> {
    if operation.kind() == "post" {
        let input = ChatInput::PostMessage {
            room: Vec::new(),
            text: operation.text("text").into(),
            reply_to: 0,
        };
        let output = posted_number(operation).map(|number| ChatOutput::Posted { epoch: 0, number });
        return vec![(input, output)];
    }

    let known = known[operation.start_position];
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
