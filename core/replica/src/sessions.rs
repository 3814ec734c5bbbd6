//! Executes repeated commands only once, by storing the responses to each client's last commands.
//!
//! ```text
//! table 3   client u128 | slot u8          version u8 = 1 | time u64 | serial u64 | outcome
//!                                          version u8 = 2 | time u64 | serial u64 | fingerprint u64 | outcome
//! table 2   time u64 | client u128         nothing: when to check whether the client has expired
//! table 6   nothing                        the size of both tables in bytes u64, unless it is small
//!
//! time      cluster time
//! outcome   0 no response, 1 and the response, or 2 refused and rolled back
//! ```
//! Numbers in keys are big-endian, so that they sort. A client has [`WINDOW`] slots. A serial number is stored in the
//! slot of its remainder, until a later one replaces it. The rows are part of the tables, so a retry is also detected
//! after a restart and after a snapshot. A client without a session has no rows. Table 1 belonged to earlier builds.
//!
//! If a client uses a serial number for two different requests, it must not get the first request's response for the
//! second request. So the row contains the fingerprint of the first request, and a request with another fingerprint is
//! refused. If either has no fingerprint, as in earlier formats, only the serial number counts.
//!
//! A client expires after [`LIFETIME`] of cluster time without a command. A retry after that is executed again. A
//! client that may wait so long must take a new id.
//!
//! The size of all sessions is limited. To delete one early would let a retry run twice, so at the limit a command that
//! needs a new row is refused. Many short-lived clients must not stop all others, so some commands have headroom:
//!
//! ```text
//! a new client                      up to the limit
//! a client that has rows            a quarter more
//! a command that adds no new data   half more
//! a client of a node's pool         no limit: a pool has only as many rows as requests were in flight at once
//! ```

use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use kernel::{
    ClientId, ClusterTime, DecodeError, FatalError, FormatVersion, Growth, ReadView, Reader,
    Session, TableId, Tables, Writer,
    tables::{each_row, pair_bytes},
};
use sha2::{Digest, Sha256};

/// The stored responses of each client.
pub const SESSIONS: TableId = TableId(3);

/// When to check whether a client has expired.
pub const EXPIRIES: TableId = TableId(2);

/// The size of all sessions.
const SIZE: TableId = TableId(6);

/// Up to this total size, the size of the sessions is recomputed at startup instead of being stored, which saves a
/// write for each command.
const COUNTED_BYTES_MAX: u64 = 1 << 20;

/// The cluster time after which a client without new commands expires.
pub const LIFETIME: Duration = Duration::from_secs(60 * 60);

/// How many commands of a client are stored, if it numbers them consecutively. A client may have this many in flight.
pub const WINDOW: u64 = 32;

/// The largest response that is stored, in bytes. If it was larger, a retry is still not executed again, but gets no
/// response.
pub const RESPONSE_BYTES_MAX: usize = 4096;

/// From this format on, some commands may exceed the size limit of all sessions.
pub(crate) const HEADROOM_SINCE: FormatVersion = FormatVersion(17);

/// The largest response that is stored in the headroom, in bytes. Longer ones would soon use it up.
const SHORT_RESPONSE_BYTES_MAX: usize = 128;

/// The upper half of the client ids in the pools of nodes.
const POOL_PREFIX: u128 = u64::from_be_bytes(*b"nodepool") as u128;

/// The most clients that are checked for each entry.
const EXPIRIES_PER_ENTRY: usize = 8;

/// How long the removal of an expired client waits for an ordinary entry before a tick is requested. So a busy group
/// needs no such ticks.
const TICK_DELAY: Duration = Duration::from_secs(60);

const VERSION: u8 = 1;
const VERSION_WITH_FINGERPRINT: u8 = 2;

/// The session of an authenticated user. Different users with the same client name have different sessions. Otherwise,
/// one user could control the response that another user gets.
#[must_use]
pub fn session_of_user(session: Session, user: &str) -> Session {
    // A cryptographic hash, so that nobody can construct a collision.
    let hash = Sha256::new().chain_update(session.client.0.to_le_bytes()).chain_update(user);
    let hash: [u8; 32] = hash.finalize().into();
    let half = hash.first_chunk().expect("a SHA-256 hash has at least 16 bytes");
    Session { client: ClientId(u128::from_le_bytes(*half)), ..session }
}

/// A client id from a node's pool, for idempotency keys that the node generates itself. The node reuses the slots of
/// these clients.
#[must_use]
pub fn pooled_client(number: u64) -> ClientId {
    ClientId((POOL_PREFIX << 64) | u128::from(number))
}

