//! Pub/sub: `SUBSCRIBE`, `PSUBSCRIBE`, `PUBSUB` and the messages for subscribers.

use std::{collections::BTreeSet, io};

use bytes::Bytes;
use store::{ProtocolVersion, Reply, SubscriptionKind, commands::CommandSpec};
use store_service::{ChannelFilter, PushedMessage, Subscription};

use super::{
    Server, command_info::subcommand_in, connection::unknown_subcommand, pipeline::reply_error,
    session::Session,
};

/// The memory of a subscription besides the channel's name, in bytes.
const CHANNEL_BYTES: usize = 128;

/// The channels and patterns to which a client is subscribed.
#[derive(Default)]
pub(super) struct Subscriptions {
    /// The queue of published messages; `None` while there are no filters.
    listener: Option<Subscription>,
    filters: BTreeSet<ChannelFilter>,
    /// True if the other nodes may not see the last change yet.
    has_unreported_change: bool,
    memory_bytes: usize,
}

impl Subscriptions {
    pub(super) const fn is_active(&self) -> bool {
        self.listener.is_some()
    }

    pub(super) const fn listener(&mut self) -> Option<&mut Subscription> {
        self.listener.as_mut()
    }

    pub(super) const fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    /// The names of all channels and patterns.
    pub(super) fn names(&self) -> impl Iterator<Item = &Bytes> {
        self.filters.iter().map(ChannelFilter::name)
    }

    pub(super) fn count_of(&self, kind: SubscriptionKind) -> usize {
        self.filters.iter().filter(|filter| filter.kind() == kind).count()
    }

    /// True if the client has subscribed or unsubscribed since the last call.
    pub(super) fn take_unreported_change(&mut self) -> bool {
        std::mem::take(&mut self.has_unreported_change)
    }

    pub(super) async fn subscribe(
        &mut self,
        server: &Server,
        reply: &mut Reply,
        name: &'static str,
        channels: &[Bytes],
    ) -> io::Result<()> {
        if !self.is_active() {
            match server.service.subscribe().await {
                Ok(listener) => self.listener = Some(listener),
                Err(error) => return reply_error(reply, &error, 1),
            }
        }
        let mut count = self.subscription_count(name);
        for channel in channels {
            let filter = filter_of(name, channel);
            if let Some(listener) = &self.listener {
                listener.add(filter.clone());
            }
            let is_new = self.filters.insert(filter);
            self.has_unreported_change |= is_new;
            count += u64::from(is_new);
            write_confirmation(reply, name, Some(channel), count);
        }
        self.count_memory();
        Ok(())
    }

    pub(super) fn unsubscribe(
        &mut self,
        reply: &mut Reply,
        name: &'static str,
        channels: &[Bytes],
    ) {
        let kind = kind_of(name);
        let channels: Vec<Bytes> = if channels.is_empty() {
            let of_this_kind = |filter: &&ChannelFilter| filter.kind() == kind;
            self.filters.iter().filter(of_this_kind).map(ChannelFilter::name).cloned().collect()
        } else {
            channels.to_vec()
        };
        let mut count = self.subscription_count(name);
        if channels.is_empty() {
            write_confirmation(reply, name, None, count);
        }
        for channel in &channels {
            let filter = filter_of(name, channel);
            if let Some(listener) = &self.listener {
                listener.remove(&filter);
            }
            let was_there = self.filters.remove(&filter);
            self.has_unreported_change |= was_there;
            count -= u64::from(was_there);
            write_confirmation(reply, name, Some(channel), count);
        }
        if self.filters.is_empty() {
            self.listener = None;
        }
        self.count_memory();
    }

    pub(super) fn clear(&mut self) {
        self.filters.clear();
        self.listener = None;
        self.count_memory();
    }

    /// The subscription count in the confirmation of this command. Sharded channels are counted separately.
    fn subscription_count(&self, name: &str) -> u64 {
        let is_sharded = kind_of(name) == SubscriptionKind::Shard;
        let is_counted =
            |filter: &&ChannelFilter| (filter.kind() == SubscriptionKind::Shard) == is_sharded;
        self.filters.iter().filter(is_counted).count() as u64
    }

    /// The error for commands that a subscriber may not use with RESP2, in which replies and messages look alike.
    pub(super) fn subscriber_error(
        &self,
        reply: &Reply,
        spec: &CommandSpec,
        args: &[Bytes],
    ) -> Option<Vec<u8>> {
        if spec.works_while_subscribed()
            || !self.is_active()
            || reply.version == ProtocolVersion::Resp3
        {
            return None;
        }
        let name = subcommand_in(spec, args).map_or(spec.name, |subcommand| subcommand.name);
        let text = format!(
            "ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in \
             this context"
        );
        Some(text.into_bytes())
    }

