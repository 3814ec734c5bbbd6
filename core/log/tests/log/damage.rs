//! Damage to acknowledged data is detected and reported, and never deleted.

use kernel::{Bytes, ClusterId, DiskId, HardState, Index, NodeId, Record, Term};
use log::{Damage, DiskOperation, Identity, LogIntegrity, Recovery, RecoveryError, SegmentNumber};

use crate::{
    disk::{Disk, SECTOR},
    sample::{IDENTITY, LIMITS, TestLog, compact, entries, hard, id},
};

const FIRST: SegmentNumber = SegmentNumber(1);
/// Where the first batch of a segment begins.
const HEADER: usize = 4096;

/// Three acknowledged batches of one sector each, and a last one of three sectors.
fn four_batches() -> TestLog {
    let mut test_log = TestLog::new();
    test_log.write(&[hard(1, Some(2)), entries(1, 1..=2, 20)]);
    test_log.write(&[entries(1, 3..=3, 100)]);
    test_log.write(&[entries(1, 4..=9, 150)]);
    test_log
}

/// A log with three segments.
fn three_segments() -> TestLog {
    let mut test_log = TestLog::new();
    for batch in 0..18 {
        test_log.write(&[entries(1, batch * 3 + 1..=batch * 3 + 3, 1000)]);
    }
    test_log
}

fn recovery_error(test_log: &TestLog) -> RecoveryError {
    recovery_error_for(&test_log.disk, IDENTITY)
}

fn recovery_error_for(disk: &Disk, identity: Identity) -> RecoveryError {
    match disk.recover(identity, LIMITS) {
        Ok(recovered) => panic!("nothing is found: {:?}", recovered.integrity),
        Err(error) => error,
    }
}

fn damage(test_log: &TestLog) -> Damage {
    match recovery_error(test_log) {
        RecoveryError::Damaged(damage) => damage,
        other => panic!("{other}"),
    }
}

#[test]
fn every_flipped_bit_before_the_last_batch_is_proven_damage() {
    let test_log = four_batches();
    for sector in [0, HEADER / SECTOR, HEADER / SECTOR + 1, HEADER / SECTOR + 2] {
        for bit in sector * SECTOR * 8..(sector + 1) * SECTOR * 8 {
            let mut damaged = TestLog { disk: test_log.disk.clone(), log: test_log.log.clone() };
            damaged.disk.flip(FIRST, bit);
            let RecoveryError::Damaged(damage) = recovery_error(&damaged) else {
                panic!("bit {bit}")
            };
            assert!(damage.is_proven || sector == 0, "bit {bit}: {damage}");
        }
    }
}

#[test]
fn every_flipped_bit_in_the_last_batch_is_found_and_its_head_bounds_the_uncertainty() {
    let test_log = four_batches();
    let start = HEADER + 3 * SECTOR;
    let mut uncertain = 0;
    for bit in start * 8..(start + 3 * SECTOR) * 8 {
        let mut damaged = TestLog { disk: test_log.disk.clone(), log: test_log.log.clone() };
        damaged.disk.flip(FIRST, bit);
        match damaged.disk.recover(IDENTITY, LIMITS) {
            Ok(recovered) => {
                let trust = LogIntegrity::Uncertain { from: Index(4), until: id(1, 9) };
                assert_eq!(recovered.integrity, trust, "bit {bit}");
                assert!(!recovered.integrity.may_vote());
                assert_eq!(recovered.entries.len(), 3);
                uncertain += 1;
            }
            Err(RecoveryError::Damaged(damage)) => {
                assert!(!damage.is_proven && bit / 8 < start + SECTOR, "bit {bit}: {damage}");
                assert_eq!((damage.from, damage.batch), (Index(4), 4));
            }
            Err(other) => panic!("bit {bit}: {other}"),
        }
    }
    assert_eq!(uncertain, 2 * SECTOR * 8, "the head is in the first of the three sectors");
}

