//! The specification of `raft`: each file under `tests/scripts` is one scenario, run on a small cluster in one thread.
//! `UPDATE_GOLDENFILES=1 cargo test-crate archipel-raft` writes the output again. Read the difference afterwards.
//!
//! ```text
//!   commands  the commands of the scripts       runner     executes them
//!   cluster   all nodes, and their effects      test_node  one node: disk, gate, applier, clock
//!   network   messages in flight                print      the lines of the output
//! ```

mod applier;
mod cluster;
mod commands;
mod disk;
mod network;
mod print;
mod quorums;
mod runner;
mod test_node;
mod wire;

use std::{
    env, fs, io,
    panic::catch_unwind,
    path::{Path, PathBuf},
};

fn scripts(folder: &str) -> io::Result<Vec<PathBuf>> {
    let folder = Path::new("tests/scripts").join(folder);
    let mut paths = folder_listing::read_dir(folder)?
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

/// True while scripts are being written, so that other tests do not read them.
fn is_updating() -> bool {
    env::var("UPDATE_GOLDENFILES").is_ok()
}

/// Runs all scripts of a folder, then lists those that failed.
fn run_folder(folder: &str) -> io::Result<()> {
    let mut failed = Vec::new();
    for path in scripts(folder)? {
        let run = || goldenscript::run(&mut runner::Runner::default(), &path);
        match catch_unwind(run) {
            Ok(Ok(())) => {}
            Ok(Err(error)) => failed.push(format!("{}: {error}", path.display())),
            Err(_) => failed.push(format!("{}: panicked, see above", path.display())),
        }
    }
    if failed.is_empty() { Ok(()) } else { Err(io::Error::other(failed.join("\n"))) }
}

macro_rules! folders {
    ($($folder:ident)*) => {
        $(
            #[test]
            fn $folder() -> io::Result<()> {
                run_folder(stringify!($folder))
            }
        )*

        #[test]
        fn every_folder_of_scripts_is_run() -> io::Result<()> {
            let mut found: Vec<String> = folder_listing::read_dir("tests/scripts")?
                .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
                .collect::<io::Result<_>>()?;
            found.sort();
            assert_eq!(found, [$(stringify!($folder)),*]);
            Ok(())
        }

        #[test]
        fn every_script_names_its_source() -> io::Result<()> {
            if is_updating() {
                return Ok(());
            }
            for folder in [$(stringify!($folder)),*] {
                for path in scripts(folder)? {
                    let text = fs::read_to_string(&path)?;
                    let opening: Vec<&str> =
                        text.lines().map_while(|line| line.strip_prefix("# ")).collect();
                    assert!(names_its_source(&opening.join(" ")), "{}", path.display());
                }
            }
            Ok(())
        }
    };
}

folders! { commit election membership reads replication requests snapshot storage transfer }

/// True if the opening names its source: a section, a figure, the thesis, or a numbered mistake.
fn names_its_source(opening: &str) -> bool {
    let names_source = opening.split([' ', '(', ')', ',', ';', '.', ':']).any(|text| {
        let is_number = |rest: &str| rest.starts_with(|character: char| character.is_ascii_digit());
        text.starts_with('§')
            || ["B", "O"].iter().any(|start| text.strip_prefix(start).is_some_and(is_number))
            || ["figure", "thesis"].contains(&text)
    });
    names_source && opening.contains('.')
}
