//! Publish/subscribe: messages of clients, and keyspace events.
//!
//! Every node applies the entry that publishes a message, and passes the message to its
//! [listener](crate::ChangeListener). So all subscribers receive messages in the same order, and not before the write
//! that caused them is committed. The tables only count the messages, so that a node notices if it has missed some.
//!
//! Before format 15 a message is also a row, which members of earlier versions read:
//!
//! ```text
//! cluster_time u64 | length u32 | channel | content
//! ```
//! The highest bit of the length is set if the channel is sharded, since format 7.

use alloc::{format, string::String, vec::Vec};
use core::ops::Range;

use bytes::Bytes;
use kernel::{FatalError, ReadView, Wire, Writer};

use crate::{broadcast_log::BroadcastLog, keyspace::Keyspace, overhead::SEPARATES_OVERHEAD};

/// A message costs one unit of work per this many bytes, like a written row.
const BYTES_PER_WORK: u64 = 32;

/// The bit in the length of a channel's name that marks a sharded channel.
const IS_SHARDED: u32 = 1 << 31;

/// A published message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PubSubMessage {
    /// Its channel.
    pub channel: Bytes,
    /// Its content.
    pub payload: Bytes,
    /// True if it is for subscribers of a sharded channel (`SPUBLISH`).
    pub is_sharded: bool,
}

/// The messages of one entry. They share a buffer, because an entry can publish millions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublishedMessages {
    /// The sequence number of the first message.
    first: u64,
    shapes: Vec<MessageShape>,
    /// The channel and the content of each message.
    buffer: Vec<u8>,
}

/// How to read a message from the buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MessageShape {
    channel_bytes: u32,
    payload_bytes: u32,
    is_sharded: bool,
}

/// The memory of a [`MessageShape`], as all replicas count it.
const SHAPE_BYTES: usize = 12;

/// A position in [`PublishedMessages`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessagesMark {
    count: usize,
    buffer_bytes: usize,
}

impl PublishedMessages {
    /// An empty list whose first message will get the sequence number `first`.
    #[must_use]
    pub const fn starting_at(first: u64) -> Self {
        Self { first, shapes: Vec::new(), buffer: Vec::new() }
    }

    /// Adds a message of a channel, which may be sharded.
    pub fn push(&mut self, channel: &[u8], is_sharded: bool, payload: &[u8]) {
        let channel_bytes = length_of(channel);
        let payload_bytes = length_of(payload);
        self.shapes.push(MessageShape { channel_bytes, payload_bytes, is_sharded });
        self.buffer.extend_from_slice(channel);
        self.buffer.extend_from_slice(payload);
    }

    /// The numbers of the messages.
    #[must_use]
    pub const fn numbers(&self) -> Range<u64> {
        self.first..self.first + self.shapes.len() as u64
    }

    /// Their size in memory.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.shapes.len() * SHAPE_BYTES + self.buffer.len()
    }

    /// Copies of the messages. A slice in the queue of a slow subscriber would keep the whole buffer in memory.
    pub fn copies(&self) -> impl Iterator<Item = PubSubMessage> {
        let mut rest = &self.buffer[..];
        let mut take = move |bytes: u32| {
            let (taken, behind) = rest.split_at(bytes as usize);
            rest = behind;
            Bytes::copy_from_slice(taken)
        };
        self.shapes.iter().map(move |shape| PubSubMessage {
            channel: take(shape.channel_bytes),
            payload: take(shape.payload_bytes),
            is_sharded: shape.is_sharded,
        })
    }

    pub(crate) const fn mark(&self) -> MessagesMark {
        MessagesMark { count: self.shapes.len(), buffer_bytes: self.buffer.len() }
    }

    pub(crate) fn truncate(&mut self, mark: MessagesMark) {
        self.shapes.truncate(mark.count);
        self.buffer.truncate(mark.buffer_bytes);
    }
}

impl PubSubMessage {
    /// Events are published on `__keyspace@0__:key`.
    pub(crate) const KEYSPACE: u16 = 1;
    /// Events are published on `__keyevent@0__:event`.
    pub(crate) const KEYEVENT: u16 = 1 << 1;
    pub(crate) const GENERIC: u16 = 1 << 2;
    pub(crate) const STRING: u16 = 1 << 3;
    pub(crate) const LIST: u16 = 1 << 4;
    pub(crate) const SET: u16 = 1 << 5;
    pub(crate) const HASH: u16 = 1 << 6;
    pub(crate) const SORTED_SET: u16 = 1 << 7;
    pub(crate) const EXPIRED: u16 = 1 << 8;
    pub(crate) const EVICTED: u16 = 1 << 9;
    pub(crate) const STREAM: u16 = 1 << 10;
    pub(crate) const NEW_KEY: u16 = 1 << 11;
    pub(crate) const KEY_MISS: u16 = 1 << 12;
    /// The classes that may be enabled once the group writes [`FOLLOWS_REDIS_7_4`](crate::FOLLOWS_REDIS_7_4).
    pub const LATER_CLASSES: u16 = Self::NEW_KEY | Self::KEY_MISS;
    /// The classes that `A` stands for.
    const ALL: u16 = 0x7fc;