#[test]
fn uncertainty_lasts_over_restarts_until_the_log_is_as_long_as_before() {
    let mut test_log = four_batches();
    test_log.disk.flip(FIRST, (HEADER + 4 * SECTOR) * 8);
    for _ in 0..2 {
        let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
        assert_eq!(
            recovered.integrity,
            LogIntegrity::Uncertain { from: Index(4), until: id(1, 9) }
        );
        test_log.disk.execute(&recovered.start_operations);
        test_log.log = recovered.log;
    }
    test_log.write(&[entries(1, 4..=8, 10)]);
    assert_eq!(test_log.log.uncertain_until(), Some(id(1, 9)), "the same term and not as far");
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the log is whole");
    assert_eq!(recovered.integrity, LogIntegrity::Uncertain { from: Index(9), until: id(1, 9) });
    test_log.write(&[hard(2, None), entries(2, 9..=9, 10)]);
    assert_eq!(test_log.log.uncertain_until(), None, "an entry of a later term");
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the log is whole");
    assert_eq!(recovered.integrity, LogIntegrity::Intact);
}

/// A log with so many members that its start batches need several sectors.
fn log_with_many_members() -> TestLog {
    let members = crate::sample::membership(9);
    let (log, operations) = log::Log::create(IDENTITY, LIMITS, crate::sample::GROUP, members);
    let mut test_log = TestLog { disk: Disk::default(), log };
    test_log.disk.execute(&operations);
    test_log
}

/// The last used sector of a segment.
fn last_used_sector(test_log: &mut TestLog, segment: SegmentNumber) -> usize {
    let bytes = test_log.disk.durable_bytes(segment);
    let seal = bytes.len() / SECTOR - 1;
    let is_used = |sector: &usize| bytes[sector * SECTOR..][..SECTOR].iter().any(|byte| *byte != 0);
    (0..seal).rev().find(is_used).expect("the segment is used")
}

#[test]
fn a_second_garbled_batch_does_not_end_the_uncertainty() {
    let mut test_log = log_with_many_members();
    test_log.write(&[hard(1, Some(2)), entries(1, 1..=3, 20)]);
    test_log.write(&[hard(7, Some(3)), entries(1, 4..=9, 150)]);
    let lost = last_used_sector(&mut test_log, FIRST);
    test_log.disk.flip(FIRST, lost * SECTOR * 8);
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
    assert_eq!(recovered.integrity, LogIntegrity::Uncertain { from: Index(4), until: id(1, 9) });
    test_log.disk.execute(&recovered.start_operations);
    let start = last_used_sector(&mut test_log, SegmentNumber(2));
    assert!(start > HEADER / SECTOR, "the batch has a sector that is not its head");
    test_log.disk.flip(SegmentNumber(2), start * SECTOR * 8);
    assert!(damage(&test_log).is_proven, "the seal came after the batch");
}

#[test]
fn a_garbled_first_batch_of_a_segment_is_not_replaced() {
    let mut test_log = TestLog::new();
    let mut count = 0;
    let operations = loop {
        let next = [hard(7, Some(3)), entries(1, count + 1..=count + 4, 800)];
        let operations = test_log.begin(&next);
        if operations.len() > 2 {
            break operations;
        }
        test_log.disk.execute(&operations);
        test_log.log.finish_append();
        count += 4;
    };
    test_log.disk.execute(&operations);
    test_log.log.finish_append();
    let lost = last_used_sector(&mut test_log, SegmentNumber(2));
    test_log.disk.flip(SegmentNumber(2), lost * SECTOR * 8);
    let seal = test_log.disk.files[&FIRST].durable.len() - SECTOR;
    for is_sealed in [true, false] {
        if !is_sealed {
            test_log.disk.durable_bytes(FIRST)[seal..].fill(0);
        }
        let damage = damage(&test_log);
        assert_eq!((damage.segment, damage.is_proven), (SegmentNumber(2), is_sealed), "{damage}");
    }
}