/// True if a node generated this idempotency key. A client could choose a name whose hash has the pool's prefix, but a
/// client's key has a fingerprint.
#[must_use]
pub const fn is_pooled(session: Session) -> bool {
    session.client.0 >> 64 == POOL_PREFIX && session.fingerprint.is_none()
}

/// What may be stored for a new command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SlotRoom {
    /// Any row.
    Ample,
    /// A row with a short response, or one that is no longer than the row that it replaces.
    Headroom,
    /// A row that is no longer than the one that it replaces.
    Replacement,
}

/// The result of checking whether a command is a retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DuplicateCheck {
    /// The command is new. Apply it, then call [`Sessions::record`].
    New,
    /// The command is a retry, and this was the response.
    Response(Bytes),
    /// The command is a retry, and was refused.
    Refused,
    /// The command is a retry without a stored response, or older than the stored commands. It must not be executed.
    Forgotten,
    /// The command has the idempotency key of a different request. It must not be executed.
    KeyReused,
}

/// The sessions of a group. Everything that affects a result is in the tables.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// The cluster time at which the next client may expire.
    next_expiry: Option<ClusterTime>,
    /// The size of all rows in bytes.
    bytes: u64,
    /// The content of [`SIZE`].
    stored_bytes: Option<u64>,
}

/// The content of a slot: the last command with a serial number for it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct StoredResponse {
    applied: ClusterTime,
    serial: u64,
    /// The fingerprint of the request, if it had one.
    fingerprint: Option<u64>,
    /// `None` if there was no response, or if it was too large.
    response: Option<Bytes>,
    is_refused: bool,
}

/// The outcome of a stored command.
const NO_RESPONSE: u8 = 0;
const RESPONDED: u8 = 1;
const REFUSED: u8 = 2;

