//! Finds the submissions for each lab and project of a term.
//!
//! ```text
//!   by assignment   term/echo.zip   term/CS101 Pay once/Ann/main.py     also the hand-ins of `archipel class`
//!   by student      term/ann/echo/main.py   term/ann/pay-once/main.py   clones of repositories, or one export
//! ```

use std::path::Path;

use folder::Assignment;
use node_tester::{language::Language, translate};

use super::{Class, Entries, Layout, group, has_main, is_export, only_entry, possible_submissions};
use crate::{files, names::without_lab, program::is_program_ending, row::Author};

/// The index file that identifies a folder of submissions collected by `archipel class`.
pub const HAND_INS_INDEX: &str = "hand-ins.json";

impl Class {
    /// Reads the submissions for each of these assignments, in the same order.
    ///
    /// # Errors
    /// If the path cannot be read, or contains no submission for one of the assignments.
    pub fn read_each(
        path: &Path,
        assignments: &[Assignment],
        chosen: Option<Layout>,
        language: Language,
    ) -> Result<Vec<Self>, String> {
        let mut empty = Self::empty(chosen, language);
        let entries = empty.top_entries(path);
        let is_term = assignments.len() > 1;
        let is_by_assignment = entries.contains_key(HAND_INS_INDEX)
            && chosen != Some(Layout::Single)
            || is_term && is_by_assignment(&entries, assignments);
        if !is_by_assignment {
            // The files are organized by student, so every assignment is graded from the same submissions.
            let class = Self { mixes_assignments: is_term, ..Self::read(path, chosen, language)? };
            return Ok(vec![class; assignments.len()]);
        }

        if entries.contains_key(HAND_INS_INDEX) {
            // Do not detect the layout, or a learner could hand in files that look like an export with other people's
            // names.
            empty.chosen = Some(Layout::Plain);
        }

        let mut classes = vec![empty; assignments.len()];
        let candidates = possible_submissions(&entries);
        for (label, items) in entries.iter().filter(|(label, _)| *label != HAND_INS_INDEX) {
            let named = assignment_in(label, assignments);
            match assignments.iter().position(|assignment| Some(assignment.name()) == named) {
                Some(index) if candidates.contains(&label.as_str()) => {
                    classes[index].add_entry(label, items)?;
                }
                _ => classes[0].left_out.push(label.clone()),
            }
        }

        for (class, assignment) in classes.iter().zip(assignments) {
            if class.submissions.is_empty() {
                let shown = path.display();
                let name = assignment.name();
                return Err(translate!(
                    language,
                    "{shown} has no submissions for {name}. Put them there as {name}.zip or in a folder {name}, or \
                     leave out that --lab.",
                    "{shown} ne contient aucun rendu pour {name}. Placez-les-y sous le nom {name}.zip ou dans un \
                     dossier {name}, ou retirez ce --lab."
                ));
            }
        }
        Ok(classes)
    }

    /// Lists the top level of a folder or zip file. Errors are ignored here, because [`Class::read`] reports them.
    fn top_entries(&self, path: &Path) -> Entries {
        if path.is_dir() {
            return group(files::list_folder(path, &[], None).unwrap_or_default());
        }
        let entries = group(files::list_export(path, self.language).unwrap_or_default());
        // A zip file that was made from a folder has that folder as its only entry, so look inside the folder.
        only_entry(&entries).and_then(|name| self.open(&entries[&name])).unwrap_or(entries)
    }

    /// Adds the submissions in a folder or zip file that is named after the assignment.
    fn add_entry(&mut self, label: &str, items: &[files::Item]) -> Result<(), String> {
        let is_zip = files::extension(label) == "zip";
        match self.open(items) {
            Some(inner) if is_zip => {
                self.divide_archive(inner.into_values().flatten().collect(), label)
            }
            Some(inner) if has_main(&inner) && self.is_single(&inner) => {
                let items = inner.into_values().flatten().collect();
                self.add(Layout::Plain, label, vec![Author::new(label, None)], items);
                Ok(())
            }
            Some(inner) => self.divide(inner, ""),
            None if is_zip => Err(files::damaged(label, self.language)),
            None if is_program_ending(&files::extension(label)) => {
                self.divide(group(items.to_vec()), "")
            }
            None => {
                self.left_out.push(label.to_owned());
                Ok(())
            }
        }
    }
}

/// True if the top-level entries are named after assignments rather than students.
fn is_by_assignment(entries: &Entries, assignments: &[Assignment]) -> bool {
    let labels = possible_submissions(entries);
    let named: Vec<&str> =
        labels.iter().filter_map(|label| assignment_in(label, assignments)).collect();
    let has_all = assignments.iter().all(|assignment| named.contains(&assignment.name()));

    // One student's folder may happen to have a lab's name, so a single match is not enough: either every assignment
    // has an entry, or at least a quarter of the entries are named after assignments.
    !is_export(entries) && !named.is_empty() && (has_all || 4 * named.len() >= labels.len())
}

/// The assignment after which a file is named. The longest name wins, because one may contain another.
fn assignment_in(label: &str, assignments: &[Assignment]) -> Option<&'static str> {
    let names = Assignment::all().chain(assignments.iter().copied()).map(Assignment::name);
    names.filter(|name| without_lab(label, name).is_some()).max_by_key(|name| name.len())
}
