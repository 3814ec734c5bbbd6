//! [`Class`]: divides a teacher's folder or zip file into submissions.

mod by_assignment;

use std::{collections::BTreeMap, path::Path};

use folder::{Assignment, LAB_FILE, LearnerFolder, text::decode};
use labs::CodeLanguage;
use node_tester::{language::Language, translate};
use process_runner::go;
use serde::Serialize;

pub use self::by_assignment::HAND_INS_INDEX;
use crate::{
    Row,
    files::{self, Content, Item, Reader, extension, is_clutter},
    platforms::{self, GRADESCOPE_METADATA, Upload},
    program::{is_main_name, is_program_ending},
    row::Author,
};

/// Endings of a teacher's own files, such as earlier results. Any other file beside the submissions is one too.
const TEACHERS_FILES: [&str; 11] =
    ["csv", "json", "log", "md", "ods", "sh", "toml", "xlsx", "xml", "yaml", "yml"];
/// Names of a teacher's notes. Any other document, such as `ann.txt`, may be what a student has handed in.
const NOTES: [&str; 6] = ["feedback", "grades", "note", "notes", "readme", "todo"];
/// The most folders and zip files that are opened on the way to an export.
const WRAPPERS_MAX: usize = 4;

/// How the names of files say who has handed them in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Layout {
    /// An export of Moodle.
    Moodle,
    /// An export of Canvas.
    Canvas,
    /// An export of Gradescope.
    Gradescope,
    /// Each file or folder is a submission, as after cloning the students' repositories.
    Plain,
    /// All files are one submission.
    Single,
}

impl Layout {
    /// All of them, with their names on the command line.
    pub const ALL: [(Self, &str); 5] = [
        (Self::Moodle, "moodle"),
        (Self::Canvas, "canvas"),
        (Self::Gradescope, "gradescope"),
        (Self::Plain, "plain"),
        (Self::Single, "single"),
    ];
}

/// What one person or group has handed in.
#[derive(Clone, Debug)]
pub(crate) struct Submission {
    /// The name of its file or folder; of the first one, if it has several.
    label: String,
    pub(crate) layout: Layout,
    pub(crate) authors: Vec<Author>,
    is_late: bool,
    /// Its files, with the names that their author gave them.
    pub(crate) items: Vec<Item>,
}

impl Submission {
    /// A copy of its row for each author.
    pub(crate) fn rows(&self, row: &Row) -> Vec<Row> {
        let layout = Some(self.layout);
        let late = Some(self.is_late);
        let copy = |author: &Author| Row {
            submission: self.label.clone(),
            author: author.clone(),
            layout,
            late,
            ..row.clone()
        };
        self.authors.iter().map(copy).collect()
    }

    /// False if the platform has named a group, or there is no class in which to find a partner.
    pub(crate) fn can_name_partner(&self) -> bool {
        self.authors.len() == 1 && self.layout != Layout::Single
    }

    /// Its folder, if it is one on the disk.
    pub(crate) fn folder(&self) -> Option<&Path> {
        match &self.items[..] {
            [Item { path, content: Content::Folder(folder) }] if path.is_empty() => Some(folder),
            _ => None,
        }
    }
}

/// What a teacher's folder or zip file holds.
#[derive(Clone, Debug)]
pub struct Class {
    pub(crate) submissions: Vec<Submission>,
    /// The files and folders that belong to no submission.
    pub left_out: Vec<String>,
    /// True if a submission has a student's work for all assignments, and so perhaps none for this one.
    pub(crate) mixes_assignments: bool,
    /// The layout that the teacher has named.
    chosen: Option<Layout>,
    language: Language,
}

/// The files and folders at the top of some items, each with all items that it contains.
type Entries = BTreeMap<String, Vec<Item>>;

impl Class {
    const fn empty(chosen: Option<Layout>, language: Language) -> Self {
        Self {
            submissions: Vec::new(),
            left_out: Vec::new(),
            mixes_assignments: false,
            chosen,
            language,
        }
    }

