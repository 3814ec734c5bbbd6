//! Replicas agree on replies, rows and work, whichever nodes of their trees are hot.

use kernel::{
    AppliedResponses, Bytes, ClusterTime, Entry, EntryHead, EntryId, EntryKind, FormatVersion,
    Index, MemoryCeiling, NodeId, Origin, PeerId, Rng, Term, Ticket, Wire, apply_with_limit,
    tables::WORK_MAX,
};
use store::{Batch, Command, CommandArgs};

use crate::{
    memory_ceilings::set_members,
    replica::{Replica, parse_command},
};

const ENTRIES: u64 = 120;

/// Long members give the trees several levels, and more nodes than fit into an entry's slots for dirty nodes.
fn draw_command(rng: &mut Rng, grows: bool) -> CommandArgs {
    let number = rng.below(200);
    let member = rng.below(1500);
    let member = format!("{member}{}", "x".repeat(member as usize % 400));
    parse_command(&match (rng.below(20), grows) {
        (0, _) => format!("zrange z {number} {} withscores", number + 3),
        (1, _) if number < 5 => "copy z other replace".into(),
        (1, _) if number < 50 => {
            format!("eval return(redis.call('zincrby','z',1,ARGV[1])) 0 {member}")
        }
        (1, _) => format!("zrank z {member}"),
        (2..4, true) => format!("hset h {member} {number}"),
        (2..4, false) => format!("hdel h {member}"),
        (4, true) => format!("lpush l {member}"),
        (4, false) => "rpop l".into(),
        (5..8, false) => format!("zremrangebyrank z {number} {}", number + 2),
        (8..16, false) => format!("zrem z {member}"),
        _ => format!("zadd z {number} {member}"),
    })
}

fn draw_entry(rng: &mut Rng, index: u64) -> Entry {
    let commands =
        (0..=rng.below(80)).map(|_| draw_command(rng, index < ENTRIES * 2 / 3)).collect();
    entry_of(index, &Command::Batch(Batch { commands, ..Batch::default() }))
}

fn entry_of(index: u64, command: &Command) -> Entry {
    let head = EntryHead {
        id: EntryId::new(Term(1), Index(index)),
        kind: EntryKind::Command,
        cluster_time: ClusterTime(index),
        wall_ms: 0,
        origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(index) }),
        session: None,
    };
    Entry::new(head, &command.to_bytes())
}

/// What must be the same on all replicas after an entry.
#[derive(Debug, PartialEq)]
struct Outcome {
    /// Empty if the entry was refused.
    responses: Vec<(Origin, Bytes)>,
    work: u64,
    result_bytes: u64,
    growth_bytes: i64,
    digest: u128,
    read: Bytes,
}

fn apply(replica: &mut Replica, entry: &Entry, work_max: u64) -> Outcome {
    let single = &mut **replica;
    let mut responses = AppliedResponses::default();
    let tables = &mut single.tables;
    apply_with_limit(&mut single.machine, entry, work_max, (tables, &mut responses))
        .expect("the tables are whole");
    tables.advance(entry.id(), entry.cluster_time());
    Outcome {
        responses: responses.take(),
        work: tables.work(),
        result_bytes: tables.result_bytes(),
        growth_bytes: tables.growth_bytes(),
        digest: tables.digest(),
        read: replica.run_read_only("zrangebyscore z 50 55"),
    }
}

#[test]
fn no_result_depends_on_which_nodes_are_hot() {
    let limits = [0, 100_000, 16 << 20];
    let mut replicas = limits.map(|bytes| {
        let mut replica = Replica::new(FormatVersion::LATEST);
        replica.tables.set_hot_bytes_max(bytes);
        replica
    });
    let rng = &mut Rng::new(1);
    let mut refused = 0;
    let mut peaks = [0; 3];
    for index in 1..=ENTRIES {
        let entry = draw_entry(rng, index);
        let work_max = if rng.ratio(1, 4) { rng.below(5_000) } else { WORK_MAX };
        let view = rng.ratio(1, 4).then(|| (replicas[2].read_view(), replicas[0].tables.digest()));
        let [none, some, all] = replicas.each_mut().map(|replica| apply(replica, &entry, work_max));
        assert_eq!([&some, &all], [&none; 2], "entry {index}");
        assert!(
            view.is_none_or(|(view, digest)| view.digest() == digest),
            "a view does not change"
        );
        refused += u64::from(none.responses.is_empty());
        for (replica, peak) in replicas.iter_mut().zip(&mut peaks) {
            *peak = replica.tables.hot_bytes().max(*peak);
            if rng.ratio(1, 30) {
                replica.check();
                replica.flush();
            }
        }
    }
    assert!(refused > 5, "{refused} entries were rolled back");
    assert!(matches!(peaks, [0, 90_000..150_000, (300_000..)]), "{peaks:?} bytes were hot");
}

#[test]
fn replicas_refuse_the_same_entries_under_a_memory_ceiling() {
    let mut replicas = [0, 16 << 20].map(|bytes| {
        let mut replica = Replica::new(FormatVersion::LATEST);
        replica.tables.set_hot_bytes_max(bytes);
        set_members(&mut replica, &[1]);
        replica
    });
    let rng = &mut Rng::new(2);
    let mut refused = 0;
    for index in 1..=ENTRIES {
        let entry = if index % 5 == 1 {
            let bytes = Some(rng.between(20_000, 150_000));
            entry_of(index, &Command::Ceiling(MemoryCeiling { node: NodeId(1), bytes }))
        } else {
            draw_entry(rng, index)
        };
        let [cold, hot] = replicas.each_mut().map(|replica| apply(replica, &entry, WORK_MAX));
        assert_eq!(hot, cold, "entry {index}");
        refused += u64::from(cold.responses.is_empty());
    }
    assert!((10..80).contains(&refused), "{refused} entries were rolled back");
}
