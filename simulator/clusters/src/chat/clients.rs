//! [`ChatClients`]: the workload of the chat. Clients post messages, read rooms, and report who is online.

use std::collections::BTreeMap;

use chat::PAGE_MAX;
use engine::{
    CallCategory, CallResult, ClientAction, ClientSettings, FinalPhase, HistoryVerdict, Invoker,
    Settings, Tally, Violation, Workload,
};
use history_checker::{
    HistoryError,
    chat::{
        ChatHistory, ChatInput, ChatOutput, DisplayError, Event, Guarantees, OpEnd, check_chat,
    },
};
use kernel::{ClusterTime, NodeId, Rng};

use super::room_reader::{HistoryPage, RoomReader};

/// The number of rooms.
const ROOMS: u64 = 3;

/// The last room is deleted and created again and again. Presence is checked only in the others.
pub(super) const DELETED_ROOM: u64 = ROOMS - 1;

/// How often the presence in a room is read at the end. This gives the chat enough time to apply the last reports.
const PRESENCE_READS_MAX: u64 = 250;

/// How long the presence is read after the last report. The clients send no more reports then, and the chat removes the
/// users of a node that is silent for [`chat::NODE_TIMEOUT_MS`].
const PRESENCE_READ_NS_MAX: u64 = chat::NODE_TIMEOUT_MS * 1_000_000 / 2;

pub(super) fn room_name(number: u64) -> Vec<u8> {
    format!("r{number}").into_bytes()
}

/// A client: a user who reads rooms, and a node that reports users.
#[derive(Clone, Debug, Default)]
struct Client {
    /// The client's read position in each room.
    readers: BTreeMap<Vec<u8>, RoomReader>,
    incarnation: u64,
}

/// A call that must succeed before a run can end.
#[derive(Clone, Debug)]
pub enum ChatFinalCall {
    /// Post a message to a room.
    Say(Vec<u8>),
    /// Read a room from its beginning.
    Read(Vec<u8>),
    /// A node reports the users of a new incarnation.
    Report(u64),
    /// A report of the former incarnation of that node arrives late.
    Late(u64),
    /// Read who is present, and repeat the read the given number of times.
    People(Vec<u8>, u64),
}

/// The workload of the chat.
#[derive(Debug)]
pub struct ChatClients {
    clients: Vec<Client>,
    messages_kept: u64,
    history: ChatHistory,
    /// The virtual time of each event in the history, in nanoseconds.
    times_ns: Vec<u64>,
    /// When the last report ended.
    last_report_ns: u64,
    post_count: u64,
    /// The last known message of each room, if messages are edited.
    last_posted: Option<BTreeMap<Vec<u8>, u64>>,
    /// The first message that a client should not have displayed, with the operation and its time.
    display_error: Option<(DisplayError, String, u64)>,
}

impl Client {
    /// The number of the last message that the client has read in a room.
    fn last_read(&self, room: &[u8]) -> u64 {
        self.readers.get(room).map_or(0, RoomReader::last_read)
    }

    /// Reads the messages after number `after`.
    fn read(&mut self, room: &[u8], after: u64, response: &ChatOutput) -> Result<(), DisplayError> {
        let ChatOutput::Page { epoch, first, last, lines } = response else {
            return Ok(());
        };
        let reader =
            self.readers.entry(room.to_vec()).or_insert_with(|| RoomReader::after(*epoch, 0));
        // Ignore a page that does not continue from the reader's position. The final calls read rooms from the
        // beginning, to check that all messages are there.
        if reader.last_read() != after {
            return Ok(());
        }
        let numbers: Vec<u64> = lines.iter().map(|line| line.number).collect();
        reader
            .read_page(HistoryPage { epoch: *epoch, range: (*first, *last), numbers: &numbers })
            .map(drop)
    }
}

