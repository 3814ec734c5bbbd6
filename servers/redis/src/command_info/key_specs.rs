//! [`KeySpec`]: Redis' key specifications, which tell a client where the keys of a command are and how they are used.
//!
//! The places follow from the command's [`KeyPositions`]. A subcommand, or a command for which Redis names other
//! places, writes each place after the use, as in `RW access delete @1`:
//!
//! ```text
//! @3                       argument 3
//! @1..-1/2                 every second argument from 1 to the last
//! @STREAMS:1..-1/1/2       from the one behind a keyword, which is sought from argument 1 on: half of the rest
//! @2#0,1,1                 behind their number, which is argument 2
//! @?                       elsewhere
//! ```

use bytes::Bytes;
use store::{Reply, commands::KeyPositions};

/// A key specification, which locates a group of keys among a command's arguments.
#[derive(Debug)]
pub(super) struct KeySpec {
    pub(super) flags: Vec<&'static str>,
    first: FirstKey,
    range: KeyRange,
}

/// The position of the first key, or of the argument that gives the number of keys.
#[derive(Debug)]
enum FirstKey {
    Index(i32),
    /// After a keyword, which is searched for starting at the given argument index.
    Keyword(&'static str, i32),
    Unknown,
}

/// Where the other keys are.
#[derive(Debug)]
enum KeyRange {
    /// The offset of the last key from the first key, or from the end if negative; the step between keys; and a divisor
    /// that limits the keys to a fraction of the remaining arguments.
    Until([i32; 3]),
    /// The position of the key count, the position of the first key, and the step between keys.
    Counted([i32; 3]),
}

fn numbers<const COUNT: usize>(text: &str, separator: char, mut all: [i32; COUNT]) -> [i32; COUNT] {
    for (number, text) in all.iter_mut().zip(text.split(separator)) {
        *number = text.parse().expect("the table contains numbers");
    }
    all
}

impl KeySpec {
    /// The specifications of a command whose keys are at `positions`. `uses` says how each group of keys is used, and
    /// may name its place.
    pub(super) fn of_command(positions: KeyPositions, uses: &'static str) -> Vec<Self> {
        if uses.contains('@') {
            return Self::parse_all(uses);
        }
        let uses: Vec<&str> = uses.split("; ").collect();
        let one = || KeyRange::Until([0, 1, 0]);
        let index =
            |index: usize| FirstKey::Index(i32::try_from(index).expect("a position is small"));
        let range = |first: usize, last: i32, step: usize| {
            let number = |number: usize| i32::try_from(number).expect("a position is small");
            let last = if last < 0 { last } else { last - number(first) };
            (index(first), KeyRange::Until([last, number(step), 0]))
        };
        let streams = |from| (FirstKey::Keyword("STREAMS", from), KeyRange::Until([-1, 1, 2]));

        let places = match positions {
            KeyPositions::Range { step: 0, .. } => Vec::new(),
            KeyPositions::Range { first, last, step } if uses.len() == 1 => {
                vec![range(first, last, step)]
            }
            KeyPositions::Range { first, last, step } => {
                vec![(index(first), one()), range(first + 1, last, step)]
            }
            KeyPositions::Numkeys(position) => {
                vec![(index(position), KeyRange::Counted([0, 1, 1]))]
            }
            KeyPositions::NumkeysPairs => vec![(index(1), KeyRange::Counted([0, 1, 2]))],
            KeyPositions::DestinationNumkeys => {
                vec![(index(1), one()), (index(2), KeyRange::Counted([0, 1, 1]))]
            }
            KeyPositions::FirstAndStore(options) => {
                let from = i32::try_from(options).expect("a position is small");
                let after = |keyword| (FirstKey::Keyword(keyword, from), one());
                vec![(index(1), one()), after("STORE"), after("STOREDIST")]
            }
            KeyPositions::Streams => vec![streams(1)],
            KeyPositions::StreamsOfGroup => vec![streams(4)],
        };
        let with_use = |((first, range), words): (_, &'static str)| Self {
            flags: words.split(' ').collect(),
            first,
            range,
        };
        places.into_iter().zip(uses).map(with_use).collect()
    }

    /// Parses specifications with their places, which semicolons separate.
    pub(super) fn parse_all(text: &'static str) -> Vec<Self> {
        text.split("; ").filter(|text| !text.is_empty()).map(Self::parse).collect()
    }

    /// The first key, the last one and the step between keys, if the positions do not depend on the arguments.
    pub(super) const fn fixed_range(&self) -> Option<[i32; 3]> {
        match (&self.first, &self.range) {
            (&FirstKey::Index(first), &KeyRange::Until([last, step, _])) => {
                Some([first, if last < 0 { last } else { first + last }, step])
            }
            _ => None,
        }
    }

