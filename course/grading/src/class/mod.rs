//! [`Class`]: divides a teacher's folder or zip file into submissions.

mod by_assignment;
mod hand_ins;

use std::{collections::BTreeMap, path::Path};

use folder::{Assignment, LAB_FILE, LearnerFolder, text::decode};
use jiff::Timestamp;
use labs::CodeLanguage;
use node_tester::{language::Language, translate};
use process_runner::go;
use serde::Serialize;

pub use self::hand_ins::HAND_INS_INDEX;
use self::hand_ins::History;
use crate::{
    Deadline, Row,
    files::{self, Content, Item, Reader, extension, is_clutter},
    platforms::{self, GRADESCOPE_METADATA, GradescopeUpload, Upload},
    program::{is_main_name, is_program_ending},
    row::Author,
};

/// The extensions of a teacher's own files, such as earlier results. These files are not treated as submissions.
const TEACHERS_FILES: [&str; 11] =
    ["csv", "json", "log", "md", "ods", "sh", "toml", "xlsx", "xml", "yaml", "yml"];
/// The file names of a teacher's notes. Any other document, such as `ann.txt`, may be a student's submission.
const NOTES: [&str; 6] = ["feedback", "grades", "note", "notes", "readme", "todo"];
/// Words in the name of a folder in which a teacher may keep reports.
const REPORT_FOLDER_WORDS: [&str; 5] = ["grades", "rapports", "reports", "results", "résultats"];
/// The extensions of reports, of their journals, and of the spreadsheets that a teacher makes from them.
const REPORT_FILES: [&str; 6] = ["csv", "json", "log", "ods", "xlsx", "xml"];

/// The naming scheme that maps files to the students who submitted them.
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
    /// All layouts, with their names on the command line.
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
    /// The name of the submission's first file or folder.
    pub(crate) label: String,
    pub(crate) layout: Layout,
    pub(crate) authors: Vec<Author>,
    /// `None` if it is unknown.
    is_late: Option<bool>,
    handed_in: Option<Timestamp>,
    /// Set for a hand-in of the class board.
    pub(crate) history: Option<History>,
    /// True if it holds a student's work for the whole term, and so may lack this assignment.
    pub(crate) mixes_assignments: bool,
    /// The submitted files, under the names that their author gave them.
    pub(crate) items: Vec<Item>,
}

impl Submission {
    /// Makes a copy of `row` for each author of the submission.
    pub(crate) fn rows(&self, row: &Row) -> Vec<Row> {
        let layout = Some(self.layout);
        let copy = |author: &Author| Row {
            submission: self.label.clone(),
            author: author.clone(),
            layout,
            late: self.is_late,
            handed_in: self.handed_in,
            class: self.history.as_ref().and_then(History::class),
            ..row.clone()
        };
        self.authors.iter().map(copy).collect()
    }

    /// True if a partner named in the program gets a score too. That is not the case if the platform already lists a
    /// group, or if the submission is graded on its own and not as part of a class.
    pub(crate) fn can_name_partner(&self) -> bool {
        self.authors.len() == 1 && self.layout != Layout::Single
    }

    /// The submission's path, if it is a folder on disk.
    pub(crate) fn folder(&self) -> Option<&Path> {
        match &self.items[..] {
            [Item { path, content: Content::Folder(folder) }] if path.is_empty() => Some(folder),
            _ => None,
        }
    }
}

/// The submissions found in a teacher's folder or zip file.
#[derive(Clone, Debug)]
pub struct Class {
    pub(crate) submissions: Vec<Submission>,
    /// The files and folders that belong to no submission.
    pub left_out: Vec<String>,
    /// The layout that the teacher has chosen with `--layout`.
    chosen: Option<Layout>,
    language: Language,
}

/// Items grouped by the first component of their paths.
type Entries = BTreeMap<String, Vec<Item>>;

impl Class {
    const fn empty(chosen: Option<Layout>, language: Language) -> Self {
        Self { submissions: Vec::new(), left_out: Vec::new(), chosen, language }
    }

