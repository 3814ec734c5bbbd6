//! Finds the files of a Go program. Imports do not name them: a package consists of all files in a folder.

use std::{fs, path::Path};

/// The files that describe a module and its dependencies.
pub const MODULE_FILES: [&str; 2] = ["go.mod", "go.sum"];

/// True for a Go source file that is not a test.
#[must_use]
pub fn is_source(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    name.strip_suffix(".go").is_some_and(|stem| !stem.ends_with("_test"))
}

/// True if this source text defines its package's `main` function.
#[must_use]
pub fn is_program(text: &str) -> bool {
    has_main(text) && !is_ignored(text)
}

fn has_main(text: &str) -> bool {
    text.lines().any(|line| line.trim_start().starts_with("func main("))
}

/// True if the file has the `ignore` build constraint. Go compiles such a file only if the command line names it.
fn is_ignored(text: &str) -> bool {
    text.lines().any(|line| line.trim_end().ends_with("//go:build ignore"))
}

fn read(file: &Path) -> String {
    String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned()
}

/// The names of the files that are compiled with `main`, and whether they make up the folder's whole package. They do
/// not if the folder contains a second program, such as `main (1).go`.
fn select(main: &Path) -> (Vec<String>, bool) {
    let own = read(main);
    let mut names = Vec::new();
    let mut is_whole = !is_ignored(&own);
    for entry in folder_listing::read_dir(main.with_file_name(".")).into_iter().flatten().flatten()
    {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_own = main.file_name().is_some_and(|own| own.eq_ignore_ascii_case(&name));
        if is_own || name.starts_with('_') || !is_source(&entry.path()) {
            continue;
        }
        match read(&entry.path()) {
            text if is_ignored(&text) != is_ignored(&own) => {}
            text if has_main(&text) && has_main(&own) => is_whole = false,
            _ => names.push(name),
        }
    }
    names.sort();
    (names, is_whole)
}

/// The names of the other files that a program needs from its folder.
#[must_use]
pub fn package_files(main: &Path) -> Vec<String> {
    let of_module = MODULE_FILES.into_iter().filter(|name| main.with_file_name(name).is_file());
    select(main).0.into_iter().chain(of_module.map(str::to_owned)).collect()
}

/// The arguments that select a program for `go build` in its folder: the package, or else a list of files.
#[must_use]
pub fn build_arguments(main: &Path) -> Vec<String> {
    let (others, is_whole) = select(main);
    if is_whole && main.with_file_name(MODULE_FILES[0]).is_file() {
        return vec![".".to_owned()];
    }
    let own = main.file_name().unwrap_or_default().to_string_lossy().into_owned();
    [own].into_iter().chain(others).map(|name| format!("./{name}")).collect()
}
