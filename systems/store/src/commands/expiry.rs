//! Expiry: `EXPIRE` and `TTL` with their variants, and the options of other commands.

use alloc::{format, string::String};

use bytes::Bytes;

use crate::{
    context::{
        CommandContext, CommandError, CommandResult, SYNTAX, integer, is, refuse, refuse_with,
    },
    keyspace::{Keyspace, Now},
    pubsub::PubSubMessage,
    timers::add_ms,
    value::Expiry,
};

/// From this format on, no key is stored with the expiry date 0. That date means "no timer", so it would hide the other
/// timers.
const AVOIDS_DATE_ZERO: kernel::FormatVersion = kernel::FormatVersion(15);

/// Takes the number after `EX` or a similar option, whose name was already read.
pub(super) fn take_number<'a>(
    unit: &[u8],
    rest: &mut &'a [Bytes],
) -> Result<&'a Bytes, CommandError> {
    let is_unit = ["ex", "px", "exat", "pxat"].iter().any(|name| is(unit, name));
    let (true, Some((number, tail))) = (is_unit, rest.split_first()) else {
        return refuse(SYNTAX);
    };
    *rest = tail;
    Ok(number)
}

/// Parses the number after `EX` or a similar option.
pub(super) fn parse_expiry(
    context: &CommandContext<'_, '_>,
    unit: &[u8],
    number: &[u8],
) -> Result<Expiry, CommandError> {
    let number = integer(number)?;
    let unit = unit.to_ascii_lowercase();
    let ms = if unit.starts_with(b"e") { number.checked_mul(1000) } else { Some(number) };
    let expiry = ms.filter(|ms| *ms > 0).and_then(|ms| {
        if unit.ends_with(b"at") {
            u64::try_from(ms).ok().map(|ms| Expiry::Wall { ms })
        } else {
            add_ms(context.keyspace.now.cluster_time, ms).map(Expiry::Cluster)
        }
    });
    expiry.map_or_else(|| invalid_expiry(context), Ok)
}

pub(super) fn invalid_expiry<T>(context: &CommandContext<'_, '_>) -> Result<T, CommandError> {
    refuse_with(format!("ERR invalid expire time in '{}' command", context.name()))
}

impl Now {
    /// How many milliseconds are left.
    pub(crate) const fn ms_until(self, expiry: Expiry) -> i64 {
        let remaining = match expiry {
            Expiry::Cluster(cluster_time) => (cluster_time.0 as i128 - self.cluster_time.0 as i128
                + 999_999)
                .div_euclid(1_000_000),
            Expiry::Wall { ms } => ms as i128 - self.wall_ms as i128,
        };
        remaining as i64
    }
}

/// The conditions for setting an expiry: only if the key has no expiry, only if it has one, or only if the new expiry
/// is later or earlier.
#[derive(Default)]
pub(super) struct Conditions {
    nx: bool,
    xx: bool,
    gt: bool,
    lt: bool,
}

impl Conditions {
    /// Adds the condition that an argument names. Returns false if the argument is not a condition.
    pub(super) fn add_condition(&mut self, arg: &[u8]) -> bool {
        match () {
            () if is(arg, "nx") => self.nx = true,
            () if is(arg, "xx") => self.xx = true,
            () if is(arg, "gt") => self.gt = true,
            () if is(arg, "lt") => self.lt = true,
            () => return false,
        }
        true
    }

    pub(super) fn count(&self) -> usize {
        [self.nx, self.xx, self.gt, self.lt].into_iter().filter(|is_set| *is_set).count()
    }

    /// True if the conditions reject the new expiry. A key without an expiry counts as expiring infinitely late.
    pub(super) fn rejects(&self, now: Now, old: Option<Expiry>, new: Expiry) -> bool {
        let old = old.map(|old| now.ms_until(old));
        let new = now.ms_until(new);
        self.nx && old.is_some()
            || self.xx && old.is_none()
            || self.gt && old.is_none_or(|old| new <= old)
            || self.lt && old.is_some_and(|old| new >= old)
    }
}

fn parse_conditions(context: &CommandContext<'_, '_>) -> Result<Conditions, CommandError> {
    let mut conditions = Conditions::default();
    if let Some(arg) = context.args_from(3).iter().find(|arg| !conditions.add_condition(arg)) {
        return refuse_with(format!("ERR Unsupported option {}", String::from_utf8_lossy(arg)));
    }
    let Conditions { nx, xx, gt, lt } = conditions;
    if nx && (xx || gt || lt) {
        return refuse("ERR NX and XX, GT or LT options at the same time are not compatible");
    }
    if gt && lt {
        return refuse("ERR GT and LT options at the same time are not compatible");
    }
    Ok(conditions)
}