impl ChatClients {
    pub(super) fn new(settings: &Settings, messages_kept: u64, has_edits: bool) -> Self {
        let clients =
            (0..settings.clients.count).map(|_| Client { incarnation: 1, ..Client::default() });
        Self {
            clients: clients.collect(),
            messages_kept,
            history: ChatHistory::default(),
            times_ns: Vec::new(),
            last_report_ns: 0,
            post_count: 0,
            last_posted: has_edits.then(BTreeMap::new),
            display_error: None,
        }
    }

    fn post(&mut self, client: usize, room: Vec<u8>, rng: &mut Rng) -> ChatInput {
        let last_read = self.clients[client].last_read(&room);
        let reply_to = if rng.ratio(1, 3) { rng.between(0, last_read) } else { 0 };
        self.new_message(room, reply_to)
    }

    fn new_message(&mut self, room: Vec<u8>, reply_to: u64) -> ChatInput {
        self.post_count += 1;
        let text = format!("t{}", self.post_count).into_bytes();
        ChatInput::PostMessage { room, text, reply_to }
    }

    /// Edits one of the latest messages of a room. Sometimes a user other than the author attempts the edit.
    fn edit(&mut self, room: &[u8], rng: &mut Rng) -> Option<ChatInput> {
        let last = *self.last_posted.as_ref()?.get(room)?;
        if !rng.ratio(1, 4) {
            return None;
        }
        self.post_count += 1;
        Some(ChatInput::EditMessage {
            room: room.to_vec(),
            number: last.saturating_sub(rng.below(3)).max(1),
            text: format!("t{}", self.post_count).into_bytes(),
            is_author: rng.ratio(4, 5),
        })
    }

    fn report(&mut self, client: usize, rng: &mut Rng, is_last: bool) -> ChatInput {
        let node = 1 + client as u64;
        let client_node = &mut self.clients[client];
        if is_last || rng.ratio(1, 6) {
            client_node.incarnation += 1;
        }
        let count = rng.between(0, 3);
        let people = (0..count).map(|_| {
            let user = format!("p{}", rng.below(6)).into_bytes();
            (room_name(rng.below(DELETED_ROOM)), user, is_last || rng.ratio(2, 3))
        });
        ChatInput::ReportPresence {
            node,
            incarnation: client_node.incarnation,
            users: people.collect(),
            is_last,
        }
    }

    /// True if the users of the last reports must still be present.
    fn is_presence_fresh(&self) -> bool {
        self.times_ns
            .last()
            .is_none_or(|now_ns| now_ns - self.last_report_ns < PRESENCE_READ_NS_MAX)
    }

    fn push(&mut self, invoker: Invoker, event: Event) -> Result<(), HistoryError> {
        self.history.push(invoker.process, event)?;
        self.times_ns.push(invoker.now_ns);
        Ok(())
    }
}

impl Workload for ChatClients {
    type Call = ChatInput;
    type Response = ChatOutput;
    type FinalCall = ChatFinalCall;
    type History = ChatHistory;

    fn draw_call(&mut self, client: usize, settings: &ClientSettings, rng: &mut Rng) -> ChatInput {
        let room = room_name(rng.below(ROOMS));
        if rng.ratio(settings.reads_percent.clamp(20, 80), 100) {
            if rng.ratio(1, 5) {
                return ChatInput::ListUsers(room);
            }
            // The client continues where it has stopped, on any node.
            let after = self.clients[client].last_read(&room);
            return ChatInput::Read { room, after };
        }
        if rng.ratio(1, 4) {
            return self.report(client, rng, false);
        }
        if room == room_name(DELETED_ROOM) && rng.ratio(1, 8) {
            return ChatInput::DeleteRoom(room);
        }
        self.edit(&room, rng).unwrap_or_else(|| self.post(client, room, rng))
    }

    /// Scripted actions always use the first room, so that it is easy to follow.
    fn call_for_action(
        &mut self,
        client: usize,
        action: ClientAction,
        _: &ClientSettings,
        _: &mut Rng,
    ) -> ChatInput {
        let room = room_name(0);
        if action == ClientAction::Write {
            return self.new_message(room, 0);
        }
        let after = self.clients[client].last_read(&room);
        ChatInput::Read { room, after }
    }