    /// The letters of the classes in `notify-keyspace-events`.
    const LETTERS: [(u8, u16); 13] = [
        (b'g', Self::GENERIC),
        (b'$', Self::STRING),
        (b'l', Self::LIST),
        (b's', Self::SET),
        (b'h', Self::HASH),
        (b'z', Self::SORTED_SET),
        (b'x', Self::EXPIRED),
        (b'e', Self::EVICTED),
        (b't', Self::STREAM),
        (b'n', Self::NEW_KEY),
        (b'K', Self::KEYSPACE),
        (b'E', Self::KEYEVENT),
        (b'm', Self::KEY_MISS),
    ];

    /// A message that one node sends to its own clients.
    #[must_use]
    pub const fn local(channel: Bytes, payload: Bytes) -> Self {
        Self { channel, payload, is_sharded: false }
    }

    /// Publishes a message on a channel, which may be sharded.
    pub(crate) fn publish(
        keyspace: &mut Keyspace<'_>,
        channel: &[u8],
        is_sharded: bool,
        payload: &[u8],
    ) -> Result<(), FatalError> {
        let tables = &mut keyspace.tables;
        let now = keyspace.now.cluster_time;
        if tables.writes_format(SEPARATES_OVERHEAD) {
            let bytes = (SHAPE_BYTES + channel.len() + payload.len()) as u64;
            tables.add_work(1 + bytes / BYTES_PER_WORK)?;
            tables.require_room(bytes)?;
            tables.memory.keep(bytes);
            BroadcastLog::Messages.skip(&mut tables.metadata);
        } else {
            let mut row = Writer::with_capacity(12 + channel.len() + payload.len());
            now.encode(&mut row);
            row.put_u32(length_of(channel) | if is_sharded { IS_SHARDED } else { 0 });
            row.put_raw(channel);
            row.put_raw(payload);
            BroadcastLog::Messages.append(tables, now, row.as_slice())?;
        }
        tables.messages.push(channel, is_sharded, payload);
        Ok(())
    }

    /// Publishes an event of a key, if events of its class are enabled.
    pub(crate) fn notify_event(
        keyspace: &mut Keyspace<'_>,
        class: u16,
        event: &str,
        key: &[u8],
    ) -> Result<(), FatalError> {
        let enabled = keyspace.tables.metadata.settings.events;
        if enabled & class == 0 {
            return Ok(());
        }
        for (channel, payload) in Self::of_event(enabled, keyspace.database, event, key) {
            Self::publish(keyspace, &channel, false, payload)?;
        }
        Ok(())
    }

    /// The channels and contents of the messages for an event.
    pub(crate) fn of_event<'a>(
        enabled: u16,
        database: u8,
        event: &'a str,
        key: &'a [u8],
    ) -> impl Iterator<Item = (Vec<u8>, &'a [u8])> {
        let kinds = [
            (Self::KEYSPACE, "keyspace", key, event.as_bytes()),
            (Self::KEYEVENT, "keyevent", event.as_bytes(), key),
        ];
        kinds.into_iter().filter(move |(bit, ..)| enabled & bit != 0).map(
            move |(_, kind, name, payload)| {
                ([format!("__{kind}@{database}__:").as_bytes(), name].concat(), payload)
            },
        )
    }

    /// Parses `notify-keyspace-events`; `None` if a character is unknown.
    #[must_use]
    pub fn parse_event_classes(characters: &[u8]) -> Option<u16> {
        characters.iter().try_fold(0, |classes, character| {
            let found =
                Self::LETTERS.iter().find(|(known, _)| known == character).map(|(_, class)| *class);
            let added = if *character == b'A' { Some(Self::ALL) } else { found };
            // Module events (`d`) are accepted but ignored, because there are no modules.
            let added = if *character == b'd' { Some(0) } else { added };
            added.map(|added| classes | added)
        })
    }

    /// Formats event classes in the syntax of `notify-keyspace-events`.
    #[must_use]
    pub fn format_event_classes(classes: u16) -> String {
        let is_all = classes & Self::ALL == Self::ALL;
        let enabled = Self::LETTERS
            .iter()
            .filter(|(_, class)| classes & class != 0 && !(is_all && Self::ALL & class != 0));
        let letters = enabled.map(|(letter, _)| char::from(*letter));
        if is_all { core::iter::once('A').chain(letters).collect() } else { letters.collect() }
    }

    /// The number of the next message.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn next(view: &ReadView) -> Result<u64, FatalError> {
        BroadcastLog::Messages.next(view)
    }
}

fn length_of(argument: &[u8]) -> u32 {
    u32::try_from(argument.len()).expect("a request is far below 2 GiB")
}
