//! Chooses the program among the files of a submission, and arranges them so that it can run.
//!
//! The rule: the student's one changed program for this lab is graded, and if there are several, none is. All other
//! programs are named in a note, each with its [`Reason`].

use std::collections::BTreeSet;

use bytes::Bytes;
use folder::{
    Assignment, LAB_FILE, has_command, main_extensions, parse_lab_file,
    text::{decode, decode_utf16, imported_words},
};
use labs::{CodeLanguage, Version};
use node_tester::{language::Language, translate};
use process_runner::{Toolchain, go};

use crate::{
    files::{Files, extension},
    published,
    score::Origin,
};

/// The number of other files than programs that a message names.
const NAMES_MAX: usize = 6;

/// The program of a submission.
#[derive(Debug)]
pub(crate) struct Choice {
    /// Its path in the submission.
    pub(crate) original: String,
    /// Its path after [`choose`] has arranged the files.
    pub(crate) path: String,
    pub(crate) origin: Origin,
    /// True if its folder has another file that is called `main`.
    pub(crate) is_beside_main: bool,
    /// Sentences about the choice.
    pub(crate) notes: Vec<String>,
}

/// Why a program is not the student's work for this lab. If each has a reason, an earlier one is preferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    /// It has the code of our solution, and is not where the student's own program belongs.
    Solution,
    Starter,
    OtherLab,
    /// It is the same as another program, or is compiled from one.
    Copy,
    /// A changed `main` is in its folder or above it.
    BesideMain,
}

impl Reason {
    const fn text(self) -> [&'static str; 2] {
        match self {
            Self::Solution => ["our solution", "notre solution"],
            Self::Starter => ["the unchanged starter", "le code de départ inchangé"],
            Self::OtherLab => ["for another lab", "pour un autre TP"],
            Self::Copy => ["a copy", "une copie"],
            Self::BesideMain => ["`main` comes first", "`main` passe avant"],
        }
    }
}

/// A file in one of the languages, or a module of WebAssembly.
struct Source<'a> {
    path: &'a str,
    /// With a slash at the end, unless it is empty.
    folder: &'a str,
    stem: &'a str,
    ending: String,
    text: String,
    toolchain: Option<&'static Toolchain>,
}

impl<'a> Source<'a> {
    fn new(path: &'a str, bytes: &[u8]) -> Option<Self> {
        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        // Notepad and some browsers add this ending.
        let name = name.strip_suffix(".txt").unwrap_or(name);
        let stem = name.rsplit_once('.')?.0;
        let ending = extension(name);
        let toolchain = Toolchain::all().find(|it| it.main_extensions.contains(&ending.as_str()));
        let is_source = is_program_ending(&ending) && !name.ends_with(".d.ts");
        is_source.then(|| Self { path, folder, stem, ending, text: decode(bytes), toolchain })
    }

    fn is_main(&self) -> bool {
        self.stem.eq_ignore_ascii_case("main")
    }

    fn is_go(&self) -> bool {
        self.ending == go::TOOLCHAIN.language.extension()
    }

    fn is_library(&self) -> bool {
        self.stem.starts_with("node")
            && ["class Disk", "type Disk struct"].iter().any(|it| self.text.contains(it))
    }

    fn uses_library(&self) -> bool {
        self.toolchain.is_some_and(|toolchain| toolchain.imports_library(&self.text))
    }

    /// True if it runs a node or a project's server, or may be meant to.
    fn is_program(&self, assignment: Assignment, is_imported: bool) -> bool {
        if self.is_go() {
            return go::is_program(&self.text);
        }
        if matches!(assignment, Assignment::Project(_))
            && !is_imported
            && self.text.contains("PORT")
        {
            return true;
        }
        let has = |calls: &[&str]| calls.iter().any(|call| self.text.contains(call));
        self.is_main()
            || (self.uses_library() && has(&[".run()"]))
            || (!is_imported
                && (self.uses_library()
                    || self.toolchain.is_none()
                    || has(&[".run()", "stdin", "input()"])))
    }

