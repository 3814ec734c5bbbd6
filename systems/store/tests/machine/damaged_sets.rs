//! Sorted sets that were damaged before format 6 never stop a replica, and are repaired after the upgrade.

use kernel::{FormatVersion, Rng};
use store::RespItem;

use crate::replica::{Replica, parse_command};

/// The last format that could damage sorted sets.
const DAMAGING_FORMAT: FormatVersion = FormatVersion(5);

/// A sorted set with 130 members. Up to format 5, the empty range removal at the end damages it.
fn board(format: FormatVersion) -> Replica {
    let mut replica = Replica::new(format);
    for player in 1..=130 {
        replica.run(&format!("zadd board -{player} player:{player}"));
    }
    assert_eq!(replica.run("zremrangebyrank board 0 -1001"), ":0\r\n");
    replica
}

/// The members of a reply with their scores.
fn members(replica: &mut Replica, request: &str) -> Vec<(f64, Vec<u8>)> {
    let reply = replica.run_all(vec![parse_command(request)]);
    let mut rest = &reply[..];
    let mut strings = Vec::new();
    while !rest.is_empty() {
        if let RespItem::Bytes(string) = RespItem::next(&mut rest) {
            strings.push(string.to_vec());
        }
    }
    // A scan begins with its cursor.
    let pairs = strings[strings.len() % 2..].chunks(2);
    let score =
        |string: &[u8]| String::from_utf8_lossy(string).parse().expect("a score is a number");
    pairs.map(|pair| (score(&pair[1]), pair[0].clone())).collect()
}

fn by_score(replica: &mut Replica, key: &str) -> Vec<(f64, Vec<u8>)> {
    members(replica, &format!("zrange {key} 0 -1 withscores"))
}

fn by_name(replica: &mut Replica, key: &str) -> Vec<(f64, Vec<u8>)> {
    let mut members = members(replica, &format!("zscan {key} 0 count 1000000"));
    members.sort_by(|one, other| one.partial_cmp(other).expect("scores are numbers"));
    members
}

#[test]
fn a_range_removal_that_removes_nothing_changes_nothing() {
    let mut replica = board(FormatVersion::LATEST);
    assert_eq!(replica.run("zremrangebyscore board 5 4"), ":0\r\n");
    assert_eq!(replica.run("zremrangebylex board (a [a"), ":0\r\n");
    assert_eq!(by_score(&mut replica, "board").len(), 130);
    assert_eq!(replica.run("copy board copy"), ":1\r\n");
    assert_eq!(by_score(&mut replica, "copy").len(), 130);
    replica.check();
}

#[test]
fn a_damaged_set_can_be_copied_and_is_repaired_after_the_upgrade() {
    let mut replica = board(DAMAGING_FORMAT);
    assert!(by_score(&mut replica, "board").len() < 130, "older members answer this");
    assert_eq!(replica.run("copy board copy"), ":1\r\n");
    assert_eq!(by_score(&mut replica, "copy").len(), 130);
    let seen =
        store::key_revisions(&replica.read_view(), 0, &["board".into()]).expect("it is there");
    replica.upgrade(FormatVersion::LATEST);
    assert!(replica.run_ticks() > 0, "ticks come until all sets were examined");
    assert_eq!(replica.run_ticks(), 0, "and no longer");
    for key in ["board", "copy"] {
        assert_eq!(by_score(&mut replica, key).len(), 130);
    }
    let now =
        store::key_revisions(&replica.read_view(), 0, &["board".into()]).expect("it is there");
    assert!(now[0].revision > seen[0].revision, "client-side caches are invalidated");
    replica.check();
}

#[test]
fn a_damaged_set_is_repaired_under_another_name_too() {
    for rename in ["rename board {}", "copy board {}", "move board 1"] {
        let mut replica = board(DAMAGING_FORMAT);
        for key in 0..2_000 {
            replica.run(&format!("set key{key} 1"));
        }
        replica.upgrade(FormatVersion::LATEST);
        for name in 0..40 {
            let name = format!("name{name}");
            replica.run(&rename.replace("{}", &name));
            replica.run(&format!("rename {name} board"));
        }
        replica.run_ticks();
        replica.check();
    }
}

/// Mixes empty removals with random changes, so that the damaged trees also have missing, split and merged nodes.
fn damage(seed: u64) -> Replica {
    let mut rng = Rng::new(seed);
    let mut replica = Replica::new(DAMAGING_FORMAT);
    let many = *rng.pick(&[60, 300, 3_000]).expect("there are some");
    let long = *rng.pick(&[1, 60, 300]).expect("there are some");
    for _ in 0..800 {
        let key = format!("set{}", rng.below(2));
        let member = |rng: &mut Rng| format!("{}{}", "m".repeat(long), rng.below(many));
        let request = match rng.below(24) {
            0..=2 => "zremrangebyrank K 0 -100000".to_owned(),
            3 => format!("zremrangebyscore K {0} ({0}", rng.below(many)),
            4 => format!("zremrangebyrank K {0} {0}", rng.below(many)),
            5 => format!("zrem K {}", member(&mut rng)),
            6 => "zpopmin K 3".to_owned(),
            7 => "copy K other replace".to_owned(),
            8 => "zrange K 5 50".to_owned(),
            9 => format!("zrevrank K {}", member(&mut rng)),
            10 => "zunionstore union 2 K set0".to_owned(),
            11 => "zcount K 5 50".to_owned(),
            _ => {
                let mut add = "zadd K".to_owned();
                for _ in 0..=rng.below(30) {
                    add += &format!(" {} {}", rng.below(many), member(&mut rng));
                }
                add
            }
        };
        replica.run(&request.replace('K', &key));
        if rng.ratio(1, 20) {
            replica.run_read_only(&format!("zrange {key} 0 -1 withscores"));
        }
    }
    replica
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn damaged_sets_never_stop_a_replica_and_are_repaired() {
    for seed in 0..12 {
        let mut replica = damage(seed);
        replica.upgrade(FormatVersion::LATEST);
        replica.run_ticks();
        replica.check();
        for key in ["set0", "set1", "other", "union"] {
            assert_eq!(by_score(&mut replica, key), by_name(&mut replica, key), "seed {seed}");
        }
    }
}