    /// Finds the submissions in a folder, a zip file or a program. The layout is recognized unless it is `chosen`.
    ///
    /// # Errors
    /// If it cannot be read, or has no submission.
    pub fn read(path: &Path, chosen: Option<Layout>, language: Language) -> Result<Self, String> {
        let shown = path.display();
        let unreadable = |error| format!("{shown}: {error}.");
        let whole = path.canonicalize().map_err(unreadable)?;
        let label = whole.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut class = Self::empty(chosen, language);
        if path.is_dir() {
            let entries = group(files::list_folder(path, &[], None).map_err(unreadable)?);
            if class.is_single(&entries) {
                let items = vec![Item { path: Vec::new(), content: Content::Folder(whole) }];
                class.add(Layout::Single, &label, vec![Author::new(&label, None)], items);
            } else {
                class.divide(entries, "")?;
            }
        } else if is_program_ending(&extension(&label)) {
            let folder = LearnerFolder::at(path);
            let mut names = folder.imported_files();
            names.retain(|name| !is_main_name(name));
            names.insert(path.file_name().unwrap_or_default().to_string_lossy().into_owned());
            let item = |name: String| Item {
                path: name.split('/').map(str::to_owned).collect(),
                content: Content::File(folder.file(name)),
            };
            let items = names.into_iter().map(item).collect();
            class.add(Layout::Single, &label, vec![Author::new(stem(&label), None)], items);
        } else {
            class.divide_archive(files::list_export(path, language)?, &label)?;
        }
        if class.submissions.is_empty() {
            let name = Layout::ALL.iter().find(|(it, _)| Some(*it) == chosen).map(|(_, name)| name);
            return Err(match name {
                Some(name) => translate!(
                    language,
                    "{shown} has no submission in the layout `{name}`.",
                    "{shown} ne contient aucun rendu de structure `{name}`."
                ),
                None => translate!(
                    language,
                    "{shown} has no main.py, main.ts or main.go, and no submissions.",
                    "{shown} ne contient ni main.py, ni main.ts, ni main.go, ni rendus."
                ),
            });
        }
        class.submissions.sort_by(|one, other| one.label.cmp(&other.label));
        Ok(class)
    }

    /// The name of each layout that it has, with the number of its submissions.
    #[must_use]
    pub fn layouts(&self) -> Vec<(&'static str, usize)> {
        let count = |layout| self.submissions.iter().filter(|it| it.layout == layout).count();
        let counts = Layout::ALL.into_iter().map(|(layout, name)| (name, count(layout)));
        counts.filter(|(_, count)| *count > 0).collect()
    }

    fn allows(&self, layout: Layout) -> bool {
        self.chosen.is_none_or(|chosen| chosen == layout)
    }

    fn add(&mut self, layout: Layout, label: &str, authors: Vec<Author>, items: Vec<Item>) {
        self.submissions.push(Submission {
            label: label.to_owned(),
            layout,
            authors,
            is_late: false,
            items,
        });
    }

    /// True for a learner's own folder. A `main` may also lie beside the submissions of a class.
    fn is_single(&self, entries: &Entries) -> bool {
        if let Some(chosen) = self.chosen {
            return chosen == Layout::Single;
        }
        let inside = entries.iter().filter(|(name, _)| !is_clutter(name));
        let mut submissions = inside.filter_map(|(_, items)| self.open(items)).filter(has_main);
        let is_own = match (
            entries.contains_key(LAB_FILE),
            has_main(entries) || self.is_go_package(entries),
        ) {
            (true, true) => true,
            (false, false) => false,
            _ => submissions.nth(1).is_none(),
        };
        is_own && !is_export(entries)
    }

    /// True if the files are the parts of one program in Go, whatever they are called.
    fn is_go_package(&self, entries: &Entries) -> bool {
        let is_source =
            |name: &str| is_program_ending(&extension(name)) && extension(name) != "wasm";
        let sources = entries.iter().filter(|(name, _)| is_source(name) && !is_clutter(name));
        let has_main = |(_, items): &(&String, &Vec<Item>)| {
            Reader::read_whole(&items[0], self.language)
                .is_ok_and(|it| go::is_program(&decode(&it)))
        };
        (sources.clone().count() > 1 || entries.contains_key(go::MODULE_FILES[0]))
            && sources
                .clone()
                .all(|(name, _)| extension(name) == go::TOOLCHAIN.language.extension())
            && sources.filter(has_main).count() == 1
    }

