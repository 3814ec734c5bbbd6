//! The limit of a pipeline's replies.

use kernel::{FormatVersion, tables::WORK_MAX};
use store::{Batch, Command, PIPELINE_REPLY_BYTES_MAX};

use crate::replica::{Replica, parse_commands};

#[test]
fn since_format_14_a_pipeline_cannot_continue_past_the_reply_limit() {
    let batch = |requests, is_transaction| Batch {
        commands: parse_commands(requests),
        is_transaction,
        ..Batch::default()
    };
    let read = &["get long"][..];
    let read_and_write = &["get long", "incr a"][..];
    let entries = [
        (Command::Batch(batch(read, false)), true),
        (Command::Batch(batch(read_and_write, true)), true),
        (Command::Batch(batch(read_and_write, false)), false),
        (Command::Batches(vec![batch(read, true), batch(&["incr a"], true)]), false),
    ];
    for format in [13, 14] {
        let mut replica = Replica::new(FormatVersion(format));
        replica.run(&format!("setrange long {} x", PIPELINE_REPLY_BYTES_MAX - 1));
        for (command, is_accepted) in &entries {
            replica.apply(command);
            let is_within_limit = replica.tables.work() <= WORK_MAX;
            assert_eq!(is_within_limit, *is_accepted || format == 13, "{format}: {command:?}");
        }
    }
}
