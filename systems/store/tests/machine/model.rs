//! Compares the store with its model: thousands of random commands have the same replies.

use kernel::{Bytes, ClusterTime, FormatVersion, Rng};
use store::{CommandArgs, model::Model};

use crate::replica::{Replica, to_model_reply};

const STEPS: u64 = 4_000;
const SEEDS: u64 = 30;

/// `K` is a key, `N` a small number, `M` a member, `V` a value that can be long.
const COMMANDS: [&str; 30] = [
    "set K V",
    "set K N",
    "get K",
    "incrby K N",
    "append K V",
    "del K",
    "dbsize",
    "pexpire K N",
    "rename K K",
    "rpush K M",
    "lpush K V",
    "lpop K",
    "rpop K",
    "lrange K N N",
    "lrange K 0 -1",
    "llen K",
    "linsert K before M V",
    "hset K M V",
    "hget K M",
    "hdel K M",
    "hlen K",
    "sadd K M",
    "srem K M",
    "sismember K M",
    "scard K",
    "zadd K N M",
    "zrem K M",
    "zscore K M",
    "zrange K N -1",
    "zrank K M",
];

fn draw_request(rng: &mut Rng) -> Vec<Vec<u8>> {
    let command = rng.pick(&COMMANDS).expect("there are some");
    let arg = |arg: &str| match arg {
        "K" => format!("key{}", rng.below(6)).into_bytes(),
        "N" => (i64::try_from(rng.below(40)).expect("it is small") - 5).to_string().into_bytes(),
        "M" => format!("m{}", rng.below(300)).into_bytes(),
        "V" => vec![b'v'; usize::try_from(rng.below(40)).expect("it is small")],
        arg => arg.as_bytes().to_vec(),
    };
    command.split(' ').map(arg).collect()
}

#[test]
fn the_store_does_what_the_model_does() {
    for seed in 0..SEEDS {
        // Some groups have members that do not know the latest format.
        let format = if seed % 3 == 0 { FormatVersion(5) } else { FormatVersion::LATEST };
        let mut rng = Rng::new(seed);
        let mut model = Model::default();
        let mut replica = Replica::new(format);
        for step in 1..=STEPS {
            replica.now = ClusterTime(replica.now.0 + rng.below(3_000_000));
            model.now = replica.now;
            let args = draw_request(&mut rng);
            let call = CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg)).collect());
            let reply = to_model_reply(&replica.run_all(vec![call]));
            let expected = model.execute(&args.iter().map(Vec::as_slice).collect::<Vec<_>>());
            let request: Vec<_> = args.iter().map(|arg| String::from_utf8_lossy(arg)).collect();
            assert_eq!(reply, expected, "seed {seed}, step {step}: {}", request.join(" "));
        }
        replica.check();
    }
}
