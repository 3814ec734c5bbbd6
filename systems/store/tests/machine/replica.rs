//! A replica in memory, for tests.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    sync::{Arc, Mutex},
};

use kernel::{Bytes, ClusterTime, FormatVersion, Wire};
use standalone::SingleReplica;
use store::{
    Batch, ChangeListener, Command, CommandArgs, EntryChanges, PublishedMessages, Reply, RespItem,
    StoreMachine, WatchedKey, model::ModelReply,
};

/// Applies one entry after the other.
pub(crate) struct Replica(SingleReplica<StoreMachine>);

impl Deref for Replica {
    type Target = SingleReplica<StoreMachine>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for Replica {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

/// The contents of all published messages, by their numbers.
#[derive(Debug, Default)]
pub(crate) struct Messages(Mutex<BTreeMap<u64, Bytes>>);

impl Messages {
    pub(crate) fn payloads(&self) -> Vec<Bytes> {
        self.0.lock().expect("no thread has panicked").values().cloned().collect()
    }
}

impl ChangeListener for Messages {
    fn needs_key_hashes(&self) -> bool {
        false
    }

    fn note_entry(&self, _: &EntryChanges<'_>) {}

    fn note_messages(&self, messages: PublishedMessages) {
        let payloads = messages.copies().map(|message| message.payload);
        self.0.lock().expect("no thread has panicked").extend(messages.numbers().zip(payloads));
    }

    fn note_new_tables(&self) {}
}

/// Splits a command at its spaces.
pub(crate) fn parse_command(args: &str) -> CommandArgs {
    CommandArgs(args.split(' ').map(|arg| Bytes::copy_from_slice(arg.as_bytes())).collect())
}

/// Splits several commands.
pub(crate) fn parse_commands(requests: &[&str]) -> Vec<CommandArgs> {
    requests.iter().map(|args| parse_command(args)).collect()
}

impl Replica {
    /// A replica in a group that writes this format.
    pub(crate) fn new(format: FormatVersion) -> Self {
        let mut replica = SingleReplica::of_format(format);
        replica.now = ClusterTime(1_000_000_000);
        Self(replica)
    }

    /// Collects the messages that are published from now on.
    pub(crate) fn subscribe(&self) -> Arc<Messages> {
        let messages = Arc::default();
        self.machine.listen(Arc::<Messages>::clone(&messages));
        messages
    }

    /// Applies an entry and returns its reply.
    pub(crate) fn apply(&mut self, command: &Command) -> Bytes {
        self.0.apply_command(&command.to_bytes()).expect("the tables are whole")
    }

    /// Executes commands of one client as a pipeline, not as a transaction.
    pub(crate) fn run_all(&mut self, commands: Vec<CommandArgs>) -> Bytes {
        self.apply(&Command::Batch(Batch { commands, ..Batch::default() }))
    }

    /// Executes a command.
    pub(crate) fn run(&mut self, args: &str) -> String {
        let reply = self.run_all(vec![parse_command(args)]);
        String::from_utf8_lossy(&reply).into_owned()
    }

    /// Executes a transaction with watched keys.
    pub(crate) fn exec(&mut self, watched: &[WatchedKey], requests: &[&str]) -> String {
        let batch = Batch {
            is_transaction: true,
            watched: watched.to_vec(),
            commands: parse_commands(requests),
            ..Batch::default()
        };
        String::from_utf8_lossy(&self.apply(&Command::Batch(batch))).into_owned()
    }

    /// Executes a command that only reads, without an entry.
    pub(crate) fn run_read_only(&self, args: &str) -> Bytes {
        let mut reply = Reply::default();
        store::run_read_only(&self.read_view(), 0, &[parse_command(args)], 0, &mut reply)
            .expect("it can be read");
        Bytes::from(reply.bytes)
    }
}

/// Converts a reply to that of the model.
pub(crate) fn to_model_reply(reply: &[u8]) -> ModelReply {
    let mut rest = reply;
    match RespItem::next(&mut rest) {
        RespItem::Status(_) => ModelReply::Ok,
        RespItem::Error(_) => ModelReply::Error,
        RespItem::Integer(number) => ModelReply::Integer(number),
        RespItem::Bytes(bytes) => ModelReply::Bytes(bytes.to_vec()),
        RespItem::List(_) => ModelReply::List(strings(rest)),
        _ => ModelReply::Null,
    }
}

/// All strings of a list and of the lists in it.
fn strings(mut rest: &[u8]) -> Vec<Vec<u8>> {
    let mut strings = Vec::new();
    while !rest.is_empty() {
        match RespItem::next(&mut rest) {
            RespItem::Bytes(string) => strings.push(string.to_vec()),
            RespItem::List(_) => {}
            other => panic!("{other:?} in a list"),
        }
    }
    strings
}
