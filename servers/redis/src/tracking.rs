//! `CLIENT TRACKING`: client-side caching.

use std::{io, sync::Arc};

use bytes::Bytes;
use store::{
    CommandArgs, NODES_REPORT, ProtocolVersion, Reply,
    commands::{CommandSpec, lookup_command},
};
use store_service::{Invalidation, InvalidationStream, KeyTracker};

use super::{
    Server,
    clients::{ClientControl, Mail},
    connection::equals_ignoring_case,
    pipeline::reply_error,
    pubsub::Subscriptions,
    session::Session,
};

/// The channel on which clients of RESP2 receive invalidations.
const INVALIDATION_CHANNEL: &[u8] = b"__redis__:invalidate";

/// A client's tracking mode and its invalidations.
#[derive(Debug)]
struct ActiveTracking {
    tracker: KeyTracker,
    /// `None` if the invalidations are redirected to another client.
    invalidations: Option<InvalidationStream>,
    /// The client that receives the invalidations instead.
    redirect: Option<u64>,
    /// The prefixes of the tracked keys in broadcasting mode.
    prefixes: Vec<Bytes>,
    /// Which keys are tracked.
    mode: TrackingMode,
    /// The id that tags the client's batches, if it wants no invalidations for its own writes; 0 otherwise.
    writer: u64,
    /// True after `CLIENT CACHING`, which reverses for the next read whether its keys are tracked.
    is_next_read_flipped: bool,
    /// True if the client that received the invalidations is gone.
    is_broken: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum TrackingMode {
    /// Keys with certain prefixes, whoever reads them (`BCAST`).
    Broadcast,
    #[default]
    All,
    /// Keys that are read after `CLIENT CACHING yes`.
    OptIn,
    /// Keys that are read, except after `CLIENT CACHING no`.
    OptOut,
}

/// The options of `CLIENT TRACKING`.
#[derive(Default)]
struct TrackingOptions {
    redirect: Option<u64>,
    prefixes: Vec<Bytes>,
    is_broadcast: bool,
    is_opt_in: bool,
    is_opt_out: bool,
    is_no_loop: bool,
}

impl TrackingOptions {
    fn parse(mut rest: &[Bytes]) -> Result<Self, Vec<u8>> {
        let mut options = Self::default();
        while let Some((option, after)) = rest.split_first() {
            rest = after;
            match (option.to_ascii_lowercase().as_slice(), rest) {
                (b"bcast", _) => options.is_broadcast = true,
                (b"optin", _) => options.is_opt_in = true,
                (b"optout", _) => options.is_opt_out = true,
                (b"noloop", _) => options.is_no_loop = true,
                (b"prefix", [prefix, after @ ..]) => {
                    options.prefixes.push(prefix.clone());
                    rest = after;
                }
                (b"redirect", [id, after @ ..]) => {
                    if options.redirect.is_some() {
                        return refuse("A client can only redirect to a single other client");
                    }
                    let id = std::str::from_utf8(id).ok().and_then(|text| text.parse().ok());
                    let Some(id) = id else {
                        return refuse("value is not an integer or out of range");
                    };
                    options.redirect = Some(id);
                    rest = after;
                }
                _ => return refuse("syntax error"),
            }
        }
        Ok(options)
    }

    fn mode(&self) -> TrackingMode {
        match () {
            () if self.is_broadcast => TrackingMode::Broadcast,
            () if self.is_opt_in => TrackingMode::OptIn,
            () if self.is_opt_out => TrackingMode::OptOut,
            () => TrackingMode::All,
        }
    }

    /// Checks the options against each other and against the mode that is in force.
    fn check(&self, current: Option<&ActiveTracking>) -> Result<(), Vec<u8>> {
        const SWITCH: &str = "before disabling tracking for this client, and then re-enabling it with a different \
                              mode.";
        let current = current.map(|tracking| tracking.mode);
        if !self.prefixes.is_empty() && !self.is_broadcast {
            return refuse("PREFIX option requires BCAST mode to be enabled");
        }
        if current.is_some_and(|mode| (mode == TrackingMode::Broadcast) != self.is_broadcast) {
            return refuse(&format!("You can't switch BCAST mode on/off {SWITCH}"));
        }
        if self.is_broadcast && (self.is_opt_in || self.is_opt_out) {
            return refuse("OPTIN and OPTOUT are not compatible with BCAST");
        }
        if self.is_opt_in && self.is_opt_out {
            return refuse("You can't specify both OPTIN mode and OPTOUT mode");
        }
        if self.is_opt_in && current == Some(TrackingMode::OptOut)
            || self.is_opt_out && current == Some(TrackingMode::OptIn)
        {
            return refuse(&format!("You can't switch OPTIN/OPTOUT mode {SWITCH}"));
        }
        Ok(())
    }