#[test]
fn uncertainty_is_found_again_after_a_crash_at_any_point_of_the_restart() {
    let mut test_log = log_with_many_members();
    test_log.write(&[hard(1, Some(2)), entries(1, 1..=3, 20)]);
    test_log.write(&[hard(7, Some(3)), entries(1, 4..=9, 150)]);
    let lost = last_used_sector(&mut test_log, FIRST);
    test_log.disk.flip(FIRST, lost * SECTOR * 8);
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
    for done in 0..=recovered.start_operations.len() {
        for sectors in 0..4 {
            let mut disk = test_log.disk.clone();
            disk.execute(&recovered.start_operations[..done]);
            if let Some(operation @ DiskOperation::Write { .. }) =
                recovered.start_operations.get(done)
            {
                disk.execute_one(operation, sectors, true);
            }
            let again = disk.recover(IDENTITY, LIMITS).expect("nothing else was garbled");
            assert_eq!(
                again.integrity,
                LogIntegrity::Uncertain { from: Index(4), until: id(1, 9) }
            );
            assert_eq!((again.hard_state.term.0, again.hard_state.vote), (7, Some(NodeId(3))));
        }
    }
}

#[test]
fn an_incarnation_whose_first_batch_was_lost_is_not_used_again() {
    let mut test_log = log_with_many_members();
    let first = test_log.disk.recover(IDENTITY, LIMITS).expect("the log is whole");
    test_log.disk.execute(&first.start_operations);
    let start = last_used_sector(&mut test_log, FIRST);
    test_log.disk.flip(FIRST, start * SECTOR * 8);
    let second = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
    assert!(second.incarnation > first.incarnation, "both are {:?}", second.incarnation);
}

#[test]
fn the_vote_of_a_lost_batch_is_recovered_from_its_head() {
    let mut test_log = four_batches();
    test_log.write(&[hard(7, Some(3)), entries(1, 10..=12, 300)]);
    test_log.disk.flip(FIRST, (HEADER + 7 * SECTOR) * 8);
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
    assert_eq!((recovered.hard_state.term.0, recovered.hard_state.vote), (7, Some(NodeId(3))));
    assert_eq!(recovered.integrity, LogIntegrity::Uncertain { from: Index(10), until: id(1, 12) });
}

#[test]
fn the_commit_index_of_a_lost_batch_is_ignored() {
    let mut test_log = four_batches();
    let commit = Index(10);
    let hard = HardState { term: Term(2), vote: None, commit };
    let records = [Record::Truncate(Index(9)), entries(2, 9..=12, 300), Record::HardState(hard)];
    test_log.write(&records);
    test_log.disk.flip(FIRST, (HEADER + 7 * SECTOR) * 8);
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the head is whole");
    assert_eq!(recovered.integrity, LogIntegrity::Uncertain { from: Index(10), until: id(2, 12) });
    assert_eq!(recovered.log.last(), id(1, 9), "the batch had replaced entry 9");
    assert_eq!(recovered.hard_state, HardState { commit: Index(0), ..hard });
}

#[test]
fn a_zeroed_sector_is_damage_if_a_later_batch_proves_that_it_was_durable() {
    let mut test_log = three_segments();
    test_log.disk.durable_bytes(FIRST)[HEADER + SECTOR..][..SECTOR].fill(0);
    let damage = damage(&test_log);
    assert!(damage.is_proven);
    assert_eq!((damage.segment, damage.offset, damage.from), (FIRST, 4096 + 512, Index(1)));
    let text = RecoveryError::Damaged(damage).to_string();
    assert!(text.contains("entries from index 1 on are lost"), "{text}");
}

#[test]
fn the_next_segment_proves_that_the_last_batch_of_a_segment_was_durable() {
    let mut test_log = three_segments();
    let bytes = test_log.disk.durable_bytes(FIRST);
    let seal = bytes.len() - SECTOR;
    let used = (HEADER..seal).rev().find(|at| bytes[*at] != 0).expect("the segment is used");
    bytes[used / SECTOR * SECTOR..][..SECTOR].fill(0);
    assert!(damage(&test_log).is_proven);
}

#[test]
fn entries_before_the_damage_can_be_salvaged() {
    let mut test_log = four_batches();
    test_log.disk.flip(FIRST, (HEADER + 2 * SECTOR) * 8);
    let recovery = test_log.disk.recovery(IDENTITY, LIMITS).expect("there is a segment");
    let salvage = recovery.salvage().expect("the beginning is whole");
    assert_eq!(salvage.entries.len(), 2);
    assert_eq!(salvage.initial_state.hard_state.vote, Some(NodeId(2)));
}

