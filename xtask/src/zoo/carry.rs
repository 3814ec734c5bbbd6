//! `cargo xtask zoo --carry COMMIT`: updates the patches after the code around their bugs has changed.
//!
//! A patch applies only if its context lines are in the code, word for word. Each patch still applies to the code of
//! COMMIT. The command therefore adds the bug to that code, and merges the files with the current ones, like a branch:
//!
//! ```text
//! COMMIT ──── names that have changed since ────▶ base ───▶ today
//!    │                                              │         │
//!    └─ patch ─▶ mutated, with the same names ──────┴─ merge ─┴─▶ mutated today ─▶ the new patch
//! ```
//! Patches that conflict stay unchanged and are reported. A merged patch may build and still have lost its bug, so run
//! the mutants afterwards.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
};

use super::workspace::{self, write};
use crate::tidy::{has_word, is_word};

/// The patch for the next version, which is updated like the mutants.
const NEXT_VERSION: &str = "tests/next-version.patch";

/// Updates all patches that no longer apply, or that use a renamed identifier, from the code of `commit`.
///
/// `names` is a tab-separated table of renames: the last two columns of each line are the old name and the new name.
///
/// # Errors
/// If a patch conflicts with a change, or git fails.
pub(crate) fn carry(root: &Path, commit: &str, names: Option<&str>) -> Result<(), String> {
    let names = names.map_or(Ok(Vec::new()), |path| read_names(Path::new(path)))?;
    let scratch = crate::target_folder(root).join("zoo/carry");
    let moved = moved_files(root, commit)?;
    let carrier = Carrier { root, commit, names: &names, moved: &moved, scratch };
    let mut carried = 0;
    let mut conflicts = Vec::new();
    for path in patches(root)? {
        match carrier.carry(&path) {
            Ok(false) => {}
            Ok(true) => carried += 1,
            Err(reason) => conflicts.push(format!("{}: {reason}", path.display())),
        }
    }
    println!("{carried} patches updated, {} conflicts", conflicts.len());
    if conflicts.is_empty() { Ok(()) } else { Err(conflicts.join("\n")) }
}

/// Updates one patch after the other.
struct Carrier<'a> {
    root: &'a Path,
    commit: &'a str,
    names: &'a [(String, String)],
    moved: &'a BTreeMap<String, String>,
    scratch: PathBuf,
}

