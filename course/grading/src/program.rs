//! Finds the program among the files of a submission, and arranges them so that it can run.

use std::collections::BTreeSet;

use bytes::Bytes;
use folder::{
    LAB_FILE, main_extensions,
    text::{decode, decode_utf16},
};
use labs::{Lab, Version};
use runner::Toolchain;
use tester::{language::Language, translate};

use crate::files::{Files, extension};

/// The number of files that a message names.
const NAMES_MAX: usize = 6;

/// The program of a submission.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    /// Its path in the submission.
    pub(crate) original: String,
    /// Its path after [`choose`] has arranged the files.
    pub(crate) path: String,
    /// Other files that could have been meant.
    pub(crate) others: Vec<String>,
}

/// A file of Python, TypeScript, JavaScript or WebAssembly.
struct Source<'a> {
    path: &'a str,
    /// With a slash at the end, unless it is empty.
    folder: &'a str,
    stem: &'a str,
    ending: String,
    text: String,
}

impl<'a> Source<'a> {
    fn new(path: &'a str, bytes: &[u8]) -> Option<Self> {
        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
        // Notepad and some browsers add this ending.
        let name = name.strip_suffix(".txt").unwrap_or(name);
        let (stem, ending) = (name.rsplit_once('.')?.0, extension(name));
        let is_source = main_extensions().any(|known| known == ending) && !name.ends_with(".d.ts");
        is_source.then(|| Self { path, folder, stem, ending, text: decode(bytes) })
    }

    fn toolchain(&self) -> Option<&'static Toolchain> {
        Toolchain::all().find(|toolchain| toolchain.main_extensions.contains(&self.ending.as_str()))
    }

    fn is_library(&self) -> bool {
        self.stem.starts_with("node") && self.text.contains("class Disk")
    }

    /// True if it begins to read messages.
    fn has_main_loop(&self) -> bool {
        [".run()", "stdin", "input()"].iter().any(|call| self.text.contains(call))
    }

    fn is_starter(&self, lab: &Lab) -> bool {
        let starter =
            |language| lab.program(self.toolchain()?.language, Version::Starter, language);
        Language::ALL.into_iter().filter_map(starter).any(|text| text.lines().eq(self.text.lines()))
    }

    /// The name of the lab in the `lab.toml` beside it.
    fn lab(&self, files: &Files) -> Option<String> {
        let bytes = files.get(&format!("{}{}", self.folder, LAB_FILE))?;
        Some(folder::parse_lab_file(bytes)?.rsplit(['/', '\\']).next()?.to_owned())
    }
}

pub(crate) fn is_main_name(name: &str) -> bool {
    name.to_lowercase()
        .strip_prefix("main.")
        .is_some_and(|ending| main_extensions().any(|known| known == ending))
}

/// Chooses the program, renames it to `main`, and adds the library if that is missing.
pub(crate) fn choose(files: &mut Files, lab: &Lab, language: Language) -> Result<Choice, String> {
    let all = files.clone();
    let sources: Vec<Source<'_>> =
        all.iter().filter_map(|(path, bytes)| Source::new(path, bytes)).collect();
    let mut candidates: Vec<&Source<'_>> = sources.iter().filter(|it| !it.is_library()).collect();
    let is_main = |source: &Source<'_>| source.stem.eq_ignore_ascii_case("main");
    // A repository may have the folders of all labs so far.
    prefer(&mut candidates, |it| it.lab(&all).is_some_and(|name| name == lab.name));
    prefer(&mut candidates, |it| it.folder.split('/').any(|part| part == lab.name));
    prefer(&mut candidates, |it| is_main(it) || it.has_main_loop());
    prefer(&mut candidates, |it| !it.is_starter(lab));
    // As in a learner's own folder, WebAssembly counts only if there is no `main` in another language.
    if candidates.iter().any(|it| is_main(it) && it.ending != "wasm") {
        candidates.retain(|it| it.ending != "wasm");
    }
    candidates.sort_by_key(|it| (!is_main(it), it.path.len()));
    let mut texts = BTreeSet::new();
    candidates.retain(|it| texts.insert(&it.text));
    let typescript: Vec<_> = candidates.iter().copied().filter(|it| it.ending == "ts").collect();
    let is_compiled =
        |it: &Source<'_>| it.ending == "js" && typescript.iter().any(|ts| ts.stem == it.stem);
    prefer(&mut candidates, |it| !is_compiled(it));
    let mut others: Vec<String> = candidates.iter().map(|it| it.path.to_owned()).collect();
    prefer(&mut candidates, is_main);
    prefer(&mut candidates, |it| it.folder.is_empty() && is_main(it));
    let [chosen] = candidates[..] else { return Err(explain(&candidates, &all, language)) };
    others.retain(|path| path != chosen.path);

    for source in sources
        .iter()
        .filter(|it| it.toolchain().is_some() && decode_utf16(&all[it.path]).is_some())
    {
        files.insert(source.path.to_owned(), source.text.clone().into());
    }
    // Under its own name, a `queue.py` would hide the module of that name, and a `node.py` the library.
    let path = format!("{}main.{}", chosen.folder, chosen.ending);
    files.retain(|name, _| !name.eq_ignore_ascii_case(&path) || name == chosen.path);
    let program = files.remove(chosen.path).unwrap_or_default();
    files.insert(path.clone(), program);
    let uses_library = |own: &&Toolchain| sources.iter().any(|it| own.imports_library(&it.text));
    if let Some(toolchain) = chosen.toolchain().filter(uses_library) {
        for (name, text) in toolchain.language.companions() {
            let companion = files.entry(format!("{}{name}", chosen.folder));
            companion.or_insert_with(|| Bytes::from_static(text.as_bytes()));
        }
    }
    Ok(Choice { original: chosen.path.to_owned(), path, others })
}

