//! A learner's folder: which lab it is for, and its program. Also a teacher's folder of submissions.
//!
//! ```text
//!   pay-once/lab.toml    lab = "pay-once"
//!            main.py     the program; or main.ts or main.js
//!            node.py     the library
//! ```

use std::{
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};

use command::exit::{CommandError, CommandResult};
use labs::{CodeLanguage, Lab, Version};
use runner::Program;
use tester::{language::Language, translate};

use super::find_lab;

const MANIFEST: &str = "lab.toml";
const MAIN_FILES: [&str; 3] = ["main.py", "main.ts", "main.js"];
const PYTHON_MIN: (u32, u32) = (3, 9);

/// The names and texts of the files of a lab. The first one is the program.
pub(super) fn files(
    lab: &Lab,
    code_language: CodeLanguage,
    version: Version,
    language: Language,
) -> Vec<(String, String)> {
    let main = (
        format!("main.{}", code_language.extension()),
        lab.program(code_language, version, language),
    );
    let companions = code_language
        .companions()
        .iter()
        .map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
    let manifest = (MANIFEST.to_owned(), format!("lab = \"{}\"\n", lab.name));
    [main].into_iter().chain(companions).chain([manifest]).collect()
}

/// The lab that the user has named, or else that of the folder.
pub(super) fn choose_lab(
    name: Option<&str>,
    folder: &Path,
    language: Language,
) -> CommandResult<&'static Lab> {
    if let Some(name) = name {
        return find_lab(name, language);
    }
    let path = folder.join(MANIFEST);
    let file = path.display();
    let text = fs::read(&path).map_err(|_| {
        CommandError::usage(translate!(
            language,
            "There is no {file}. Go into the folder that `archipel lab new` has written, or name the lab with --lab.",
            "Il n'y a pas de {file}. Allez dans le dossier créé par `archipel lab new`, ou nommez le TP avec --lab."
        ))
    })?;
    let table: Option<toml::Table> =
        String::from_utf8_lossy(&text).trim_start_matches('\u{feff}').parse().ok();
    let name = table.as_ref().and_then(|table| table.get("lab")?.as_str()).ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "{file} must be UTF-8, with a line such as lab = \"echo\".",
            "{file} doit être en UTF-8, avec une ligne comme lab = \"echo\"."
        ))
    })?;
    find_lab(name, language)
}

/// The programs in a folder.
fn main_files(folder: &Path) -> Vec<PathBuf> {
    MAIN_FILES.iter().map(|name| folder.join(name)).filter(|path| path.is_file()).collect()
}

/// The file itself, or the program in a folder.
pub(super) fn main_file(path: &Path, language: Language) -> Result<PathBuf, String> {
    let shown = path.display();
    if !path.is_dir() {
        let missing = || translate!(language, "{shown} does not exist.", "{shown} n'existe pas.");
        return path.exists().then(|| path.to_owned()).ok_or_else(missing);
    }
    match main_files(path).as_slice() {
        [file] => Ok(file.clone()),
        [] => Err(translate!(
            language,
            "The folder {shown} has no main.py, main.ts or main.js.",
            "Le dossier {shown} ne contient ni main.py, ni main.ts, ni main.js."
        )),
        _ => Err(translate!(
            language,
            "The folder {shown} has programs in several languages. Name the file.",
            "Le dossier {shown} contient des programmes dans plusieurs langages. Nommez le fichier."
        )),
    }
}

/// True if the folder is no learner's, and so contains those of others.
pub(super) fn has_submissions(path: &Path) -> bool {
    path.is_dir() && main_files(path).is_empty() && !path.join(MANIFEST).exists()
}

/// The folders and programs in a folder, sorted. Hidden ones and the library are left out.
pub(super) fn submissions(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths =
        fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_left_out = name.starts_with('.')
            || matches!(&*name, "node.py" | "node.ts" | "__pycache__" | "__MACOSX");
        !is_left_out && (path.is_dir() || code_language(path).is_some())
    });
    paths.sort();
    Ok(paths)
}

/// The language of the library that a file can use.
pub(super) fn code_language(file: &Path) -> Option<CodeLanguage> {
    match file.extension()?.to_str()? {
        "py" => Some(CodeLanguage::Python),
        "ts" | "js" => Some(CodeLanguage::TypeScript),
        _ => None,
    }
}

/// The program in a file or a folder. A file that has no library beside it is copied to a folder with ours.
pub(super) fn load(path: &Path, language: Language) -> Result<Program, String> {
    let file = main_file(path, language)?;
    let Some(code_language) = code_language(&file) else {
        return Program::new(vec![OsString::from(file)])
            .map(|program| explained(program, language));
    };
    let companions = code_language.companions();
    let text = fs::read(&file).map_err(|error| format!("{}: {error}.", file.display()))?;
    let imports = ["from node import", "import node", "./node.ts"];
    let uses_library = imports.iter().any(|import| String::from_utf8_lossy(&text).contains(import));
    let program = if uses_library && !file.with_file_name(companions[0].0).exists() {
        let name = format!("main.{}", file.extension().unwrap_or_default().to_string_lossy());
        let companions = companions.iter().map(|(name, text)| (*name, text.as_bytes()));
        Program::from_files(
            &[(&*name, &text[..])].into_iter().chain(companions).collect::<Vec<_>>(),
        )
    } else {
        Program::new(vec![file.into()])
    };
    require_interpreter(program, code_language, language)
}

/// Our solution of a lab.
pub(super) fn load_solution(
    lab: &Lab,
    code_language: CodeLanguage,
    language: Language,
) -> Result<Program, String> {
    let files = files(lab, code_language, Version::Solution, language);
    let files: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    require_interpreter(Program::from_files(&files), code_language, language)
}

const fn explained(mut program: Program, language: Language) -> Program {
    program.explains_in = language;
    program
}

/// Replaces the error about a missing or old interpreter by a sentence that says what to install.
fn require_interpreter(
    program: Result<Program, String>,
    code_language: CodeLanguage,
    language: Language,
) -> Result<Program, String> {
    let is_python = code_language == CodeLanguage::Python;
    let is_unusable = match &program {
        Ok(program) => {
            is_python && program.interpreter_version().is_none_or(|version| version < PYTHON_MIN)
        }
        Err(error) => {
            error.contains("which is not installed") || error.contains("cannot run TypeScript")
        }
    };
    if !is_unusable {
        return program.map(|program| explained(program, language));
    }
    let (name, command, site) = if is_python {
        ("Python 3.9", "python3", "https://www.python.org")
    } else {
        ("Node.js 22.6", "node", "https://nodejs.org")
    };
    Err(translate!(
        language,
        "The command `{command}` is missing or too old. Install {name} or later, from {site} or with your package \
         manager, and check with `{command} --version`.",
        "La commande `{command}` est absente ou trop ancienne. Installez {name} ou une version plus récente, depuis \
         {site} ou avec votre gestionnaire de paquets, puis vérifiez avec `{command} --version`."
    ))
}