    /// True if only the command itself can tell which keys it uses, or how.
    pub(super) fn is_unclear(&self) -> bool {
        matches!(self.first, FirstKey::Unknown) || self.flags.contains(&"variable_flags")
    }

    fn parse(text: &'static str) -> Self {
        let (flags, place) = text.split_once(" @").expect("the place of a key begins with @");
        let (first, range) = if let Some((first, counts)) = place.split_once('#') {
            (first, KeyRange::Counted(numbers(counts, ',', [0; 3])))
        } else {
            let (first, last) = place.split_once("..").unwrap_or((place, "0"));
            (first, KeyRange::Until(numbers(last, '/', [0, 1, 0])))
        };
        let first = match first.split_once(':') {
            _ if first == "?" => FirstKey::Unknown,
            Some((keyword, from)) => FirstKey::Keyword(keyword, numbers(from, ' ', [0])[0]),
            None => FirstKey::Index(numbers(first, ' ', [0])[0]),
        };
        Self { flags: flags.split(' ').collect(), first, range }
    }

    pub(super) fn write(&self, reply: &mut Reply) {
        reply.map(3);
        reply.bulk(b"flags");
        write_flags(reply, &self.flags);
        reply.bulk(b"begin_search");
        let (kind, fields) = match self.first {
            FirstKey::Index(index) => ("index", vec![("index", index)]),
            FirstKey::Keyword(_, from) => ("keyword", vec![("startfrom", from)]),
            FirstKey::Unknown => ("unknown", Vec::new()),
        };
        let keyword = match self.first {
            FirstKey::Keyword(keyword, _) => Some(keyword),
            _ => None,
        };
        write_search(reply, kind, keyword, &fields);
        reply.bulk(b"find_keys");
        let (kind, fields) = match (&self.first, &self.range) {
            (FirstKey::Unknown, _) => ("unknown", Vec::new()),
            (_, KeyRange::Until([last, step, limit])) => {
                ("range", vec![("lastkey", *last), ("keystep", *step), ("limit", *limit)])
            }
            (_, KeyRange::Counted([count, first, step])) => {
                ("keynum", vec![("keynumidx", *count), ("firstkey", *first), ("keystep", *step)])
            }
        };
        write_search(reply, kind, None, &fields);
    }

    /// The indexes of the keys in a request; `None` if the arguments are invalid.
    pub(super) fn find(&self, args: &[Bytes]) -> Option<Vec<usize>> {
        let count = i32::try_from(args.len()).ok()?;
        let first = match self.first {
            FirstKey::Index(index) => index,
            FirstKey::Keyword(keyword, from) => {
                let matches = |index: &i32| {
                    let arg = usize::try_from(*index).ok().and_then(|index| args.get(index));
                    arg.is_some_and(|arg| arg.eq_ignore_ascii_case(keyword.as_bytes()))
                };
                let found = match from {
                    0.. => (from..count).find(matches),
                    _ => (1..=count + from).rev().find(matches),
                };
                let Some(found) = found else { return Some(Vec::new()) };
                found + 1
            }
            FirstKey::Unknown => return None,
        };
        let (first, last, step) = match self.range {
            KeyRange::Until([last @ (0..), step, _]) => (first, first + last, step),
            KeyRange::Until([last, step, limit @ (2..)]) => {
                (first, first + (count - first) / limit + last, step)
            }
            KeyRange::Until([last, step, _]) => (first, count + last, step),
            KeyRange::Counted([number, offset, step]) => {
                let number = args.get(usize::try_from(first + number).ok()?)?;
                let number: i32 = std::str::from_utf8(number).ok()?.parse().ok()?;
                let first = first + offset;
                (first, first.checked_add(number.checked_sub(1)?.checked_mul(step)?)?, step)
            }
        };
        let is_valid = first < count && (first..count).contains(&last);
        let step = usize::try_from(step).ok()?;
        let range = usize::try_from(first).ok()?..=usize::try_from(last).ok()?;
        is_valid.then(|| range.step_by(step).collect())
    }
}

pub(super) fn write_flags<Text: AsRef<str>>(reply: &mut Reply, flags: &[Text]) {
    reply.set(flags.len() as u64);
    flags.iter().for_each(|flag| reply.status(flag.as_ref()));
}

fn write_search(reply: &mut Reply, kind: &str, keyword: Option<&str>, fields: &[(&str, i32)]) {
    reply.map(2);
    reply.bulk(b"type");
    reply.bulk(kind.as_bytes());
    reply.bulk(b"spec");
    reply.map(fields.len() as u64 + u64::from(keyword.is_some()));
    if let Some(keyword) = keyword {
        reply.bulk(b"keyword");
        reply.bulk(keyword.as_bytes());
    }
    for (name, value) in fields {
        reply.bulk(name.as_bytes());
        reply.integer(i64::from(*value));
    }
}