/// Keeps only the candidates with a property, unless none has it.
fn prefer(candidates: &mut Vec<&Source<'_>>, has_property: impl Fn(&Source<'_>) -> bool) {
    let preferred: Vec<_> = candidates.iter().copied().filter(|it| has_property(it)).collect();
    if !preferred.is_empty() {
        *candidates = preferred;
    }
}

/// Why there is not exactly one program.
fn explain(candidates: &[&Source<'_>], files: &Files, language: Language) -> String {
    if !candidates.is_empty() {
        let names = list(candidates.iter().map(|it| it.path));
        return translate!(
            language,
            "Several files could be the program: {names}. Check the right one by its path.",
            "Plusieurs fichiers pourraient être le programme : {names}. Vérifiez le bon par son chemin."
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
    use labs::CodeLanguage;

    use super::{Files, Lab, Language, Version, choose};

    const PROGRAM: &str = "from node import Node\nNode().run()\n";
    const OTHER: &str = "from node import Node\nnode = Node()\nnode.run()\n";

    /// The chosen file and all files afterwards, or the error.
    fn chosen(files: &[(&str, &str)]) -> String {
        let file = |(name, text): &(&str, &str)| ((*name).to_owned(), (*text).to_owned().into());
        let mut files: Files = files.iter().map(file).collect();
        choose(&mut files, Lab::named("echo").unwrap(), Language::English).map_or_else(
            |error| error,
            |choice| {
                format!("{}: {}", choice.original, Vec::from_iter(files.into_keys()).join(" "))
            },
        )
    }

    #[test]
    fn the_program_is_found_under_any_name_and_gets_the_library() {
        let module = ("a/store.py", "values = {}");
        assert_eq!(
            chosen(&[("a/queue.py", PROGRAM), module]),
            "a/queue.py: a/main.py a/node.py a/store.py"
        );
        assert_eq!(chosen(&[("Main.PY.txt", PROGRAM)]), "Main.PY.txt: main.py node.py");
        assert_eq!(chosen(&[("node.py", PROGRAM)]), "node.py: main.py node.py");
    }

    #[test]
    fn a_module_of_webassembly_is_a_program() {
        let module = ("main.wasm", "\0asm import node");
        assert_eq!(chosen(&[module, ("main.go", "")]), "main.wasm: main.go main.wasm");
        assert!(chosen(&[module, ("main.py", PROGRAM)]).starts_with("main.py:"));
    }

    #[test]
    fn starters_copies_and_other_labs_are_no_candidates() {
        let lab = Lab::named("echo").unwrap();
        let starter =
            lab.program(CodeLanguage::Python, Version::Starter, Language::French).unwrap();
        let starter = starter.replace('\n', "\r\n");
        assert!(chosen(&[("main.py", &starter), ("mine.py", PROGRAM)]).starts_with("mine.py:"));
        assert!(chosen(&[("a (1).py", PROGRAM), ("a.py", PROGRAM)]).starts_with("a.py:"));
        let labs = [("1/main.py", PROGRAM), ("2/main.py", OTHER), ("2/lab.toml", "lab = 'echo'")];
        assert!(chosen(&labs).starts_with("2/main.py:"));
    }

    #[test]
    fn two_programs_or_none_are_explained() {
        assert!(
            chosen(&[("a.py", PROGRAM), ("b.py", OTHER)]).contains("be the program: a.py, b.py.")
        );
        assert!(chosen(&[("report.pdf", "")]).ends_with("only report.pdf."));
        assert!(chosen(&[("lab.tar.gz", "")]).contains("Unpack lab.tar.gz"));
    }
}
