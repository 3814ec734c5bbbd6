//! `cargo xtask tidy`: reads every file of the repository once, and reports each violation of the house rules.
//!
//! A rule is a function from the files to findings. A finding says where it is, what is wrong, and what to do instead.
//! A rule that needs a list of exemptions is the wrong rule, unless the list only shrinks.

mod finding;
mod manifest;
mod markdown;
mod regions;
mod repository;
mod rules;
mod source;

use std::path::Path;

pub(crate) use finding::Finding;
pub(crate) use manifest::{Crate, Workspace};
pub(crate) use repository::Repository;
pub(crate) use source::{has_word, is_word};

/// Prints every violation of the house rules, sorted by file and line.
///
/// # Errors
/// The number of violations, or why the repository could not be read.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let repository = Repository::read(root)?;
    let paths = repository.files.iter().map(|file| file.path.as_str());
    let workspace = Workspace::read_with_excluded(root, paths)?;
    let mut findings = rules::all(&repository, &workspace);
    #[cfg(unix)]
    findings
        .extend(crate::zoo::check(root, repository.text("simulator/mutants/patches/README.md")));
    findings.extend(crate::repository_url::check(&repository));
    findings.sort();
    findings.dedup();
    for finding in &findings {
        println!("{finding}");
    }
    match findings.len() {
        0 => Ok(()),
        1 => Err("tidy: one finding".to_owned()),
        count => Err(format!("tidy: {count} findings")),
    }
}

/// The packages of the core crates, which build without an operating system.
///
/// # Errors
/// Why the workspace could not be read.
pub(crate) fn core_packages(root: &Path) -> Result<Vec<String>, String> {
    let crates = Workspace::read(root)?.crates.into_iter();
    let core = crates.filter(|member| repository::is_core_crate(&member.folder));
    Ok(core.map(|member| member.package).collect())
}
