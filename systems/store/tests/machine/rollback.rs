//! What is rolled back leaves nothing behind: not in the tables, not in the machine, and not at its listener.

use kernel::{
    AppliedResponses, Entry, EntryHead, EntryId, EntryKind, FormatVersion, Rng, Term, Wire,
    apply_if, tables::WORK_MAX,
};
use store::{Batch, Command};

use crate::replica::{Replica, parse_command};

/// Commands that a script may call too. `#` stands for a small number.
const WRITES: [&str; 9] = [
    "set key# #",
    "del key# list#",
    "rpush list# a b #",
    "lpop list#",
    "setrange key# 200000 #",
    "publish news #",
    "spublish news #",
    "pexpire key# 1#",
    "flushdb",
];

/// Commands that fill, use and empty the cache of scripts.
const SCRIPTS: [&str; 3] =
    ["script load return(1)", "evalsha 930269f31393d0be681588b6ab08dccee7d6bb67 0", "script flush"];

fn draw(rng: &mut Rng, commands: &[&str]) -> Vec<String> {
    let count = rng.between(1, 4);
    let draw_one = |_| {
        let command = *rng.pick(commands).expect("there are commands");
        command.replace('#', &rng.below(3).to_string())
    };
    (0..count).map(draw_one).collect()
}

fn batch(commands: &[String]) -> Command {
    let commands = commands.iter().map(|command| parse_command(command)).collect();
    Command::Batch(Batch { commands, ..Batch::default() })
}

/// Rolls an entry back, at its work limit or because its complete result is refused.
fn refuse(replica: &mut Replica, command: &Command, work_max: u64) {
    let single = &mut **replica;
    let head = EntryHead {
        id: EntryId::new(Term(1), single.tables.meta().applied.index.next()),
        kind: EntryKind::Command,
        cluster_time: single.now,
        wall_ms: single.wall_ms(),
        origin: None,
        session: None,
    };
    let entry = Entry::new(head, &command.to_bytes());
    let applied = apply_if(
        &mut single.machine,
        &entry,
        work_max,
        &mut single.tables,
        &mut AppliedResponses::default(),
        |_| false,
    );
    assert!(matches!(applied, Ok(false)), "{applied:?}");
}

/// Runs a script that is stopped after these commands, because its reply contains itself.
fn stop_script(replica: &mut Replica, commands: &[String]) {
    let call = |command: &String| format!("redis.call('{}');", command.replace(' ', "','"));
    let calls: String = commands.iter().map(call).collect();
    let script = "loadstring(ARGV[1])();KEYS[1]=KEYS;return(KEYS)";
    let reply = replica.run(&format!("eval {script} 0 {calls}"));
    assert!(reply.contains("nothing of it was done"), "{reply}");
}

/// Applies the same random commands to two replicas. In between, `roll_back` makes only the first replica execute and
/// undo additional commands.
fn replicas_agree(format: FormatVersion, roll_back: fn(&mut [Replica; 2], &mut Rng)) -> bool {
    let mut replicas = [format; 2].map(Replica::new);
    let messages = replicas.each_ref().map(Replica::subscribe);
    for replica in &mut replicas {
        replica.applies_twice = false;
        replica.apply(&Command::Track);
    }
    let rng = &mut Rng::new(1);
    let agree = (0..200).all(|_| {
        roll_back(&mut replicas, rng);
        let command = batch(&draw(rng, &[&WRITES[..], &SCRIPTS].concat()));
        let [first, second] = [0, 1].map(|index| {
            let replica = &mut replicas[index];
            replica.wait_ms(5);
            let reply = replica.apply(&command);
            (reply, replica.tables.digest(), replica.tables.work(), messages[index].payloads())
        });
        first == second
    });
    agree && messages[0].payloads().len() > 20
}

#[test]
fn a_refused_entry_changes_no_later_result() {
    assert!(replicas_agree(FormatVersion::LATEST, |[replica, _], rng| {
        let work_max = if rng.ratio(1, 2) { rng.below(100) } else { WORK_MAX };
        refuse(replica, &batch(&draw(rng, &[&WRITES[..], &SCRIPTS].concat())), work_max);
    }));
}

#[test]
fn a_stopped_script_changes_no_later_result_since_format_17() {
    let roll_back = |[first, second]: &mut [Replica; 2], rng: &mut Rng| {
        stop_script(first, &draw(rng, &WRITES));
        stop_script(second, &[]);
    };
    assert!(replicas_agree(FormatVersion::LATEST, roll_back));
    assert!(!replicas_agree(FormatVersion(16), roll_back), "earlier versions record its keys");
}

#[test]
fn a_stopped_script_keeps_the_changes_before_it_in_the_same_entry() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.apply(&Command::Track);
    let watched = store::watch_keys(&replica.read_view(), 0, &["key".into()]).unwrap();
    let stopped = "eval redis.call('flushall');KEYS[1]=KEYS;return(KEYS) 0";
    let reply = replica.exec(&[], &["set key 1", "del key", stopped]);
    assert!(reply.contains("nothing of it was done"), "{reply}");
    let (changes, _) = store::Invalidations::since(&replica.read_view(), 0).unwrap().unwrap();
    assert!(changes[0].keys.contains(&(0, "key".into())), "{changes:?}");
    assert_eq!(replica.exec(&watched, &["set mine 1"]), "*-1\r\n");
}
