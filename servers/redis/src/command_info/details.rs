//! [`CommandDetails`]: what `COMMAND INFO` and `ACL CAT` say of each command and subcommand of Redis, and of those
//! that only this store has.
//!
//! `details.txt` contains an entry for each command. Categories that follow from the flags are left out, and a line
//! that begins with a space continues the previous line.
//!
//! ```text
//! name arity | flags | categories | tips | first last step | how a key is used, and where; ...
//!
//! @3                       argument 3
//! @1..-1/2                 every second argument from 1 to the last
//! @STREAMS:1..-1/1/2       from the one behind a keyword, which is sought from argument 1 on: half of the rest
//! @2#0,1,1                 behind their number, which is argument 2
//! @?                       elsewhere
//! ```

use std::{collections::BTreeMap, ops::Bound, sync::LazyLock};

use bytes::Bytes;
use store::{
    Reply,
    commands::{COMMAND_TABLE, CommandSpec},
};

static TEXT: &str = include_str!("details.txt");

static DETAILS: LazyLock<BTreeMap<&'static str, CommandDetails>> = LazyLock::new(|| {
    entries().map(CommandDetails::parse).map(|details| (details.name, details)).collect()
});

/// The entries of the text.
fn entries() -> impl Iterator<Item = &'static str> {
    let mut rest = TEXT;
    std::iter::from_fn(move || {
        let mut line_ends = rest.match_indices('\n').map(|(index, _)| index);
        let end = line_ends.find(|end| !rest[end + 1..].starts_with(' '))?;
        let entry = &rest[..end];
        rest = &rest[end + 1..];
        Some(entry)
    })
}

/// The categories of `ACL CAT`.
pub(crate) const ACL_CATEGORIES: [&str; 21] = [
    "keyspace",
    "read",
    "write",
    "set",
    "sortedset",
    "list",
    "hash",
    "string",
    "bitmap",
    "hyperloglog",
    "geo",
    "stream",
    "pubsub",
    "admin",
    "fast",
    "slow",
    "blocking",
    "dangerous",
    "connection",
    "transaction",
    "scripting",
];

/// A command or a subcommand.
#[derive(Debug)]
pub(crate) struct CommandDetails {
    /// Its name in lower case; a subcommand is `command|subcommand`.
    pub(crate) name: &'static str,
    /// The number of arguments, including the command name. A negative value gives the minimum number.
    pub(crate) arity: i32,
    flags: Vec<&'static str>,
    categories: Vec<&'static str>,
    tips: Vec<String>,
    /// The first key, the last one and the step between keys; all 0 without keys at fixed positions.
    keys: [i32; 3],
    key_specs: Vec<KeySpec>,
}

/// A key specification, which locates a group of keys among a command's arguments.
#[derive(Debug)]
struct KeySpec {
    flags: Vec<&'static str>,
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