impl Carrier<'_> {
    /// Returns false if the patch can stay as it is.
    fn carry(&self, patch: &Path) -> Result<bool, String> {
        let text = fs::read_to_string(patch).map_err(|error| error.to_string())?;
        let uses_old_name = self.names.iter().any(|(old, _)| has_word(&text, old));
        if !uses_old_name && workspace::apply(self.root, patch, &["--check"])?.status.success() {
            return Ok(false);
        }
        let _ = fs::remove_dir_all(&self.scratch);
        let [before, today, mutated] = ["before", "a", "b"].map(|name| self.scratch.join(name));
        let paths: BTreeSet<&str> = text
            .lines()
            .filter_map(|line| line.strip_prefix("--- a/"))
            .map(str::trim_end)
            .collect();
        for path in &paths {
            write(&before.join(path), &self.at_commit(path)?)?;
        }
        let applied = workspace::apply(&before, patch, &[])?;
        if !applied.status.success() {
            return Err(format!("it did not apply to {} either", self.commit));
        }
        for path in &paths {
            let new_path = self.moved.get(*path).map_or(*path, String::as_str);
            let now = read(&self.root.join(new_path))?;
            let merged = self.merge(path, &now, &read(&before.join(path))?)?;
            write(&today.join(new_path), &now)?;
            write(&mutated.join(new_path), &merged)?;
        }
        let description = text.split("diff --git ").next().unwrap_or_default();
        let difference = difference(&self.scratch)?;
        if difference.is_empty() {
            return Err(
                "nothing remains of it: the code now is what the patch would make it".into()
            );
        }
        let new_text = format!("{description}{difference}");
        fs::write(patch, &new_text).map_err(|error| error.to_string())?;
        Ok(new_text != text)
    }

    /// Merges the patch's changes into the current version of a file.
    fn merge(&self, path: &str, now: &str, mutated: &str) -> Result<String, String> {
        let before = self.at_commit(path)?;
        let names = changed_names(self.names, &before, now);
        let [base, mutant] = [&before, mutated].map(|text| with_names(text, &names));
        let merge = |base: &str, mutant: &str| {
            let [ours, base_file, theirs] =
                ["ours", "base", "theirs"].map(|name| self.scratch.join(name));
            write(&ours, now)?;
            write(&base_file, base)?;
            write(&theirs, mutant)?;
            git(&self.scratch, &["merge-file", "-p", "ours", "base", "theirs"])
        };
        let mut merged = merge(&base, &mutant)?;
        if !merged.status.success() && path.ends_with(".rs") {
            // A rename that changes the length of a name can move line breaks, so both texts are reformatted.
            let [base, mutant] = [&base, &mutant].map(|text| self.formatted(text));
            merged = merge(&base?, &mutant?)?;
        }
        if merged.status.success() {
            String::from_utf8(merged.stdout).map_err(|error| error.to_string())
        } else {
            Err(format!("{path} has changed at the position of the bug: add it by hand"))
        }
    }

    fn formatted(&self, text: &str) -> Result<String, String> {
        let file = self.scratch.join("formatted.rs");
        write(&file, text)?;
        let done = Command::new("rustfmt")
            .args(["--edition", "2024", "--config-path"])
            .arg(self.root.join("rustfmt.toml"))
            .arg(&file)
            .output()
            .map_err(|error| format!("rustfmt did not start: {error}"))?;
        if done.status.success() { read(&file) } else { Ok(text.to_owned()) }
    }

    fn at_commit(&self, path: &str) -> Result<String, String> {
        let result = git(self.root, &["show", &format!("{}:{path}", self.commit)])?;
        if result.status.success() {
            String::from_utf8(result.stdout).map_err(|error| error.to_string())
        } else {
            Err(format!("{path} did not exist at {}", self.commit))
        }
    }
}

/// All patches that must apply to the code.
fn patches(root: &Path) -> Result<Vec<PathBuf>, String> {
    let folder = folder_listing::read_dir(root.join("simulator/mutants/patches"))
        .map_err(|error| error.to_string())?;
    let files = folder.filter_map(Result::ok).map(|file| file.path());
    let mut patches: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|end| end == "patch")).collect();
    patches.extend(Some(root.join(NEXT_VERSION)).filter(|path| path.exists()));
    patches.sort();
    Ok(patches)
}

/// The new paths of files that were moved since `commit`.
fn moved_files(root: &Path, commit: &str) -> Result<BTreeMap<String, String>, String> {
    let listed = git(root, &["diff", "-M30%", "--name-status", "--diff-filter=R", commit])?;
    if !listed.status.success() {
        return Err(String::from_utf8_lossy(&listed.stderr).into_owned());
    }
    let lines = String::from_utf8_lossy(&listed.stdout).into_owned();
    let moved = lines.lines().filter_map(|line| {
        let (_, paths) = line.split_once('\t')?;
        let (from, to) = paths.split_once('\t')?;
        Some((from.to_owned(), to.to_owned()))
    });
    Ok(moved.collect())
}

fn read_names(path: &Path) -> Result<Vec<(String, String)>, String> {
    let pair = |line: &str| {
        let mut columns = line.rsplit('\t');
        let new = columns.next()?.trim();
        Some((columns.next()?.trim().to_owned(), new.to_owned()))
    };
    Ok(read(path)?.lines().filter_map(pair).collect())
}

/// The names that changed in one file. An old name may map to different new names in different crates; the right new
/// name is the one that occurs more often in the file than before.
fn changed_names(names: &[(String, String)], before: &str, now: &str) -> BTreeMap<String, String> {
    let count = |text: &str, name: &str| words(text).filter(|word| *word == name).count();
    let has_come = |new: &str| count(now, new) > count(before, new);
    let changed = names.iter().filter(|(old, new)| has_word(before, old) && has_come(new));
    changed.cloned().collect()
}

