//! Tests of single guarantees.

use alloc::{format, vec, vec::Vec};

use bytes::Bytes;
use kernel::{
    AppliedResponses, ClusterTime, Entry, EntryHead, EntryId, EntryKind, FatalError, FormatVersion,
    Index, Member, Membership, NodeId, Origin, PeerId, ReadView, Session, SnapshotMeta,
    StateMachine, Tables, TablesMeta, Term, Ticket, Wire,
};

use super::{
    Adder, Applier, OVERSIZED, POISON, SUMS, applier, apply, base_of, complete_flush, describe,
    head, in_session, minutes, number, peer,
};
use crate::{
    applier::ApplierOutput,
    formats,
    map_storage::MapStorage,
    sessions::{EXPIRIES, SESSIONS, WINDOW},
};

/// A state machine that always has a deadline, an hour after the start.
struct Alarm;

impl StateMachine for Alarm {
    fn apply(
        &mut self,
        _: &Entry,
        _: &mut Tables,
        _: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        Ok(())
    }

    fn query(_: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        Ok(query)
    }

    fn deadline(&self, _: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
        Ok(Some(minutes(60)))
    }
}

#[test]
fn checkpoints_pause_while_a_flush_lacks_space() {
    let mut storage = MapStorage::default();
    let tables = Tables::new(storage.read_view(), storage.meta.clone());
    let mut applier = Applier::new(peer(1), Alarm, tables).unwrap();
    let next_tick = |applier: &mut Applier<Alarm>, index| {
        let entry = Entry::new(EntryHead { origin: None, ..head(index) }, &[]);
        let mut outputs = Vec::new();
        applier.apply(&[entry], &mut outputs).unwrap();
        applier.allow_flush(Index(index));
        let Some(ApplierOutput::Applied { next_deadline, .. }) = outputs.pop() else { panic!() };
        next_deadline.unwrap()
    };
    assert!(next_tick(&mut applier, 1) < minutes(2));
    applier.flush(true).unwrap();
    applier.cancel_flush();
    assert_eq!(next_tick(&mut applier, 2), minutes(60));
    storage.apply_flush(&applier.flush(true).unwrap());
    applier.finish_flush(storage.read_view(), &mut Vec::new());
    assert!(next_tick(&mut applier, 3) < minutes(4));
}

#[test]
fn sessions_expire_without_further_commands() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let commands = (1..=20).map(|index| Entry::new(in_session(index, index.into(), 1), &[7, 5]));
    let mut outputs = Vec::new();
    applier.apply(&commands.collect::<Vec<_>>(), &mut outputs).unwrap();
    while let Some(ApplierOutput::Applied { index, next_deadline: Some(cluster_time), .. }) =
        outputs.pop()
    {
        assert!(index.0 < 40 && cluster_time <= minutes(81), "tick {index} at {cluster_time}");
        let tick =
            EntryHead { kind: EntryKind::Tick, cluster_time, origin: None, ..head(index.0 + 1) };
        applier.apply(&[Entry::new(tick, &[])], &mut outputs).unwrap();
    }
    for table in [SESSIONS, EXPIRIES] {
        assert_eq!(applier.current_view().scan(table, &[], None, 1).unwrap(), []);
    }
}

#[test]
fn only_the_incarnation_that_sent_the_request_gets_the_response() {
    let mut storage = MapStorage::default();
    let mut first = applier(peer(1), &storage);
    assert_eq!(
        apply(&mut first, &[Entry::new(head(1), &[7, 5])]),
        ["1: command 1, sum 5", "applied 1, durable 0"]
    );
    first.allow_flush(Index(1));
    assert_eq!(complete_flush(&mut first, &mut storage), ["applied 1, durable 1"]);

    let mut second = applier(peer(2), &storage);
    assert_eq!(apply(&mut second, &[Entry::new(head(2), &[7, 5])]), ["applied 2, durable 1"]);
}

#[test]
fn the_response_to_a_membership_change_is_the_id_of_its_entry() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let members = [(NodeId(4), Member::default())].into();
    let membership = Membership::of_voters(members);
    let configuration = EntryHead { kind: EntryKind::Configuration, ..head(1) };
    let mut outputs = Vec::new();
    let entry = Entry::new(configuration, &membership.to_bytes());
    applier.apply(&[entry], &mut outputs).expect("a configuration is applied");
    let id = EntryId::new(Term(1), Index(1)).to_bytes();
    assert!(matches!(&outputs[0], ApplierOutput::Response { response, .. } if *response == id));
    let view = applier.read_view().expect("the applier has not failed");
    assert_eq!(*view.meta().membership, membership);
}