    /// Two prefixes of one client must not overlap, or it would get invalidations twice.
    fn check_prefixes(&self, current: &[Bytes]) -> Result<(), Vec<u8>> {
        let text = |prefix: &Bytes| String::from_utf8_lossy(prefix).into_owned();
        for (index, prefix) in self.prefixes.iter().enumerate() {
            let overlaps = |other: &&Bytes| other.starts_with(prefix) || prefix.starts_with(other);
            if let Some(other) = current.iter().filter(|other| *other != prefix).find(overlaps) {
                return refuse(&format!(
                    "Prefix '{}' overlaps with an existing prefix '{}'. Prefixes for a single client must not overlap.",
                    text(prefix),
                    text(other)
                ));
            }
            if let Some(other) = self.prefixes[index + 1..].iter().find(overlaps) {
                return refuse(&format!(
                    "Prefix '{}' overlaps with another provided prefix '{}'. Prefixes for a single client must not \
                     overlap.",
                    text(prefix),
                    text(other)
                ));
            }
        }
        Ok(())
    }
}

fn refuse<T>(text: &str) -> Result<T, Vec<u8>> {
    Err(format!("ERR {text}").into_bytes())
}

/// The state of client-side caching for one client.
#[derive(Debug, Default)]
pub(super) struct Tracking {
    /// `None` while tracking is off.
    active: Option<ActiveTracking>,
}

impl Tracking {
    pub(super) const fn is_on(&self) -> bool {
        self.active.is_some()
    }

    /// The prefixes of the tracked keys. Empty unless the client uses broadcasting mode.
    pub(super) fn prefixes(&self) -> &[Bytes] {
        self.active.as_ref().map_or(&[], |tracking| &tracking.prefixes)
    }

    /// The client that receives the invalidations instead of this client.
    pub(super) fn redirect(&self) -> Option<u64> {
        self.active.as_ref()?.redirect
    }

    /// True if `CLIENT CACHING` applies to the next read.
    pub(super) fn is_next_read_flipped(&self) -> bool {
        self.active.as_ref().is_some_and(|tracking| tracking.is_next_read_flipped)
    }

    /// `CLIENT TRACKING on|off ...`
    pub(super) async fn track(
        &mut self,
        session: &Session,
        reply: &mut Reply,
        args: &[Bytes],
    ) -> io::Result<()> {
        let is_on = match &args[0] {
            arg if equals_ignoring_case(arg, "on") => true,
            arg if equals_ignoring_case(arg, "off") => false,
            _ => {
                reply.error(b"ERR syntax error");
                return Ok(());
            }
        };
        let options = TrackingOptions::parse(&args[1..]);
        let options = options.and_then(|options| match is_on {
            true => options.check(self.active.as_ref()).map(|()| options),
            false => Ok(options),
        });
        match options {
            Err(text) => reply.error(&text),
            Ok(_) if !is_on => {
                self.end();
                reply.ok();
            }
            Ok(options) => return self.begin(session, reply, options).await,
        }
        Ok(())
    }

    async fn begin(
        &mut self,
        session: &Session,
        reply: &mut Reply,
        mut options: TrackingOptions,
    ) -> io::Result<()> {
        let receiver = match options.redirect.filter(|id| *id > 0) {
            None => None,
            Some(id) => match receiver_of_invalidations(&session.server, id) {
                Some(control) => Some((id, control)),
                None => {
                    reply.error(b"ERR The client ID you want redirect to does not exist");
                    return Ok(());
                }
            },
        };
        let current = self.prefixes();
        if let Err(text) = options.check_prefixes(current) {
            reply.error(&text);
            return Ok(());
        }
        let mode = options.mode();
        let new = options.prefixes.iter().filter(|prefix| !current.contains(prefix)).cloned();
        let mut prefixes: Vec<Bytes> = current.iter().cloned().chain(new).collect();
        if mode == TrackingMode::Broadcast && prefixes.is_empty() {
            prefixes.push(Bytes::new());
        }
        options.prefixes.clone_from(&prefixes);
        if !session.may_read(&prefixes) {
            reply.error(b"NOPERM this user has no permissions to read keys with this prefix");
            return Ok(());
        }
        // Earlier versions do not record which client wrote a key.
        let knows_writers = session.server.node_server.written_format() >= NODES_REPORT;
        let writer =
            if options.is_no_loop && knows_writers { host_io::random_u64().max(1) } else { 0 };
        if let Some(tracking) = &mut self.active
            && receiver.as_ref().map(|(id, _)| *id) == tracking.redirect
            && mode != TrackingMode::Broadcast
            && (tracking.writer > 0) == (writer > 0)
        {
            // The keys that were read so far stay tracked.
            tracking.mode = mode;
            reply.ok();
            return Ok(());
        }
        let broadcast_prefixes = (mode == TrackingMode::Broadcast).then(|| prefixes.clone());
        let timeout = session.server.node_server.limits.request_timeout;
        let tracked = session.server.service.track(broadcast_prefixes, writer, timeout).await;
        let (tracker, invalidations) = match tracked {
            Ok(tracked) => tracked,
            Err(error) => return reply_error(reply, &error, 1),
        };
        let redirect = receiver.as_ref().map(|(id, _)| *id);
        let forgets_keys = self.tracker().is_some_and(KeyTracker::has_cached_keys)
            && mode != TrackingMode::Broadcast;
        let receiver = receiver.map(|(_, receiver)| receiver);
        let invalidations = route_invalidations(session, invalidations, receiver, forgets_keys);
        self.active = Some(ActiveTracking {
            tracker,
            invalidations,
            redirect,
            prefixes,
            mode,
            writer,
            is_next_read_flipped: false,
            is_broken: false,
        });
        reply.ok();
        Ok(())
    }

