//! The model of the store: the most common commands without tables, trees and protocol. Tests compare the store with
//! it.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use kernel::ClusterTime;

type ByteString = Vec<u8>;

/// One database.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Model {
    /// Cluster time.
    pub now: ClusterTime,
    /// The values, and when they expire.
    pub keys: BTreeMap<ByteString, (Value, Option<ClusterTime>)>,
}

/// A value under a key.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// A string.
    String(ByteString),
    /// A list.
    List(Vec<ByteString>),
    /// Fields with values.
    Hash(BTreeMap<ByteString, ByteString>),
    /// A set.
    Set(BTreeSet<ByteString>),
    /// Members with their scores.
    SortedSet(BTreeMap<ByteString, i64>),
    /// Entries by their milliseconds, each with one field and its value.
    Stream(BTreeMap<i64, (ByteString, ByteString)>),
}

/// The reply to a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ModelReply {
    /// `OK`.
    Ok,
    /// Nothing was found.
    Null,
    /// An integer.
    Integer(i64),
    /// A bulk string.
    Bytes(ByteString),
    /// A list.
    List(Vec<ByteString>),
    /// An error: an invalid number, or a key of another type.
    Error,
}

use ModelReply::{Bytes, Error, Integer, List, Null};

/// The value under a key, which is created if the key does not exist. A value of another type is an error.
macro_rules! value {
    ($model:ident, $key:expr, $kind:ident) => {{
        let empty = (Value::$kind(Default::default()), None);
        match &mut $model.keys.entry($key.to_vec()).or_insert(empty).0 {
            Value::$kind(value) => value,
            _ => return Error,
        }
    }};
}

impl Model {
    /// Executes a command: its name in lower case, then its arguments.
    ///
    /// # Panics
    /// If the model does not know the command.
    pub fn execute(&mut self, args: &[&[u8]]) -> ModelReply {
        let now = self.now;
        self.keys.retain(|_, (_, until)| until.is_none_or(|until| until > now));
        let reply = self.execute_one(args);
        // Empty collections are deleted.
        self.keys.retain(|_, (value, _)| match value {
            Value::String(_) | Value::Stream(_) => true,
            Value::List(items) => !items.is_empty(),
            Value::Hash(fields) => !fields.is_empty(),
            Value::Set(members) => !members.is_empty(),
            Value::SortedSet(members) => !members.is_empty(),
        });
        reply
    }

    fn execute_one(&mut self, args: &[&[u8]]) -> ModelReply {
        match args {
            [b"set", key, value] => {
                self.keys.insert(key.to_vec(), (Value::String(value.to_vec()), None));
                ModelReply::Ok
            }
            [b"get", key] => match self.keys.get(*key) {
                None => Null,
                Some((Value::String(text), _)) => Bytes(text.clone()),
                Some(_) => Error,
            },
            [b"incrby", key, by] => self.increase(key, by),
            [b"append" | b"setrange" | b"getrange" | b"strlen", ..] => self.string(args),
            [b"del", key] => Integer(self.keys.remove(*key).is_some().into()),
            [b"dbsize"] => count(self.keys.len()),
            [b"pexpire", key, ms] => match (self.keys.get_mut(*key), number(ms)) {
                (None, _) => Integer(0),
                (Some((_, until)), Some(ms)) if ms > 0 => {
                    *until = Some(ClusterTime(self.now.0 + ms.unsigned_abs() * 1_000_000));
                    Integer(1)
                }
                _ => Integer(self.keys.remove(*key).is_some().into()),
            },
            [b"rename", from, to] => match self.keys.remove(*from) {
                None => Error,
                Some(entry) => {
                    self.keys.insert(to.to_vec(), entry);
                    ModelReply::Ok
                }
            },
            [b"copy", from, to, _] if from == to => Error,
            [b"copy", from, to, b"replace"] => match self.keys.get(*from).cloned() {
                None => Integer(0),
                Some(entry) => {
                    self.keys.insert(to.to_vec(), entry);
                    Integer(1)
                }
            },
            [[b'h', ..], ..] => self.hash(args),
            [[b's', ..], ..] => self.set(args),
            [[b'z', ..], ..] => self.sorted_set(args),
            [[b'x', ..], ..] => self.stream(args),
            [[b'l' | b'r', ..], ..] => self.list(args),
            _ => panic!("the model does not know {args:?}"),
        }
    }