    /// A zip file may have the submissions in one folder, or be a single submission.
    fn divide_archive(&mut self, items: Vec<Item>, label: &str) -> Result<(), String> {
        let mut entries = group(items);
        let mut clutter = Vec::new();
        let mut above = String::new();
        while let Some(name) =
            only_entry(&entries).filter(|name| !is_export(&entries) && name != "..")
            && entries[&name].iter().all(|item| item.path.len() > 1 || item.is_folder())
            && let Some(inner) = self.open(&entries[&name])
        {
            clutter
                .extend(entries.keys().filter(|it| **it != name).map(|it| format!("{above}{it}")));
            entries = inner;
            above = format!("{above}{name}/");
        }
        self.left_out.extend(clutter);
        if self.is_single(&entries) || (self.chosen.is_none() && has_only_lab_folders(&entries)) {
            let items = entries.into_values().flatten().collect();
            self.add(Layout::Single, label, vec![Author::new(stem(label), None)], items);
            return Ok(());
        }
        self.divide(entries, "")
    }

    /// Adds the submissions among these entries, whose path is `above`.
    fn divide(&mut self, entries: Entries, above: &str) -> Result<(), String> {
        let first = self.submissions.len();
        let mut canvas = self.read_canvas(&entries);
        let mut gradescope = self.read_gradescope(&entries)?;
        for (label, mut items) in entries {
            let shown = format!("{above}{label}");
            let is_folder = items.iter().any(|it| it.path.len() > 1 || it.is_folder());
            let upload = platforms::from_moodle(&label)
                .filter(|_| !label.starts_with("._"))
                .map(|it| (Layout::Moodle, it));
            let upload = upload.or_else(|| Some((Layout::Canvas, canvas.remove(&label)?)));
            if let Some((layout, upload)) = upload.filter(|(layout, _)| self.allows(*layout)) {
                self.add_upload(first, layout, &shown, upload, items);
                continue;
            }
            let is_other = is_clutter(&label) || (!is_folder && is_teachers_file(&label));
            let export = (above.is_empty() && !is_other).then(|| self.export_in(&items)).flatten();
            items
                .iter_mut()
                .for_each(|item| drop(item.path.drain(..usize::from(is_folder && label != ".."))));
            let named = || vec![Author::new(if is_folder { &label } else { stem(&label) }, None)];
            match (gradescope.remove(&label), export) {
                (Some(authors), _) => {
                    let authors = if authors.is_empty() { named() } else { authors };
                    self.add(Layout::Gradescope, &shown, authors, items);
                }
                (None, Some((path, export))) => self.divide(export, &path)?,
                (None, None) if is_other || !self.allows(Layout::Plain) => {
                    self.left_out.push(shown);
                }
                (None, None) => self.add(Layout::Plain, &shown, named(), items),
            }
        }
        for (label, authors) in gradescope {
            self.add(Layout::Gradescope, &format!("{above}{label}"), authors, Vec::new());
        }
        Ok(())
    }

    /// Adds files to the submission of their author, among those from the index `first` on.
    fn add_upload(
        &mut self,
        first: usize,
        layout: Layout,
        label: &str,
        upload: Upload,
        mut items: Vec<Item>,
    ) {
        let Upload { author, is_late, name } = upload;
        for item in &mut items {
            item.path.splice(..1, Some(name.clone()).filter(|name| !name.is_empty()));
        }
        let authors = vec![author];
        let known = self.submissions[first..]
            .iter()
            .position(|it| it.layout == layout && it.authors == authors);
        let index = known.map_or(self.submissions.len(), |known| first + known);
        if known.is_none() {
            self.add(layout, label, authors, Vec::new());
        }
        self.submissions[index].is_late |= is_late;
        self.submissions[index].items.extend(items);
    }

    /// The entries that Canvas has named. A table or a note counts only beside other files of its author.
    fn read_canvas(&self, entries: &Entries) -> BTreeMap<String, Upload> {
        let is_certain = self.chosen == Some(Layout::Canvas)
            || platforms::is_canvas_export(&possible_submissions(entries));
        let labels: Vec<&str> =
            entries.keys().map(String::as_str).filter(|it| !is_clutter(it)).collect();
        let uploads = platforms::canvas_uploads(&labels, is_certain);
        let has_more = |author: &Author| {
            uploads.iter().any(|(label, it)| it.author == *author && !is_teachers_file(label))
        };
        let accepted = uploads.iter().filter(|(_, upload)| is_certain || has_more(&upload.author));
        accepted.map(|(label, upload)| ((*label).to_owned(), upload.clone())).collect()
    }