    fn write(&self, reply: &mut Reply) {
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
    fn find(&self, args: &[Bytes]) -> Option<Vec<usize>> {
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

fn write_flags<Text: AsRef<str>>(reply: &mut Reply, flags: &[Text]) {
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

impl CommandDetails {
    fn parse(line: &'static str) -> Self {
        let mut fields = line.split('|').map(str::trim);
        // The name of a subcommand contains the separator as well.
        let mut name = fields.next().expect("each line has a name");
        if !name.contains(' ') {
            let subcommand = fields.next().expect("a subcommand follows its command");
            name = &line[..name.len() + 1 + subcommand.len()];
        }
        let (name, arity) = name.split_once(' ').expect("the arity follows the name");
        let mut words = || fields.next().unwrap_or_default().split_whitespace().collect::<Vec<_>>();
        let flags = words();
        let categories = words();
        let tips = words();
        let tips = tips.iter().map(|tip| match tip.split_once(':') {
            Some((about, policy)) => format!("{about}_policy:{policy}"),
            None if *tip == "unordered" => "nondeterministic_output_order".to_owned(),
            None => format!("{tip}_output"),
        });
        let keys = fields.next().filter(|keys| !keys.is_empty());
        let specs = fields.next().filter(|specs| !specs.is_empty());
        let mut details = Self {
            name,
            arity: numbers(arity, ' ', [0])[0],
            flags,
            categories,
            tips: tips.collect(),
            keys: keys.map_or([0; 3], |keys| numbers(keys, ' ', [0; 3])),
            key_specs: specs
                .into_iter()
                .flat_map(|field| field.split("; "))
                .map(KeySpec::parse)
                .collect(),
        };
        details.categories = details.all_categories();
        details
    }

    /// The categories in the order of Redis, with those that follow from the flags.
    fn all_categories(&self) -> Vec<&'static str> {
        let has = |flag: &str| self.flags.contains(&flag);
        let is_in = |category: &&str| {
            self.categories.contains(category)
                || match *category {
                    "read" => has("readonly") && !self.categories.contains(&"scripting"),
                    "dangerous" => has("admin"),
                    "slow" => !has("fast"),
                    category => has(category),
                }
        };
        ACL_CATEGORIES.into_iter().filter(is_in).collect()
    }

    pub(crate) fn is_in(&self, category: &str) -> bool {
        self.categories.contains(&category)
    }

    /// Writes the element of `COMMAND INFO`.
    pub(super) fn write(&self, reply: &mut Reply) {
        reply.list(10);
        reply.bulk(self.name.as_bytes());
        reply.integer(i64::from(self.arity));
        write_flags(reply, &self.flags);
        self.keys.iter().for_each(|position| reply.integer(i64::from(*position)));
        let categories: Vec<String> =
            self.categories.iter().map(|name| format!("@{name}")).collect();
        write_flags(reply, &categories);
        reply.set(self.tips.len() as u64);
        self.tips.iter().for_each(|tip| reply.bulk(tip.as_bytes()));
        reply.set(self.key_specs.len() as u64);
        self.key_specs.iter().for_each(|spec| spec.write(reply));
        let subcommands: Vec<&Self> = subcommands_of(self.name).collect();
        if subcommands.is_empty() {
            return reply.set(0);
        }
        reply.list(subcommands.len() as u64);
        subcommands.iter().for_each(|subcommand| subcommand.write(reply));
    }

    /// True if the command or its subcommand has keys among its arguments.
    pub(super) fn has_keys(&self) -> bool {
        self.key_specs.iter().any(|spec| !spec.flags.contains(&"not_key"))
    }

    /// True if the command's keys are optional.
    pub(super) fn may_lack_keys(&self) -> bool {
        self.flags.contains(&"no_mandatory_keys")
    }

    /// The keys of a request, each with how the command uses it. There are none if the arguments are invalid. `None` if
    /// only the command itself can tell.
    pub(super) fn keys_in<'a>(
        &self,
        args: &'a [Bytes],
    ) -> Option<Vec<(&'a Bytes, &[&'static str])>> {
        let is_unclear = |spec: &KeySpec| {
            matches!(spec.first, FirstKey::Unknown) || spec.flags.contains(&"variable_flags")
        };
        if self.key_specs.iter().any(is_unclear) {
            return None;
        }
        let mut found = Vec::new();
        for spec in &self.key_specs {
            let Some(indexes) = spec.find(args) else {
                return Some(Vec::new());
            };
            found.extend(indexes.into_iter().map(|index| (&args[index], &spec.flags[..])));
        }
        Some(found)
    }
}

/// The details of a command, or of a subcommand by `command|subcommand`.
pub(crate) fn details_of(name: &str) -> Option<&'static CommandDetails> {
    DETAILS.get(name)
}

/// The subcommands of a command in the order of their names.
pub(crate) fn subcommands_of(command: &str) -> impl Iterator<Item = &'static CommandDetails> {
    let is_subcommand = move |details: &&'static CommandDetails| {
        details.name.strip_prefix(command).is_some_and(|rest| rest.starts_with('|'))
    };
    // Commands with a hyphen sort between a command and its subcommands, as `restore-asking` does after `restore`, so
    // the range must be filtered.
    let from = (Bound::Excluded(command), Bound::Unbounded);
    let details = DETAILS.range::<str, _>(from).map(|(_, details)| details);
    details.take_while(move |details| details.name.starts_with(command)).filter(is_subcommand)
}

/// The name of a subcommand without its command.
pub(crate) fn short_name(details: &CommandDetails) -> &'static str {
    details.name.split_once('|').map_or(details.name, |(_, name)| name)
}

/// The subcommand in a request; `None` if the command has no subcommands, or if the subcommand is unknown.
pub(crate) fn subcommand_in(spec: &CommandSpec, args: &[Bytes]) -> Option<&'static CommandDetails> {
    let arg = args.get(1)?;
    subcommands_of(spec.name)
        .find(|details| arg.eq_ignore_ascii_case(short_name(details).as_bytes()))
}

