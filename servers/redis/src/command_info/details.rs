//! [`CommandDetails`]: what `COMMAND INFO` and `ACL CAT` say of each command and subcommand of Redis, and of those
//! that only this store has.
//!
//! The details of a command follow from its row in the command table. `subcommands.txt` has an entry for each
//! subcommand, in which a line that begins with a space continues the previous line:
//!
//! ```text
//! command|subcommand arity | flags | categories | tips | how a key is used, and where; ...
//! ```
//! Categories that follow from the flags are left out.

use std::{collections::BTreeMap, ops::Bound, sync::LazyLock};

use bytes::Bytes;
use store::{
    Reply,
    commands::{COMMAND_DESCRIPTIONS, COMMAND_TABLE, CommandDescription, CommandSpec},
};

use super::key_specs::{KeySpec, write_flags};

static SUBCOMMANDS: &str = include_str!("subcommands.txt");

static DETAILS: LazyLock<BTreeMap<&'static str, CommandDetails>> = LazyLock::new(|| {
    let rows = COMMAND_TABLE.iter().zip(COMMAND_DESCRIPTIONS);
    let commands = rows.map(|(spec, description)| CommandDetails::of_command(spec, description));
    let subcommands = subcommand_entries().map(CommandDetails::of_subcommand);
    commands.chain(subcommands).map(|details| (details.name, details)).collect()
});

/// The flags in the order in which Redis shows them. Those that change how a command is executed have their bit.
const FLAGS: [(&str, u32); 19] = [
    ("write", CommandSpec::WRITE),
    ("readonly", CommandSpec::READONLY),
    ("denyoom", CommandSpec::DENY_OOM),
    ("admin", CommandSpec::ADMIN),
    ("pubsub", CommandSpec::PUBSUB),
    ("noscript", CommandSpec::NOSCRIPT),
    ("blocking", CommandSpec::BLOCKING),
    ("loading", 0),
    ("stale", 0),
    ("skip_monitor", 0),
    ("skip_slowlog", 0),
    ("asking", 0),
    ("fast", CommandSpec::FAST),
    ("no_auth", CommandSpec::NO_AUTH),
    ("no_mandatory_keys", 0),
    ("no_async_loading", 0),
    ("no_multi", 0),
    ("movablekeys", 0),
    ("allow_busy", 0),
];

fn subcommand_entries() -> impl Iterator<Item = &'static str> {
    let mut rest = SUBCOMMANDS;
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
#[derive(Debug, Default)]
pub(crate) struct CommandDetails {
    /// Its name in lower case; a subcommand is `command|subcommand`.
    pub(crate) name: &'static str,
    /// The number of arguments, including the command name. A negative value gives the minimum number.
    pub(crate) arity: i32,
    flags: Vec<&'static str>,
    categories: Vec<&'static str>,
    tips: Vec<String>,
    key_specs: Vec<KeySpec>,
}

impl CommandDetails {
    fn of_command(spec: &CommandSpec, description: &CommandDescription) -> Self {
        let mut details = Self { name: spec.name, arity: spec.arity, ..Self::default() };
        // A command that needs a subcommand leaves all details to its subcommands.
        let is_subcommand = |entry: &str| entry.split('|').next() == Some(spec.name);
        if spec.arity == -2 && subcommand_entries().any(is_subcommand) {
            details.categories = details.all_categories();
            return details;
        }

        details.key_specs =
            KeySpec::of_command(spec.positions, description.key_use.unwrap_or("RO access"));
        let has_movable_keys =
            details.key_specs.iter().any(|key_spec| key_spec.fixed_range().is_none());
        let info_flags: Vec<&str> = description.info_flags.split_whitespace().collect();
        let is_shown = |&(name, bit): &(&str, u32)| {
            let is_hidden = info_flags.iter().any(|flag| flag.strip_prefix('-') == Some(name));
            spec.has(bit) && !is_hidden
                || info_flags.contains(&name)
                || name == "movablekeys" && has_movable_keys
        };
        details.flags = FLAGS.into_iter().filter(is_shown).map(|(name, _)| name).collect();

        let category_of_group = match description.group {
            "generic" => "keyspace",
            "sorted-set" => "sortedset",
            "transactions" => "transaction",
            "cluster" | "pubsub" | "sentinel" | "server" => "",
            group => group,
        };
        details.categories =
            description.categories.unwrap_or(category_of_group).split_whitespace().collect();
        details.categories = details.all_categories();
        details.tips = parse_tips(description.tips);
        details
    }

