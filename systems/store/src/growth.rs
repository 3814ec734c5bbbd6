//! Which commands are accepted when the disk is nearly full: roughly the commands that Redis accepts when its memory is
//! full.

use kernel::{Bytes, Growth, Wire};

use crate::{
    command::{Batch, Command, CommandArgs, first_command},
    commands::{CommandSpec, lookup_command},
};

/// The flags of the writes that can add any amount of data.
const ADDING: u32 =
    CommandSpec::ADDS | CommandSpec::DENY_OOM | CommandSpec::RUNS_SCRIPT | CommandSpec::PUBSUB;

/// How much an encoded [`Command`] can add to the tables.
pub(crate) fn growth(data: &Bytes) -> Growth {
    // The first command usually decides, and then a long pipeline need not be decoded a second time.
    if first_command(data).is_some_and(|first| command_growth(&first) == Growth::Unbounded) {
        return Growth::Unbounded;
    }
    match Command::from_bytes(data.clone()) {
        Ok(Command::Batch(batch)) => largest_growth(&[batch]),
        Ok(Command::Batches(batches)) => largest_growth(&batches),
        Ok(Command::Chunk { .. }) | Err(_) => Growth::Unbounded,
        Ok(
            Command::Configure(_)
            | Command::Clock { .. }
            | Command::Track
            | Command::Report(_)
            | Command::Ceiling(_),
        ) => Growth::None,
    }
}

fn largest_growth(batches: &[Batch]) -> Growth {
    let mut largest = Growth::None;
    for command in batches.iter().flat_map(|batch| &batch.commands) {
        largest = largest.max(command_growth(command));
        if largest == Growth::Unbounded {
            break;
        }
    }
    largest
}

fn command_growth(CommandArgs(args): &CommandArgs) -> Growth {
    let Some(spec) = args.first().and_then(|name| lookup_command(name)) else {
        return Growth::Unbounded;
    };
    let has_subcommand =
        |name: &[u8]| args.get(1).is_some_and(|arg| arg.eq_ignore_ascii_case(name));
    let removes = match spec.name {
        "script" | "function" => has_subcommand(b"flush") || has_subcommand(b"delete"),
        "xgroup" => has_subcommand(b"destroy") || has_subcommand(b"delconsumer"),
        _ => spec.has(CommandSpec::REMOVES),
    };
    if removes || !spec.has(CommandSpec::WRITE) {
        Growth::None
    } else if spec.has(ADDING) {
        Growth::Unbounded
    } else {
        Growth::Small
    }
}

#[cfg(test)]
mod tests {
    use kernel::{Bytes, Growth};

    use super::{
        ADDING, Batch, Command, CommandArgs, CommandSpec, command_growth, first_command, growth,
    };
    use crate::commands::{COMMAND_DESCRIPTIONS, COMMAND_TABLE};

    #[test]
    fn the_growth_of_an_entry_is_the_maximum_over_its_commands() {
        let batch = |names: &'static str| Batch {
            commands: names
                .split_whitespace()
                .map(|name| CommandArgs([name.into()].into()))
                .collect(),
            ..Batch::default()
        };
        for (batches, expected) in [
            (&[batch("set del")][..], Growth::Unbounded),
            (&[batch("del set")], Growth::Unbounded),
            (&[batch("del expire"), batch("get")], Growth::Small),
            (&[batch(""), batch("del")], Growth::None),
            (&[], Growth::None),
        ] {
            let data = Command::encode_batches(batches);
            assert_eq!(growth(&data), expected, "{batches:?}");
            assert_eq!(
                first_command(&data).as_ref(),
                batches.first().and_then(|batch| batch.commands.first())
            );
        }
    }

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
    }

    #[test]
    fn every_write_says_what_it_does_to_a_full_disk() {
        for (spec, description) in COMMAND_TABLE.iter().zip(COMMAND_DESCRIPTIONS) {
            let name = spec.name;
            let is_declared = spec.has(ADDING | CommandSpec::REMOVES | CommandSpec::ADDS_LITTLE);
            assert!(
                is_declared || !spec.has(CommandSpec::WRITE),
                "the row of {name} needs one of the flags `denyoom`, `removes`, `adds_little` and `adds`"
            );

            // `XAUTOCLAIM` also deletes pending entries, but may create a consumer.
            let only_deletes = description.key_use.is_some_and(|uses| {
                uses.split("; ").all(|words| words.contains("delete") && !words.contains("insert"))
            });
            if only_deletes && spec.has(CommandSpec::WRITE) && name != "xautoclaim" {
                assert!(
                    spec.has(CommandSpec::REMOVES),
                    "the row of {name} needs the flag `removes`"
                );
            }
        }
    }
}
