//! `archipel replay`: repeats the last inputs of a node that violated an invariant.
//!
//! ```text
//!   file ─▶ player ─▶ steps ─▶ report
//! ```

mod player;
mod report;

use std::{collections::VecDeque, path::PathBuf};

use clap::Args;
use command::exit::{CommandError, CommandResult, Exit};
use host_io::LastInputs;
use raft::Raft;

use player::Player;

/// The number of inputs that are shown by default.
const STEPS_MAX: u64 = 50;

/// Replay the last inputs of a node that stopped because of a violated invariant.
///
/// Such a node writes its last inputs, and a snapshot of its state before those inputs, to a file in its data folder,
/// and logs the file's name. The replay feeds the node the same inputs at the same times, so the same invariant is
/// violated again, but without disks, clocks and sockets. Only the build that wrote a file can replay it.
#[derive(Args, Debug)]
#[command(after_help = HELP)]
pub(crate) struct ReplayOptions {
    /// The file in the data folder of the node, such as last-inputs-7.replay.
    file: PathBuf,
    /// Show all inputs from this number on. By default the last 50 are shown.
    #[arg(long, value_name = "NUMBER")]
    from: Option<u64>,
    /// Print the node, the inputs with their effects, and the violated invariant as JSON.
    #[arg(long)]
    json: bool,
}

const HELP: &str = "\
Each line is an input, with its number and the milliseconds since the node started. The effects of
the input follow. `3@4:noop` is the entry at index 3 of term 4, `#4` the number of a write, and `t7`
the ticket of a request.

Examples:
  archipel replay archipel-data/node1/last-inputs-3.replay
  archipel replay archipel-data/node1/last-inputs-3.replay --from 12000 --json

Exit codes:
  0  the inputs violated no invariant
  1  an invariant was violated; the last line says which, where, and whether it
     is the recorded one
  2  the file cannot be used; the message says why";

/// Replays the file and prints the inputs.
pub(crate) fn run(options: &ReplayOptions) -> CommandResult {
    let path = options.file.display();
    let recording = LastInputs::<Raft>::read(&options.file)
        .map_err(|error| CommandError::usage(format!("{path} cannot be replayed: {error}.")))?;
    let first = recording.inputs_before + 1;
    let last = recording.inputs_before + recording.inputs.len() as u64;
    if let Some(from) = options.from.filter(|from| *from > last) {
        return Err(CommandError::usage(format!(
            "{path} has no input {from}: it contains inputs {first} to {last}."
        )));
    }
    let mut player = Player::new(recording);
    let mut steps = VecDeque::new();
    while let Some(step) = player.step() {
        steps.push_back(step);
        let is_selected = |number: u64, count: usize| {
            options.from.map_or(count as u64 <= STEPS_MAX, |from| number >= from)
        };
        // The input that violated the invariant is shown, whatever was selected.
        let has_broken = player.broken().is_some();
        if !has_broken && steps.front().is_some_and(|step| !is_selected(step.number, steps.len())) {
            steps.pop_front();
        }
    }
    let steps = Vec::from(steps);
    if options.json {
        println!("{}", report::json(&player, &steps));
    } else {
        report::print(&player, &steps);
    }
    // Exit code 1: something is not as expected.
    Ok(if player.broken().is_some() { Exit::Missing } else { Exit::Success })
}