    pub(super) fn end(&mut self) {
        self.active = None;
    }

    /// The id that tags this client's batches, so that invalidations caused by its own writes can be recognized.
    pub(super) fn writer(&self) -> u64 {
        self.active.as_ref().map_or(0, |tracking| tracking.writer)
    }

    /// `CLIENT TRACKINGINFO`
    pub(super) fn write_info(&self, reply: &mut Reply) {
        let mut flags = Vec::new();
        match &self.active {
            None => flags.push("off"),
            Some(tracking) => {
                flags.push("on");
                let (mode, caching) = match tracking.mode {
                    TrackingMode::All => (None, None),
                    TrackingMode::Broadcast => (Some("bcast"), None),
                    TrackingMode::OptIn => (Some("optin"), Some("caching-yes")),
                    TrackingMode::OptOut => (Some("optout"), Some("caching-no")),
                };
                flags.extend(mode);
                if tracking.is_next_read_flipped {
                    flags.extend(caching);
                }
                flags.extend((tracking.writer > 0).then_some("noloop"));
                flags.extend(tracking.is_broken.then_some("broken_redirect"));
            }
        }
        let redirect = self.active.as_ref().map(|tracking| tracking.redirect.unwrap_or_default());
        reply.map(3);
        reply.bulk(b"flags");
        reply.set(flags.len() as u64);
        flags.iter().for_each(|flag| reply.bulk(flag.as_bytes()));
        reply.bulk(b"redirect");
        match redirect {
            Some(redirect) => reply.length(redirect),
            None => reply.integer(-1),
        }
        let prefixes = self.active.iter().flat_map(|tracking| tracking.prefixes.clone());
        let prefixes: Vec<Bytes> = prefixes.collect();
        reply.bulk(b"prefixes");
        reply.list(prefixes.len() as u64);
        prefixes.iter().for_each(|prefix| reply.bulk(prefix));
    }

    /// `CLIENT CACHING yes|no`: whether the keys of the next read are tracked.
    pub(super) fn caching(&mut self, reply: &mut Reply, answer: &[u8]) {
        const NOT_CHOOSING: &[u8] =
            b"ERR CLIENT CACHING can be called only when the client is in tracking mode with \
                                      OPTIN or OPTOUT mode enabled";
        let Some(tracking) = &mut self.active else {
            return reply.error(NOT_CHOOSING);
        };
        let (wanted, text): (_, &[u8]) = match () {
            () if equals_ignoring_case(answer, "yes") => (
                TrackingMode::OptIn,
                b"ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.",
            ),
            () if equals_ignoring_case(answer, "no") => (
                TrackingMode::OptOut,
                b"ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.",
            ),
            () => return reply.error(b"ERR syntax error"),
        };
        if tracking.mode != wanted {
            return reply.error(text);
        }
        tracking.is_next_read_flipped = true;
        reply.ok();
    }

