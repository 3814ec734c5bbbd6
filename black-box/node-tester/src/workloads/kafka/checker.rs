//! The checker of `kafka`. It first collects the offset of each message from all replies, and then checks each poll
//! against these offsets.
//!
//! A node may report a stale committed offset, which only makes a consumer repeat messages. It must not report an
//! offset that is too high.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{entries, fields, last_offsets};
use crate::{
    history::Operation,
    language::Language,
    verdict::{Verdict, Violation},
    workloads::{
        WorkloadKind,
        replies::{Status, counted, describe_failure, integer, reply, show, status},
    },
};

type Check = Result<(), Box<Violation>>;

/// What is known about one key. Operations are named by their index in the history.
#[derive(Default)]
struct Log {
    /// The `send` operation of each message, keyed by the message's value.
    sends: BTreeMap<i64, Send>,
    /// Maps each offset to its message, and to the first operation that reported the message there.
    offsets: BTreeMap<i64, (i64, usize)>,
    /// The index and the offset of each client's last acknowledged send.
    last_sends: BTreeMap<usize, (usize, i64)>,
    /// Each client's last poll of this key in the final phase.
    last_polls: BTreeMap<usize, usize>,
}

struct Send {
    index: usize,
    /// The message's offset, and the first operation that reported this offset.
    place: Option<(i64, usize)>,
    is_polled: bool,
}

struct Checker<'a> {
    history: &'a [Operation],
    /// The well-formed reply of each operation, or `null`.
    replies: Vec<&'a Value>,
    logs: BTreeMap<&'a str, Log>,
    /// The first polled message that no client has sent. It is reported after the violations that Maelstrom also
    /// detects.
    invented: Option<Violation>,
    notes: Vec<String>,
}

pub(super) fn check(history: &[Operation]) -> Verdict {
    let replies = history
        .iter()
        .map(|operation| reply(WorkloadKind::Kafka, operation).unwrap_or(&Value::Null));
    let mut checker = Checker {
        history,
        replies: replies.collect(),
        logs: BTreeMap::new(),
        invented: None,
        notes: Vec::new(),
    };
    let violation = checker.check_all().err().map(|violation| *violation);
    Verdict { violation, notes: checker.notes, ..Verdict::default() }
}

fn violation(
    rule: &'static str,
    guarantee: &str,
    summary: String,
    evidence: Vec<(usize, String)>,
) -> Box<Violation> {
    Box::new(Violation {
        rule,
        guarantee: guarantee.to_owned(),
        summary,
        evidence,
        ..Violation::default()
    })
}

impl<'a> Checker<'a> {
    fn check_all(&mut self) -> Check {
        self.record_sends()?;
        for index in 0..self.history.len() {
            self.record_poll(index)?;
        }
        for (index, body) in self.replies.iter().enumerate() {
            fields(&body["msgs"]).try_for_each(|(key, list)| self.check_order(index, key, list))?;
        }
        self.check_all_are_polled()?;
        if let Some(invented) = self.invented.take() {
            return Err(Box::new(invented));
        }
        self.check_committed_offsets()
    }

    fn record_sends(&mut self) -> Check {
        for (index, Operation { request, client, .. }) in self.history.iter().enumerate() {
            let (Some(key), Some(message)) = (request["key"].as_str(), request["msg"].as_i64())
            else {
                continue;
            };
            let log = self.logs.entry(key).or_default();
            log.sends.insert(message, Send { index, place: None, is_polled: false });
            let Some(offset) = self.replies[index]["offset"].as_i64() else { continue };
            log.place(key, message, offset, index)?;
            if let Some((earlier, higher)) = log.last_sends.insert(*client, (index, offset))
                && higher > offset
            {
                return Err(violation(
                    "send-goes-back",
                    "The offsets that one client gets for a key must grow.",
                    format!(
                        "A client got offset {higher} in log \"{key}\", and for its next message offset {offset}."
                    ),
                    vec![(earlier, String::new()), (index, "this offset is lower".to_owned())],
                ));
            }
        }
        Ok(())
    }