    fn of_subcommand(entry: &'static str) -> Self {
        let (name, rest) = entry.split_once(' ').expect("the arity follows the name");
        let mut fields = rest.split('|').map(str::trim);
        let mut next = || fields.next().unwrap_or_default();
        let mut details = Self {
            name,
            arity: next().parse().expect("the arity is a number"),
            flags: next().split_whitespace().collect(),
            categories: next().split_whitespace().collect(),
            tips: parse_tips(next()),
            key_specs: KeySpec::parse_all(next()),
        };
        details.categories = details.all_categories();
        details
    }

    /// The first key, the last one and the step between keys; all 0 without keys at fixed positions.
    fn fixed_keys(&self) -> [i32; 3] {
        let ranges = self.key_specs.iter().filter_map(KeySpec::fixed_range);
        ranges.reduce(|[first, ..], [_, last, step]| [first, last, step]).unwrap_or_default()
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
        self.fixed_keys().iter().for_each(|position| reply.integer(i64::from(*position)));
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
        if self.key_specs.iter().any(KeySpec::is_unclear) {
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

/// Expands the short forms of tips.
fn parse_tips(tips: &str) -> Vec<String> {
    let expand = |tip: &str| match tip.split_once(':') {
        Some((about, policy)) => format!("{about}_policy:{policy}"),
        None if tip == "unordered" => "nondeterministic_output_order".to_owned(),
        None => format!("{tip}_output"),
    };
    tips.split_whitespace().map(expand).collect()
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
    use store::commands::{COMMAND_DESCRIPTIONS, COMMAND_TABLE, CommandSpec, lookup_command};

    use super::{ACL_CATEGORIES, DETAILS, FLAGS, details_of, subcommand_entries, subcommands_of};

    #[test]
    fn each_subcommand_is_listed_once_and_belongs_to_a_command() {
        assert_eq!(COMMAND_TABLE.len() + subcommand_entries().count(), DETAILS.len());
        for name in DETAILS.keys() {
            let command = name.split('|').next().unwrap();
            assert!(lookup_command(command.as_bytes()).is_some(), "{name} does not exist");
        }
    }

    #[test]
    fn each_row_uses_known_words_and_says_how_a_write_uses_its_keys() {
        for (spec, description) in COMMAND_TABLE.iter().zip(COMMAND_DESCRIPTIONS) {
            let name = spec.name;
            for flag in description.info_flags.split_whitespace() {
                let is_known =
                    FLAGS.iter().any(|(known, _)| *known == flag.trim_start_matches('-'));
                assert!(is_known, "{name} has the unknown flag {flag}");
            }
            for category in description.categories.unwrap_or_default().split_whitespace() {
                assert!(
                    ACL_CATEGORIES.contains(&category),
                    "{name} has the unknown category {category}"
                );
            }

            let details = details_of(name).unwrap();
            let writes_keys = spec.has(CommandSpec::WRITE)
                && details.flags.contains(&"write")
                && details.has_keys();
            assert!(
                !writes_keys || description.key_use.is_some(),
                "the row of {name} needs `key_use`"
            );
            let uses = description.key_use.map(|uses| uses.split("; ").count());
            assert!(
                uses.is_none_or(|uses| uses == details.key_specs.len()),
                "{name} has fewer keys than uses"
            );
        }
    }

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
            for (flag, bit) in FLAGS.into_iter().filter(|(_, bit)| *bit != 0) {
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