    fn string(&mut self, args: &[&[u8]]) -> ModelReply {
        if args[0] != b"append" && !self.keys.contains_key(args[1]) {
            match args {
                [b"setrange", _, _, [_, ..]] => {}
                [b"getrange", ..] => return Bytes(ByteString::new()),
                _ => return Integer(0),
            }
        }
        let string = value!(self, args[1], String);
        match args {
            [b"append", _, more] => string.extend_from_slice(more),
            [b"setrange", _, at, new] if !new.is_empty() => {
                let at = usize::try_from(number(at).expect("a place")).expect("not negative");
                string.resize(string.len().max(at + new.len()), 0);
                string[at..at + new.len()].copy_from_slice(new);
            }
            [b"getrange", _, first, last] => {
                let range = index_range(string.len(), first, last);
                return Bytes(string[range].to_vec());
            }
            _ => {}
        }
        count(string.len())
    }

    fn increase(&mut self, key: &[u8], by: &[u8]) -> ModelReply {
        let old = match self.keys.get(key) {
            None => Some(0),
            Some((Value::String(text), _)) => number(text),
            Some(_) => None,
        };
        let Some(new) = old.zip(number(by)).and_then(|(old, by)| old.checked_add(by)) else {
            return Error;
        };
        let until = self.keys.get(key).and_then(|(_, until)| *until);
        let text = alloc::format!("{new}").into_bytes();
        self.keys.insert(key.to_vec(), (Value::String(text), until));
        Integer(new)
    }

    fn list(&mut self, args: &[&[u8]]) -> ModelReply {
        let items = value!(self, args[1], List);
        match args {
            [b"rpush", _, new @ ..] => items.extend(new.iter().map(|item| item.to_vec())),
            [b"lpush", _, new @ ..] => {
                items.splice(0..0, new.iter().rev().map(|item| item.to_vec()));
            }
            [b"linsert", _, b"before", pivot, item] => {
                let Some(index) = items.iter().position(|other| other == pivot) else {
                    return Integer(if items.is_empty() { 0 } else { -1 });
                };
                items.insert(index, item.to_vec());
            }
            [b"lpop", _] if !items.is_empty() => return Bytes(items.remove(0)),
            [b"lpop" | b"rpop", _] => return items.pop().map_or(Null, Bytes),
            [b"lpop" | b"rpop", ..] if items.is_empty() => return Null,
            [b"lpop", _, count] => {
                return List(items.drain(..length(count).min(items.len())).collect());
            }
            [b"rpop", _, count] => {
                let start = items.len() - length(count).min(items.len());
                return List(items.drain(start..).rev().collect());
            }
            [b"lrange", _, first, last] => {
                return List(items[index_range(items.len(), first, last)].to_vec());
            }
            [b"ltrim", _, first, last] => {
                *items = items[index_range(items.len(), first, last)].to_vec();
                return ModelReply::Ok;
            }
            [b"lindex", _, index] => {
                let range = index_range(items.len(), index, index);
                return items[range].first().cloned().map_or(Null, Bytes);
            }
            [b"lset", _, index, item] => {
                let range = index_range(items.len(), index, index);
                return match items[range].first_mut() {
                    None => Error,
                    Some(old) => {
                        *old = item.to_vec();
                        ModelReply::Ok
                    }
                };
            }
            [b"lrem", _, b"0", item] => {
                let old_length = items.len();
                items.retain(|other| other != item);
                return count(old_length - items.len());
            }
            _ => {}
        }
        count(items.len())
    }

    fn hash(&mut self, args: &[&[u8]]) -> ModelReply {
        let fields = value!(self, args[1], Hash);
        let old_length = fields.len();
        match args {
            [b"hset", _, pairs @ ..] => {
                fields.extend(pairs.chunks(2).map(|pair| (pair[0].to_vec(), pair[1].to_vec())));
                count(fields.len() - old_length)
            }
            [b"hget", _, field] => fields.get(*field).cloned().map_or(Null, Bytes),
            [b"hdel", _, old @ ..] => {
                old.iter().for_each(|field| _ = fields.remove(*field));
                count(old_length - fields.len())
            }
            _ => count(fields.len()),
        }
    }

    fn set(&mut self, args: &[&[u8]]) -> ModelReply {
        let members = value!(self, args[1], Set);
        let old_length = members.len();
        match args {
            [b"sadd", _, new @ ..] => {
                members.extend(new.iter().map(|member| member.to_vec()));
                count(members.len() - old_length)
            }
            [b"srem", _, old @ ..] => {
                old.iter().for_each(|member| _ = members.remove(*member));
                count(old_length - members.len())
            }
            [b"sismember", _, member] => Integer(members.contains(*member).into()),
            _ => count(members.len()),
        }
    }

