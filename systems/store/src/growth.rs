//! Which commands a nearly full disk accepts: about those that Redis accepts when its memory is full.

use kernel::Growth;

use crate::{
    command::{Batch, Command, CommandArgs},
    commands::{CommandSpec, lookup_command},
};

/// The commands that only remove data.
const REMOVING: &str = "blmpop blpop brpop bzmpop bzpopmax bzpopmin del delex flushall flushdb getdel hdel hgetdel \
                        lmpop lpop lrem ltrim rpop spop srem unlink xack xackdel xdel xdelex xtrim zmpop zpopmax \
                        zpopmin zrem zremrangebylex zremrangebyrank zremrangebyscore eval_ro evalsha_ro fcall_ro";

impl Command {
    /// How much the command can add to the tables.
    pub(crate) fn growth(&self) -> Growth {
        match self {
            Self::Batch(batch) => batch_growth(batch),
            Self::Batches(batches) => {
                batches.iter().map(batch_growth).max().unwrap_or(Growth::None)
            }
            Self::Chunk { .. } => Growth::Unbounded,
            Self::Configure(_) | Self::Clock { .. } | Self::Track | Self::Report(_) => Growth::None,
        }
    }
}

fn batch_growth(batch: &Batch) -> Growth {
    batch.commands.iter().map(command_growth).max().unwrap_or(Growth::None)
}

fn command_growth(CommandArgs(args): &CommandArgs) -> Growth {
    let Some(spec) = args.first().and_then(|name| lookup_command(name)) else {
        return Growth::Unbounded;
    };
    let has_subcommand = |name: &[u8]| args.get(1).is_some_and(|it| it.eq_ignore_ascii_case(name));
    let removes = match spec.name {
        "script" | "function" => has_subcommand(b"flush") || has_subcommand(b"delete"),
        "xgroup" => has_subcommand(b"destroy") || has_subcommand(b"delconsumer"),
        name => REMOVING.split(' ').any(|removing| removing == name),
    };
    let adds = CommandSpec::DENY_OOM | CommandSpec::RUNS_SCRIPT | CommandSpec::PUBSUB;
    if removes || !spec.has(CommandSpec::WRITE) {
        Growth::None
    } else if spec.has(adds) || matches!(spec.name, "script" | "function") {
        Growth::Unbounded
    } else {
        Growth::Small
    }
}

#[cfg(test)]
mod tests {
    use kernel::{Bytes, Growth};

    use super::{CommandArgs, REMOVING, command_growth, lookup_command};

    #[test]
    fn commands_that_remove_data_need_no_space() {
        let growth = |line: &'static str| {
            command_growth(&CommandArgs(line.split(' ').map(Bytes::from).collect()))
        };
        for line in ["DEL a", "flushall", "GET a", "SCRIPT FLUSH", "XGROUP destroy a b"] {
            assert_eq!(growth(line), Growth::None, "{line}");
        }
        for line in ["EXPIRE a 1", "RENAME a b"] {
            assert_eq!(growth(line), Growth::Small, "{line}");
        }
        for line in ["SET a b", "EVAL a 0", "SCRIPT LOAD a", "PUBLISH a b", "RESTORE a 0 b", "?"] {
            assert_eq!(growth(line), Growth::Unbounded, "{line}");
        }
        assert!(REMOVING.split(' ').all(|name| lookup_command(name.as_bytes()).is_some()));
    }
}