    fn final_calls(&self, members: &[NodeId], phase: FinalPhase) -> Vec<(NodeId, ChatFinalCall)> {
        let rooms = || (0..ROOMS).map(room_name);
        match phase {
            FinalPhase::Service => {
                let node_calls = |node: &NodeId| {
                    [
                        (*node, ChatFinalCall::Read(room_name(0))),
                        (*node, ChatFinalCall::Say(room_name(0))),
                    ]
                };
                members.iter().flat_map(node_calls).collect()
            }
            // The last call in this list is made first.
            FinalPhase::Drain => {
                let Some(node) = members.first() else {
                    return Vec::new();
                };
                let presence_reads =
                    rooms().map(|room| ChatFinalCall::People(room, PRESENCE_READS_MAX));
                let history_reads = members
                    .iter()
                    .flat_map(|node| rooms().map(|room| (*node, ChatFinalCall::Read(room))));
                let reports = (0..self.clients.len() as u64).map(ChatFinalCall::Report);
                presence_reads
                    .chain(reports)
                    .map(|final_call| (*node, final_call))
                    .chain(history_reads)
                    .collect()
            }
        }
    }

    fn call_for_final(
        &mut self,
        client: usize,
        final_call: &ChatFinalCall,
        rng: &mut Rng,
    ) -> ChatInput {
        match final_call {
            ChatFinalCall::Say(room) => self.post(client, room.clone(), rng),
            ChatFinalCall::Read(room) => ChatInput::Read { room: room.clone(), after: 0 },
            ChatFinalCall::Report(client_index) => {
                self.report(usize::try_from(*client_index).expect("few clients"), rng, true)
            }
            ChatFinalCall::Late(client_index) => {
                let client_node =
                    &self.clients[usize::try_from(*client_index).expect("few clients")];
                let late_user = (room_name(rng.below(DELETED_ROOM)), b"ghost".to_vec(), true);
                ChatInput::ReportPresence {
                    node: 1 + client_index,
                    incarnation: client_node.incarnation - 1,
                    users: vec![late_user],
                    is_last: false,
                }
            }
            ChatFinalCall::People(room, _) => ChatInput::ListUsers(room.clone()),
        }
    }

    fn follow_up(&self, final_call: &ChatFinalCall, _: &ChatOutput) -> Vec<ChatFinalCall> {
        match final_call {
            ChatFinalCall::Report(client_index) => vec![ChatFinalCall::Late(*client_index)],
            ChatFinalCall::People(room, reads_left)
                if *reads_left > 0 && self.is_presence_fresh() =>
            {
                vec![ChatFinalCall::People(room.clone(), reads_left - 1)]
            }
            _ => Vec::new(),
        }
    }

    fn is_read(call: &ChatInput) -> bool {
        call.is_read()
    }

    fn category_of(call: &ChatInput, response: &ChatOutput) -> CallCategory {
        match response {
            ChatOutput::Refused => CallCategory::Mismatch,
            _ if call.is_read() => CallCategory::Read,
            _ => CallCategory::Written,
        }
    }

    fn record_invocation(
        &mut self,
        invoker: Invoker,
        call: &ChatInput,
    ) -> Result<(), HistoryError> {
        self.push(invoker, Event::Invoke(call.clone()))
    }

