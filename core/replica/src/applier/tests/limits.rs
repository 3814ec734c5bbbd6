//! Tests of the disk limits in the log.

use alloc::{string::String, vec, vec::Vec};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClientId, ClusterTime, DiskLimits, Entry, EntryHead, EntryKind, FatalError,
    FormatVersion, Growth, ReadView, Refusal, Session, StateMachine, Tables, Wire,
    space::DISK_LIMITS_SINCE,
};

use super::{Applier, ApplierOutput, SUMS, base_of, describe, head, minutes, peer};
use crate::{
    map_storage::MapStorage,
    sessions::{HEADROOM_SINCE, WINDOW, pooled_client},
};

const KIB: u64 = 1 << 10;
const DONE: &str = "done";

/// A command consists of a key, the size in KiB of the value to write there, and the size of its response in bytes.
/// Commands with key 0 count as deletions.
struct Filler;

impl StateMachine for Filler {
    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        if let ([key, kib, response_bytes], Some(origin)) = (&entry.data()[..], entry.origin()) {
            tables.put(SUMS, &[*key], &vec![0; usize::from(*kib) << 10])?;
            responses.respond(origin, vec![0; usize::from(*response_bytes)].into());
        }
        Ok(())
    }

    fn query(_: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        Ok(query)
    }

    fn growth(command: &Bytes) -> Growth {
        if command[0] == 0 { Growth::Tombstones } else { Growth::Unbounded }
    }
}

struct Replica {
    applier: Applier<Filler>,
    storage: MapStorage,
    now: ClusterTime,
}

impl Replica {
    fn new(format: FormatVersion, limits: DiskLimits) -> Self {
        let storage = base_of(format);
        let mut replica = Self { applier: Self::open(&storage), storage, now: ClusterTime(0) };
        replica.tick(&limits.to_bytes());
        replica
    }

    fn open(storage: &MapStorage) -> Applier<Filler> {
        Applier::new(peer(1), Filler, Tables::new(storage.read_view(), storage.meta.clone()))
            .unwrap()
    }

    fn restart(&mut self) {
        self.applier.allow_flush(self.applier.applied().index);
        self.storage.apply_flush(&self.applier.flush(true).unwrap());
        self.applier = Self::open(&self.storage);
    }

    fn next_head(&self) -> EntryHead {
        EntryHead { cluster_time: self.now, ..head(self.applier.applied().index.0 + 1) }
    }

    fn tick(&mut self, data: &[u8]) {
        let head = EntryHead { kind: EntryKind::Tick, origin: None, ..self.next_head() };
        self.applier.apply(&[Entry::new(head, data)], &mut Vec::new()).unwrap();
    }

    /// Applies a command, optionally with a client id and a serial number, and describes its outcome.
    fn send(&mut self, command: [u8; 3], session: Option<(u128, u64)>) -> String {
        let session = session.map(|(client, serial)| Session::new(ClientId(client), serial));
        let entry = Entry::new(EntryHead { session, ..self.next_head() }, &command);
        let mut outputs = Vec::new();
        self.applier.apply(&[entry], &mut outputs).unwrap();
        match &outputs[0] {
            ApplierOutput::Response { .. } => DONE.into(),
            _ => describe(&outputs)[0].split_once(": ").unwrap().1.into(),
        }
    }
}

const fn room(kib: u64) -> DiskLimits {
    DiskLimits { large_growth_bytes_max: kib * KIB, ..DiskLimits::NONE }
}

fn refused(refusal: &Refusal) -> String {
    alloc::format!("{refusal}")
}

#[test]
fn large_results_are_refused_once_together_they_exceed_the_limit() {
    let mut replica = Replica::new(DISK_LIMITS_SINCE, room(250));
    assert_eq!([1, 2].map(|key| replica.send([key, 100, 0], None)), [DONE; 2]);
    assert!(replica.applier.sizes().unflushed_bytes >= 200 * KIB);
    replica.restart();
    let digest = replica.applier.digest();
    for key in [3, 1] {
        assert_eq!(replica.send([key, 100, 0], None), refused(&Refusal::DiskFull), "key {key}");
    }
    assert_eq!(replica.applier.digest(), digest, "the commands are rolled back");
    assert_eq!(replica.send([3, 60, 0], None), DONE, "the result is small");
    assert_eq!(replica.send([0, 200, 0], None), DONE, "a deletion has no limit");
}

#[test]
fn a_batch_is_interrupted_once_its_writes_have_filled_the_memory_for_it() {
    let mut replica = Replica::new(DISK_LIMITS_SINCE, DiskLimits::NONE);
    let first = replica.applier.applied().index.0 + 1;
    let entry = |key: u8| Entry::new(head(first + u64::from(key)), &[key, 100, 0]);
    let entries = [0, 1, 2, 3, 4].map(entry);
    let mut apply = |entries| replica.applier.apply_until(entries, 250 * KIB, &mut Vec::new());
    assert_eq!(apply(&entries), Ok(3));
    assert_eq!(apply(&entries[3..]), Ok(2));
}

#[test]
fn a_command_refused_for_lack_of_space_succeeds_when_retried_with_enough_space() {
    let mut replica = Replica::new(DISK_LIMITS_SINCE, room(0));
    assert_eq!(replica.send([1, 100, 0], Some((1, 1))), refused(&Refusal::DiskFull));
    replica.tick(&room(101).to_bytes());
    assert_eq!(replica.send([1, 100, 0], Some((1, 1))), DONE);
}