#[test]
fn a_missing_segment_is_named() {
    for (missing, named) in [(1, 1), (2, 2), (3, 3)] {
        let mut test_log = three_segments();
        assert_eq!(test_log.disk.files.len(), 3);
        test_log.disk.files.remove(&SegmentNumber(missing));
        let error = recovery_error(&test_log);
        assert_eq!(error, RecoveryError::MissingSegment { segment: SegmentNumber(named) });
    }
}

#[test]
fn a_missing_segment_is_named_even_if_the_next_segment_was_created_in_advance() {
    let mut test_log = three_segments();
    test_log.make_segment();
    test_log.disk.files.remove(&SegmentNumber(3));
    let error = recovery_error(&test_log);
    assert_eq!(error, RecoveryError::MissingSegment { segment: SegmentNumber(3) });
}

#[test]
fn a_missing_segment_that_is_no_longer_needed_is_ignored() {
    let mut test_log = three_segments();
    test_log.write(&[compact(id(1, 53))]);
    test_log.disk.files.remove(&SegmentNumber(2));
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("only leftovers are missing");
    assert_eq!((recovered.base, recovered.entries.len()), (id(1, 53), 1));
    test_log.log = recovered.log;
    test_log.disk.execute(&recovered.start_operations);
    test_log.remove_segments();
    assert_eq!(test_log.disk.files.len(), 1);
}

#[test]
fn a_foreign_segment_is_refused_by_name() {
    let test_log = four_batches();
    for other in [
        Identity { cluster: ClusterId(9), ..IDENTITY },
        Identity { node: NodeId(9), ..IDENTITY },
        Identity { disk: DiskId(9), ..IDENTITY },
    ] {
        let error = recovery_error_for(&test_log.disk, other);
        assert_eq!(
            error,
            RecoveryError::Foreign { segment: FIRST, expected: other, found: IDENTITY }
        );
    }
}

#[test]
fn a_renamed_segment_is_refused_by_name() {
    let mut test_log = three_segments();
    let second = test_log.disk.files[&SegmentNumber(2)].clone();
    test_log.disk.files.insert(SegmentNumber(3), second);
    let segment = SegmentNumber(3);
    let found = SegmentNumber(2);
    assert_eq!(recovery_error(&test_log), RecoveryError::Misplaced { segment, found });
}

#[test]
fn a_truncated_segment_is_refused_by_name() {
    let mut test_log = four_batches();
    test_log.disk.durable_bytes(FIRST).truncate(16 << 10);
    let found = 16 << 10;
    let expected = Some(32 << 10);
    assert_eq!(
        recovery_error(&test_log),
        RecoveryError::WrongSize { segment: FIRST, found, expected }
    );
}

#[test]
fn a_log_whose_creation_was_interrupted_is_created_again() {
    let test_log = TestLog::new();
    let (_, operations) =
        log::Log::create(IDENTITY, LIMITS, crate::sample::GROUP, crate::sample::membership(3));
    for done in 1..operations.len() - 1 {
        let mut disk = Disk::default();
        disk.execute(&operations[..done]);
        let error = recovery_error_for(&disk, IDENTITY);
        assert_eq!(error, RecoveryError::Unfinished, "after {done} operations");
    }
    assert!(matches!(operations[0], DiskOperation::Create { .. }));
    assert_eq!(Recovery::new(IDENTITY, LIMITS, &[]).err(), Some(RecoveryError::Empty));
    assert!(test_log.disk.recover(IDENTITY, LIMITS).is_ok());
}

#[test]
fn reading_back_finds_damage_too() {
    let mut test_log = four_batches();
    let log::Located::Reads(fetch) = test_log.log.locate(Index(4), Index(9), 1 << 20) else {
        panic!("it is there");
    };
    test_log.disk.flip(FIRST, (HEADER + 4 * SECTOR) * 8);
    let parts: Vec<Bytes> = fetch.reads().map(|range| test_log.disk.read(range)).collect();
    let unreadable = fetch.decode(&parts).expect_err("a bit has flipped");
    assert_eq!((unreadable.segment, unreadable.offset), (FIRST, (HEADER + 3 * SECTOR) as u64));
}