/// The error for an unknown subcommand or a wrong number of arguments; nothing if the request is valid.
pub(crate) fn subcommand_error(spec: &CommandSpec, args: &[Bytes]) -> Option<Vec<u8>> {
    // This check runs for every request of a transaction, and most commands have no subcommands.
    static CONTAINERS: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let names = COMMAND_TABLE.iter().map(|spec| spec.name);
        names.filter(|name| subcommands_of(name).next().is_some()).collect()
    });
    let arg = args.get(1)?;
    if !CONTAINERS.contains(&spec.name) {
        return None;
    }
    let Some(details) = subcommand_in(spec, args) else {
        let arg = String::from_utf8_lossy(&arg[..arg.len().min(128)]);
        let command = spec.name.to_uppercase();
        return Some(format!("ERR unknown subcommand '{arg}'. Try {command} HELP.").into_bytes());
    };
    let count = i32::try_from(args.len()).unwrap_or(i32::MAX);
    let arity = details.arity;
    let is_valid = if arity < 0 { count >= -arity } else { count == arity };
    let text = format!("ERR wrong number of arguments for '{}' command", details.name);
    (!is_valid).then(|| text.into_bytes())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use bytes::Bytes;
    use kernel::FormatVersion;
    use store::commands::{COMMAND_TABLE, CommandSpec, lookup_command};

    use super::{DETAILS, details_of, entries, subcommands_of};

    #[test]
    fn the_table_lists_exactly_the_known_commands() {
        assert_eq!(entries().count(), DETAILS.len());
        for spec in COMMAND_TABLE {
            let details = details_of(spec.name).unwrap_or_else(|| panic!("{}", spec.name));
            assert_eq!(details.arity, spec.arity, "{}", spec.name);
        }
        for name in DETAILS.keys() {
            let command = name.split('|').next().unwrap();
            assert!(lookup_command(command.as_bytes()).is_some(), "{name} does not exist");
        }
    }

    /// The flags that decide how a command is executed.
    const FLAGS: [(&str, u16); 9] = [
        ("write", CommandSpec::WRITE),
        ("readonly", CommandSpec::READONLY),
        ("denyoom", CommandSpec::DENY_OOM),
        ("admin", CommandSpec::ADMIN),
        ("pubsub", CommandSpec::PUBSUB),
        ("noscript", CommandSpec::NOSCRIPT),
        ("blocking", CommandSpec::BLOCKING),
        ("fast", CommandSpec::FAST),
        ("no_auth", CommandSpec::NO_AUTH),
    ];

    /// The commands whose flag differs from that of Redis on purpose, for at least one subcommand.
    const DIFFERENCES: [(&str, &str); 11] = [
        // These commands need a log entry, or have subcommands that do.
        (
            "write",
            "eval eval_ro evalsha evalsha_ro fcall fcall_ro function publish script spublish",
        ),
        ("readonly", "eval_ro evalsha_ro fcall_ro"),
        // These commands are always refused.
        ("write", "migrate restore-asking"),
        ("denyoom", "restore-asking"),
        ("admin", "cluster"),
        // Subscriptions do not count towards `maxmemory`.
        ("denyoom", "psubscribe ssubscribe subscribe"),
        // The server checks the permission for each subcommand.
        ("admin", "acl client"),
        // The server executes these commands, whereas a script runs on every replica.
        ("noscript", "cluster migrate restore-asking slowlog wait waitaof"),
        // Only formats that follow Redis 7.0 apply the flag to these commands.
        ("noscript", "blmove blpop brpop brpoplpush bzpopmax bzpopmin"),
        // These commands do not block on a key.
        ("blocking", "wait waitaof"),
        // `MEMORY USAGE` reads a key, and the other subcommands change nothing either.
        ("readonly", "memory"),
    ];

    /// `every_command_is_described_as_in_redis` checks that the details are those of a real Redis' `COMMAND`.
    #[test]
    fn every_command_is_executed_according_to_its_flags_in_redis() {
        let mut found = BTreeSet::new();
        for details in
            DETAILS.values().filter(|details| subcommands_of(details.name).next().is_none())
        {
            let args: Vec<Bytes> = details.name.split('|').map(Bytes::from).collect();
            let spec = lookup_command(&args[0]).unwrap();
            for (flag, bit) in FLAGS {
                let is_set = match flag {
                    "denyoom" => spec.needs_memory(&args, FormatVersion::LATEST),
                    // `HELP` inherits the flags of its parent command.
                    _ if details.name.ends_with("|help") => continue,
                    _ => spec.has(bit),
                };
                if is_set != details.flags.contains(&flag) {
                    found.insert((flag, spec.name));
                }
            }
        }
        let intended: BTreeSet<_> = (DIFFERENCES.into_iter())
            .flat_map(|(flag, names)| names.split(' ').map(move |name| (flag, name)))
            .collect();
        let unexpected: Vec<_> = found.symmetric_difference(&intended).collect();
        assert!(unexpected.is_empty(), "{unexpected:?}");
    }

    #[test]
    fn subcommands_are_found() {
        let names: Vec<&str> = subcommands_of("slowlog").map(|details| details.name).collect();
        assert_eq!(names, ["slowlog|get", "slowlog|help", "slowlog|len", "slowlog|reset"]);
        assert_eq!(subcommands_of("restore").count() + subcommands_of("get").count(), 0);
    }

    #[test]
    fn keys_are_found_by_their_specification() {
        let keys = |line: &'static str| {
            let args: Vec<Bytes> = line.split(' ').map(Bytes::from).collect();
            let found = details_of(line.split(' ').next().unwrap()).unwrap().keys_in(&args);
            found.map(|keys| keys.into_iter().map(|(key, _)| key.clone()).collect::<Vec<_>>())
        };
        assert_eq!(keys("mset a 1 b 2").unwrap(), ["a", "b"]);
        assert_eq!(keys("zunionstore d 2 a b weights 1 2").unwrap(), ["d", "a", "b"]);
        assert_eq!(keys("xread count 1 streams a b 0 0").unwrap(), ["a", "b"]);
        assert_eq!(keys("georadius a 1 1 1 m store b").unwrap(), ["a", "b"]);
        assert!(keys("eval text 5 a").unwrap().is_empty(), "there are fewer arguments");
        assert_eq!(keys("set a b"), None, "it depends on the options");
    }
}
