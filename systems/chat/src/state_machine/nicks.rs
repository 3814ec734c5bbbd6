//! Commands and timers for nicknames.

use bytes::Bytes;
use kernel::{ClientId, ClusterTime, Entry, FatalError, Tables};

use super::{ApplyError, after_ms};
use crate::{
    NICK_RESERVED_MS, NICK_RESERVED_MS_MAX, ROOMS_MAX,
    command::ClaimNick,
    failure::Failure,
    names::{LOBBY, casefold},
    response::Response,
    store::{
        counters,
        nick_owners::{self, NickOwner},
        presence,
        timers::{self, TimerEvent},
    },
};

/// Gives a nickname to a client, if it is free or the client proves that it is the owner.
pub(super) fn claim(
    claim: &ClaimNick,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let name = casefold(&claim.name);
    let cluster_time = entry.cluster_time();
    let owner = nick_owners::find(tables, &name)?;
    let is_online = presence::find(tables, &LOBBY, &name)?.is_some();
    let since = match &owner {
        None if is_online => return Err(Failure::Taken.into()),
        None if counters::get(tables, counters::NICKS)? >= ROOMS_MAX => {
            return Err(Failure::Full.into());
        }
        None => cluster_time,
        Some(owner) if !owner.password.is_empty() => {
            if owner.password != claim.password_hash {
                return Err(Failure::Password.into());
            }
            owner.since
        }
        Some(owner) => {
            let is_reserved = is_online || cluster_time < owner.reserved_until;
            let is_same_client = owner.client == claim.client;
            match (is_reserved, is_same_client) {
                (true, false) => return Err(Failure::Taken.into()),
                (true, true) if !claim.allow_multiple && is_online => {
                    return Err(Failure::Taken.into());
                }
                (_, true) => owner.since,
                // The new owner must not read direct messages sent to the previous owner.
                (false, false) => cluster_time,
            }
        }
    };
    let reserved_until = after_ms(cluster_time, NICK_RESERVED_MS);
    let owner = NickOwner {
        name: claim.name.clone(),
        password: owner.map(|owner| owner.password).unwrap_or_default(),
        client: claim.client,
        since,
        reserved_until,
        reserve_ms: claim.reserve_ms.min(NICK_RESERVED_MS_MAX),
        address: claim.address,
    };
    nick_owners::save(tables, &name, &owner)?;
    if owner.password.is_empty() {
        timers::add(tables, reserved_until, &TimerEvent::ReleaseNick(name))?;
    }
    Ok(Response::Claimed { has_password: !owner.password.is_empty() })
}

/// Sets the password of a nickname.
pub(super) fn register(
    name: &Bytes,
    client: ClientId,
    old_password: &Bytes,
    password: &Bytes,
    secret: &Bytes,
    tables: &mut Tables,
) -> Result<Response, ApplyError> {
    let name = casefold(name);
    let mut owner = nick_owners::find(tables, &name)?.ok_or(Failure::NoUser)?;
    if owner.password.is_empty() && owner.client != client {
        return Err(Failure::Taken.into());
    }
    if owner.password != *old_password {
        return Err(Failure::Password.into());
    }
    owner.password = password.clone();
    nick_owners::save(tables, &name, &owner)?;
    counters::set_secret(tables, secret)?;
    Ok(Response::Done)
}

/// Reserves a nickname without a password for some time after its owner has disconnected.
pub(super) fn reserve_after_leaving(
    name: &Bytes,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(mut owner) =
        nick_owners::find(tables, name)?.filter(|owner| owner.password.is_empty())
    else {
        return Ok(());
    };
    owner.reserved_until = after_ms(cluster_time, owner.reserve_ms);
    nick_owners::save(tables, name, &owner)?;
    timers::add(tables, owner.reserved_until, &TimerEvent::ReleaseNick(name.clone()))
}

/// Releases a nickname whose reservation has expired, unless its owner is online.
pub(super) fn release_expired(
    name: &Bytes,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let Some(owner) = nick_owners::find(tables, name)? else {
        return Ok(());
    };
    let has_expired = owner.password.is_empty() && owner.reserved_until <= cluster_time;
    if has_expired && presence::find(tables, &LOBBY, name)?.is_none() {
        nick_owners::release(tables, name)?;
    }
    Ok(())
}