    fn read_gradescope(&self, entries: &Entries) -> Result<BTreeMap<String, Vec<Author>>, String> {
        let Some(items) =
            entries.get(GRADESCOPE_METADATA).filter(|_| self.allows(Layout::Gradescope))
        else {
            return Ok(BTreeMap::new());
        };
        let metadata = decode(&Reader::read_whole(&items[0], self.language)?);
        let mut authors = platforms::gradescope_authors(&metadata);
        if authors.values().all(Vec::is_empty) {
            return Err(translate!(
                self.language,
                "{GRADESCOPE_METADATA} names no submitter. Export it again, or grade by the names of the folders, \
                 with --layout plain.",
                "{GRADESCOPE_METADATA} ne nomme aucun auteur. Exportez-le de nouveau, ou corrigez d'après les noms \
                 des dossiers, avec --layout plain."
            ));
        }
        authors.retain(|label, authors| !authors.is_empty() || entries.contains_key(label));
        Ok(authors)
    }

    /// The export of a platform that a folder or a zip file consists of, and its path.
    fn export_in(&self, items: &[Item]) -> Option<(String, Entries)> {
        let mut path = format!("{}/", items.first()?.path[0]);
        let mut entries = self.open(items)?;
        let mut clutter = Vec::new();
        for _ in 0..WRAPPERS_MAX {
            if is_export(&entries) && !has_main(&entries) && self.chosen != Some(Layout::Plain) {
                entries.extend(clutter);
                return Some((path, entries));
            }
            let name = only_entry(&entries)?;
            let inner = self.open(&entries.remove(&name)?)?;
            clutter.extend(std::mem::replace(&mut entries, inner));
            path = format!("{path}{name}/");
        }
        None
    }

    /// What an entry contains, if it is a folder or a zip file that can be read.
    fn open(&self, items: &[Item]) -> Option<Entries> {
        files::open(items, self.language).map(group)
    }
}

fn group(items: Vec<Item>) -> Entries {
    let mut entries = Entries::new();
    for item in items {
        entries.entry(item.path[0].clone()).or_default().push(item);
    }
    entries
}

/// The name of the one entry that is no clutter.
fn only_entry(entries: &Entries) -> Option<String> {
    let mut names = entries.keys().filter(|name| !is_clutter(name));
    names.next().filter(|_| names.next().is_none()).cloned()
}

fn possible_submissions(entries: &Entries) -> Vec<&str> {
    entries
        .keys()
        .map(String::as_str)
        .filter(|it| !is_clutter(it) && !is_teachers_file(it))
        .collect()
}

fn has_main(entries: &Entries) -> bool {
    entries.keys().any(|name| is_main_name(name))
}

fn is_export(entries: &Entries) -> bool {
    entries.contains_key(GRADESCOPE_METADATA)
        || entries.keys().any(|label| platforms::from_moodle(label).is_some())
        || platforms::is_canvas_export(&possible_submissions(entries))
}

/// True if all entries are folders of labs, such as `echo` and `echo-typescript`.
fn has_only_lab_folders(entries: &Entries) -> bool {
    let names = || Assignment::all().flat_map(Assignment::folder_names);
    let labels = possible_submissions(entries);
    !labels.is_empty() && labels.iter().all(|label| names().any(|name| name == *label))
}

fn stem(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(stem, _)| stem)
}

fn is_teachers_file(name: &str) -> bool {
    let is_library = CodeLanguage::ALL.iter().any(|it| it.companions()[0].0 == name);
    TEACHERS_FILES.contains(&extension(name).as_str())
        || is_library
        || go::MODULE_FILES.contains(&name)
        || name == "index.html"
        || NOTES.contains(&stem(name).to_lowercase().as_str())
            && !is_program_ending(&extension(name))
}

#[cfg(test)]
mod tests {
    use super::{Class, Content, Item, Language, Layout};