    fn origin(&self, assignment: Assignment) -> Origin {
        Origin::of(assignment, self.toolchain.map(|toolchain| toolchain.language), &self.text)
    }

    /// True if the `lab.toml` beside it names another lab, or without one its path does.
    fn is_for_another_lab(&self, assignment: Assignment, files: &Files) -> bool {
        let named =
            files.get(&format!("{}{LAB_FILE}", self.folder)).and_then(|it| parse_lab_file(it));
        let is_named = |assignment: Assignment| {
            self.folder.split('/').chain([self.stem]).any(|it| is_folder_of(assignment, it))
        };
        named.map_or_else(
            || !is_named(assignment) && Assignment::all().any(is_named),
            |name| !assignment.is_named_by(&name),
        )
    }

    /// True for a `main` at the top or in the lab's folder, or a download of one such as `main (1).py`.
    fn is_in_place(&self, assignment: Assignment) -> bool {
        let folder = self.folder.rsplit('/').nth(1);
        self.stem.to_lowercase().starts_with("main")
            && folder.is_none_or(|name| is_folder_of(assignment, name) || extension(name) == "zip")
    }

    /// True if it is compiled from another file, or is WebAssembly beside one.
    fn is_compiled_from(&self, other: &Self) -> bool {
        let Some(endings) = other.toolchain.map(|it| it.main_extensions) else { return false };
        let is_output = endings[0] == other.ending && endings[1..].contains(&self.ending.as_str());
        (self.stem == other.stem || other.is_go())
            && (is_output || (self.toolchain.is_none() && self.folder == other.folder))
    }
}

fn is_folder_of(assignment: Assignment, name: &str) -> bool {
    assignment.folder_names().iter().any(|known| known.eq_ignore_ascii_case(name))
}

pub(crate) fn is_program_ending(ending: &str) -> bool {
    main_extensions().any(|known| known == ending)
}

pub(crate) fn is_main_name(name: &str) -> bool {
    name.to_lowercase().strip_prefix("main.").is_some_and(is_program_ending)
}

/// The files that the starter of a project has beside `main`.
fn given_files(assignment: Assignment, code_language: CodeLanguage) -> Vec<(String, String)> {
    match assignment {
        Assignment::Lab(_) => Vec::new(),
        Assignment::Project(project) => {
            project.starter_files(code_language, Language::English).split_off(1)
        }
    }
}

