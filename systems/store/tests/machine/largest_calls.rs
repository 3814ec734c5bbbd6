//! `tests/largest_calls/` has the most expensive call of each command: in `long.txt` if it takes too long for one turn
//! of an event loop, and otherwise in `others.txt`. `simulator/clusters/tests/runs/turns/redis.rs` explains their
//! notation, and checks with them that every command counts its work.

use store::commands::COMMAND_TABLE;

#[test]
fn every_command_has_its_largest_call() {
    let files =
        [include_str!("../largest_calls/long.txt"), include_str!("../largest_calls/others.txt")];
    let calls = files.into_iter().flat_map(str::lines);
    let names: Vec<&str> = calls.filter_map(|call| call.split(' ').next()).collect();
    let all = COMMAND_TABLE.iter().filter(|spec| spec.runs_in_store()).map(|spec| spec.name);
    let missing: Vec<&str> = all.filter(|name| !names.contains(name)).collect();
    assert!(missing.is_empty(), "add a call of {missing:?} to systems/store/tests/largest_calls/");
}
