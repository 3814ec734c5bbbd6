//! A fuzz target: the configuration file of a node, with one option of each kind.

use std::{ffi::OsString, path::Path};

use clap::{Arg, ArgAction, ArgMatches, Command};

use crate::config_file;

fn options() -> Command {
    let option = |name: &'static str, action| Arg::new(name).long(name).action(action);
    Command::new("node").no_binary_name(true).args([
        option("name", ArgAction::Set),
        option("peers", ArgAction::Append),
        option("verbose", ArgAction::SetTrue),
    ])
}

fn load(bytes: Vec<u8>) -> Option<ArgMatches> {
    let no_flags = options().get_matches_from(Vec::<OsString>::new());
    let flags = config_file::parse(Path::new("node.toml"), bytes, &options(), &no_flags).ok()?;
    options().try_get_matches_from(flags).ok()
}

fn values(matches: &ArgMatches) -> [Vec<&std::ffi::OsStr>; 3] {
    ["name", "peers", "verbose"].map(|id| matches.get_raw(id).into_iter().flatten().collect())
}

/// Parses the bytes as a configuration file.
///
/// # Panics
/// If the input shows a bug.
pub fn run(data: &[u8]) {
    let Some(loaded) = load(data.to_vec()) else { return };
    let printed = config_file::print(&options(), &loaded);
    let again = load(printed.into_bytes()).expect("a printed configuration can be loaded");
    assert_eq!(values(&again), values(&loaded), "a printed configuration has the same values");
}