/// The `lab.toml` whose command starts the student's server. It comes before the programs in its folder.
fn choose_command(
    files: &Files,
    judged: &[(&Source<'_>, Option<Reason>)],
    assignment: Assignment,
    language: Language,
) -> Option<Result<Choice, String>> {
    let starts_server = |(path, bytes): &(&String, &Bytes)| {
        matches!(assignment, Assignment::Project(_))
            && path.rsplit('/').next() == Some(LAB_FILE)
            && has_command(bytes)
            && parse_lab_file(bytes).is_some_and(|name| assignment.is_named_by(&name))
    };
    let mut paths: Vec<&str> =
        files.iter().filter(starts_server).map(|(path, _)| path.as_str()).collect();
    let folder = paths.first()?.strip_suffix(LAB_FILE)?;
    let rivals =
        judged.iter().filter(|(it, reason)| reason.is_none() && !it.folder.starts_with(folder));
    paths.extend(rivals.map(|(it, _)| it.path));
    let [path] = paths[..] else { return Some(Err(explain(&paths.join(", "), files, language))) };
    let original = path.to_owned();
    let path = path.to_owned();
    let origin = Origin::of(assignment, None, "");
    Some(Ok(Choice { original, path, origin, is_beside_main: false, notes: Vec::new() }))
}

/// The programs among the sources, the most likely first, and why each is not the one to grade.
fn judge<'a>(
    sources: &'a [Source<'a>],
    files: &Files,
    assignment: Assignment,
) -> Vec<(&'a Source<'a>, Option<Reason>)> {
    let given = CodeLanguage::ALL.map(|it| given_files(assignment, it)).concat();
    let is_given =
        |it: &Source<'_>| given.iter().any(|(name, _)| it.path[it.folder.len()..] == **name);
    let own = || sources.iter().filter(|it| !it.is_library() && !is_given(it));
    let imports =
        own().flat_map(|it| imported_words(&it.text).into_iter().filter(|word| *word != it.stem));
    let imports: BTreeSet<&str> = imports.collect();
    let mut programs: Vec<_> =
        own().filter(|it| it.is_program(assignment, imports.contains(it.stem))).collect();
    if programs.is_empty() {
        programs.extend(own());
    }
    programs.sort_by_key(|it| (!it.is_main(), it.path.len()));
    let starters: Vec<_> =
        programs.iter().filter(|it| it.origin(assignment).is_unchanged).collect();
    let reason = |it: &Source<'_>| {
        let replaces_starter =
            it.stem.starts_with("main") && starters.iter().any(|other| other.folder == it.folder);
        let is_ours = it
            .toolchain
            .is_some_and(|own| assignment.has_code_of(&it.text, own.language, Version::Solution));
        [
            (it.is_for_another_lab(assignment, files), Reason::OtherLab),
            (starters.iter().any(|starter| starter.path == it.path), Reason::Starter),
            (is_ours && !it.is_in_place(assignment) && !replaces_starter, Reason::Solution),
        ]
        .into_iter()
        .find_map(|(applies, reason)| applies.then_some(reason))
    };
    let mut judged: Vec<_> = programs.iter().map(|it| (*it, reason(it))).collect();
    // Two programs with one text still differ if their modules do.
    let with_modules = |it: &'a Source<'a>| {
        let is_module = |other: &&Source<'_>| match other.is_go() {
            true => !go::is_program(&other.text),
            false => imports.contains(other.stem),
        };
        let modules = own().filter(|other| other.folder.starts_with(it.folder)).filter(is_module);
        [it].into_iter().chain(modules).map(|it| &it.text)
    };
    let before = judged.clone();
    let is_changed = |reason| matches!(reason, None | Some(Reason::Solution));
    for (index, (it, reason)) in judged.iter_mut().enumerate() {
        let rivals =
            || before.iter().enumerate().filter(|(at, (_, other))| *at != index && other == reason);
        let is_copy = rivals().any(|(at, (other, _))| {
            it.is_compiled_from(other) || (at < index && with_modules(it).eq(with_modules(other)))
        });
        let mut mains =
            before.iter().filter(|(other, reason)| other.is_main() && is_changed(*reason));
        let is_beside_main =
            !it.is_main() && mains.any(|(main, _)| it.folder.starts_with(main.folder));
        if is_changed(*reason) && (is_copy || is_beside_main) {
            *reason = Some(if is_copy { Reason::Copy } else { Reason::BesideMain });
        }
    }
    judged
}

/// The program to grade, unless a person has to choose.
fn decide<'a>(
    judged: &[(&'a Source<'a>, Option<Reason>)],
    assignment: Assignment,
) -> Option<(&'a Source<'a>, Option<Reason>)> {
    let least = judged.iter().map(|(_, reason)| *reason).min()?;
    let mut best = judged.iter().filter(|(_, reason)| *reason == least);
    let first = *best.next()?;
    let is_alone = best.next().is_none();
    let has = |reason| judged.iter().any(|(_, other)| *other == Some(reason));
    // A short solution may be the student's own although it has our code.
    let is_certain = match least {
        None => is_alone && (first.0.is_in_place(assignment) || !has(Reason::Solution)),
        Some(Reason::Solution) => is_alone && !has(Reason::Starter),
        Some(Reason::Starter) => true,
        Some(_) => is_alone,
    };
    is_certain.then_some(first)
}