#[test]
fn earlier_formats_ignore_the_limits() {
    let limits = DiskLimits { large_growth_bytes_max: 0, session_bytes_max: 0 };
    let mut replica = Replica::new(FormatVersion(DISK_LIMITS_SINCE.0 - 1), limits);
    assert_eq!(replica.applier.digest(), replica.storage.meta.digest);
    assert_eq!(replica.send([1, 100, 0], Some((1, 1))), DONE);
}

#[test]
fn a_full_session_table_stops_growing_but_still_detects_retries() {
    // With one limit, the size of the sessions is recounted at startup; with the other, it is stored.
    for session_bytes_max in [4 * KIB, 1100 * KIB] {
        let limits = DiskLimits { session_bytes_max, ..DiskLimits::NONE };
        let mut replica = Replica::new(DISK_LIMITS_SINCE, limits);
        let first_refused = (0..5000).find(|id| replica.send([1, 0, 200], Some((*id, 1))) != DONE);
        let bytes = replica.applier.sizes().session_bytes;
        assert!((session_bytes_max..session_bytes_max + 300).contains(&bytes), "{bytes}");
        replica.restart();
        assert_eq!(replica.applier.sizes().session_bytes, bytes);

        let new_client = Some((first_refused.unwrap(), 1));
        let digest = replica.applier.digest();
        assert_eq!(replica.send([2, 1, 0], new_client), refused(&Refusal::TooManySessions));
        assert_eq!(replica.send([2, 1, 0], Some((0, 1))), DONE, "a retry");
        assert_eq!(replica.applier.digest(), digest, "neither is executed");
        assert_eq!(replica.send([2, 1, 0], None), DONE);
        let longer = [(); 2].map(|()| replica.send([2, 1, 250], Some((0, 33))));
        assert_eq!(longer, [DONE, "forgotten"]);
        assert!(replica.applier.sizes().session_bytes <= bytes);

        replica.now = minutes(61);
        (0..1000).for_each(|_| replica.tick(&[]));
        replica.restart();
        assert_eq!(replica.applier.sizes().session_bytes, 0);
        assert_eq!(replica.send([2, 1, 0], new_client), DONE);
    }
}

const PUT: [u8; 3] = [1, 0, 8];
const DELETE: [u8; 3] = [0, 0, 8];

/// Sends a command with new keys until one is refused. Returns the size of the sessions in KiB.
fn fill(replica: &mut Replica, command: [u8; 3], key: fn(u128) -> (u128, u64)) -> u64 {
    let end = (0..1000).map(|id| replica.send(command, Some(key(id)))).find(|end| end != DONE);
    assert_eq!(end, Some(refused(&Refusal::TooManySessions)));
    replica.applier.sizes().session_bytes / KIB
}

fn with_full_sessions(format: FormatVersion) -> Replica {
    let mut replica =
        Replica::new(format, DiskLimits { session_bytes_max: 8 * KIB, ..DiskLimits::NONE });
    assert_eq!(fill(&mut replica, PUT, |id| (id, 1)), 8);
    replica
}

#[test]
fn full_sessions_keep_headroom_to_detect_retries_of_known_clients_and_of_deletions() {
    let replica = &mut with_full_sessions(HEADROOM_SINCE);
    let long = [(); 2].map(|()| replica.send([1, 0, 200], Some((0, 3))));
    assert_eq!(long, [DONE, "forgotten"]);
    assert_eq!(fill(replica, PUT, |id| (id, 2)), 10);
    assert_eq!(fill(replica, DELETE, |id| (1000 + id, 1)), 12);
    replica.restart();
    let digest = replica.applier.digest();
    for key in [(0, 1), (0, 2), (1000, 1)] {
        assert_eq!(replica.send([2, 1, 0], Some(key)), DONE);
    }
    assert_eq!(replica.applier.digest(), digest, "no retry is executed");
    assert_eq!(replica.send(PUT, Some((pooled_client(0).0, 0))), DONE);
}

#[test]
fn a_table_that_is_full_before_the_upgrade_accepts_pooled_keys_and_deletions_after_it() {
    let replica = &mut with_full_sessions(DISK_LIMITS_SINCE);
    let requests = [(PUT, (pooled_client(0).0, 0)), (PUT, (0, 2)), (DELETE, (1000, 1))];
    for (command, key) in requests {
        assert_eq!(replica.send(command, Some(key)), refused(&Refusal::TooManySessions));
    }
    replica.applier.format = HEADROOM_SINCE;
    assert_eq!(requests.map(|(command, key)| replica.send(command, Some(key))), [DONE; 3]);
}

#[test]
fn a_pooled_key_stays_usable_for_hours_and_late_duplicates_are_not_executed() {
    let replica = &mut with_full_sessions(HEADROOM_SINCE);
    let key = |minute: u64| Some((pooled_client(0).0, minute * WINDOW));
    for minute in 1..200 {
        replica.now = minutes(minute);
        assert_eq!(replica.send([1, 0, 200], key(minute)), DONE);
        replica.restart();
        let copies = [minute, minute - 1].map(|minute| replica.send([2, 1, 0], key(minute)));
        assert_eq!(copies, [DONE, "forgotten"]);
    }
    assert_eq!(replica.applier.read_view().unwrap().get(SUMS, &[2]), Ok(None));
    assert!(replica.applier.sizes().session_bytes < 300, "the other clients have expired");
}