fn with_names(text: &str, names: &BTreeMap<String, String>) -> String {
    let mut changed = String::with_capacity(text.len());
    let mut rest = text;
    while !rest.is_empty() {
        let end = rest.find(|letter| !is_word(letter)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(end);
        changed.push_str(names.get(word).map_or(word, String::as_str));
        let gap = after.find(is_word).unwrap_or(after.len());
        changed.push_str(&after[..gap]);
        rest = &after[gap..];
    }
    changed
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter| !is_word(letter)).filter(|word| !word.is_empty())
}

/// The difference between the folders `a` and `b`, in the format of our patches.
fn difference(scratch: &Path) -> Result<String, String> {
    let flags = ["diff", "--no-index", "--no-prefix", "--no-color", "-U2", "a", "b"];
    let found = git(scratch, &flags)?;
    let text = String::from_utf8(found.stdout).map_err(|error| error.to_string())?;
    let line = |line: &str| match line.strip_prefix("@@ ").and_then(|rest| rest.split_once(" @@")) {
        Some((index, _)) => format!("@@ {index} @@\n"),
        None => format!("{line}\n"),
    };
    Ok(text.lines().filter(|line| !line.starts_with("index ")).map(line).collect())
}

fn git(folder: &Path, arguments: &[&str]) -> Result<Output, String> {
    let command = Command::new("git").args(arguments).current_dir(folder).output();
    command.map_err(|error| format!("git did not start: {error}"))
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{} cannot be read: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::{carry, changed_names, git, with_names};

    #[test]
    fn the_new_name_is_the_one_added_to_the_file() {
        let names = [("Told", "Reply"), ("Told", "Notice"), ("luck", "rng")]
            .map(|(old, new)| (old.to_owned(), new.to_owned()));
        let changed =
            changed_names(&names, "fn f(x: Told, luck: u8) {}", "fn f(x: Notice, luck: u8) {}");
        assert_eq!(with_names("Told(Told2, luck)", &changed), "Notice(Told2, luck)");
    }

    #[test]
    fn a_patch_follows_renames_and_changes_around_its_bug() {
        let folder = crate::target_folder(&crate::workspace_root()).join("carry-test");
        let _ = fs::remove_dir_all(&folder);
        let write = |path: &str, text: &str| super::write(&folder.join(path), text).unwrap();
        let run = |arguments: &[&str]| assert!(git(&folder, arguments).unwrap().status.success());
        let code = |top: &str, name: &str| {
            let tail =
                "\nfn other() {\n    // These lines stay as they are.\n    let _ = 17 * 4;\n}\n";
            format!(
                "{top}fn one({name}: u8) {{\n    begin();\n    save({name});\n    send({name});\n}}\n{tail}"
            )
        };
        write("code.rs", &code("", "luck"));
        let bug = "It is sent before it is saved.\nCaught by: asserts.\ndiff --git a/code.rs b/code.rs\n--- a/code.rs\n\
                   +++ b/code.rs\n@@ -2,4 +2,3 @@\n     begin();\n-    save(luck);\n     send(luck);\n }\n";
        write("simulator/mutants/patches/b01_x.patch", bug);
        run(&["init", "-q"]);
        run(&["add", "."]);
        run(&["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qm", "Begin"]);
        run(&["mv", "code.rs", "new.rs"]);
        write("new.rs", &code("// A line above.\n", "rng"));
        run(&["add", "."]);
        write("names", "luck\trng\n");
        carry(&folder, "HEAD", Some(folder.join("names").to_str().unwrap())).unwrap();
        let carried =
            fs::read_to_string(folder.join("simulator/mutants/patches/b01_x.patch")).unwrap();
        assert!(
            carried.starts_with("It is sent before it is saved.\nCaught by: asserts.\ndiff "),
            "{carried}"
        );
        assert!(carried.contains("--- a/new.rs\n+++ b/new.rs\n"), "{carried}");
        assert!(carried.contains("-    save(rng);\n     send(rng);\n"), "{carried}");
    }
}