impl Sessions {
    /// Reads the next expiry and the size from the tables.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub(crate) fn rebuild(view: &ReadView) -> Result<Self, FatalError> {
        let next_expiry = first_expiry(&view.scan(EXPIRIES, &[], None, 1)?)?;
        let stored_bytes = view.get(SIZE, &[])?.map(|row| Reader::new(row).take_u64()).transpose();
        let stored_bytes = stored_bytes
            .map_err(|_| FatalError::Corrupt("the size of the sessions is malformed".into()))?;
        let bytes = stored_bytes.map_or_else(|| count_bytes(view), Ok)?;
        Ok(Self { next_expiry, bytes, stored_bytes })
    }

    /// The size of all rows in bytes.
    pub(crate) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Stores the total size if it has changed and is too large to be recomputed at startup.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub(crate) fn store_size(&mut self, tables: &mut Tables) -> Result<(), FatalError> {
        let size = Some(self.bytes).filter(|bytes| *bytes > COUNTED_BYTES_MAX);
        if core::mem::replace(&mut self.stored_bytes, size) == size {
            return Ok(());
        }
        match size {
            Some(bytes) => tables.put(SIZE, &[], &bytes.to_le_bytes()),
            None => tables.delete(SIZE, &[]).map(drop),
        }
    }

    /// What may be stored for a new command if the limit of all sessions is `bytes_max`; `None` if it must be refused.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub(crate) fn room_for(
        &self,
        session: Session,
        growth: impl FnOnce() -> Growth,
        bytes_max: u64,
        format: FormatVersion,
        tables: &Tables,
    ) -> Result<Option<SlotRoom>, FatalError> {
        let Some(excess_bytes) = self.bytes.checked_sub(bytes_max) else {
            return Ok(Some(SlotRoom::Ample));
        };
        if format >= HEADROOM_SINCE {
            if is_pooled(session) {
                return Ok(Some(SlotRoom::Ample));
            }
            if excess_bytes < bytes_max / 2 && growth() != Growth::Unbounded
                || excess_bytes < bytes_max / 4 && !slots(session.client, 1, tables)?.is_empty()
            {
                return Ok(Some(SlotRoom::Headroom));
            }
        }
        tables.with_value(SESSIONS, &slot_key(session), |row| row.map(|_| SlotRoom::Replacement))
    }

    /// The response if it fits into `room`.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub(crate) fn fitting<'r>(
        session: Session,
        response: Option<&'r Bytes>,
        room: SlotRoom,
        tables: &Tables,
    ) -> Result<Option<&'r Bytes>, FatalError> {
        let is_short = response.is_none_or(|response| response.len() <= SHORT_RESPONSE_BYTES_MAX);
        if room == SlotRoom::Ample || room == SlotRoom::Headroom && is_short {
            return Ok(response);
        }
        let old_bytes =
            tables.with_value(SESSIONS, &slot_key(session), |row| row.map_or(0, <[u8]>::len))?;
        let fits = response.is_some() && row(session, response, ClusterTime(0)).len() <= old_bytes;
        Ok(if fits { response } else { None })
    }

    /// Adds what the tables have grown by since `growth_before`.
    const fn count_growth(&mut self, growth_before: i64, tables: &Tables) {
        self.bytes = self.bytes.saturating_add_signed(tables.growth_bytes() - growth_before);
    }

    /// When a tick is needed, so that clients also expire in a group without commands.
    pub(crate) fn deadline(&self) -> Option<ClusterTime> {
        self.next_expiry.map(|expiry| expiry.after(TICK_DELAY))
    }

    /// Checks whether `session` belongs to a retry of an earlier command.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub(crate) fn check_duplicate(
        session: Session,
        tables: &Tables,
    ) -> Result<DuplicateCheck, FatalError> {
        let Some(row) = tables.get(SESSIONS, &slot_key(session))? else {
            return Ok(DuplicateCheck::New);
        };
        let stored = StoredResponse::read(row)?;
        let fingerprints = stored.fingerprint.zip(session.fingerprint);
        if stored.serial == session.serial
            && fingerprints.is_some_and(|(first, second)| first != second)
        {
            return Ok(DuplicateCheck::KeyReused);
        }
        Ok(match (stored.serial, stored.response) {
            (serial, _) if serial < session.serial => DuplicateCheck::New,
            (serial, _) if serial == session.serial && stored.is_refused => DuplicateCheck::Refused,
            (serial, Some(response)) if serial == session.serial => {
                DuplicateCheck::Response(response)
            }
            _ => DuplicateCheck::Forgotten,
        })
    }

    /// Stores that the command of `session` was executed at `now`, and its response.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub(crate) fn record(
        &mut self,
        session: Session,
        response: Option<&Bytes>,
        now: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        self.store_row(session, &row(session, response, now), now, tables)
    }

    /// Stores that the command of `session` was refused at `now`, after it was committed.
    ///
    /// # Errors
    /// As [`Sessions::record`].
    pub(crate) fn record_refusal(
        &mut self,
        session: Session,
        now: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let mut row = row(session, None, now);
        *row.last_mut().expect("a session row ends with the outcome") = REFUSED;
        self.store_row(session, &row, now, tables)
    }

    fn store_row(
        &mut self,
        session: Session,
        row: &[u8],
        now: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let key = slot_key(session);
        let has_expiry = tables.with_value(SESSIONS, &key, |row| row.is_some())?
            || !slots(session.client, 1, tables)?.is_empty();
        let growth_before = tables.growth_bytes();
        tables.put(SESSIONS, &key, row)?;
        if !has_expiry {
            self.schedule_expiry(session.client, now.after(LIFETIME), tables)?;
        }
        self.count_growth(growth_before, tables);
        Ok(())
    }

    /// Deletes clients whose last command is older than [`LIFETIME`]. Checks only a few at a time, and leaves the
    /// others to the next entries.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub(crate) fn expire(
        &mut self,
        now: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let Some(next) = self.next_expiry.filter(|next| *next <= now) else {
            return Ok(());
        };
        // The scan starts at the next expiry, because a scan from the beginning would have to skip all rows that were
        // deleted since the last flush.
        let from = next.0.to_be_bytes();
        let growth_before = tables.growth_bytes();
        let rows = tables.scan(EXPIRIES, &from, None, EXPIRIES_PER_ENTRY)?;
        for (key, _) in &rows {
            let (expires_at, client) = decode_expiry(key)?;
            if now < expires_at {
                break;
            }
            tables.delete(EXPIRIES, key)?;
            self.expire_client(client, now, tables)?;
        }
        self.count_growth(growth_before, tables);
        self.next_expiry = first_expiry(&tables.scan(EXPIRIES, &from, None, 1)?)?;
        assert!(self.next_expiry.is_none_or(|later| later >= next), "clients expire in order");
        Ok(())
    }

    /// Deletes a client, or schedules another check if it was active meanwhile.
    fn expire_client(
        &mut self,
        client: ClientId,
        now: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let slots = slots(client, usize::MAX, tables)?;
        let mut last_used = ClusterTime(0);
        for (_, row) in &slots {
            last_used = last_used.max(StoredResponse::read(row.clone())?.applied);
        }
        let expires_at = last_used.after(LIFETIME);
        if !slots.is_empty() && now < expires_at {
            return self.schedule_expiry(client, expires_at, tables);
        }
        slots.iter().try_for_each(|(key, _)| tables.delete(SESSIONS, key).map(drop))
    }

    fn schedule_expiry(
        &mut self,
        client: ClientId,
        expires_at: ClusterTime,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let mut key = expires_at.0.to_be_bytes().to_vec();
        key.extend_from_slice(&client.0.to_be_bytes());
        tables.put(EXPIRIES, &key, &[])?;
        self.next_expiry = Some(self.next_expiry.map_or(expires_at, |next| next.min(expires_at)));
        Ok(())
    }
}