    /// The rows for a zip file with these paths, and what is left out.
    fn rows_as(chosen: Option<Layout>, paths: &[&str]) -> Vec<String> {
        let item = |path: &&str| Item {
            path: path.split('/').map(str::to_owned).collect(),
            content: Content::Link,
        };
        let mut class = Class::empty(chosen, Language::English);
        class.divide_archive(paths.iter().map(item).collect(), "eve.zip").unwrap();
        let rows = class.submissions.iter().map(|row| {
            let files: Vec<String> = row.items.iter().map(|item| item.path.join("/")).collect();
            let author = &row.authors[0];
            let late = if row.is_late { " late" } else { "" };
            format!(
                "{} {}{late}: {}",
                author.name,
                author.id.as_deref().unwrap_or("-"),
                files.join(" ")
            )
        });
        rows.chain(class.left_out.iter().map(|name| format!("without {name}"))).collect()
    }

    fn rows(paths: &[&str]) -> Vec<String> {
        rows_as(None, paths)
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
            "leebo_LATE_9_33_package.json",
            "leecy_10_text.html",
            "grades.csv",
            "dan.pdf",
        ];
        let expected = [
            "Ann Lee 7: src/main.py onlinetext.html",
            "Ann Lee 8: my_queue.py",
            "anon x7Ab3 late: main.ts",
            "dan -: dan.pdf",
            "leebo 9 late: main.py my_store.py package.json",
            "leecy 10: text.html",
            "without grades.csv",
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
        let languages = ["me/echo/main.py", "me/echo-typescript/main.ts"];
        assert_eq!(rows(&languages), ["eve -: echo/main.py echo-typescript/main.ts"]);
        let stray = ["main.py", "ann/main.py", "bob/main.py"];
        assert_eq!(rows(&stray), ["ann -: main.py", "bob -: main.py", "main -: main.py"]);
        assert_eq!(rows_as(Some(Layout::Single), &stray).len(), 1);
    }

    #[test]
    fn names_that_only_look_like_those_of_canvas_are_not_joined() {
        for names in [
            ["lab_2_10001_aster.py", "lab_2_10002_birch.py"],
            ["lab_2_10001_main.py", "lab_2_10002_main.py"],
            ["lab_2_10001_aster.zip", "lab_3_10002_birch.zip"],
            ["2026_10_01_aster.ts", "2026_10_02_birch.ts"],
        ] {
            let expected = names.map(|name| format!("{} -: {name}", super::stem(name)));
            assert_eq!(rows(&names), expected);
        }
        let modules =
            ["lee_2_31_queue.py", "lee_2_32_store.py", "roe_3_33_main-1.py", "roe_3_34_main-2.py"];
        assert_eq!(
            rows(&modules),
            ["lee 2: queue.py store.py", "roe 3: roe_3_33_main-1.py roe_3_34_main-2.py"]
        );
        assert_eq!(rows_as(Some(Layout::Canvas), &modules[..2]), ["lee 2: queue.py store.py"]);
        assert_eq!(rows_as(Some(Layout::Plain), &modules).len(), 4);
    }

    #[test]
    fn every_file_is_in_a_row_or_is_named() {
        let paths =
            ["__MACOSX/._a", "a/.hidden/main.py", "a/ann/.main.py", "a/readmeyer.py", "a/README"];
        let expected = [
            "ann -: .main.py",
            "readmeyer -: readmeyer.py",
            "without __MACOSX",
            "without .hidden",
            "without README",
        ];
        assert_eq!(rows(&paths), expected);
        let notes = ["Notes.txt", "ann/main.py", "bob.txt", "notes.py"];
        let expected =
            ["ann -: main.py", "bob -: bob.txt", "notes -: notes.py", "without Notes.txt"];
        assert_eq!(rows(&notes), expected);
        let sections = [
            "a/x/Al_1_assignsubmission_file/main.py",
            "a/x/Bo_2_assignsubmission_file/main.py",
            "cy.py",
        ];
        assert_eq!(rows(&sections), ["Al 1: main.py", "Bo 2: main.py", "cy -: cy.py"]);
        assert_eq!(rows_as(Some(Layout::Moodle), &sections)[2], "without cy.py");
    }
}