    /// Finds the submissions in a folder, a zip file or a single source file. The layout is detected unless `chosen` is
    /// set.
    ///
    /// # Errors
    /// If the path cannot be read, or contains no submission.
    pub fn read(path: &Path, chosen: Option<Layout>, language: Language) -> Result<Self, String> {
        let shown = path.display();
        let unreadable = |error| format!("{shown}: {error}.");
        let whole = path.canonicalize().map_err(unreadable)?;
        let label = whole.file_name().unwrap_or_default().to_string_lossy().into_owned();

        let mut class = Self::empty(chosen, language);
        if path.is_dir() {
            let entries = group(files::list_folder(path, &[], None).map_err(unreadable)?);
            if is_class_folder(&entries) {
                return Err(translate!(
                    language,
                    "{shown} is the folder of a class. Press Download hand-ins on its board, and grade that file.",
                    "{shown} est le dossier d'une classe. Cliquez sur Télécharger les rendus dans son tableau, puis \
                     corrigez ce fichier."
                ));
            }
            if class.is_single(&entries) {
                let items = vec![Item { path: Vec::new(), content: Content::Folder(whole) }];
                class.add(Layout::Single, &label, vec![Author::new(&label, None)], items);
            } else {
                class.divide(entries, "")?;
            }
        } else if is_program_ending(&extension(&label)) {
            class.add_source_file(path, &label);
        } else {
            class.divide_archive(files::list_export(path, language)?, &label)?;
        }

        if class.submissions.is_empty() {
            return Err(class.explain_emptiness(path));
        }
        class.submissions.sort_by(|one, other| one.label.cmp(&other.label));
        Ok(class)
    }

    fn explain_emptiness(&self, path: &Path) -> String {
        let language = self.language;
        let shown = path.display();
        let name = Layout::ALL
            .iter()
            .find(|(layout, _)| Some(*layout) == self.chosen)
            .map(|(_, name)| name);
        match name {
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
        }
    }

    /// Adds a source file and the modules that it imports as one submission.
    fn add_source_file(&mut self, path: &Path, label: &str) {
        let folder = LearnerFolder::at(path);
        let mut names = folder.imported_files();
        // Leave out other `main` files, because they would be graded instead of the requested file.
        names.retain(|name| !is_main_name(name));
        names.insert(path.file_name().unwrap_or_default().to_string_lossy().into_owned());

        let item = |name: String| Item {
            path: name.split('/').map(str::to_owned).collect(),
            content: Content::File(folder.file(name)),
        };
        let items = names.into_iter().map(item).collect();
        self.add(Layout::Single, label, vec![Author::new(stem(label), None)], items);
    }

    /// The names of the layouts that were found, each with its number of submissions.
    #[must_use]
    pub fn layouts(&self) -> Vec<(&'static str, usize)> {
        let count = |layout| {
            self.submissions.iter().filter(|submission| submission.layout == layout).count()
        };
        let counts = Layout::ALL.into_iter().map(|(layout, name)| (name, count(layout)));
        counts.filter(|(_, count)| *count > 0).collect()
    }

    /// Marks each submission as late or on time, and chooses among the hand-ins of the class board. Returns the number
    /// of submissions whose time is unknown, and which therefore count as they are.
    pub fn set_deadline(&mut self, deadline: Deadline) -> usize {
        for submission in &mut self.submissions {
            submission.set_deadline(deadline, self.language);
        }
        self.submissions.iter().filter(|submission| submission.handed_in.is_none()).count()
    }

    /// The files and folders on the disk that make up the submissions. Entries of zip files are not included.
    pub fn submitted_paths(&self) -> impl Iterator<Item = &Path> {
        let items = self.submissions.iter().flat_map(|submission| &submission.items);
        items.filter_map(|item| match &item.content {
            Content::File(path) | Content::Folder(path) => Some(path.as_path()),
            Content::Zipped(_) | Content::ZippedFolder | Content::Link => None,
        })
    }

    fn allows(&self, layout: Layout) -> bool {
        self.chosen.is_none_or(|chosen| chosen == layout)
    }

    fn add(
        &mut self,
        layout: Layout,
        label: &str,
        authors: Vec<Author>,
        items: Vec<Item>,
    ) -> &mut Submission {
        self.submissions.push_mut(Submission {
            label: label.to_owned(),
            layout,
            authors,
            is_late: None,
            handed_in: None,
            history: None,
            mixes_assignments: false,
            items,
        })
    }