impl StoredResponse {
    fn read(row: Bytes) -> Result<Self, FatalError> {
        let mut reader = Reader::new(row);
        let mut read = || {
            let has_fingerprint = match reader.take_u8()? {
                VERSION => false,
                VERSION_WITH_FINGERPRINT => true,
                _ => return Err(DecodeError("a session row of version 1 or 2")),
            };
            let applied = ClusterTime(reader.take_u64()?);
            let serial = reader.take_u64()?;
            let fingerprint = if has_fingerprint { Some(reader.take_u64()?) } else { None };
            let outcome = reader.take_u8()?;
            let rest = reader.take_rest();
            let response = if outcome == RESPONDED { Some(rest) } else { None };
            let is_refused = outcome == REFUSED;
            Ok(Self { applied, serial, fingerprint, response, is_refused })
        };
        read().map_err(|_| FatalError::Corrupt("a session row is malformed".into()))
    }
}

fn row(session: Session, response: Option<&Bytes>, now: ClusterTime) -> Vec<u8> {
    let response = response.filter(|response| response.len() <= RESPONSE_BYTES_MAX);
    let mut writer = Writer::with_capacity(26 + response.map_or(0, Bytes::len));
    let has_fingerprint = session.fingerprint.is_some();
    writer.put_u8(if has_fingerprint { VERSION_WITH_FINGERPRINT } else { VERSION });
    writer.put_u64(now.0);
    writer.put_u64(session.serial);
    session.fingerprint.iter().for_each(|fingerprint| writer.put_u64(*fingerprint));
    writer.put_u8(if response.is_some() { RESPONDED } else { NO_RESPONSE });
    writer.put_raw(response.map_or(&[], |response| response));
    writer.into_vec()
}

/// The size of all rows in bytes, as [`Tables::growth_bytes`] counts them: each key begins with its table.
fn count_bytes(view: &ReadView) -> Result<u64, FatalError> {
    let mut bytes = 0;
    for table in [SESSIONS, EXPIRIES] {
        each_row(view, table, &[], None, |key, value| {
            bytes += 1 + pair_bytes(&key, &value);
            Ok::<_, FatalError>(())
        })?;
    }
    Ok(bytes)
}

/// The first used slots of a client, at most `limit`.
fn slots(
    client: ClientId,
    limit: usize,
    tables: &Tables,
) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    let first = slot_key(Session::new(client, 0));
    let end = row_key(client, u8::MAX);
    tables.scan(SESSIONS, &first, Some(&end), limit)
}

fn decode_expiry(key: &[u8]) -> Result<(ClusterTime, ClientId), FatalError> {
    let corrupt = || FatalError::Corrupt("an expiry row is malformed".into());
    let (cluster_time, client) = key.split_first_chunk::<8>().ok_or_else(corrupt)?;
    let client = client.try_into().map_err(|_| corrupt())?;
    Ok((ClusterTime(u64::from_be_bytes(*cluster_time)), ClientId(u128::from_be_bytes(client))))
}

fn first_expiry(rows: &[(Bytes, Bytes)]) -> Result<Option<ClusterTime>, FatalError> {
    rows.first().map(|(key, _)| Ok(decode_expiry(key)?.0)).transpose()
}

fn slot_key(session: Session) -> [u8; 17] {
    row_key(
        session.client,
        u8::try_from(session.serial % WINDOW).expect("a slot number fits in one byte"),
    )
}

fn row_key(client: ClientId, slot: u8) -> [u8; 17] {
    let mut key = [slot; 17];
    key[..16].copy_from_slice(&client.0.to_be_bytes());
    key
}

