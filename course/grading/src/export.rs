//! Divides a teacher's folder or zip file into submissions, by the names that learning platforms give to files.
//!
//! ```text
//!   Moodle            Ann Lee_4711_assignsubmission_file/main.py    Ann Lee_4711_assignsubmission_file_main.py
//!   Canvas            leeann_4711_90210_main.py                     leeann_LATE_4711_90210_main-1.py
//!   anything else     ann/   ann.py   ann.zip                       a clone of GitHub Classroom is such a folder
//! ```

use std::collections::BTreeMap;

use crate::{
    files::{Item, extension},
    program::is_main_name,
};

/// Endings of a teacher's own files, such as earlier results. Any other file beside the submissions is one too.
const TEACHERS_FILES: [&str; 11] =
    ["csv", "json", "log", "md", "ods", "sh", "toml", "xlsx", "xml", "yaml", "yml"];

/// What one person or group has handed in.
#[derive(Clone, Debug, Default)]
pub(crate) struct Submission {
    /// The name of its file or folder; of the first one, if it has several.
    pub(crate) label: String,
    /// The person or group.
    pub(crate) name: String,
    /// Their number on the platform.
    pub(crate) id: Option<String>,
    pub(crate) is_late: bool,
    /// Its files, with the names that their author gave them.
    pub(crate) items: Vec<Item>,
}

/// The submissions, and the names of the files that belong to none.
pub(crate) fn divide(mut items: Vec<Item>) -> (Vec<Submission>, Vec<String>) {
    items.retain(|item| !item.is_clutter());
    items.sort_by(|one, other| one.path.cmp(&other.path));
    let (mut submissions, mut left_out) = (BTreeMap::new(), Vec::new());
    for mut item in items {
        let label = item.path[0].clone();
        let is_folder = item.path.len() > 1 || item.is_folder();
        let (key, submission) = match from_moodle(&label).or_else(|| from_canvas(&label)) {
            Some((submission, own_name)) => {
                item.path.splice(..1, Some(own_name).filter(|name| !name.is_empty()));
                ((submission.name.clone(), submission.id.clone()), submission)
            }
            None if !is_folder && is_teachers_file(&label) => {
                left_out.push(label);
                continue;
            }
            None => {
                let stem = label.rsplit_once('.').filter(|_| !is_folder).map(|(stem, _)| stem);
                let name = stem.unwrap_or(&label).to_owned();
                item.path.drain(..usize::from(is_folder && label != ".."));
                ((label.clone(), None), Submission { name, ..Submission::default() })
            }
        };
        submissions.entry(key).or_insert(Submission { label, ..submission }).items.push(item);
    }
    let mut submissions: Vec<Submission> = submissions.into_values().collect();
    submissions.sort_by(|one, other| one.label.cmp(&other.label));
    (submissions, left_out)
}

/// Like [`divide`], for a zip file. It may have the submissions in one folder, or be a single submission.
pub(crate) fn divide_archive(mut items: Vec<Item>, label: &str) -> (Vec<Submission>, Vec<String>) {
    while let Some(first) = items.first().map(|item| item.path[0].clone()) {
        let is_inside =
            |item: &Item| item.path[0] == first && (item.path.len() > 1 || item.is_folder());
        if first == ".." || from_moodle(&first).is_some() || !items.iter().all(is_inside) {
            break;
        }
        items.retain(|item| item.path.len() > 1);
        items.iter_mut().for_each(|item| drop(item.path.remove(0)));
    }
    let is_program = |item: &Item| is_main_name(&item.path[0]) || item.path[0] == "lab.toml";
    if !items.iter().any(is_program) {
        return divide(items);
    }
    let name = label.rsplit_once('.').map_or(label, |(stem, _)| stem).to_owned();
    (vec![Submission { label: label.to_owned(), name, items, ..Submission::default() }], Vec::new())
}

