//! Tests a store whose wall clock is behind after an outage, or centuries ahead, which can happen in a log written by
//! an earlier version.

use kernel::{EntryKind, FormatVersion, StateMachine};
use store::Command;

use crate::replica::Replica;

const FUTURE_MS: u64 = 20_000_000_000_000;

#[test]
fn an_unreachable_expiry_date_does_not_request_an_immediate_tick() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.run(&format!("set key 1 pxat {}", 2 * FUTURE_MS));
    replica.apply(&Command::Clock { wall_ms: FUTURE_MS });
    assert!(replica.machine.deadline(&replica.read_view()).unwrap() > Some(replica.now));
}

#[test]
fn an_entry_that_was_delivered_in_the_far_future_can_be_claimed() {
    for claim in [
        "xautoclaim stream group other 60000 0",
        "xclaim stream group other 60000 1",
        "xreadgroup group group other claim 60000 streams stream >",
    ] {
        let mut replica = Replica::new(FormatVersion(13));
        replica.run("xadd stream 1 field value");
        replica.run("xgroup create stream group 0");
        replica.apply(&Command::Clock { wall_ms: FUTURE_MS });
        replica.run("xreadgroup group group first streams stream >");
        let wall_ms = replica.wall_ms();
        replica.apply(&Command::Clock { wall_ms });
        assert!(!replica.run(claim).contains("value"), "{claim}");
        replica.upgrade(FormatVersion::LATEST);
        assert!(replica.run("xpending stream group idle 60000 - + 1").contains("first"));
        assert!(replica.run(claim).contains("value"), "{claim}");
        assert!(!replica.run(claim).contains("value"), "{claim}");
    }
}

#[test]
fn the_first_entry_of_a_term_sets_the_clock_and_no_late_command_sets_it_back() {
    for (format, expected) in
        [(FormatVersion(14), "$1\r\n1\r\n"), (FormatVersion::LATEST, "$-1\r\n")]
    {
        let mut replica = Replica::new(format);
        let wall_ms = replica.wall_ms();
        replica.run(&format!("set token 1 pxat {}", wall_ms + 60_000));
        replica.run("set lock 1 ex 60");
        replica.wall_start_ms += 7_200_000;
        replica.apply_entry(EntryKind::Noop, &[]).unwrap();
        assert_eq!(replica.run_read_only("get token"), expected);
        replica.apply(&Command::Clock { wall_ms });
        assert_eq!(replica.run("getex token ex 60"), expected);
        assert_eq!(replica.run("ttl lock"), ":60\r\n");
    }
}
