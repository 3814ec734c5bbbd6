//! Compares collections of thousands of items with the model: their trees are split, merged and emptied.

use std::ops::RangeInclusive;

use harness::sweep;
use kernel::{Bytes, ClusterTime, FormatVersion, Rng};
use store::{
    CommandArgs,
    model::{Model, ModelReply, Value},
};

use crate::replica::{Replica, to_model_reply};

const SEEDS: u64 = 16;
/// The minimum number of seeds in a sampled run. More seeds are tried until a collection has grown large.
const SAMPLED_SEEDS: u64 = 4;
const STEPS: u64 = 700;
/// A large collection has more items than this.
const LARGE: usize = 3_000;

/// Requests for two keys of each type. `K` is a key, `P` an index, negative from the end, `C` a count, `S` a score, `D`
/// a score below all others, `M` a member or field, `V` a value, `T` a time, `B` an offset in a long string. What
/// follows `[` is repeated.
const REQUESTS: &[&str] = &[
    "text: setrange K B V",
    "text: setrange K B V",
    "text: append K V",
    "text: getrange K B B",
    "text: strlen K",
    "text: copy K K replace",
    "text: del K",
    "list: rpush K [ V",
    "list: rpush K [ V",
    "list: lpush K [ V",
    "list: lpush K V",
    "list: linsert K before V V",
    "list: lset K P V",
    "list: lindex K P",
    "list: lrange K P P",
    "list: lrem K 0 V",
    "list: ltrim K 3 -4",
    "list: ltrim K P P",
    "list: lpop K C",
    "list: rpop K C",
    "list: lpop K",
    "list: copy K K replace",
    "hash: hset K [ M V",
    "hash: hset K [ M V",
    "hash: hset K M V",
    "hash: hget K M",
    "hash: hdel K [ M",
    "hash: hlen K",
    "hash: copy K K replace",
    "set: sadd K [ M",
    "set: sadd K [ M",
    "set: srem K [ M",
    "set: sismember K M",
    "set: scard K",
    "set: copy K K replace",
    "sorted: zadd K [ S M",
    "sorted: zadd K [ S M",
    "sorted: zadd K [ D M",
    "sorted: zadd K [ D M",
    "sorted: zadd K S M",
    "sorted: zrem K [ M",
    "sorted: zscore K M",
    "sorted: zrank K M",
    "sorted: zrange K P P",
    "sorted: zcount K S S",
    "sorted: zremrangebyrank K P P",
    "sorted: zremrangebyrank K 0 -100000",
    "sorted: zremrangebyscore K S S",
    "sorted: zremrangebyscore K 5 4",
    "sorted: copy K K replace",
    "sorted: rename K K",
    "stream: xadd K T f V",
    "stream: xadd K T f V",
    "stream: xadd K T f V",
    "stream: xdel K [ T",
    "stream: xtrim K maxlen C",
    "stream: xrange K T T",
    "stream: xlen K",
    "stream: copy K K replace",
];

/// Draws requests for one seed.
struct RequestGenerator {
    rng: Rng,
    /// The maximum number of items in a request.
    many: u64,
    /// The longest value.
    longest: u64,
    /// The id of the next entry of a stream, in milliseconds.
    time: u64,
    /// The lowest score.
    lowest: i64,
}

impl RequestGenerator {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let many = *rng.pick(&[40, 400, 1_500]).expect("there are some");
        let longest = *rng.pick(&[12, 40, 700]).expect("there are some");
        Self { rng, many, longest, time: 0, lowest: -100 }
    }

    fn between(&mut self, numbers: RangeInclusive<i64>) -> Vec<u8> {
        let width = numbers.end() - numbers.start();
        let number = self.rng.below(width.unsigned_abs() + 1).cast_signed() + numbers.start();
        number.to_string().into_bytes()
    }

    fn request(&mut self) -> Vec<Vec<u8>> {
        let request = *self.rng.pick(REQUESTS).expect("there are some");
        let (kind, template) = request.split_once(": ").expect("each begins with its type");
        let (fixed, many) = template.split_once(" [ ").unwrap_or((template, ""));
        let mut args: Vec<_> = fixed.split(' ').map(|arg| self.draw_arg(kind, arg)).collect();
        for _ in 0..if many.is_empty() { 0 } else { 1 + self.rng.below(self.many) } {
            args.extend(many.split(' ').map(|arg| self.draw_arg(kind, arg)));
        }
        args
    }

    fn draw_arg(&mut self, kind: &str, arg: &str) -> Vec<u8> {
        let many = self.many.cast_signed();
        match arg {
            "K" => format!("{kind}{}", self.rng.below(2)).into_bytes(),
            "P" => self.between(-many..=many),
            "C" => self.between(0..=many),
            "S" => self.between(-50..=50),
            "D" => {
                self.lowest -= 1;
                self.lowest.to_string().into_bytes()
            }
            "M" => {
                let number = self.rng.below(self.many * 4);
                // Some names are so long that no two of them fit into a node.
                let long = if self.longest > 100 && number.is_multiple_of(50) { 1_500 } else { 0 };
                format!("{number}:{}", "m".repeat(long)).into_bytes()
            }
            "V" => {
                let length = usize::try_from(self.rng.below(self.longest)).expect("it is small");
                let letter = b'a' + u8::try_from(self.rng.below(3)).expect("it is small");
                vec![letter; length]
            }
            "B" => self.between(0..=200_000),
            "T" if kind == "stream" => self.between(0..=self.time.cast_signed()),
            arg => arg.as_bytes().to_vec(),
        }
    }

    /// Stream entries get ascending ids, and several are added at once, so that the stream grows large.
    fn next_requests(&mut self) -> Vec<Vec<Vec<u8>>> {
        let mut request = self.request();
        if request[0] != b"xadd" {
            return vec![request];
        }
        let count = 1 + self.rng.below(self.many);
        let mut add = || {
            self.time += 1;
            request[2] = self.time.to_string().into_bytes();
            request.clone()
        };
        (0..count).map(|_| add()).collect()
    }
}