    fn record_end(
        &mut self,
        invoker: Invoker,
        call: &ChatInput,
        result: CallResult<ChatOutput>,
    ) -> Result<(), HistoryError> {
        if let (ChatInput::Read { room, after }, CallResult::Answered(response)) = (call, &result)
            && let Err(display_error) = self.clients[invoker.client].read(room, *after, response)
        {
            let what = format!("\n  {call}: {response}");
            self.display_error.get_or_insert((display_error, what, invoker.now_ns));
        }
        if let ChatInput::ReportPresence { .. } = call {
            self.last_report_ns = invoker.now_ns;
        }
        // Message numbers restart when a room is recreated.
        if let (
            ChatInput::PostMessage { room, .. },
            CallResult::Answered(ChatOutput::Posted { number, .. }),
            Some(last_posted),
        ) = (call, &result, &mut self.last_posted)
            && *room != room_name(DELETED_ROOM)
        {
            last_posted.insert(room.clone(), *number);
        }
        self.push(
            invoker,
            match result {
                CallResult::Answered(response) => Event::Ok(response),
                CallResult::Refused => Event::Fail,
                CallResult::Unknown => Event::Info,
            },
        )
    }

    fn history(&self) -> &ChatHistory {
        &self.history
    }

    fn event_count(&self) -> u64 {
        self.history.events() as u64
    }

    fn check_history(&self, _: &[ClusterTime], _: bool) -> HistoryVerdict {
        if let Some((error, operation, at_ns)) = self.display_error.clone() {
            let violation = Violation::ChatDisplay(error, operation);
            return HistoryVerdict::Violated { violation, at_ns: Some(at_ns) };
        }
        let Some(violation) = check_chat(
            &self.history,
            &Guarantees {
                kept_messages_min: self.messages_kept,
                page_messages_max: PAGE_MAX as usize,
            },
        ) else {
            return HistoryVerdict::Valid;
        };
        let mut what = String::new();
        let mut last_end = None;
        for index in &violation.operations {
            let operation = &self.history.operations()[*index];
            what += &format!("\n  {index:>5} {operation}");
            if let OpEnd::Ok(at, _) = operation.end {
                last_end = last_end.max(Some(at));
            }
        }
        let violation = Violation::Chat(violation.rule, what);
        HistoryVerdict::Violated { violation, at_ns: last_end.map(|at| self.times_ns[at]) }
    }

    fn tally(&self) -> Tally {
        let mut counts = [
            ("messages posted", 0),
            ("replies posted", 0),
            ("messages read", 0),
            ("reads resumed", 0),
            ("reads after messages expired", 0),
            ("joins", 0),
            ("users seen online", 0),
            ("rooms disowned", 0),
            ("rooms recreated", 0),
            ("messages edited", 0),
            ("edits by others refused", 0),
        ];
        let mut epochs = BTreeMap::new();
        for operation in self.history.operations() {
            let OpEnd::Ok(_, response) = &operation.end else {
                continue;
            };
            let added: &[(usize, u64)] = match (&operation.input, response) {
                (ChatInput::PostMessage { reply_to, .. }, ChatOutput::Posted { .. }) => {
                    &[(0, 1), (1, u64::from(*reply_to > 0))]
                }
                (ChatInput::Read { room, after }, ChatOutput::Page { epoch, first, lines, .. }) => {
                    let previous_epoch = epochs.insert(room, *epoch);
                    &[
                        (2, lines.len() as u64),
                        (3, u64::from(*after > 0 && !lines.is_empty())),
                        (4, u64::from(*first > 1)),
                        (
                            8,
                            u64::from(
                                previous_epoch
                                    .is_some_and(|previous_epoch| previous_epoch < *epoch),
                            ),
                        ),
                    ]
                }
                (ChatInput::DeleteRoom(_), ChatOutput::Done) => &[(7, 1)],
                (ChatInput::EditMessage { .. }, ChatOutput::Posted { .. }) => &[(9, 1)],
                (ChatInput::EditMessage { is_author: false, .. }, _) => &[(10, 1)],
                (ChatInput::ReportPresence { users, .. }, _) => {
                    &[(5, users.iter().filter(|user| user.2).count() as u64)]
                }
                (_, ChatOutput::Users(names)) => &[(6, names.len() as u64)],
                _ => &[],
            };
            added.iter().for_each(|(index, number)| counts[*index].1 += number);
        }
        counts.to_vec()
    }

    fn describe_call(&self, call: &ChatInput) -> String {
        call.to_string()
    }
}