    fn record_poll(&mut self, index: usize) -> Check {
        let poll: &'a Operation = &self.history[index];
        if poll.is_final {
            for (key, _) in fields(&poll.request["offsets"]) {
                self.logs.entry(key).or_default().last_polls.insert(poll.client, index);
            }
        }

        let body: &'a Value = self.replies[index];
        for (key, list) in fields(&body["msgs"]) {
            let log = self.logs.entry(key).or_default();
            for (offset, value) in entries(list) {
                // A poll may only return a message whose send began before the poll ended.
                let send = integer(value)
                    .and_then(|message| Some((message, log.sends.get_mut(&message)?)));
                let Some((message, send)) =
                    send.filter(|(_, send)| self.history[send.index].start < poll.end)
                else {
                    self.invented
                        .get_or_insert_with(|| invented_message(index, key, offset, value));
                    continue;
                };
                if !send.is_polled
                    && status(WorkloadKind::Kafka, &self.history[send.index]) == Status::Failed
                {
                    return Err(violation(
                        "failed-send-seen",
                        "A send that was refused with a definite error must have no effect.",
                        format!(
                            "The message {message} was refused, but a poll found it in log \"{key}\"."
                        ),
                        vec![
                            (send.index, "it is refused".to_owned()),
                            (index, format!("it contains {message}")),
                        ],
                    ));
                }
                send.is_polled = true;
                log.place(key, message, offset, index)?;
            }
        }
        Ok(())
    }

    /// Checks that a poll continues at the requested offset and skips no message. As in Maelstrom, a poll from offset 0
    /// may begin anywhere, so that a log may drop consumed messages.
    fn check_order(&self, index: usize, key: &str, list: &Value) -> Check {
        let mut next =
            self.history[index].request["offsets"][key].as_i64().filter(|from| *from > 0);
        for (position, (offset, _)) in entries(list).enumerate() {
            let Some(expected) = next.replace(offset.saturating_add(1)) else { continue };
            let context = || match position {
                0 => format!(
                    "A poll of log {} from offset {expected} began with offset {offset}",
                    show(&key.into())
                ),
                _ => format!(
                    "A poll of log {} returned offset {offset} after {}",
                    show(&key.into()),
                    expected - 1
                ),
            };
            if offset < expected {
                return Err(violation(
                    "poll-goes-back",
                    "A poll must return messages in ascending order, from the requested offset on.",
                    format!("{}.", context()),
                    vec![(index, format!("offset {offset} is too low"))],
                ));
            }
            if let Some((skipped, (message, witness))) =
                self.logs[key].offsets.range(expected..offset).next()
            {
                return Err(violation(
                    "poll-skips",
                    "A poll may stop early, but must not skip a message: its client would never ask for it again.",
                    format!("{}, although the message {message} has offset {skipped}.", context()),
                    vec![
                        (*witness, format!("{message} has offset {skipped}")),
                        (index, format!("it skips {skipped}")),
                    ],
                ));
            }
        }
        Ok(())
    }

    /// An acknowledged message that no poll returned is lost, unless the final phase ended before the polls reached it.
    fn check_all_are_polled(&mut self) -> Check {
        let mut unreached = 0;
        for (key, log) in &self.logs {
            let polled = log.sends.values().filter(|send| send.is_polled);
            let highest_polled = polled.filter_map(|send| send.place).max();
            let fruitless = log.last_polls.values().find(|poll| {
                last_offsets(&self.history[**poll].request, self.replies[**poll]).is_empty()
            });
            for (message, send) in log.sends.iter().filter(|(_, send)| !send.is_polled) {
                let Some((offset, _)) = send.place else { continue };

                // The loss is proved by a poll that went past the offset, or by a final poll that found nothing.
                let passing = highest_polled.filter(|(highest, _)| *highest > offset);
                let passing = passing.and_then(|(highest, _)| self.find_poll(key, highest));
                let Some(poll) = passing.or_else(|| fruitless.copied()) else {
                    unreached += 1;
                    continue;
                };

                let remark = match (passing, self.replies[poll]) {
                    (Some(_), _) => "it returns a later offset".to_owned(),
                    (None, Value::Null) => describe_failure(
                        WorkloadKind::Kafka,
                        &self.history[poll],
                        Language::English,
                    ),
                    (None, _) => "this final poll finds nothing more".to_owned(),
                };
                let mut lost = violation(
                    "lost-message",
                    "Polls must return every acknowledged message in the end.",
                    format!(
                        "The message {message} got offset {offset} in log \"{key}\", but no poll returned it."
                    ),
                    vec![(send.index, String::new()), (poll, remark)],
                );
                lost.traced = Some(json!(message));
                return Err(lost);
            }
        }

        if unreached > 0 {
            let messages = counted(unreached, "acknowledged message");
            self.notes.push(format!("The run ended before the polls had reached {messages}."));
        }
        Ok(())
    }

    /// The first poll that returned this offset.
    fn find_poll(&self, key: &str, offset: i64) -> Option<usize> {
        self.replies
            .iter()
            .position(|body| entries(&body["msgs"][key]).any(|(found, _)| found == offset))
    }