    fn sorted_set(&mut self, args: &[&[u8]]) -> ModelReply {
        let members = value!(self, args[1], SortedSet);
        let old_length = members.len();
        match args {
            [b"zadd", _, pairs @ ..] => {
                if pairs.chunks(2).any(|pair| number(pair[0]).is_none()) {
                    return Error;
                }
                let score = |pair: &[&[u8]]| number(pair[0]).expect("it was parsed above");
                members.extend(pairs.chunks(2).map(|pair| (pair[1].to_vec(), score(pair))));
                return count(members.len() - old_length);
            }
            [b"zrem", _, old @ ..] => {
                old.iter().for_each(|member| _ = members.remove(*member));
                return count(old_length - members.len());
            }
            [b"zscore", _, member] => {
                let score = members.get(*member).map(|score| alloc::format!("{score}"));
                return score.map_or(Null, |score| Bytes(score.into_bytes()));
            }
            [b"zcount" | b"zremrangebyscore", _, low, high] => {
                let requested = number(low)..=number(high);
                let is_in_range = |score: &i64| requested.contains(&Some(*score));
                let matching = members.values().filter(|score| is_in_range(score)).count();
                if args[0] == b"zremrangebyscore" {
                    members.retain(|_, score| !is_in_range(score));
                }
                return count(matching);
            }
            [b"zcard", _] => return count(old_length),
            _ => {}
        }
        let mut order: Vec<_> =
            members.iter().map(|(member, score)| (*score, member.clone())).collect();
        order.sort();
        let order: Vec<ByteString> = order.into_iter().map(|(_, member)| member).collect();
        match args {
            [b"zrank", _, member] => {
                order.iter().position(|other| other == member).map_or(Null, count)
            }
            [b"zremrangebyrank", _, first, last] => {
                let range = index_range(old_length, first, last);
                order[range.clone()].iter().for_each(|member| _ = members.remove(member));
                count(range.len())
            }
            [_, _, first, last] => List(order[index_range(old_length, first, last)].to_vec()),
            _ => panic!("the model does not know {args:?}"),
        }
    }

    /// The ids of entries have the sequence number 0.
    fn stream(&mut self, args: &[&[u8]]) -> ModelReply {
        if args[0] != b"xadd" && !self.keys.contains_key(args[1]) {
            return if args[0] == b"xrange" { List(Vec::new()) } else { Integer(0) };
        }
        let entries = value!(self, args[1], Stream);
        let old_length = entries.len();
        match args {
            [b"xadd", _, time, field, value] => {
                let entry = (field.to_vec(), value.to_vec());
                entries.insert(number(time).expect("an id in milliseconds"), entry);
                return Bytes([time, &b"-0"[..]].concat());
            }
            [b"xdel", _, times @ ..] => {
                let times = times.iter().filter_map(|time| number(time));
                times.for_each(|time| _ = entries.remove(&time));
                return count(old_length - entries.len());
            }
            [b"xtrim", _, b"maxlen", length_max] => {
                let removed = old_length.saturating_sub(length(length_max));
                (0..removed).for_each(|_| _ = entries.pop_first());
                return count(removed);
            }
            [b"xrange", _, first, last] => {
                let requested = number(first)..=number(last);
                let found = entries.iter().filter(|(time, _)| requested.contains(&Some(**time)));
                let items = found.flat_map(|(time, (field, value))| {
                    [alloc::format!("{time}-0").into_bytes(), field.clone(), value.clone()]
                });
                return List(items.collect());
            }
            _ => {}
        }
        count(old_length)
    }
}

fn count(count: usize) -> ModelReply {
    Integer(i64::try_from(count).expect("models are small"))
}

fn number(text: &[u8]) -> Option<i64> {
    let number: i64 = core::str::from_utf8(text).ok()?.parse().ok()?;
    (alloc::format!("{number}").as_bytes() == text).then_some(number)
}

fn length(arg: &[u8]) -> usize {
    usize::try_from(number(arg).expect("a count is a number")).expect("it is not negative")
}

/// The range between two indexes, both included. Negative ones count from the end.
fn index_range(length: usize, first: &[u8], last: &[u8]) -> core::ops::Range<usize> {
    let length = i64::try_from(length).expect("models are small");
    let index = |arg| {
        let index = number(arg).expect("an index is a number");
        if index < 0 { index + length } else { index }
    };
    let first = index(first).max(0);
    let end = (index(last) + 1).min(length);
    let usize_of = |index: i64| usize::try_from(index).expect("it is not negative");
    if first < end { usize_of(first)..usize_of(end) } else { 0..0 }
}