/// The stored response to the command of `session`. Empty if it was too large to be stored.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read or are malformed.
pub fn stored_response(view: &ReadView, session: Session) -> Result<Option<Bytes>, FatalError> {
    let row = view.get(SESSIONS, &slot_key(session))?;
    let stored = row.map(StoredResponse::read).transpose()?;
    let stored = stored.filter(|stored| stored.serial == session.serial);
    Ok(stored.map(|stored| stored.response.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;
    use core::sync::atomic::Ordering;

    use bytes::Bytes;
    use kernel::{ClientId, ClusterTime, Session, Tables, TablesMeta};

    use super::{
        LIFETIME, RESPONSE_BYTES_MAX, Sessions, StoredResponse, decode_expiry, row,
        session_of_user, slot_key,
    };
    use crate::map_storage::MapStorage;

    #[test]
    fn an_expiry_does_not_read_the_clients_that_have_expired_before() {
        const CLIENTS: u64 = 1_000;
        let open = |storage: &MapStorage| Tables::new(storage.read_view(), TablesMeta::default());
        let mut tables = open(&MapStorage::default());
        let mut sessions = Sessions::rebuild(&tables.read_view()).unwrap();
        for number in 0..CLIENTS {
            let session = Session::new(ClientId(number.into()), 1);
            sessions.record(session, None, ClusterTime(number), &mut tables).unwrap();
        }
        let storage = MapStorage::of(&tables.read_view());
        let mut tables = open(&storage);
        for number in 0..CLIENTS {
            sessions.expire(ClusterTime(number).after(LIFETIME), &mut tables).unwrap();
        }
        let scans = storage.scans.load(Ordering::Relaxed);
        assert!(scans < 10 * CLIENTS, "{scans} scans");
        assert!(MapStorage::of(&tables.read_view()).pairs.is_empty(), "all clients have expired");
    }

    /// Lines may be added here, but never changed.
    #[test]
    fn the_encoding_of_rows_is_stable() {
        let response = Some(Bytes::from_static(b"ok"));
        let session = Session::new(ClientId(1), 258);
        let golden = b"\x01\x05\0\0\0\0\0\0\0\x02\x01\0\0\0\0\0\0\x01ok";
        assert_eq!(row(session, response.as_ref(), ClusterTime(5)), golden);
        let fingerprint = None;
        let stored = StoredResponse {
            applied: ClusterTime(5),
            serial: 258,
            fingerprint,
            response,
            is_refused: false,
        };
        assert_eq!(StoredResponse::read(Bytes::from_static(golden)), Ok(stored.clone()));
        let golden = b"\x02\x05\0\0\0\0\0\0\0\x02\x01\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x01ok";
        let session = Session { fingerprint: Some(7), ..session };
        assert_eq!(row(session, stored.response.as_ref(), ClusterTime(5)), golden);
        let stored = StoredResponse { fingerprint: Some(7), ..stored };
        assert_eq!(StoredResponse::read(Bytes::from_static(golden)), Ok(stored));
        let key = slot_key(Session::new(ClientId(1), 34));
        assert_eq!(key, *b"\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x02");
        let expiry = [&2_u64.to_be_bytes()[..], &key[..16]].concat();
        assert_eq!(decode_expiry(&expiry), Ok((ClusterTime(2), ClientId(1))));
        assert!(decode_expiry(&expiry[1..]).is_err());
    }

    #[test]
    fn users_with_the_same_client_name_have_different_sessions() {
        let own = |client, user| session_of_user(Session::new(ClientId(client), 3), user);
        let ids = [(1, "ann"), (1, "bob"), (2, "ann")].map(|(id, user)| own(id, user).client);
        assert!(ids[0] != ids[1] && ids[0] != ids[2] && ids[0] != ClientId(1), "{ids:?}");
        assert_eq!((own(1, "ann").client, own(1, "ann").serial), (ids[0], 3));
    }

    #[test]
    fn a_response_over_the_limit_is_not_stored() {
        let stored_response = |response: Option<&Bytes>| {
            StoredResponse::read(row(Session::new(ClientId(1), 1), response, ClusterTime(1)).into())
                .unwrap()
                .response
        };
        let response = Bytes::from(Vec::from([7; RESPONSE_BYTES_MAX + 1]));
        assert_eq!(stored_response(Some(&response)), None);
        assert_eq!(stored_response(Some(&response.slice(1..))), Some(response.slice(1..)));
        assert_eq!(stored_response(None), None);
        assert_eq!(stored_response(Some(&Bytes::new())), Some(Bytes::new()));
    }
}
