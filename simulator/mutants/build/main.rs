//! Copies the sources of each crate that has mutants. In the copy, a mutated function contains its original body and
//! all mutated bodies, and the active mutant selects one of them.
//!
//! ```text
//!   patch ─▶ the file with the bug ─┐
//!                                   ├─ functions ─▶ the file with both bodies
//!   the file of production ─────────┘
//! ```

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use functions::MutatedFile;
use mutant::Mutant;

mod functions;
#[path = "../src/list.rs"]
#[allow(unreachable_pub, reason = "the crate exports it")]
mod list;
#[path = "../src/mutant.rs"]
#[allow(unreachable_pub, reason = "the crate exports it")]
mod mutant;
mod patch;

/// A crate that is copied.
struct Source {
    /// Its name, which is also that of the copy.
    name: &'static str,
    /// The folder with its sources.
    folder: &'static str,
    /// Files that are not copied, each with what the copy contains instead.
    replaced: &'static [(&'static str, &'static str)],
}

/// Replaces a module of the copy with a re-export of the original crate, so that both use the same message, request and
/// settings types.
const SHARED: &str = "pub use ::raft::*;\n";

const SOURCES: [Source; 2] = [
    Source { name: "queue", folder: "systems/queue/src", replaced: &[] },
    Source {
        name: "raft",
        folder: "core/raft/src",
        replaced: &[
            ("config.rs", SHARED),
            ("message.rs", SHARED),
            ("message_codec.rs", SHARED),
            ("print.rs", SHARED),
            ("request.rs", SHARED),
            ("status.rs", SHARED),
            ("image.rs", include_str!("no_image.rs")),
        ],
    },
];

fn main() {
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo names this folder"));
    let root = root.join("../..");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo names a folder for what is made"));
    let mut modules = String::new();
    for source in &SOURCES {
        let name = source.name;
        copy_source(&root, source, &out.join(name));
        // The originals are already linted. Mutants may leave some code unused.
        modules += &format!("#[allow(warnings, clippy::all)]\npub mod {name};\n");
    }
    let folders = SOURCES.each_ref().map(|source| (source.name, source.folder));
    modules += &format!("const FOLDERS: [(&str, &str); {}] = {folders:?};\n", folders.len());
    fs::write(out.join("copies.rs"), modules).expect("Cargo's folder can be written to");
}

/// Copies the sources of a crate, with its mutants, as a module of this crate.
fn copy_source(root: &Path, source: &Source, out: &Path) {
    let Source { name: crate_name, folder, replaced } = *source;
    let mutants = list::MUTANTS.iter().filter(|mutant| mutant.system == crate_name);
    let patches: Vec<(&str, String)> = mutants
        .map(|mutant| {
            (mutant.name, read_patch(&root.join("simulator/mutants/patches"), mutant, folder))
        })
        .collect();
    let sources = root.join(folder);
    println!("cargo::rerun-if-changed={}", sources.display());
    let _ = fs::remove_dir_all(out);
    let mut files = Vec::new();
    list_files(&sources, &mut files);
    for path in files {
        let name = path.strip_prefix(&sources).expect("the file is in this folder");
        let replacement = replaced.iter().find(|(replaced, _)| name == Path::new(replaced));
        let mut text = match replacement {
            Some((_, replacement)) => (*replacement).to_owned(),
            None => add_mutants(&read(&path), &format!("{folder}/{}", name.display()), &patches)
                .replace("crate::", &format!("crate::{crate_name}::")),
        };
        let mut copy = out.join(name);
        if name == Path::new("lib.rs") {
            copy = out.join("mod.rs");
            text = text.replace("#![no_std]\n", "").replace("extern crate alloc;\n", "");
            text += "\nuse super::is_active;\n";
        }
        fs::create_dir_all(copy.parent().unwrap_or(out)).expect("Cargo's folder can be written to");
        fs::write(copy, text).expect("Cargo's folder can be written to");
    }
}

/// Reads the patch whose file name begins with the mutant's name.
fn read_patch(zoo: &Path, mutant: &Mutant, folder: &str) -> String {
    let prefix = format!("{}_", mutant.name);
    let mut paths = Vec::new();
    list_files(zoo, &mut paths);
    let is_patch = |path: &&PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(&prefix))
    };
    let path = paths.iter().find(is_patch);
    let path =
        path.unwrap_or_else(|| panic!("simulator/mutants/patches/ has no patch {prefix}*.patch"));
    println!("cargo::rerun-if-changed={}", path.display());
    let patch = read(path);
    let sources = format!("+++ b/{folder}/");
    let mut changed = patch.lines().filter(|line| line.starts_with("+++ "));
    assert!(
        changed.all(|line| line.starts_with(&sources)),
        "{prefix}*.patch changes more than {folder}"
    );
    patch
}

/// Adds the bodies of all mutants that change the file `path`.
fn add_mutants(original: &str, path: &str, patches: &[(&'static str, String)]) -> String {
    let mut file = MutatedFile::new(original);
    for (name, patch) in patches {
        let is_added = patch::apply(patch, path, original)
            .and_then(|mutated| mutated.map_or(Ok(()), |mutated| file.add(name, &mutated)));
        if let Err(reason) = is_added {
            panic!(
                "{path}: {reason}. Correct the patch, or remove {name} from simulator/mutants/src/list.rs"
            );
        }
    }
    file.text()
}

/// Lists the files in a folder and in those below it.
fn list_files(folder: &Path, paths: &mut Vec<PathBuf>) {
    let files = folder_listing::read_dir(folder);
    let files = files.unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    for file in files {
        let path = file.expect("the folder can be read").path();
        if path.is_dir() { list_files(&path, paths) } else { paths.push(path) }
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