/// `EXPIRE`, `PEXPIRE`, `EXPIREAT`, `PEXPIREAT`.
pub(super) fn expire(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let name = context.name();
    // Earlier formats parse the number before the conditions.
    let early_conditions =
        if context.follows_redis_7() { Some(parse_conditions(context)?) } else { None };
    let number = integer(&context.args[2])?;
    let ms = if name.starts_with('p') { Some(number) } else { number.checked_mul(1000) };
    let now = context.keyspace.now;
    let expiry = match ms {
        None => return invalid_expiry(context),
        // Store any date in the past as 0. It has passed on both clocks, so the choice of clock does not matter.
        Some(ms) if ms <= 0 => Expiry::Wall { ms: 0 },
        Some(ms) if name.ends_with("at") => Expiry::Wall { ms: ms.unsigned_abs() },
        Some(ms) => add_ms(now.cluster_time, ms)
            .map_or_else(|| invalid_expiry(context), |at| Ok(Expiry::Cluster(at)))?,
    };
    let conditions = match early_conditions {
        Some(conditions) => conditions,
        None => parse_conditions(context)?,
    };
    let key = &context.args[1];
    let Some(stored) = context.keyspace.find(key)? else {
        context.reply.flag(false);
        return Ok(());
    };
    let is_rejected = conditions.rejects(now, stored.expires, expiry);
    if !is_rejected {
        set_expiry(context.keyspace, key, Some(expiry))?;
    }
    context.reply.flag(!is_rejected);
    Ok(())
}

/// Sets the expiry of an existing key, or deletes the key if the expiry is in the past.
fn set_expiry(keyspace: &mut Keyspace<'_>, key: &[u8], expires: Option<Expiry>) -> CommandResult {
    if keyspace.has_expired(expires)? {
        keyspace.remove(key)?;
        keyspace.notify(PubSubMessage::GENERIC, "del", key)?;
    } else if let Some(stored) = keyspace.find(key)? {
        // An import keeps a key whose date has passed, so the date can be 0 here. Store 1 instead, because 0 means "no
        // timer".
        let expires = match expires {
            Some(Expiry::Wall { ms: 0 }) if keyspace.tables.writes_format(AVOIDS_DATE_ZERO) => {
                Some(Expiry::Wall { ms: 1 })
            }
            other => other,
        };
        keyspace.update_with_expiry(key, stored.previous(), stored.value, expires)?;
        keyspace.notify(
            PubSubMessage::GENERIC,
            if expires.is_some() { "expire" } else { "persist" },
            key,
        )?;
    }
    Ok(())
}

pub(super) fn persist(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let key = &context.args[1];
    let expires = context.keyspace.find(key)?.is_some_and(|stored| stored.expires.is_some());
    if expires {
        set_expiry(context.keyspace, key, None)?;
    }
    context.reply.flag(expires);
    Ok(())
}

/// `TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`.
pub(super) fn ttl(context: &mut CommandContext<'_, '_>) -> CommandResult {
    let Some(stored) = context.keyspace.find(&context.args[1])? else {
        context.reply.integer(-2);
        return Ok(());
    };
    let Some(expiry) = stored.expires else {
        context.reply.integer(-1);
        return Ok(());
    };
    let name = context.name();
    let keyspace = &context.keyspace;
    // Recompute the time from cluster time alone: in a stale read, the wall clock of `keyspace.now` is ahead of its
    // cluster time.
    let now = Now::new(keyspace.now.cluster_time, keyspace.tables.metadata.wall_ahead_ns);
    let ms = match (expiry, name.ends_with("time")) {
        (_, false) => context.keyspace.reported_now().ms_until(expiry).max(0),
        (Expiry::Wall { ms }, true) => ms.cast_signed(),
        (Expiry::Cluster(_), true) => {
            now.ms_until(expiry).max(0).saturating_add_unsigned(now.wall_ms)
        }
    };
    let number = match (name.starts_with('p'), name.ends_with("time")) {
        (true, _) => ms,
        (false, true) => ms / 1000,
        (false, false) => ms.saturating_add(500) / 1000,
    };
    context.reply.integer(number);
    Ok(())
}
