//! Pushes to clients: published messages and invalidations.

use std::{future::pending, sync::atomic::Ordering};

use framework::access::wait_for_change;
use store_service::{Invalidation, PushedMessage, Subscription};

use super::{
    client::{Client, NextStep, REPLY_BUFFER_BYTES},
    clients::Mail,
    pubsub, tracking,
};

pub(super) enum Push {
    /// A published message; `None` if messages were lost.
    Message(Option<PushedMessage>),
    Invalidate(Invalidation),
    /// Another client has sent something.
    Mail(Mail),
    /// Another client has ended this client's connection or its blocking command.
    Woken,
    /// Users or roles have changed.
    PermissionsChanged,
}

impl Client {
    /// Waits for the next push. Cancel safe.
    pub(super) async fn next_push(&mut self) -> Push {
        let message = async {
            match self.subscriptions.listener() {
                Some(listener) => listener.next().await,
                None => pending().await,
            }
        };
        let invalidation = async {
            match self.tracking.invalidations() {
                // The invalidation stream ends only when tracking ends.
                Some(invalidations) => invalidations.next().await.unwrap_or(Invalidation::All),
                None => pending().await,
            }
        };
        tokio::select! {
            message = message => Push::Message(message),
            invalidation = invalidation => Push::Invalidate(invalidation),
            Some(mail) = self.mail.recv() => {
                self.session.control.mail_count.fetch_sub(1, Ordering::Relaxed);
                Push::Mail(mail)
            }
            () = self.session.control.wake.notified() => Push::Woken,
            () = wait_for_change(self.session.user_changes.as_mut()) => Push::PermissionsChanged,
        }
    }

    /// Returns a push that is already in a queue.
    fn try_next_push(&mut self) -> Option<Push> {
        if let Some(message) = self.subscriptions.listener().and_then(Subscription::try_next) {
            return Some(Push::Message(Some(message)));
        }
        if let Ok(mail) = self.mail.try_recv() {
            self.session.control.mail_count.fetch_sub(1, Ordering::Relaxed);
            return Some(Push::Mail(mail));
        }
        self.tracking.invalidations()?.try_next().map(Push::Invalidate)
    }

    /// Writes the invalidations that have arrived during the client's requests, so that they precede the next reply.
    pub(super) fn write_queued_invalidations(&mut self) -> NextStep {
        let Some(invalidations) = self.tracking.invalidations() else {
            return NextStep::Continue;
        };
        invalidations.set_idle(true);
        invalidations
            .try_next()
            .map_or(NextStep::Continue, |first| self.write_pushes(Push::Invalidate(first)))
    }

    /// Writes a push, and all others that are queued by then, so that they are sent together.
    pub(super) fn write_pushes(&mut self, first: Push) -> NextStep {
        let mut next_push = Some(first);
        while let Some(push) = next_push {
            let have_changed =
                matches!(push, Push::PermissionsChanged) || self.session.have_permissions_changed();
            if have_changed
                && self.session.recheck_permissions(&self.subscriptions, &self.tracking)
                    == NextStep::Close
            {
                return NextStep::Close;
            }
            match push {
                Push::Woken if self.session.control.is_killed() => return NextStep::Close,
                Push::PermissionsChanged | Push::Woken => {}
                Push::Mail(Mail::Monitored(line)) => self.reply.status(&line),
                Push::Mail(Mail::RedirectionBroken) => {
                    self.tracking.break_redirection(&mut self.reply);
                }
                Push::Mail(Mail::Invalidation(invalidation)) => {
                    tracking::write_invalidation(
                        &self.subscriptions,
                        &mut self.reply,
                        &self.session.hide_forbidden_keys(invalidation),
                    );
                }
                Push::Message(Some(message)) => pubsub::write_message(&mut self.reply, &message),
                // The client must reconnect, or it would not notice that messages are missing.
                Push::Message(None) => {
                    let address =
                        self.session.address.map(|address| address.to_string()).unwrap_or_default();
                    tracing::warn!(
                        "The Redis subscriber at {address} is disconnected: either the subscriber or this node has \
                         fallen too far behind the published messages."
                    );
                    return NextStep::Close;
                }
                Push::Invalidate(invalidation) => {
                    self.tracking.write_own_invalidation(
                        &self.subscriptions,
                        &mut self.reply,
                        &self.session.hide_forbidden_keys(invalidation),
                    );
                }
            }
            // A subscriber that does not read is disconnected, as in Redis.
            if self.usage.reserve_reply_memory(&self.reply).is_err() {
                self.reply.bytes.clear();
                return NextStep::Close;
            }
            let has_room = self.reply.bytes.len() < REPLY_BUFFER_BYTES;
            next_push = if has_room { self.try_next_push() } else { None };
        }
        NextStep::Continue
    }
}