    /// For each key, the index and the offset of every commit request, in the order of their starts.
    fn collect_commits(&self) -> BTreeMap<&'a str, Vec<(usize, i64)>> {
        let mut commits: BTreeMap<&str, Vec<(usize, i64)>> = BTreeMap::new();
        for (index, commit) in
            self.history.iter().enumerate().filter(|(_, commit)| commit.kind() == "commit_offsets")
        {
            for (key, offset) in fields(&commit.request["offsets"]) {
                commits
                    .entry(key)
                    .or_default()
                    .extend(offset.as_i64().map(|offset| (index, offset)));
            }
        }
        commits
    }

    fn check_committed_offsets(&mut self) -> Check {
        let commits = self.collect_commits();
        let mut stale = 0;
        for (index, body) in self.replies.iter().enumerate() {
            let listing = &self.history[index];
            for key in
                listing.request["keys"].as_array().into_iter().flatten().filter_map(Value::as_str)
            {
                let commits = commits.get(key).into_iter().flatten();
                let begun =
                    commits.take_while(|(commit, _)| self.history[*commit].start < listing.end);
                let listed = body["offsets"][key].as_i64();
                let is_done = |commit: usize| {
                    !self.replies[commit].is_null() && self.history[commit].end < listing.start
                };
                let lowest_done = begun
                    .clone()
                    .filter(|(commit, _)| is_done(*commit))
                    .map(|(_, offset)| *offset)
                    .min();
                stale += usize::from(!body.is_null() && listed < lowest_done);
                if let Some(listed) = listed {
                    let highest = begun.max_by_key(|(_, offset)| *offset).copied();
                    self.check_not_ahead(index, key, listed, highest)?;
                }
            }
        }

        if stale > 0 {
            let times = counted(stale, "time");
            self.notes.push(format!(
                "`list_committed_offsets` missed all acknowledged commits of a key {times}."
            ));
        }
        Ok(())
    }

    /// Checks that a listed offset skips no unconsumed message. A program may list the offset after the committed
    /// offset, or the start of the log if nothing is committed.
    fn check_not_ahead(
        &self,
        index: usize,
        key: &str,
        listed: i64,
        highest: Option<(usize, i64)>,
    ) -> Check {
        let unconsumed = highest.map_or(i64::MIN, |(_, offset)| offset.saturating_add(1));
        let first = self.logs.get(key).and_then(|log| log.offsets.range(unconsumed..).next());
        if first.is_none_or(|(offset, _)| listed <= 1.max(*offset)) {
            return Ok(());
        }

        let committed = highest
            .map_or_else(|| "nothing".to_owned(), |(_, offset)| format!("at most offset {offset}"));
        let commit = highest.map(|(commit, _)| (commit, "this is the highest commit".to_owned()));
        let mut ahead = violation(
            "offset-never-committed",
            "A listed offset must not be ahead of the committed offsets, or a consumer would skip messages.",
            format!(
                "A node listed offset {listed} for log \"{key}\", but clients had committed {committed}."
            ),
            commit.into_iter().chain([(index, format!("it lists {listed}"))]).collect(),
        );
        ahead.stricter = Some("Maelstrom does not check committed offsets.".to_owned());
        Err(ahead)
    }
}

impl Log {
    /// Records that an operation reported a message at an offset.
    fn place(&mut self, key: &str, message: i64, offset: i64, index: usize) -> Check {
        let remark = |message: i64, offset: i64| format!("{message} has offset {offset}");
        let (other, witness) = *self.offsets.entry(offset).or_insert((message, index));
        if other != message {
            return Err(violation(
                "offset-reused",
                "Each offset of a log must belong to one message, on all nodes.",
                format!(
                    "Both the message {other} and the message {message} have offset {offset} in log \"{key}\"."
                ),
                vec![(witness, remark(other, offset)), (index, remark(message, offset))],
            ));
        }

        let send = self.sends.get_mut(&message).expect("only messages that were sent are placed");
        let (other, witness) = *send.place.get_or_insert((offset, index));
        if other != offset {
            return Err(violation(
                "duplicate-message",
                "A message that was sent once must have one offset, on all nodes.",
                format!(
                    "The message {message} has both offset {other} and offset {offset} in log \"{key}\"."
                ),
                vec![(witness, remark(message, other)), (index, remark(message, offset))],
            ));
        }
        Ok(())
    }
}

fn invented_message(poll: usize, key: &str, offset: i64, value: &Value) -> Violation {
    let key = show(&key.into());
    let value = show(value);
    Violation {
        rule: "invented-value",
        guarantee: "A poll may return only messages that a client has sent to that log.".to_owned(),
        summary: format!(
            "A poll found {value} at offset {offset} of log {key}, but no client had sent that message to this log."
        ),
        evidence: vec![(poll, format!("it contains {value}"))],
        stricter: Some("Maelstrom does not look for messages that no client has sent.".to_owned()),
        ..Violation::default()
    }
}