/// Applies a membership of two nodes, then the formats that they announce.
fn announce(
    applier: &mut Applier<Adder>,
    announcements: &[(u64, FormatVersion)],
) -> Result<(), FatalError> {
    let members = [1, 2].map(|node| (NodeId(node), Member::default()));
    let membership = Membership::of_voters(members.into());
    let configuration = EntryHead { kind: EntryKind::Configuration, ..head(1) };
    apply(applier, &[Entry::new(configuration, &membership.to_bytes())]);
    for (index, (node, reads)) in (2..).zip(announcements) {
        let peer = PeerId { node: NodeId(*node), ..peer(1) };
        let origin = Some(Origin { peer, ticket: Ticket(index) });
        let entry = EntryHead { kind: EntryKind::Format, origin, ..head(index) };
        applier.apply(&[Entry::new(entry, &reads.to_bytes())], &mut Vec::new())?;
    }
    Ok(())
}

#[test]
fn the_group_does_not_write_formats_that_a_member_cannot_read() {
    let newer = FormatVersion(FormatVersion::LATEST.0 + 1);
    let mut applier = applier(peer(1), &MapStorage::default());
    announce(&mut applier, &[(2, newer)]).expect("the other one may run a later version");
    let view = applier.read_view().expect("the applier has not failed");
    assert_eq!(formats::group_format(&view), Ok(FormatVersion::FIRST));
    assert_eq!(formats::node_format(&view, NodeId(2)), Ok(newer));
}

#[test]
fn a_build_that_cannot_read_what_the_group_writes_stops() {
    let format = FormatVersion(FormatVersion::LATEST.0 + 1);
    let mut applier = applier(peer(1), &MapStorage::default());
    let fault = announce(&mut applier, &[(2, format), (1, format)]);
    assert_eq!(
        fault,
        Err(FatalError::NewerFormat { format }),
        "it ran a later version when it said that"
    );
}

#[test]
fn an_entry_out_of_order_stops_the_replica_before_it_is_applied() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let good = Entry::new(head(1), &[7, 5]);
    let unordered = Entry::new(head(3), &[7, 5]);
    let mut outputs = Vec::new();
    let fault = applier.apply(&[good, unordered], &mut outputs).expect_err("entry 2 is missing");
    assert!(matches!(fault, FatalError::StateMachine(_)));
    assert_eq!(describe(&outputs), ["1: command 1, sum 5"]);
    assert_eq!(applier.read_view().map(drop), Err(fault));
}

#[test]
fn terms_and_cluster_time_never_go_back() {
    let first = Entry::new(EntryHead { id: EntryId::new(Term(2), Index(1)), ..head(1) }, &[]);
    for second in [
        EntryHead { id: EntryId::new(Term(1), Index(2)), ..head(2) },
        EntryHead { id: EntryId::new(Term(2), Index(2)), cluster_time: ClusterTime(0), ..head(2) },
    ] {
        let mut applier = applier(peer(1), &MapStorage::default());
        apply(&mut applier, core::slice::from_ref(&first));
        assert!(applier.apply(&[Entry::new(second, &[])], &mut Vec::new()).is_err());
    }
}

#[test]
fn after_a_fatal_error_nothing_is_answered_read_or_flushed() {
    let mut applier = applier(peer(1), &MapStorage::default());
    applier.allow_flush(Index(9));
    let mut outputs = Vec::new();
    let fault = applier.apply(&[Entry::new(head(1), &POISON)], &mut outputs).expect_err("poison");
    assert!(outputs.is_empty());
    assert_eq!(applier.apply(&[], &mut outputs), Err(fault.clone()));
    assert_eq!(applier.read(Ticket(9), Index(0), &mut outputs), Err(fault.clone()));
    assert_eq!(applier.replace_machine(Adder::default()), Err(fault));
    assert!(applier.flush(true).is_none() && outputs.is_empty());
}

