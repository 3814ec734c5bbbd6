//! `check`, `up`, `play` and `doctor` exist both at the top and below `lab`. A learner who forgets `lab` gets a note.
//!
//! The note goes to standard error, and the command then runs as it does in any other folder, so scripts see no change.

use std::ffi::OsString;

use command::{invocation::adapt, shell::quote, table::escape_line};
use folder::LearnerFolder;
use node_tester::translate;

use crate::learn;

/// Suggests the `lab` command if the top-level command of the same name is run in the folder of a lab or project, or
/// with such a folder as its argument.
///
/// This runs before the arguments are parsed, because those meant for the `lab` command are usually invalid here.
pub(super) fn print_note(args: &[OsString]) {
    let Some(name) = args.get(1).and_then(|name| name.to_str()) else { return };
    if !matches!(name, "check" | "up" | "play" | "doctor") {
        return;
    }
    let is_lab_folder = |path: &&str| LearnerFolder::new(*path).has_lab_file();
    let named = args.get(2).and_then(|path| path.to_str()).filter(is_lab_folder);
    let folder = LearnerFolder::new(named.unwrap_or("."));
    if !folder.has_lab_file() {
        return;
    }
    let twin = match name {
        // A project has no player: it is watched on the page of its running system.
        "play" if folder.project(None).is_some() => "up",
        // `lab play` itself needs a workload and a program, which `lab check` takes from the folder.
        "play" => "check --play",
        _ => name,
    };
    let command = match named {
        Some(path) if name != "doctor" => format!("archipel lab {twin} {}", quote(path)),
        _ => format!("archipel lab {twin}"),
    };
    let note = translate!(
        learn::language(None),
        "For your lab or project, type `{command}`. Without `lab`, `{name}` is a different command.",
        "Pour votre TP ou votre projet, tapez `{command}`. Sans `lab`, `{name}` est une autre commande."
    );
    eprintln!("archipel: {}", escape_line(&adapt(&note)));
}
