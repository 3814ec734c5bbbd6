//! Tries every subset of unflushed sectors of small batches, and every state in which a faulty disk may leave them. The
//! model in docs/contribute/proofs.md relies on recovery to tell these cases apart.

use kernel::{Index, NodeId};
use log::{DiskOperation, LogIntegrity, RecoveryError, SegmentNumber};

use crate::{
    disk::{Disk, SECTOR},
    sample::{IDENTITY, LIMITS, TestLog, entries, hard, id},
};

/// Recovers the log after a power cut during `operations`, for each subset of unflushed sectors that may survive.
/// Returns how many were torn.
fn every_subset(test_log: &TestLog, operations: &[DiskOperation], before: u64, after: u64) -> u64 {
    let mut unflushed = test_log.disk.clone();
    let flush = operations.iter().position(|one| matches!(one, DiskOperation::Flush { .. }));
    unflushed.execute(&operations[..flush.expect("a batch is flushed")]);
    let sectors: Vec<(SegmentNumber, usize)> = unflushed
        .files
        .iter()
        .flat_map(|(segment, file)| file.dirty().into_iter().map(|sector| (*segment, sector)))
        .collect();
    assert!(sectors.len() <= 12, "{} sectors are too many to try all", sectors.len());
    let mut torn = 0;
    for subset in 0_u64..1 << sectors.len() {
        let mut disk = unflushed.clone();
        for (index, (segment, sector)) in sectors.iter().enumerate() {
            if subset & (1 << index) != 0 {
                disk.files.get_mut(segment).expect("it is there").write_back(*sector);
            }
        }
        disk.files.values_mut().for_each(crate::disk::File::drop_cache);
        torn += u64::from(recovers(&disk, before, after));
    }
    torn
}

/// Recovers the log, appends to it, and recovers it again. True if a torn batch was found.
fn recovers(disk: &Disk, before: u64, after: u64) -> bool {
    let recovered = disk.recover(IDENTITY, LIMITS).expect("a healthy disk is always recovered");
    assert!(
        recovered.integrity.may_vote(),
        "a power cut leaves no uncertain end: {:?}",
        recovered.integrity
    );
    let count = recovered.entries.len() as u64;
    let is_torn = matches!(recovered.integrity, LogIntegrity::Torn { .. });
    assert!(count == before || (count == after && !is_torn), "{count} entries");

    let mut test_log = TestLog { disk: disk.clone(), log: recovered.log };
    test_log.disk.execute(&recovered.start_operations);
    test_log.write(&[entries(1, count + 1..=count + 1, 10)]);
    let again = test_log.disk.recover(IDENTITY, LIMITS).expect("the disk is healthy");
    assert_eq!(again.integrity, LogIntegrity::Intact, "what was cut is never met again");
    assert_eq!(again.entries.len() as u64, count + 1);
    is_torn
}

#[test]
fn a_torn_batch_within_a_segment_is_cut() {
    let mut test_log = TestLog::new();
    test_log.write(&[entries(1, 1..=3, 100)]);
    let operations = test_log.begin(&[entries(1, 4..=7, 800)]);
    let torn = every_subset(&test_log, &operations, 3, 7);
    // All subsets, except the empty and the complete one.
    assert_eq!(torn, (1 << 8) - 2);
}

#[test]
fn a_torn_first_batch_of_a_segment_is_cut() {
    let mut test_log = TestLog::new();
    let mut count = 0;
    let operations = loop {
        let operations = test_log.begin(&[entries(1, count + 1..=count + 4, 800)]);
        if operations.len() > 2 {
            break operations;
        }
        test_log.disk.execute(&operations);
        test_log.log.finish_append();
        count += 4;
    };
    let torn = every_subset(&test_log, &operations, count, count + 4);
    assert!(torn > 500, "{torn}");
}