fn is_teachers_file(name: &str) -> bool {
    TEACHERS_FILES.contains(&extension(name).as_str())
        || matches!(name, "node.py" | "node.ts" | "index.html")
        || name.to_lowercase().starts_with("readme")
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The author, and the name of the file. That is empty for a folder.
fn from_moodle(label: &str) -> Option<(Submission, String)> {
    let (author, rest) = label.split_once("_assignsubmission_")?;
    let (name, id) = match author.rsplit_once('_') {
        Some((name, id)) if is_number(id) => (name, Some(id.to_owned())),
        _ => (author, None),
    };
    let own_name = rest.split_once('_').map_or("", |(_, own_name)| own_name);
    Some((Submission { name: name.to_owned(), id, ..Submission::default() }, own_name.to_owned()))
}

/// The author, and the name of the file without the number that Canvas adds if it was handed in before.
fn from_canvas(label: &str) -> Option<(Submission, String)> {
    let parts: Vec<&str> = label.split('_').collect();
    let has_id = |at: &usize| {
        let is_file = is_number(parts[at + 1]) && parts.len() > at + 2;
        (is_number(parts[*at]) || parts[at - 1] == "anon")
            && (is_file || matches!(parts[at + 1..], ["text.html" | "link.html"]))
    };
    let at = (1..parts.len() - 1).find(has_id)?;
    let name: Vec<&str> = parts[..at].iter().copied().filter(|part| *part != "LATE").collect();
    let own_name = parts[(at + 2).min(parts.len() - 1)..].join("_");
    let unnumbered = own_name.rsplit_once('.').and_then(|(stem, ending)| {
        let (stem, _) = stem.rsplit_once('-').filter(|(_, number)| is_number(number))?;
        Some(format!("{stem}.{ending}"))
    });
    let (id, is_late) = (Some(parts[at].to_owned()), name.len() < at);
    let author = Submission { name: name.join("_"), id, is_late, ..Submission::default() };
    Some((author, unnumbered.unwrap_or(own_name)))
}

#[cfg(test)]
mod tests {
    use super::{Item, divide_archive};
    use crate::files::Content;

    fn rows(paths: &[&str]) -> Vec<String> {
        let item = |path: &&str| Item {
            path: path.split('/').map(str::to_owned).collect(),
            content: Content::Link,
        };
        let (submissions, _) = divide_archive(paths.iter().map(item).collect(), "eve.zip");
        let rows = submissions.iter().map(|row| {
            let files: Vec<String> = row.items.iter().map(|item| item.path.join("/")).collect();
            let (id, late) =
                (row.id.as_deref().unwrap_or("-"), if row.is_late { " late" } else { "" });
            format!("{} {id}{late}: {}", row.name, files.join(" "))
        });
        rows.collect()
    }

    #[test]
    fn the_files_of_one_person_make_one_submission() {
        let paths = [
            "Ann Lee_7_assignsubmission_file/src/main.py",
            "Ann Lee_7_assignsubmission_onlinetext_/onlinetext.html",
            "Ann Lee_8_assignsubmission_file_my_queue.py",
            "LATE_anon_x7Ab3_51_main.ts",
            "leebo_LATE_9_31_main-1.py",
            "leebo_LATE_9_32_my_store-12.py",
            "leecy_10_text.html",
            "grades.csv",
            "dan.pdf",
        ];
        let expected = [
            "Ann Lee 7: src/main.py onlinetext.html",
            "Ann Lee 8: my_queue.py",
            "anon x7Ab3 late: main.ts",
            "dan -: dan.pdf",
            "leebo 9 late: main.py my_store.py",
            "leecy 10: text.html",
        ];
        assert_eq!(rows(&paths), expected);
    }

    #[test]
    fn a_zip_file_is_a_class_or_one_submission() {
        assert_eq!(
            rows(&["class/ann/main.py", "class/bob.py"]),
            ["ann -: main.py", "bob -: bob.py"]
        );
        assert_eq!(rows(&["echo/main.py", "echo/store.py"]), ["eve -: main.py store.py"]);
        assert_eq!(rows(&["Al_1_assignsubmission_file/main.py"]), ["Al 1: main.py"]);
    }
}