#[test]
fn a_read_waits_for_its_index_and_its_view_never_changes() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let mut outputs = Vec::new();
    for (ticket, index) in [(11, 2), (12, 0), (13, 1)] {
        applier
            .read(Ticket(ticket), Index(index), &mut outputs)
            .expect("the applier has not failed");
    }
    assert_eq!(describe(&outputs), ["12: reads at 0@0"]);
    assert_eq!(applier.waiting_reads(), 2);
    let early = applier.read_view().expect("the applier has not failed");
    assert_eq!(
        apply(&mut applier, &[Entry::new(head(1), &[7, 5])]),
        ["1: command 1, sum 5", "13: reads at 1@1", "applied 1, durable 0"]
    );
    let entries = [Entry::new(head(2), &[7, 5]), Entry::new(head(3), &[7, 5])];
    assert_eq!(apply(&mut applier, &entries)[2..], ["11: reads at 3@1", "applied 3, durable 0"]);
    assert_eq!(early.get(SUMS, &[7]), Ok(None));
}

#[test]
fn the_durable_tables_are_never_ahead_of_the_durable_log() {
    let mut storage = MapStorage::default();
    let mut applier = applier(peer(1), &storage);
    applier.set_flush_bytes(1);
    apply(&mut applier, &[Entry::new(head(1), &[7, 5])]);
    assert!(applier.flush(false).is_none(), "the log is durable up to 0");
    // The frozen flush waits for the log, but not for later entries.
    apply(&mut applier, &[Entry::new(head(2), &[7, 5])]);
    applier.allow_flush(Index(1));
    assert_eq!(complete_flush(&mut applier, &mut storage), ["applied 2, durable 1"]);
    assert_eq!(storage.meta.applied.index, Index(1));
    applier.allow_flush(Index(2));
    assert_eq!(complete_flush(&mut applier, &mut storage), ["applied 2, durable 2"]);
    assert!(applier.flush(true).is_none(), "nothing is new");
}

#[test]
fn entries_that_write_nothing_also_cause_a_flush() {
    let mut applier = applier(peer(1), &MapStorage::default());
    applier.set_flush_bytes(64);
    let ticks = (1..=8).map(|index| {
        Entry::new(EntryHead { kind: EntryKind::Tick, origin: None, ..head(index) }, &[])
    });
    apply(&mut applier, &ticks.collect::<Vec<_>>());
    applier.allow_flush(Index(8));
    assert!(applier.flush(false).is_some());
}

#[test]
fn a_retried_command_takes_effect_once_even_after_a_restart_and_a_snapshot() {
    let mut storage = MapStorage::default();
    let mut first = applier(peer(1), &storage);
    apply(&mut first, &[Entry::new(in_session(1, 3, 10), &[7, 5])]);
    let repeat = Entry::new(in_session(2, 3, 10), &[7, 5]);
    assert_eq!(apply(&mut first, &[repeat]), ["2: command 1, sum 5", "applied 2, durable 0"]);
    first.allow_flush(Index(2));
    complete_flush(&mut first, &mut storage);

    let mut restarted = applier(peer(1), &storage);
    let repeat = [Entry::new(in_session(3, 3, 10), &[7, 5])];
    assert_eq!(apply(&mut restarted, &repeat)[0], "3: command 1, sum 5");

    let mut installed = applier(peer(1), &MapStorage::default());
    let meta = SnapshotMeta {
        last: storage.meta.applied,
        cluster_time: storage.meta.cluster_time,
        membership: (*storage.meta.membership).clone(),
        digest: storage.meta.digest,
    };
    let mut outputs = Vec::new();
    installed.read(Ticket(9), Index(2), &mut outputs).expect("the applier has not failed");
    installed.install(storage.read_view(), &meta, &mut outputs).expect("the snapshot is ahead");
    assert_eq!(describe(&outputs), ["9: reads at 2@1", "applied 2, durable 2"]);
    assert_eq!(apply(&mut installed, &repeat)[0], "3: command 1, sum 5");
    assert_eq!(installed.digest(), restarted.digest());
    assert!(
        installed.install(storage.read_view(), &meta, &mut outputs).is_err(),
        "it is behind now"
    );
}