#[test]
fn a_restart_can_be_interrupted_at_any_operation() {
    let mut test_log = TestLog::new();
    test_log.write(&[entries(1, 1..=3, 100)]);
    let torn_batch = test_log.begin(&[entries(1, 4..=7, 800)]);
    test_log.disk.execute_one(&torn_batch[0], 3, true);
    let recovered = test_log.disk.recover(IDENTITY, LIMITS).expect("the disk is healthy");
    assert!(matches!(recovered.integrity, LogIntegrity::Torn { batch: 3, .. }));
    for done in 0..=recovered.start_operations.len() {
        let mut disk = test_log.disk.clone();
        disk.execute(&recovered.start_operations[..done]);
        let _ = recovers(&disk, 3, 3);
    }
}

/// The state of a sector after a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SectorState {
    New,
    Zero,
    Garbage,
}

/// The result of recovery that the model predicts for the last batch.
#[derive(Debug, PartialEq, Eq)]
enum ExpectedRecovery {
    Whole,
    NothingThere,
    Torn,
    Uncertain,
    Damaged { is_proven: bool },
}

/// The sectors that `operations` write, including the header if they start a segment.
fn sectors_of(test_log: &TestLog, operations: &[DiskOperation]) -> Vec<(SegmentNumber, usize)> {
    let mut unflushed = test_log.disk.clone();
    let flush = operations.iter().position(|one| matches!(one, DiskOperation::Flush { .. }));
    unflushed.execute(&operations[..flush.expect("a batch is flushed")]);
    let of_file = |(segment, file): (&SegmentNumber, &crate::disk::File)| {
        file.dirty().into_iter().map(|sector| (*segment, sector)).collect::<Vec<_>>()
    };
    unflushed.files.iter().flat_map(of_file).collect()
}

/// Tries every state of every sector of the last batch, and compares the result of recovery with `expected`. Returns
/// how often each result occurred: whole or empty, torn, uncertain, damaged.
fn every_state(
    written: &Disk,
    sectors: &[(SegmentNumber, usize)],
    expected: impl Fn(&[SectorState]) -> ExpectedRecovery,
    check: impl Fn(&Disk) -> ExpectedRecovery,
) -> [u32; 4] {
    assert!(sectors.len() <= 7, "{} sectors are too many to try all", sectors.len());
    let mut counts = [0; 4];
    for number in 0..3_usize.pow(sectors.len() as u32) {
        let mut disk = written.clone();
        let mut states = Vec::new();
        for (index, (segment, sector)) in sectors.iter().enumerate() {
            let bytes = &mut disk.durable_bytes(*segment)[sector * SECTOR..][..SECTOR];
            states.push(match number / 3_usize.pow(index as u32) % 3 {
                0 => SectorState::New,
                1 => {
                    bytes.fill(0);
                    SectorState::Zero
                }
                _ => {
                    bytes[number % SECTOR] ^= 1 << (number % 8);
                    SectorState::Garbage
                }
            });
        }
        let expected_result = expected(&states);
        assert_eq!(check(&disk), expected_result, "{states:?}");
        counts[match expected_result {
            ExpectedRecovery::Whole | ExpectedRecovery::NothingThere => 0,
            ExpectedRecovery::Torn => 1,
            ExpectedRecovery::Uncertain => 2,
            ExpectedRecovery::Damaged { .. } => 3,
        }] += 1;
    }
    counts
}

/// The result of recovery. The log contains three entries of term 1, and then a batch with a vote for node 3 in term 7
/// and four more entries.
fn recovery_result(disk: &Disk, before: u64) -> ExpectedRecovery {
    let recovered = match disk.recover(IDENTITY, LIMITS) {
        Ok(recovered) => recovered,
        Err(RecoveryError::Damaged(damage)) => {
            return ExpectedRecovery::Damaged { is_proven: damage.is_proven };
        }
        Err(other) => panic!("{other}"),
    };
    let count = recovered.entries.len() as u64;
    let vote = (recovered.hard_state.term.0, recovered.hard_state.vote);
    let old = (1, Some(NodeId(2)));
    let new = (7, Some(NodeId(3)));
    match recovered.integrity {
        LogIntegrity::Intact if count == before + 4 => {
            assert_eq!(vote, new);
            ExpectedRecovery::Whole
        }
        LogIntegrity::Intact => {
            assert_eq!((count, vote), (before, old));
            ExpectedRecovery::NothingThere
        }
        LogIntegrity::Torn { from, .. } => {
            assert_eq!((count, vote, from), (before, old, Index(before + 1)));
            ExpectedRecovery::Torn
        }
        LogIntegrity::Uncertain { from, until } => {
            assert_eq!((count, vote), (before, new), "term and vote are those of the head");
            assert_eq!((from, until), (Index(before + 1), id(7, before + 4)));
            ExpectedRecovery::Uncertain
        }
    }
}

