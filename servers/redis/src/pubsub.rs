//! Pub/sub: `SUBSCRIBE`, `PSUBSCRIBE`, `PUBSUB` and the messages for subscribers.

use std::io;

use bytes::Bytes;
use store::{ProtocolVersion, SubscriptionKind, commands::CommandSpec};
use store_service::{ChannelFilter, PushedMessage};

use super::{client::Client, command_info::subcommand_in};

impl Client {
    pub(super) async fn subscribe(
        &mut self,
        name: &'static str,
        channels: &[Bytes],
    ) -> io::Result<()> {
        if self.subscription.is_none() {
            match self.server.service.subscribe().await {
                Ok(listener) => self.subscription = Some(listener),
                Err(error) => return self.reply_error(&error, 1),
            }
        }
        let mut count = self.subscription_count(name);
        for channel in channels {
            let filter = filter_of(name, channel);
            if let Some(listener) = &self.subscription {
                listener.add(filter.clone());
            }
            let is_new = self.filters.insert(filter);
            self.has_unreported_channels |= is_new;
            count += u64::from(is_new);
            self.write_confirmation(name, Some(channel), count);
        }
        self.count_channels();
        Ok(())
    }

    pub(super) fn unsubscribe(&mut self, name: &'static str, channels: &[Bytes]) {
        let kind = kind_of(name);
        let channels: Vec<Bytes> = if channels.is_empty() {
            let of_this_kind = |filter: &&ChannelFilter| filter.kind() == kind;
            self.filters.iter().filter(of_this_kind).map(ChannelFilter::name).cloned().collect()
        } else {
            channels.to_vec()
        };
        let mut count = self.subscription_count(name);
        if channels.is_empty() {
            self.write_confirmation(name, None, count);
        }
        for channel in &channels {
            let filter = filter_of(name, channel);
            if let Some(listener) = &self.subscription {
                listener.remove(&filter);
            }
            let was_there = self.filters.remove(&filter);
            self.has_unreported_channels |= was_there;
            count -= u64::from(was_there);
            self.write_confirmation(name, Some(channel), count);
        }
        if self.filters.is_empty() {
            self.subscription = None;
        }
        self.count_channels();
    }

    pub(super) fn leave_channels(&mut self) {
        self.filters.clear();
        self.subscription = None;
    }

    /// The number of subscriptions that this command confirms. Sharded channels are counted separately.
    fn subscription_count(&self, name: &str) -> u64 {
        let is_sharded = kind_of(name) == SubscriptionKind::Shard;
        let is_counted =
            |filter: &&ChannelFilter| (filter.kind() == SubscriptionKind::Shard) == is_sharded;
        self.filters.iter().filter(is_counted).count() as u64
    }

    fn write_confirmation(&mut self, name: &str, channel: Option<&Bytes>, count: u64) {
        self.reply.push(3);
        self.reply.bulk(name.as_bytes());
        self.reply.bulk_or_null(channel.map(|channel| &channel[..]));
        self.reply.length(count);
    }

    /// Writes a published message.
    pub(super) fn write_message(&mut self, pushed: &PushedMessage) {
        match &pushed.pattern {
            Some(pattern) => {
                self.reply.push(4);
                self.reply.bulk(b"pmessage");
                self.reply.bulk(pattern);
            }
            None => {
                self.reply.push(3);
                self.reply.bulk(if pushed.message.is_sharded { b"smessage" } else { b"message" });
            }
        }
        self.reply.bulk(&pushed.message.channel);
        self.reply.bulk(&pushed.message.payload);
    }

    /// The error for commands that a subscriber may not use with RESP2, in which replies and messages look alike.
    pub(super) fn subscriber_error(&self, spec: &CommandSpec, args: &[Bytes]) -> Option<Vec<u8>> {
        if spec.works_while_subscribed()
            || self.subscription.is_none()
            || self.reply.version == ProtocolVersion::Resp3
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

    /// `PUBSUB`: the subscriptions at all nodes.
    pub(super) async fn pubsub(&mut self, args: &[Bytes]) -> io::Result<()> {
        let subcommand = args[1].to_ascii_lowercase();
        let kind = match &subcommand[..] {
            b"numpat" => SubscriptionKind::Pattern,
            b"shardchannels" | b"shardnumsub" => SubscriptionKind::Shard,
            _ => SubscriptionKind::Channel,
        };
        if matches!(&subcommand[..], b"numsub" | b"shardnumsub") {
            return self.count_subscribers(kind, &args[2..]).await;
        }
        let subscriptions = match self.server.service.confirmed_subscriptions(kind).await {
            Ok(subscriptions) => subscriptions,
            Err(error) => return self.reply_error(&error, 1),
        };
        match (&subcommand[..], &args[2..]) {
            (b"channels" | b"shardchannels", pattern @ ([] | [_])) => {
                let is_selected = |name: &&Bytes| {
                    pattern.iter().all(|pattern| store::glob::matches(pattern, name))
                        && self.may_read(std::slice::from_ref(name))
                };
                let selected: Vec<_> = subscriptions.keys().filter(is_selected).collect();
                self.reply.list(selected.len() as u64);
                selected.into_iter().for_each(|name| self.reply.bulk(name));
            }
            (b"numpat", []) => self.reply.length(subscriptions.len() as u64),
            _ => self.unknown_subcommand("PUBSUB", &args[1]),
        }
        Ok(())
    }

    /// `PUBSUB NUMSUB` and `PUBSUB SHARDNUMSUB`
    async fn count_subscribers(
        &mut self,
        kind: SubscriptionKind,
        names: &[Bytes],
    ) -> io::Result<()> {
        let counts = match self.server.service.subscriber_counts(kind, names).await {
            Ok(counts) => counts,
            Err(error) => return self.reply_error(&error, 1),
        };
        self.reply.list(names.len() as u64 * 2);
        for (name, count) in names.iter().zip(counts) {
            self.reply.bulk(name);
            let may_read = self.may_read(std::slice::from_ref(name));
            self.reply.length(if may_read { count } else { 0 });
        }
        Ok(())
    }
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