#[test]
fn installing_a_snapshot_cancels_any_pending_flush_of_the_old_tables() {
    let mut source = applier(peer(2), &MapStorage::default());
    let entries = [Entry::new(head(1), &[7, 5]), Entry::new(head(2), &[7, 5])];
    apply(&mut source, &entries);
    let ahead = MapStorage::of(&source.read_view().expect("the applier has not failed"));
    let TablesMeta { applied, cluster_time, membership, digest } = ahead.meta.clone();
    let meta =
        SnapshotMeta { last: applied, cluster_time, membership: (*membership).clone(), digest };
    for log_is_durable in [false, true] {
        let mut applier = applier(peer(1), &MapStorage::default());
        apply(&mut applier, &entries[..1]);
        applier.allow_flush(Index(u64::from(log_is_durable)));
        assert_eq!(applier.flush(true).is_some(), log_is_durable);
        applier.install(ahead.read_view(), &meta, &mut Vec::new()).expect("it is ahead");
        assert!(applier.flush(true).is_none() && !applier.is_flushing());
        assert_eq!(applier.digest(), source.digest());
    }
}

#[test]
fn retries_from_before_the_window_are_not_executed_again() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let count = WINDOW + 1;
    for index in 1..=count {
        let head = EntryHead { cluster_time: ClusterTime(1), ..in_session(index, 3, index) };
        apply(&mut applier, &[Entry::new(head, &[7, 1])]);
    }
    let mut next = count;
    let mut repeat = |serial| {
        next += 1;
        let head = EntryHead { cluster_time: ClusterTime(1), ..in_session(next, 3, serial) };
        apply(&mut applier, &[Entry::new(head, &[7, 1])])[0].clone()
    };
    assert_eq!(repeat(1), "34: forgotten");
    assert_eq!(repeat(2), "35: command 2, sum 2");
    assert_eq!(repeat(0), "36: forgotten");
    assert_eq!(repeat(count), "37: command 33, sum 33");
    assert_eq!(repeat(count + 1), "38: command 34, sum 34");
    assert_eq!(repeat(2), "39: forgotten");
}

#[test]
fn a_reused_idempotency_key_is_refused() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let mut apply_with = |index, fingerprint, addend| {
        let head = in_session(index, 3, 10);
        let session = head.session.map(|session| Session { fingerprint, ..session });
        apply(&mut applier, &[Entry::new(EntryHead { session, ..head }, &[7, addend])])[0].clone()
    };
    assert_eq!(apply_with(1, Some(1), 5), "1: command 1, sum 5");
    assert_eq!(apply_with(2, Some(2), 6), "2: the key of another request");
    assert_eq!(
        apply_with(3, Some(1), 5),
        "3: command 1, sum 5",
        "a retry gets the response of the first attempt"
    );
    assert_eq!(
        apply_with(4, None, 5),
        "4: command 1, sum 5",
        "a retry from a node of an earlier version"
    );
    let view = applier.read_view().expect("the applier has not failed");
    assert_eq!(number(view.get(SUMS, &[7]).expect("memory can be read")), 5);
}

#[test]
fn a_stored_response_without_a_fingerprint_matches_any_request() {
    let mut applier = applier(peer(1), &MapStorage::default());
    apply(&mut applier, &[Entry::new(in_session(1, 3, 10), &[7, 5])]);
    let head = in_session(2, 3, 10);
    let session = head.session.map(|session| Session { fingerprint: Some(1), ..session });
    let repeat = Entry::new(EntryHead { session, ..head }, &[7, 5]);
    assert_eq!(apply(&mut applier, &[repeat])[0], "2: command 1, sum 5");
}

#[test]
fn a_client_is_forgotten_an_hour_after_its_last_command() {
    let mut applier = applier(peer(1), &MapStorage::default());
    let at = |index, minute, client, serial| {
        let head = EntryHead { cluster_time: minutes(minute), ..in_session(index, client, serial) };
        vec![Entry::new(head, &[7, 1])]
    };
    apply(&mut applier, &at(1, 0, 3, 1));
    apply(&mut applier, &at(2, 30, 3, 2));
    apply(&mut applier, &at(3, 60, 4, 1));
    let rows = |applier: &mut Applier<Adder>, table| {
        let view = applier.read_view().expect("the applier has not failed");
        view.scan(table, &[], None, 100).expect("memory can be read").len()
    };
    assert_eq!(rows(&mut applier, SESSIONS), 3, "client 3 was used at minute 30");
    assert_eq!(apply(&mut applier, &at(4, 89, 3, 2))[0], "4: command 2, sum 2");
    apply(&mut applier, &[Entry::new(EntryHead { cluster_time: minutes(90), ..head(5) }, &[])]);
    assert_eq!(rows(&mut applier, SESSIONS), 1, "client 4 is left");
    apply(&mut applier, &[Entry::new(EntryHead { cluster_time: minutes(120), ..head(6) }, &[])]);
    assert_eq!((rows(&mut applier, SESSIONS), rows(&mut applier, EXPIRIES)), (0, 0));
    let view = applier.read_view().expect("the applier has not failed");
    assert_eq!(number(view.get(SUMS, &[7]).expect("memory can be read")), 3);
}