fn run(replica: &mut Replica, args: &[Vec<u8>]) -> ModelReply {
    let call = CommandArgs(args.iter().map(|arg| Bytes::copy_from_slice(arg)).collect());
    to_model_reply(&replica.run_all(vec![call]))
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn large_collections_match_the_model() {
    let mut largest = 0;
    for seed in 0..SEEDS {
        if seed >= SAMPLED_SEEDS && largest > LARGE && !sweep::is_exhaustive() {
            break;
        }
        let mut generator = RequestGenerator::new(seed);
        let mut model = Model::default();
        let mut replica = Replica::new(FormatVersion::LATEST);
        for step in 0..STEPS {
            for args in generator.next_requests() {
                let expected = model.execute(&args.iter().map(Vec::as_slice).collect::<Vec<_>>());
                let reply = run(&mut replica, &args);
                let shown: Vec<_> =
                    args.iter().take(6).map(|arg| String::from_utf8_lossy(arg)).collect();
                assert!(reply == expected, "seed {seed}, step {step}: {}", shown.join(" "));
            }
            replica.now = ClusterTime(replica.now.0 + 1);
            if step % 100 == 0 {
                replica.check();
            }
        }
        replica.check();
        assert_same(&mut replica, &model);
        largest =
            model.keys.values().map(|(value, _)| items(value)).max().max(Some(largest)).unwrap();
    }
    assert!(largest > LARGE, "there are collections of thousands, not of {largest}");
}

fn items(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len() / 100,
        Value::List(items) => items.len(),
        Value::Hash(fields) => fields.len(),
        Value::Set(members) => members.len(),
        Value::SortedSet(members) => members.len(),
        Value::Stream(entries) => entries.len(),
    }
}

/// Asserts that the store has every item of the model.
fn assert_same(replica: &mut Replica, model: &Model) {
    let reply_to = |replica: &mut Replica, args: &[&[u8]]| {
        run(replica, &args.iter().map(|arg| arg.to_vec()).collect::<Vec<_>>())
    };
    for (key, (value, _)) in &model.keys {
        match value {
            Value::String(text) => {
                assert_eq!(reply_to(replica, &[b"get", key]), ModelReply::Bytes(text.clone()));
            }
            Value::List(items) => {
                assert_eq!(
                    reply_to(replica, &[b"lrange", key, b"0", b"-1"]),
                    ModelReply::List(items.clone())
                );
            }
            Value::Hash(fields) => {
                for (field, value) in fields {
                    assert_eq!(
                        reply_to(replica, &[b"hget", key, field]),
                        ModelReply::Bytes(value.clone())
                    );
                }
            }
            Value::Set(members) => {
                for member in members {
                    assert_eq!(
                        reply_to(replica, &[b"sismember", key, member]),
                        ModelReply::Integer(1)
                    );
                }
            }
            Value::SortedSet(members) => {
                for (member, score) in members {
                    let score = ModelReply::Bytes(score.to_string().into_bytes());
                    assert_eq!(reply_to(replica, &[b"zscore", key, member]), score);
                }
            }
            Value::Stream(entries) => {
                let length = i64::try_from(entries.len()).expect("it is small");
                assert_eq!(reply_to(replica, &[b"xlen", key]), ModelReply::Integer(length));
            }
        }
    }
}