    /// True if the entries are one learner's folder rather than a whole class.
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
            // The `main` or `lab.toml` may be a stray file in a class's folder. Two or more submissions beside it
            // indicate a class.
            _ => submissions.nth(1).is_none(),
        };
        is_own && !is_export(entries)
    }

    /// True if the source files form a single Go program, whatever their names.
    fn is_go_package(&self, entries: &Entries) -> bool {
        let is_source =
            |name: &str| is_program_ending(&extension(name)) && extension(name) != "wasm";
        let sources = entries.iter().filter(|(name, _)| is_source(name) && !is_clutter(name));
        let has_main = |(_, items): &(&String, &Vec<Item>)| {
            Reader::read_whole(&items[0], self.language)
                .is_ok_and(|bytes| go::is_program(&decode(&bytes)))
        };
        let is_package = sources.clone().count() > 1 || entries.contains_key(go::MODULE_FILES[0]);
        let are_all_go =
            sources.clone().all(|(name, _)| extension(name) == go::TOOLCHAIN.language.extension());
        is_package && are_all_go && sources.filter(has_main).count() == 1
    }

    /// Adds the contents of a zip file, which holds either a whole class or a single submission.
    fn divide_archive(&mut self, items: Vec<Item>, label: &str) -> Result<(), String> {
        let mut entries = group(items);
        let mut clutter = Vec::new();
        let mut above = String::new();

        // Descend through folders that only wrap the real contents.
        while let Some(name) =
            only_entry(&entries).filter(|name| !is_export(&entries) && name != "..")
            && entries[&name].iter().all(|item| item.path.len() > 1 || item.is_folder())
            && let Some(inner) = self.open(&entries[&name])
        {
            clutter.extend(
                entries
                    .keys()
                    .filter(|other| **other != name)
                    .map(|other| format!("{above}{other}")),
            );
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

    /// Adds the submissions among these entries. `above` is the path of their parent folder.
    fn divide(&mut self, entries: Entries, above: &str) -> Result<(), String> {
        let first = self.submissions.len();
        let mut canvas = self.read_canvas(&entries);
        let mut gradescope = self.read_gradescope(&entries)?;
        for (label, mut items) in entries {
            let shown = format!("{above}{label}");
            let is_folder = is_folder(&items);
            // Skip the metadata files `._NAME` that macOS adds, because their names match Moodle's pattern too.
            let moodle =
                if label.starts_with("._") { None } else { platforms::from_moodle(&label) };
            let upload = match moodle {
                Some(upload) => Some((Layout::Moodle, upload)),
                None => canvas.remove(&label).map(|upload| (Layout::Canvas, upload)),
            };
            if let Some((layout, upload)) = upload.filter(|(layout, _)| self.allows(*layout)) {
                self.add_upload(first, layout, &shown, upload, items);
                continue;
            }

            let is_teachers =
                if is_folder { is_report_folder(&label, &items) } else { is_teachers_file(&label) };
            let is_other = is_clutter(&label) || is_teachers;
            // Make the paths relative to the submission. A `..` is kept, so that the path is rejected when the files
            // are read.
            if is_folder && label != ".." {
                for item in &mut items {
                    item.path.remove(0);
                }
            }

            let named = || vec![Author::new(if is_folder { &label } else { stem(&label) }, None)];
            match gradescope.remove(&label) {
                Some(GradescopeUpload { authors, time }) => {
                    let authors = if authors.is_empty() { named() } else { authors };
                    self.add(Layout::Gradescope, &shown, authors, items).handed_in = time;
                }
                None if is_other || !self.allows(Layout::Plain) => self.left_out.push(shown),
                None => _ = self.add(Layout::Plain, &shown, named(), items),
            }
        }

        // Students whom the metadata lists get a row even if their files are missing.
        for (label, upload) in gradescope {
            self.add(Layout::Gradescope, &format!("{above}{label}"), upload.authors, Vec::new());
        }
        Ok(())
    }

    /// Adds files to their author's submission, creating it if needed. Only submissions from index `first` on are
    /// considered, because earlier submissions come from another export.
    fn add_upload(
        &mut self,
        first: usize,
        layout: Layout,
        label: &str,
        upload: Upload,
        mut items: Vec<Item>,
    ) {
        let Upload { author, is_late, name } = upload;

        // Replace the platform's file name by the name that the student chose.
        for item in &mut items {
            item.path.splice(..1, Some(name.clone()).filter(|name| !name.is_empty()));
        }

        let authors = vec![author];
        let known = self.submissions[first..]
            .iter()
            .position(|submission| submission.layout == layout && submission.authors == authors);
        let index = known.map_or(self.submissions.len(), |known| first + known);
        if known.is_none() {
            self.add(layout, label, authors, Vec::new());
        }
        let submission = &mut self.submissions[index];
        // Only Canvas says whether an upload is late.
        if layout == Layout::Canvas {
            submission.is_late = Some(is_late || submission.is_late == Some(true));
        }
        submission.items.extend(items);
    }

    /// Finds the entries that follow Canvas' naming scheme. Unless the entries are clearly a Canvas export, a
    /// spreadsheet or note counts as submitted only if its author has also submitted other files.
    fn read_canvas(&self, entries: &Entries) -> BTreeMap<String, Upload> {
        let is_certain = self.chosen == Some(Layout::Canvas)
            || platforms::is_canvas_export(&possible_submissions(entries));
        let labels: Vec<&str> =
            entries.keys().map(String::as_str).filter(|label| !is_clutter(label)).collect();
        let uploads = platforms::canvas_uploads(&labels, is_certain);
        let has_more = |author: &Author| {
            uploads
                .iter()
                .any(|(label, upload)| upload.author == *author && !is_teachers_file(label))
        };
        let accepted = uploads.iter().filter(|(_, upload)| is_certain || has_more(&upload.author));
        accepted.map(|(label, upload)| ((*label).to_owned(), upload.clone())).collect()
    }

    fn read_gradescope(
        &self,
        entries: &Entries,
    ) -> Result<BTreeMap<String, GradescopeUpload>, String> {
        if !self.allows(Layout::Gradescope) {
            return Ok(BTreeMap::new());
        }
        let Some(items) = entries.get(GRADESCOPE_METADATA) else {
            return Ok(BTreeMap::new());
        };

        let metadata = decode(&Reader::read_whole(&items[0], self.language)?);
        let mut uploads = platforms::gradescope_uploads(&metadata);
        if uploads.values().all(|upload| upload.authors.is_empty()) {
            return Err(translate!(
                self.language,
                "{GRADESCOPE_METADATA} names no submitter. Export it again, or grade by the names of the folders, \
                 with --layout plain.",
                "{GRADESCOPE_METADATA} ne nomme aucun auteur. Exportez-le de nouveau, ou corrigez d'après les noms \
                 des dossiers, avec --layout plain."
            ));
        }
        uploads.retain(|label, upload| !upload.authors.is_empty() || entries.contains_key(label));
        Ok(uploads)
    }

    /// Lists the contents of an entry, if it is a folder or a readable zip file.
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

/// The name of the only entry, ignoring clutter. Returns `None` if there is not exactly one.
fn only_entry(entries: &Entries) -> Option<String> {
    let mut names = entries.keys().filter(|name| !is_clutter(name));
    let first = names.next()?;
    if names.next().is_some() {
        return None;
    }
    Some(first.clone())
}

fn possible_submissions(entries: &Entries) -> Vec<&str> {
    entries
        .iter()
        .filter(|(name, items)| {
            !is_clutter(name) && !is_teachers_file(name) && !is_report_folder(name, items)
        })
        .map(|(name, _)| name.as_str())
        .collect()
}

/// True for the folder in which `archipel class` stores a class.
fn is_class_folder(entries: &Entries) -> bool {
    let is_file = |name| entries.get(name).is_some_and(|items| !items[0].is_folder());
    is_file("disk") && is_file("lock") && !has_main(entries)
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
    let is_library = CodeLanguage::ALL.iter().any(|language| language.companions()[0].0 == name);
    TEACHERS_FILES.contains(&extension(name).as_str())
        || is_library
        || go::MODULE_FILES.contains(&name)
        || name == "index.html"
        || NOTES.contains(&stem(name).to_lowercase().as_str())
            && !is_program_ending(&extension(name))
}

/// True if the items of an entry are a folder, or the contents of one.
fn is_folder(items: &[Item]) -> bool {
    items.iter().any(|item| item.path.len() > 1 || item.is_folder())
}

/// True for a folder such as `echo-reports` that holds nothing but reports. Its contents alone do not tell, because a
/// student whose folder is empty must get a row.
fn is_report_folder(name: &str, items: &[Item]) -> bool {
    let name = name.to_lowercase();
    let mut words = name.split(|character: char| !character.is_alphanumeric());
    words.any(|word| REPORT_FOLDER_WORDS.contains(&word))
        && is_folder(items)
        && has_only_reports(items)
}

fn has_only_reports(folder: &[Item]) -> bool {
    let is_report = |(name, items): (&String, &Vec<Item>)| {
        if is_folder(items) {
            has_only_reports(items)
        } else {
            REPORT_FILES.contains(&extension(name).as_str())
        }
    };
    let Some(inner) = files::open(folder, Language::English) else { return false };
    group(inner).iter().filter(|(name, _)| !is_clutter(name)).all(is_report)
}

#[cfg(test)]
mod tests {
    use super::{Assignment, Class, Content, Item, Language, Layout, group};

    fn items(paths: &[&str]) -> Vec<Item> {
        let item = |path: &&str| Item {
            path: path.split('/').map(str::to_owned).collect(),
            content: Content::Link,
        };
        paths.iter().map(item).collect()
    }

    fn assignments(names: &[&str]) -> Vec<Assignment> {
        names.iter().map(|name| Assignment::find(name, Language::English).unwrap()).collect()
    }

    /// Divides a zip file with these paths, and describes each submission and each ignored file in one line.
    fn rows_as(chosen: Option<Layout>, paths: &[&str]) -> Vec<String> {
        let mut class = Class::empty(chosen, Language::English);
        match class.sort(group(items(paths)), &assignments(&["echo"])).unwrap() {
            Some(mut classes) => class = classes.remove(0),
            None => class.divide_archive(items(paths), "eve.zip").unwrap(),
        }
        let rows = class.submissions.iter().map(|row| {
            let files: Vec<String> = row.items.iter().map(|item| item.path.join("/")).collect();
            let author = &row.authors[0];
            let late = if row.is_late == Some(true) { " late" } else { "" };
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
    fn exports_are_found_at_any_depth_and_assigned_by_the_names_on_their_path() {
        let paths = [
            "monday/echo/Al_1_assignsubmission_file/main.py",
            "monday/CS1 Pay once/x/Al_2_assignsubmission_file/main.py",
            "friday/week 1/echo/a/bo_3_31_main.py",
            "friday/week 1/echo/a/cy_4_32_main.py",
            "friday/week 1/echo/di/main.py",
            "friday/shards/Ed_5_assignsubmission_file/main.py",
        ];
        let empty = Class::empty(None, Language::English);
        let classes = empty.sort(group(items(&paths)), &assignments(&["echo", "pay-once"]));
        let names = |class: &Class| -> Vec<String> {
            class.submissions.iter().map(|row| row.authors[0].name.clone()).collect()
        };
        let found: Vec<_> = classes.unwrap().unwrap().iter().map(names).collect();
        assert_eq!(found, [&["bo", "cy", "di", "Al"][..], &["Al"]]);
        assert_eq!(
            rows(&paths)[3..],
            ["Al 1: main.py", "without friday/shards", "without monday/CS1 Pay once"]
        );
    }

    #[test]
    fn one_lab_can_be_graded_from_the_folder_of_a_term() {
        let term = ["echo/ann/main.py", "echo/bob/main.py", "pay-once/ann/main.py"];
        assert_eq!(rows(&term), ["ann -: main.py", "bob -: main.py", "without pay-once"]);
        let repositories = ["echo-ann/a/main.py", "echo-ann/b/main.py", "echo-bob/main.py"];
        assert_eq!(rows(&repositories), ["echo-ann -: a/main.py b/main.py", "echo-bob -: main.py"]);
    }

    #[test]
    fn a_folder_of_reports_is_left_out_unless_it_holds_anything_else() {
        let paths = [
            "Echo reports/1/grades.csv",
            "ann/README.md",
            "bo-results/README.md",
            "results/a/main.py",
            "results/report.xml",
            "sold-out/package.json",
        ];
        let expected = [
            "ann -: README.md",
            "bo-results -: README.md",
            "results -: a/main.py report.xml",
            "sold-out -: package.json",
            "without Echo reports",
        ];
        assert_eq!(rows(&paths), expected);
    }

    #[test]
    fn a_students_own_files_are_not_searched_for_a_layout() {
        for own in [
            ["Eve_1_assignsubmission_file/main.py", "Eve_1_assignsubmission_file/a/hand-ins.json"],
            ["eve/main.py", "eve/a/Al_2_assignsubmission_file/main.py"],
            ["eve/echo/main.py", "eve/a/Al_2_assignsubmission_file/main.py"],
        ] {
            assert_eq!(rows(&[own[0], own[1], "bob.py"]).len(), 2, "{own:?}");
        }
    }

    #[test]
    fn a_zip_file_holds_either_a_class_or_a_single_submission() {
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
    fn files_whose_names_only_resemble_canvas_names_stay_separate_submissions() {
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
    fn every_file_belongs_to_a_submission_or_is_listed_as_left_out() {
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