    /// Tracks the keys of these commands before they are executed, so that no change is missed. True if the keys that
    /// their scripts read have to be tracked as well.
    pub(super) fn track_reads(&mut self, calls: &[CommandArgs]) -> bool {
        let Some(tracking) = &mut self.active else {
            return false;
        };
        let is_flipped = std::mem::take(&mut tracking.is_next_read_flipped);
        let is_tracked = match tracking.mode {
            TrackingMode::Broadcast => false,
            TrackingMode::All => true,
            TrackingMode::OptIn => is_flipped,
            TrackingMode::OptOut => !is_flipped,
        };
        if is_tracked {
            // Also track all keys that a script declares, because its trace may be incomplete.
            let may_read = CommandSpec::READONLY | CommandSpec::RUNS_SCRIPT;
            let reads = |command: &&CommandArgs| {
                lookup_command(&command.0[0]).is_some_and(|spec| spec.has(may_read))
            };
            for CommandArgs(args) in calls.iter().filter(reads) {
                tracking
                    .tracker
                    .track_keys(lookup_command(&args[0]).expect("it was found").keys_in(args));
            }
        }
        is_tracked
    }

    pub(super) fn tracker(&self) -> Option<&KeyTracker> {
        self.active.as_ref().map(|tracking| &tracking.tracker)
    }

    /// Writes invalidations to this client: one message per key, or a single message in broadcasting mode.
    pub(super) fn write_own_invalidation(
        &self,
        subscriptions: &Subscriptions,
        reply: &mut Reply,
        invalidation: &Invalidation,
    ) {
        let is_broadcast =
            self.active.as_ref().is_some_and(|tracking| tracking.mode == TrackingMode::Broadcast);
        match invalidation {
            Invalidation::Keys(keys) if !is_broadcast => {
                let keys = keys.iter().map(|key| Invalidation::Keys(vec![key.clone()]));
                keys.for_each(|key| write_invalidation(subscriptions, reply, &key));
            }
            invalidation => write_invalidation(subscriptions, reply, invalidation),
        }
    }

    /// Records that the redirect target has disconnected, and notifies this client if it uses RESP3.
    pub(super) fn break_redirection(&mut self, reply: &mut Reply) {
        let Some(tracking) = &mut self.active else {
            return;
        };
        tracking.is_broken = true;
        let receiver = tracking.redirect.unwrap_or_default();
        if reply.version == ProtocolVersion::Resp3 {
            reply.push(2);
            reply.bulk(b"tracking-redir-broken");
            reply.length(receiver);
        }
    }

    /// The client's invalidations, unless they are redirected.
    pub(super) fn invalidations(&mut self) -> Option<&mut InvalidationStream> {
        self.active.as_mut()?.invalidations.as_mut()
    }
}

/// Passes invalidations on to their receiver, and returns them if that is this client. If the keys that were read
/// so far are no longer tracked, the receiver is told to invalidate everything.
fn route_invalidations(
    session: &Session,
    invalidations: InvalidationStream,
    receiver: Option<Arc<ClientControl>>,
    forgets_keys: bool,
) -> Option<InvalidationStream> {
    if forgets_keys {
        let receiver = receiver.as_ref().unwrap_or(&session.control);
        receiver.send(Mail::Invalidation(Invalidation::All));
    }
    let Some(receiver) = receiver else {
        return Some(invalidations);
    };
    tokio::spawn(redirect_invalidations(invalidations, receiver, Arc::clone(&session.control)));
    None
}

/// Looks up the client to which invalidations are redirected.
fn receiver_of_invalidations(server: &Server, id: u64) -> Option<Arc<ClientControl>> {
    let control = server.clients().get(&id).map(|entry| Arc::clone(&entry.control))?;
    Some(control)
}

/// Writes an invalidation: a push, or in RESP2 a message for a client that is subscribed to any channel.
pub(super) fn write_invalidation(
    subscriptions: &Subscriptions,
    reply: &mut Reply,
    invalidation: &Invalidation,
) {
    if reply.version == ProtocolVersion::Resp3 {
        reply.push(2);
        reply.bulk(b"invalidate");
    } else if subscriptions.is_active() {
        reply.push(3);
        reply.bulk(b"message");
        reply.bulk(INVALIDATION_CHANNEL);
    } else {
        return;
    }
    match invalidation {
        Invalidation::All => reply.null(),
        Invalidation::Keys(keys) => {
            reply.list(keys.len() as u64);
            keys.iter().for_each(|key| reply.bulk(key));
        }
    }
}

/// Passes invalidations on to another client until the tracking ends.
async fn redirect_invalidations(
    mut invalidations: InvalidationStream,
    receiver: Arc<ClientControl>,
    sender: Arc<ClientControl>,
) {
    while let Some(invalidation) = invalidations.next().await {
        if receiver.mail.is_closed() {
            sender.send(Mail::RedirectionBroken);
            return;
        }
        receiver.send(Mail::Invalidation(invalidation));
    }
}
