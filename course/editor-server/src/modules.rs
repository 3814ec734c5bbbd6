//! The learner's other files, on their way to the page and back: a JSON object with a text for each path.

use std::path::Path;

use folder::{LearnerFolder, NamedFile, text::decode};
use labs::PageLab;
use runner::Toolchain;
use serde_json::{Map, Value};
use tester::{language::Language, translate};

/// The paths and texts of a program's modules together. `course/book/editor/folder.js` has the same limit.
const BYTES_MAX: usize = 512 << 10;

/// The modules in a folder. The library is among them only if it differs from ours.
pub(crate) fn read(folder: &LearnerFolder, named: PageLab) -> Result<Value, String> {
    let mut files = if folder.is_unused() { Vec::new() } else { folder.modules(named.language)? };
    let is_ours = |(name, content): &NamedFile| {
        let mut library = named.code_language.companions().iter();
        library.any(|(known, ours)| known == name && decode(content) == *ours)
    };
    files.retain(|file| !is_ours(file) && !passes_a_link(folder, &file.0));
    check_size(&files, folder, named.language)?;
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
    let is_plain = |part: &str| {
        let is_allowed = |it: char| it.is_alphanumeric() || "_-. ()".contains(it);
        !part.is_empty() && !part.starts_with('.') && part.chars().all(is_allowed)
    };
    let is_module = |name: &str| {
        let is_code =
            Toolchain::of_file(Path::new(name)).is_some_and(|it| it.language == code_language);
        let is_main = name.to_lowercase().rsplit_once('.').is_some_and(|(stem, _)| stem == "main");
        (is_code && !is_main) || Path::new(name).extension() == Some("json".as_ref())
    };
    let mut files = Vec::new();
    for (name, text) in modules.as_object().into_iter().flatten() {
        if !name.split('/').all(is_plain) || !is_module(name) || passes_a_link(folder, name) {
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
        "The other files in {shown} are too large for the page: together, they may have 512 KiB. Copy that folder \
         itself.",
        "Les autres fichiers de {shown} sont trop gros pour la page : ensemble, ils font au plus 512 Kio. Copiez \
         plutôt ce dossier."
    ))
}