#[test]
fn recovery_classifies_every_state_of_the_last_batch_like_the_model() {
    let mut test_log = TestLog::new();
    test_log.write(&[hard(1, Some(2)), entries(1, 1..=3, 100)]);
    let operations = test_log.begin(&[hard(7, Some(3)), entries(7, 4..=7, 400)]);
    let sectors = sectors_of(&test_log, &operations);
    test_log.disk.execute(&operations);
    let has = |states: &[SectorState], what| states.contains(&what);
    let expected = |states: &[SectorState]| match states[0] {
        SectorState::New if has(states, SectorState::Garbage) => ExpectedRecovery::Uncertain,
        SectorState::New if has(states, SectorState::Zero) => ExpectedRecovery::Torn,
        SectorState::New => ExpectedRecovery::Whole,
        SectorState::Zero if has(states, SectorState::Garbage) => {
            ExpectedRecovery::Damaged { is_proven: false }
        }
        SectorState::Zero if has(states, SectorState::New) => ExpectedRecovery::Torn,
        SectorState::Zero => ExpectedRecovery::NothingThere,
        SectorState::Garbage => ExpectedRecovery::Damaged { is_proven: false },
    };
    let counts = every_state(&test_log.disk, &sectors, expected, |disk| recovery_result(disk, 3));
    assert!(counts.iter().all(|count| *count > 0), "{counts:?}");
}

#[test]
fn recovery_classifies_every_state_of_the_first_batch_of_a_segment_like_the_model() {
    let mut test_log = TestLog::new();
    test_log.write(&[hard(1, Some(2))]);
    let mut count = 0;
    let operations = loop {
        let mut before = TestLog { disk: test_log.disk.clone(), log: test_log.log.clone() };
        let operations = before.begin(&[hard(7, Some(3)), entries(7, count + 1..=count + 4, 250)]);
        if operations.len() > 2 {
            test_log = before;
            break operations;
        }
        test_log.write(&[entries(1, count + 1..=count + 4, 250)]);
        count += 4;
    };
    let sectors = sectors_of(&test_log, &operations);
    let flush = operations.iter().position(|one| matches!(one, DiskOperation::Flush { .. }));
    test_log.disk.execute(&operations[..=flush.expect("a batch is flushed")]);
    let has = |states: &[SectorState], what| states.contains(&what);
    let unsealed = |states: &[SectorState]| {
        if has(states, SectorState::Garbage) {
            ExpectedRecovery::Damaged { is_proven: false }
        } else if !has(states, SectorState::Zero) {
            ExpectedRecovery::Whole
        } else if has(states, SectorState::New) {
            ExpectedRecovery::Torn
        } else {
            ExpectedRecovery::NothingThere
        }
    };
    let counts =
        every_state(&test_log.disk, &sectors, unsealed, |disk| recovery_result(disk, count));
    assert!(counts[1] > 0 && counts[2] == 0 && counts[3] > 0, "{counts:?}");
    // The seal is written last, and proves that the batch was durable.
    test_log.disk.execute(&operations);
    let sealed = |states: &[SectorState]| match unsealed(states) {
        ExpectedRecovery::Whole => ExpectedRecovery::Whole,
        _ => ExpectedRecovery::Damaged { is_proven: true },
    };
    let counts = every_state(&test_log.disk, &sectors, sealed, |disk| recovery_result(disk, count));
    assert!(counts[0] == 1 && counts[3] > 0, "{counts:?}");
}