#[test]
fn a_command_without_a_session_costs_no_row() {
    let mut applier = applier(peer(1), &MapStorage::default());
    apply(&mut applier, &[Entry::new(head(1), &[7, 5])]);
    let view = applier.read_view().expect("the applier has not failed");
    assert_eq!(view.scan(SESSIONS, &[], None, 1), Ok(vec![]));
    assert_eq!(view.scan(EXPIRIES, &[], None, 1), Ok(vec![]));
}

#[test]
fn an_entry_that_exceeds_its_work_limit_is_rolled_back_and_refused() {
    const TOO_MUCH: &str = "the request reads or writes more rows than one request may, or takes too much \
                            memory for the member with the lowest --memory-mib";
    let mut storage = base_of(FormatVersion::LATEST);
    let mut applier = applier(peer(1), &storage);
    applier.allow_flush(Index(9));
    apply(&mut applier, &[Entry::new(head(1), &[7, 5])]);
    let before = (applier.digest(), applier.growth_bytes(), applier.machine().count);
    let refused = apply(&mut applier, &[Entry::new(head(2), &OVERSIZED)]);
    assert_eq!(refused, [&format!("2: {TOO_MUCH}"), "applied 2, durable 0"]);
    assert_eq!((applier.digest(), applier.growth_bytes(), applier.machine().count), before);
    let view = applier.read_view().expect("the replica goes on");
    assert_eq!(view.get(SUMS, &[u8::MAX]), Ok(None));
    // A retry is refused like the first attempt, without being executed.
    let refused = apply(&mut applier, &[Entry::new(in_session(3, 3, 10), &OVERSIZED)]);
    assert_eq!(refused[0], format!("3: {TOO_MUCH}"));
    complete_flush(&mut applier, &mut storage);
    let repeat = Entry::new(in_session(4, 3, 10), &[7, 1]);
    assert_eq!(apply(&mut applier, &[repeat])[0], format!("4: {TOO_MUCH}"));
    let next = Entry::new(in_session(5, 3, 11), &[7, 1]);
    assert_eq!(apply(&mut applier, &[next])[0], "5: command 2, sum 6");
}

#[test]
fn the_work_limit_holds_as_soon_as_the_group_writes_its_format() {
    let mut running = applier(peer(1), &MapStorage::default());
    let latest = FormatVersion::LATEST;
    announce(&mut running, &[(1, latest), (2, latest)]).expect("this build reads the format");
    let mut restarted = applier(peer(1), &MapStorage::default());
    announce(&mut restarted, &[(1, latest), (2, latest)]).expect("this build reads the format");
    restarted.replace_machine(Adder::default()).expect("the tables can be read");
    let oversized = [Entry::new(head(4), &OVERSIZED)];
    let outputs = apply(&mut running, &oversized);
    assert_eq!(outputs, apply(&mut restarted, &oversized));
    assert!(outputs[0].starts_with("4: the request reads or writes more rows"), "{outputs:?}");
    assert_eq!(running.digest(), restarted.digest());
}

#[test]
fn an_entry_that_stops_every_replica_can_be_refused_without_applying_it() {
    let mut applier = applier(peer(1), &MapStorage::default());
    applier.refuse(vec![EntryId::new(Term(1), Index(1))]);
    let entries = [Entry::new(head(1), &POISON), Entry::new(head(2), &[7, 5])];
    let outputs = apply(&mut applier, &entries);
    assert_eq!(outputs[1..], ["2: command 1, sum 5", "applied 2, durable 0"]);
}