    /// Counts the memory of the client's subscriptions.
    fn count_memory(&mut self) {
        let bytes = |interest: &ChannelFilter| interest.name().len() + CHANNEL_BYTES;
        self.memory_bytes = self.filters.iter().map(bytes).sum();
    }
}

fn write_confirmation(reply: &mut Reply, name: &str, channel: Option<&Bytes>, count: u64) {
    reply.push(3);
    reply.bulk(name.as_bytes());
    reply.bulk_or_null(channel.map(|channel| &channel[..]));
    reply.length(count);
}

/// Writes a published message.
pub(super) fn write_message(reply: &mut Reply, pushed: &PushedMessage) {
    match &pushed.pattern {
        Some(pattern) => {
            reply.push(4);
            reply.bulk(b"pmessage");
            reply.bulk(pattern);
        }
        None => {
            reply.push(3);
            reply.bulk(if pushed.message.is_sharded { b"smessage" } else { b"message" });
        }
    }
    reply.bulk(&pushed.message.channel);
    reply.bulk(&pushed.message.payload);
}

/// `PUBSUB`: the subscriptions at all nodes.
pub(super) async fn execute(
    session: &Session,
    reply: &mut Reply,
    args: &[Bytes],
) -> io::Result<()> {
    let subcommand = args[1].to_ascii_lowercase();
    let kind = match &subcommand[..] {
        b"numpat" => SubscriptionKind::Pattern,
        b"shardchannels" | b"shardnumsub" => SubscriptionKind::Shard,
        _ => SubscriptionKind::Channel,
    };
    if matches!(&subcommand[..], b"numsub" | b"shardnumsub") {
        return count_subscribers(session, reply, kind, &args[2..]).await;
    }
    let subscriptions = match session.server.service.confirmed_subscriptions(kind).await {
        Ok(subscriptions) => subscriptions,
        Err(error) => return reply_error(reply, &error, 1),
    };
    match (&subcommand[..], &args[2..]) {
        (b"channels" | b"shardchannels", pattern @ ([] | [_])) => {
            let is_selected = |name: &&Bytes| {
                pattern.iter().all(|pattern| store::glob::matches(pattern, name))
                    && session.may_read(std::slice::from_ref(name))
            };
            let selected: Vec<_> = subscriptions.keys().filter(is_selected).collect();
            reply.list(selected.len() as u64);
            selected.into_iter().for_each(|name| reply.bulk(name));
        }
        (b"numpat", []) => reply.length(subscriptions.len() as u64),
        _ => unknown_subcommand(reply, "PUBSUB", &args[1]),
    }
    Ok(())
}

/// `PUBSUB NUMSUB` and `PUBSUB SHARDNUMSUB`
async fn count_subscribers(
    session: &Session,
    reply: &mut Reply,
    kind: SubscriptionKind,
    names: &[Bytes],
) -> io::Result<()> {
    let counts = match session.server.service.subscriber_counts(kind, names).await {
        Ok(counts) => counts,
        Err(error) => return reply_error(reply, &error, 1),
    };
    reply.list(names.len() as u64 * 2);
    for (name, count) in names.iter().zip(counts) {
        reply.bulk(name);
        let may_read = session.may_read(std::slice::from_ref(name));
        reply.length(if may_read { count } else { 0 });
    }
    Ok(())
}

/// The number of local receivers of a `PUBLISH` that are missing from the store's count. The store does not know this
/// node's subscribers right after startup, or while the group includes earlier versions.
pub(super) fn unreported_subscribers(server: &Server, spec: &CommandSpec, args: &[Bytes]) -> usize {
    let service = &server.service;
    if service.has_reported_subscriptions() {
        return 0;
    }
    service.subscriber_count(&args[1], spec.name == "spublish")
}

/// The kind of subscription that a command such as `PSUBSCRIBE` or `SUNSUBSCRIBE` is for.
fn kind_of(name: &str) -> SubscriptionKind {
    match name {
        "psubscribe" | "punsubscribe" => SubscriptionKind::Pattern,
        "ssubscribe" | "sunsubscribe" => SubscriptionKind::Shard,
        _ => SubscriptionKind::Channel,
    }
}

fn filter_of(name: &str, channel: &Bytes) -> ChannelFilter {
    // A slice would keep the client's whole request in memory.
    let channel = Bytes::copy_from_slice(channel);
    match kind_of(name) {
        SubscriptionKind::Channel => ChannelFilter::Channel(channel),
        SubscriptionKind::Pattern => ChannelFilter::Pattern(channel),
        SubscriptionKind::Shard => ChannelFilter::Shard(channel),
    }
}