/// True if there are programs, and all of them are for other labs.
pub(crate) fn has_only_other_labs(files: &Files, assignment: Assignment) -> bool {
    let sources: Vec<Source<'_>> =
        files.iter().filter_map(|(path, bytes)| Source::new(path, bytes)).collect();
    let judged = judge(&sources, files, assignment);
    !judged.is_empty()
        && judged.iter().all(|(_, reason)| *reason == Some(Reason::OtherLab))
        && choose_command(files, &judged, assignment, Language::English).is_none()
}

/// Chooses the program, renames it to `main`, and adds the library if that is missing.
pub(crate) fn choose(
    files: &mut Files,
    assignment: Assignment,
    language: Language,
) -> Result<Choice, String> {
    let all = files.clone();
    let mut sources: Vec<Source<'_>> =
        all.iter().filter_map(|(path, bytes)| Source::new(path, bytes)).collect();
    // Without Go, the module that the student has compiled can still be graded.
    if sources.iter().any(|it| it.toolchain.is_none()) && go::compiler().is_none() {
        sources.retain(|it| !it.is_go());
    }
    let judged = judge(&sources, &all, assignment);
    if let Some(choice) = choose_command(&all, &judged, assignment, language) {
        return choice;
    }
    let have_one_reason = judged.iter().all(|(_, reason)| *reason == judged[0].1);
    let names = |except: &str| {
        let name = |(source, reason): &(&Source<'_>, Option<Reason>)| match reason
            .filter(|_| !have_one_reason)
        {
            Some(reason) => format!("{} ({})", source.path, language.choose(reason.text())),
            None => source.path.to_owned(),
        };
        judged.iter().filter(|(it, _)| it.path != except).map(name).collect::<Vec<_>>().join(", ")
    };
    let (chosen, reason) =
        decide(&judged, assignment).ok_or_else(|| explain(&names(""), &all, language))?;
    let original = chosen.path;
    let others = names(chosen.path);
    let mut notes = Vec::new();
    if reason == Some(Reason::OtherLab) {
        notes.push(translate!(
            language,
            "By its lab.toml or its path, {original} is for another lab.",
            "D'après son lab.toml ou son chemin, {original} est pour un autre TP."
        ));
    }
    if !others.is_empty() {
        notes.push(translate!(
            language,
            "{original} was checked. Passed over: {others}.",
            "{original} a été vérifié. Écartés : {others}."
        ));
    }
    let is_beside_main =
        sources.iter().any(|it| it.is_main() && it.folder == chosen.folder && it.path != original);
    let path = arrange(files, &sources, chosen, assignment);
    let origin = chosen.origin(assignment);
    let read = |name: &str| Some(decode(all.get(&format!("{}{name}", chosen.folder))?));
    if published::is_published(assignment, origin, &chosen.text, read) {
        notes.insert(0, language.choose(published::NOTE).to_owned());
    }
    Ok(Choice { original: original.to_owned(), path, origin, is_beside_main, notes })
}

/// Returns the new path of the program.
fn arrange(
    files: &mut Files,
    sources: &[Source<'_>],
    chosen: &Source<'_>,
    assignment: Assignment,
) -> String {
    for source in sources.iter().filter(|it| it.toolchain.is_some()) {
        if decode_utf16(&files[source.path]).is_some() {
            files.insert(source.path.to_owned(), source.text.clone().into());
        }
    }
    // Under its own name, a `queue.py` would hide the module of that name, and a `node.py` the library.
    let path = format!("{}main.{}", chosen.folder, chosen.ending);
    // A `main.go` without the function `main` is a part of the program.
    let is_taken =
        sources.iter().any(|it| it.path == path && it.is_go() && !go::is_program(&it.text));
    let path = if is_taken { chosen.path.to_owned() } else { path };
    let in_reach = sources.iter().filter(|it| !it.is_go() || it.folder == chosen.folder);
    files.retain(|name, _| !name.eq_ignore_ascii_case(&path) || name == chosen.path);
    let program = files.remove(chosen.path).unwrap_or_default();
    files.insert(path.clone(), program);
    if let (Assignment::Project(_), Some(toolchain)) = (assignment, chosen.toolchain) {
        // In a project, a library is the student's work, so ours must not take its place.
        let library = toolchain.language.companions()[0].0;
        let given = given_files(assignment, toolchain.language).into_iter();
        for (name, text) in given.filter(|(name, _)| name != library) {
            files.entry(format!("{}{name}", chosen.folder)).or_insert_with(|| text.into());
        }
    } else if let Some(toolchain) =
        chosen.toolchain.filter(|it| it.needs_library(in_reach.map(|source| &source.text)))
    {
        for (name, text) in toolchain.language.companions() {
            let companion = files.entry(format!("{}{name}", chosen.folder));
            companion.or_insert_with(|| Bytes::from_static(text.as_bytes()));
        }
    }
    path
}

/// Why there is not exactly one program, if these are the candidates.
fn explain(names: &str, files: &Files, language: Language) -> String {
    if !names.is_empty() {
        return translate!(
            language,
            "Several files could be the program: {names}. Grade the right one by its path.",
            "Plusieurs fichiers pourraient être le programme : {names}. Corrigez le bon par son chemin."
        );
    }
    let is_archive =
        |name: &&String| ["7z", "rar", "gz", "tgz", "tar"].contains(&&*extension(name));
    let names = list(files.keys().map(String::as_str));
    match files.keys().find(is_archive) {
        Some(archive) => translate!(
            language,
            "Only zip files are unpacked. Unpack {archive} yourself.",
            "Seuls les fichiers zip sont décompressés. Décompressez {archive} vous-même."
        ),
        None if files.is_empty() => translate!(
            language,
            "It has no main.py, main.ts or other program.",
            "Il ne contient ni main.py, ni main.ts, ni un autre programme."
        ),
        None => translate!(
            language,
            "It has no main.py, main.ts or other program, only {names}.",
            "Il ne contient ni main.py, ni main.ts, ni un autre programme, seulement {names}."
        ),
    }
}

/// The first names, with commas.
pub(crate) fn list<'a>(mut names: impl Iterator<Item = &'a str>) -> String {
    let mut shown: Vec<&str> = names.by_ref().take(NAMES_MAX).collect();
    shown.extend(names.next().map(|_| "…"));
    shown.join(", ")
}

#[cfg(test)]
mod tests {
    use labs::{CodeLanguage, Lab};

    use super::{Assignment, Files, Language, Version, choose};

    const PROGRAM: &str = "from node import Node\nNode().run()\n";
    const OTHER: &str = "from node import Node\nnode = Node()\nnode.run()\n";

    fn ours(code_language: CodeLanguage, version: Version) -> String {
        let lab = Lab::named("pay-once").unwrap();
        lab.program(code_language, version, Language::French).unwrap().replace('\n', "\r\n")
    }

    /// The chosen file with its notes, or the error; and all files afterwards.
    fn outcome(files: &[(&str, &str)]) -> (String, String) {
        let file = |(name, text): &(&str, &str)| ((*name).to_owned(), (*text).to_owned().into());
        let mut files: Files = files.iter().map(file).collect();
        let choice =
            choose(&mut files, Assignment::Lab(Lab::named("pay-once").unwrap()), Language::English);
        let text =
            choice.map(|it| if it.notes.is_empty() { it.original } else { it.notes.join(" ") });
        (text.unwrap_or_else(|error| error), Vec::from_iter(files.into_keys()).join(" "))
    }

    fn chosen(files: &[(&str, &str)]) -> String {
        outcome(files).0
    }

    #[test]
    fn the_program_is_found_under_any_name_and_gets_the_library() {
        let module = ("a/store.py", "from node import Node");
        let program = format!("import store\n{PROGRAM}");
        for (files, name, arranged) in [
            (
                &[("a/queue.py", &*program), module][..],
                "a/queue.py",
                "a/main.py a/node.py a/store.py",
            ),
            (&[("Main.PY.txt", PROGRAM)], "Main.PY.txt", "main.py node.py"),
            (&[("node.py", PROGRAM)], "node.py", "main.py node.py"),
            (
                &[("main.wasm", "\0asm import node"), ("main.go", "")],
                "main.wasm",
                "main.go main.wasm",
            ),
        ] {
            assert_eq!(outcome(files), (name.to_owned(), arranged.to_owned()));
        }
    }

    #[test]
    fn the_one_changed_program_is_graded_and_the_others_are_named() {
        let starter = ours(CodeLanguage::Python, Version::Starter);
        let [python, typescript] = CodeLanguage::IN_BOOK.map(|it| ours(it, Version::Solution));
        let own = |path| (path, PROGRAM);
        for (graded, other, reason) in [
            (
                ("pay-once-typescript/main.ts", &*typescript),
                ("pay-once/main.py", &*starter),
                "the unchanged starter",
            ),
            (("x/main (1).py", &python), ("x/main.py", &starter), "the unchanged starter"),
            (own("work/mine.py"), ("pay-once/main.py", &starter), "the unchanged starter"),
            (
                ("unfinished.py", "from node import Node"),
                ("main.py", &starter),
                "the unchanged starter",
            ),
            (own("pay-once/main.py"), ("our-solution/main.py", &python), "our solution"),
            (("pay-once/main.py", &starter), own("echo/main.py"), "for another lab"),
            (own("pay-once.py"), ("echo.py", OTHER), "for another lab"),
            (own("a.py"), own("a (1).py"), "a copy"),
            (("main.ts", ""), ("dist/main.js", "//"), "a copy"),
            (own("main.py"), ("main.wasm", "\0asm"), "a copy"),
            (own("main.py"), ("tests/drive.py", "input()"), "`main` comes first"),
        ] {
            let expected =
                format!("{} was checked. Passed over: {} ({reason}).", graded.0, other.0);
            assert_eq!(chosen(&[graded, other]), expected);
        }
        let labs = [
            own("1/main.py"),
            ("1/lab.toml", "lab = '1'"),
            ("2/main.py", OTHER),
            ("2/lab.toml", "lab = '2'"),
        ];
        assert!(chosen(&labs).starts_with("2/main.py was"));
        assert!(chosen(&labs[..2]).ends_with("1/main.py is for another lab."));
    }

    #[test]
    fn a_person_chooses_among_several_programs() {
        let [starter, solution] =
            [Version::Starter, Version::Solution].map(|it| ours(CodeLanguage::Python, it));
        let with_store = format!("import store\n{PROGRAM}");
        for files in [
            &[("a.py", PROGRAM), ("b.py", OTHER)][..],
            &[("pay-once/main.py", &starter), ("our-solution/main.py", &solution)],
            &[("main.py", &starter), ("solution.py", &solution)],
            &[("work/old/main.py", PROGRAM), ("work/main.py", &solution)],
            &[("pay-once/main.py", PROGRAM), ("pay-once-typescript/main.ts", "")],
            &[("old/main.py", PROGRAM), ("final.py", OTHER)],
            &[
                ("a/main.py", &with_store),
                ("b/main.py", &with_store),
                ("a/store.py", "1"),
                ("b/store.py", "2"),
            ],
        ] {
            let error = chosen(files);
            assert!(
                error.starts_with("Several") && files[..2].iter().all(|it| error.contains(it.0)),
                "{error}"
            );
        }
    }

    #[test]
    fn a_submission_without_a_program_is_explained() {
        assert!(chosen(&[("report.pdf", "")]).ends_with("only report.pdf."));
        assert!(chosen(&[("lab.tar.gz", "")]).contains("Unpack lab.tar.gz"));
    }
}
