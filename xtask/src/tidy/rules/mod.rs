//! The rules, with one file for each subject.

mod code;
mod commands;
mod dependencies;
mod disabled_tests;
mod excerpts;
mod links;
mod references;
mod scripts;
mod shape;
mod text;
mod timing;

use super::{
    finding::Finding,
    manifest::Workspace,
    repository::{File, Repository},
};

/// All violations of all rules, unsorted.
pub(crate) fn all(repository: &Repository, workspace: &Workspace) -> Vec<Finding> {
    let mut findings = dependencies::check(repository, workspace);
    findings.extend(references::check(repository));
    findings.extend(links::check(repository));
    findings.extend(excerpts::check(repository));
    findings.extend(disabled_tests::check(repository));
    for file in &repository.files {
        findings.extend(one_file(file, &repository.root));
    }
    findings
}

fn one_file(file: &File, root: &str) -> Vec<Finding> {
    let mut findings = text::check(file, root);
    findings.extend(code::check(file));
    findings.extend(shape::check(file));
    findings.extend(commands::check(file));
    findings.extend(scripts::check(file));
    findings.extend(timing::check(file));
    findings
}
