//! Transfers the learner's other files to and from the page, as a JSON object that maps each path to its text.

use std::{fs, path::Path};

use folder::{LearnerFolder, NamedFile, text::decode};
use labs::{CodeLanguage, PageLab};
use node_tester::{language::Language, translate};
use process_runner::Toolchain;
use serde_json::{Map, Value};

/// The maximum total size of the paths and texts of a program's modules. `course/book/editor/folder.js` uses the same
/// limit.
const BYTES_MAX: usize = 512 << 10;

/// The modules and the JSON files in a folder. The library is among them only if it differs from ours.
pub(crate) fn read(folder: &LearnerFolder, named: PageLab) -> Result<Value, String> {
    let PageLab { code_language, language, .. } = named;
    let mut files = Vec::new();
    if !folder.is_unused() {
        files.extend(folder.modules(language)?);
        let settings = Toolchain::of(code_language).editor_settings;
        let is_data = |name: &String| {
            name != "package-lock.json"
                && settings.iter().all(|(setting, _)| setting != name)
                && files.iter().all(|(module, _)| module != name)
        };
        let data: Vec<String> = folder.file_names(&is_json).into_iter().filter(is_data).collect();
        for name in data {
            let content =
                fs::read(folder.file(&name)).map_err(|error| format!("{name}: {error}."))?;
            files.push((name, content));
        }
    }
    let is_ours = |(name, content): &NamedFile| {
        code_language
            .companions()
            .iter()
            .any(|(known, ours)| known == name && decode(content) == *ours)
    };
    files.retain(|file| !is_ours(file) && is_module(folder, code_language, &file.0));
    check_size(&files, folder, language)?;
    Ok(files
        .into_iter()
        .map(|(name, content)| (name, decode(&content).into()))
        .collect::<Map<_, _>>()
        .into())
}

/// The modules that a request adds to a folder.
pub(crate) fn of_request(
    modules: &Value,
    folder: &LearnerFolder,
    PageLab { code_language, language, .. }: PageLab,
) -> Result<Vec<NamedFile>, String> {
    let mut files = Vec::new();
    for (name, text) in modules.as_object().into_iter().flatten() {
        if !is_module(folder, code_language, name) {
            return Err(translate!(
                language,
                "{name:?} cannot be a module in this lab's folder.",
                "{name:?} ne peut pas être un module dans le dossier de ce TP."
            ));
        }
        files.push((name.clone(), text.as_str().ok_or("a module must be a string")?.into()));
    }
    check_size(&files, folder, language)?;
    Ok(files)
}

fn is_json(path: &Path) -> bool {
    path.extension() == Some("json".as_ref())
}

/// True for a path that stays inside the folder on every system, and names neither a hidden file nor a `main`.
fn is_module(folder: &LearnerFolder, code_language: CodeLanguage, name: &str) -> bool {
    let is_plain = |part: &str| {
        !part.is_empty()
            && !part.starts_with('.')
            && !part.contains(|letter: char| letter.is_control() || "\\:".contains(letter))
    };
    let is_code = Toolchain::of_file(Path::new(name))
        .is_some_and(|toolchain| toolchain.language == code_language);
    let is_main = name.to_lowercase().rsplit_once('.').is_some_and(|(stem, _)| stem == "main");
    name.split('/').all(is_plain)
        && ((is_code && !is_main) || is_json(Path::new(name)))
        && !passes_a_link(folder, name)
}

fn passes_a_link(folder: &LearnerFolder, name: &str) -> bool {
    let mut paths = Path::new(name).ancestors().filter(|path| !path.as_os_str().is_empty());
    paths.any(|path| folder.file(path).is_symlink())
}

fn check_size(
    files: &[NamedFile],
    folder: &LearnerFolder,
    language: Language,
) -> Result<(), String> {
    if files.iter().map(|(name, content)| name.len() + content.len()).sum::<usize>() <= BYTES_MAX {
        return Ok(());
    }
    let shown = folder.path().display();
    Err(translate!(
        language,
        "The other files in {shown} are too large for the page: their total size exceeds 512 KiB. Copy the folder \
         instead.",
        "Les autres fichiers de {shown} sont trop gros pour la page : leur taille totale dépasse 512 Kio. Copiez \
         plutôt ce dossier."
    ))
}
