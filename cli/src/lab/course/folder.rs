//! A learner's folder: which lab it is for, and its program.
//!
//! ```text
//!   pay-once/lab.toml    lab = "pay-once"; or the path of a teacher's lab, from this folder
//!            main.py     the program; or main.ts or main.js
//!            node.py     the library
//!            README.md   the task; `extras` also adds the settings of an editor
//! ```

use std::{
    ffi::OsString,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use command::{
    exit::{CommandError, CommandResult},
    table::escape_line,
};
use labs::{CodeLanguage, Lab, Version};
use runner::Program;
use tester::{language::Language, translate};

use super::{
    extras,
    lab_folder::{self, find_lab},
    modules,
};
use crate::lab::lab_file;

pub(super) const LAB_FILE: &str = lab_file::NAME;
const MAIN_FILES: [&str; 3] = ["main.py", "main.ts", "main.js"];
const PYTHON_MIN: (u32, u32) = (3, 9);

/// The names and texts of the starter or the solution, and of the files beside it.
pub(super) fn files(
    lab: &Lab,
    code_language: CodeLanguage,
    version: Version,
    language: Language,
) -> Result<Vec<(String, String)>, String> {
    let program = lab.program(code_language, version, language).ok_or_else(|| {
        let (name, extension) = (code_language.name(), code_language.extension());
        translate!(
            language,
            "This lab is not offered in {name}: its folder has no solution.{extension}.",
            "Ce TP n'est pas proposé en {name} : son dossier ne contient pas de solution.{extension}."
        )
    })?;
    Ok(with_companions(program, code_language))
}

fn with_companions(program: String, code_language: CodeLanguage) -> Vec<(String, String)> {
    let companions = code_language.companions().iter();
    let companions = companions.map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
    [(format!("main.{}", code_language.extension()), program)]
        .into_iter()
        .chain(companions)
        .collect()
}

/// Writes the files and `lab.toml`, unless one of them exists, and the extras that do not exist. Returns the path of
/// the first file, which may exist if its text is `replaceable`.
pub(super) fn write(
    path: &Path,
    lab: &Lab,
    files: &[(String, String)],
    replaceable: &[String],
    language: Language,
) -> CommandResult<PathBuf> {
    if lab_folder::defines(path, lab) {
        let path = path.display();
        return Err(CommandError::usage(translate!(
            language,
            "Nothing was written, because {path} defines the lab. Name another folder.",
            "Rien n'a été écrit, car {path} définit le TP. Nommez un autre dossier."
        )));
    }
    let main = path.join(&files[0].0);
    let is_untouched = fs::read_to_string(&main).is_ok_and(|text| replaceable.contains(&text));
    let is_in_the_way = |(name, text): (&str, Option<&String>)| {
        let is_same = || {
            text.is_none_or(|text| {
                fs::read(path.join(name)).is_ok_and(|old| old == text.as_bytes())
            })
        };
        path.join(name).symlink_metadata().is_ok()
            && !(is_untouched && (name == files[0].0 || is_same()))
    };
    let mut names =
        files.iter().map(|(name, text)| (name.as_str(), Some(text))).chain([(LAB_FILE, None)]);
    if let Some(existing) = names.find(|file| is_in_the_way(*file)).map(|(name, _)| path.join(name))
    {
        let existing = existing.display();
        return Err(CommandError::usage(translate!(
            language,
            "Nothing was written, because {existing} exists. Name another folder.",
            "Rien n'a été écrit, car {existing} existe. Nommez un autre dossier."
        )));
    }
    let write_all = || -> io::Result<()> {
        fs::create_dir_all(path)?;
        let name = toml::Value::from(lab_folder::name_from(path, lab)?);
        let naming = (LAB_FILE.to_owned(), format!("lab = {name}\n"));
        let extras =
            code_language(&main).map(|code| extras::files(lab, code, language)).unwrap_or_default();
        if is_untouched {
            fs::remove_file(&main)?;
        }
        for (name, text) in files.iter().chain([&naming]).chain(&extras) {
            let file = path.join(name);
            fs::create_dir_all(file.parent().unwrap_or(path))?;
            if file.symlink_metadata().is_err() {
                File::create_new(file)?.write_all(text.as_bytes())?;
            }
        }
        Ok(())
    };
    write_all().map_err(|error| {
        let path = path.display();
        let message = translate!(
            language,
            "The folder {path} cannot be written: {error}.",
            "Impossible d'écrire dans le dossier {path} : {error}."
        );
        CommandError::from_io_error(&error, message)
    })?;
    Ok(main)
}

/// The folder of a lab or of a program.
pub(super) fn folder_of(path: &Path) -> &Path {
    match path.parent().filter(|_| !path.is_dir()) {
        Some(parent) if parent.as_os_str().is_empty() => Path::new("."),
        Some(parent) => parent,
        None => path,
    }
}

/// The lab that the user has named, or else that of a folder or of the program in it.
pub(super) fn choose_lab(
    name: Option<&str>,
    given: &Path,
    language: Language,
) -> CommandResult<&'static Lab> {
    if let Some(name) = name {
        return find_lab(name, Path::new("."), language);
    }
    let folder = folder_of(given);
    if is_of_a_teacher(folder) {
        return lab_folder::read_lab(&lab_folder::read_folder(folder, language)?);
    }
    let path = folder.join(LAB_FILE);
    let file = path.display();
    let text = fs::read(&path).map_err(|_| {
        if !given.exists() {
            return CommandError::usage(does_not_exist(given, language));
        }
        CommandError::usage(translate!(
            language,
            "There is no {file}. Go into the folder that `archipel lab new` has written, or name the lab with --lab. \
             A teacher's lab needs a manifest.toml.",
            "Il n'y a pas de {file}. Allez dans le dossier créé par `archipel lab new`, ou nommez le TP avec --lab. \
             Le TP d'un enseignant doit avoir un manifest.toml."
        ))
    })?;
    let name = &lab_file::parse(text).ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "{file} must be UTF-8, with a line such as lab = \"echo\".",
            "{file} doit être en UTF-8, avec une ligne comme lab = \"echo\"."
        ))
    })?;
    if name.contains('/') && !folder.join(name).exists() {
        return Err(CommandError::usage(escape_line(&translate!(
            language,
            "{file} names the folder {name}, which does not exist. Correct that line, or name the lab with --lab.",
            "{file} désigne le dossier {name}, qui n'existe pas. Corrigez cette ligne, ou nommez le TP avec --lab. \
             Le TP d'un enseignant doit avoir un manifest.toml."
        ))));
    }
    find_lab(name, folder, language)
}

/// True if the path defines a lab, or is meant to, and is not a learner's folder.
pub(super) fn is_of_a_teacher(path: &Path) -> bool {
    let has_page = ["en.md", "fr.md"].iter().any(|page| path.join(page).exists());
    let lacks_manifest = has_page && main_files(path).is_empty();
    (lab_folder::is_lab(path) || lacks_manifest) && !path.join(LAB_FILE).exists()
}

/// The programs in a folder.
fn main_files(folder: &Path) -> Vec<PathBuf> {
    let existing = |names: &[&str]| -> Vec<PathBuf> {
        names.iter().map(|name| folder.join(name)).filter(|path| path.is_file()).collect()
    };
    Some(existing(&MAIN_FILES))
        .filter(|files| !files.is_empty())
        .unwrap_or_else(|| existing(&["main.wasm"]))
}

fn does_not_exist(path: &Path, language: Language) -> String {
    let path = path.display();
    translate!(language, "{path} does not exist.", "{path} n'existe pas.")
}

/// The file itself, or the program in a folder.
pub(super) fn main_file(path: &Path, language: Language) -> Result<PathBuf, String> {
    let shown = path.display();
    if !path.is_dir() {
        return path
            .exists()
            .then(|| path.to_owned())
            .ok_or_else(|| does_not_exist(path, language));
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
    path.is_dir() && main_files(path).is_empty() && !path.join(LAB_FILE).exists()
}

/// The language of the library that a file can use.
pub(super) fn code_language(file: &Path) -> Option<CodeLanguage> {
    match file.extension()?.to_str()? {
        "py" => Some(CodeLanguage::Python),
        "ts" | "js" => Some(CodeLanguage::TypeScript),
        _ => None,
    }
}

/// The program in a file or a folder. A file that has no library beside it is copied to a folder with ours, together
/// with its modules.
pub(super) fn load(path: &Path, language: Language) -> Result<Program, String> {
    let file = main_file(path, language)?;
    let Some(code_language) = code_language(&file) else {
        return Program::new(vec![OsString::from(file)])
            .map(|program| explained(program, language));
    };
    let companions = code_language.companions();
    let text = fs::read(&file).map_err(|error| format!("{}: {error}.", file.display()))?;
    let lacks_library = !file.with_file_name(companions[0].0).exists();
    let files = if lacks_library { modules::with_imported(&file, text) } else { Vec::new() };
    let program =
        if files.iter().any(|(_, text)| modules::imports_library(&String::from_utf8_lossy(text))) {
            let own = files.iter().map(|(name, text)| (name.as_str(), &text[..]));
            let companions = companions.iter().map(|(name, text)| (*name, text.as_bytes()));
            let is_missing = |(name, _): &(&str, &[u8])| files.iter().all(|(own, _)| own != name);
            Program::from_files(&own.chain(companions.filter(is_missing)).collect::<Vec<_>>())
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
    load_files(&files(lab, code_language, Version::Solution, language)?, code_language, language)
}

/// The nodes for which a lab supplies our solution of another, with that program.
pub(super) fn load_supplied(
    lab: &Lab,
    code_language: CodeLanguage,
    language: Language,
) -> Result<Vec<(usize, Program)>, String> {
    let load = |(node, name): &(usize, String)| {
        let supplied = Lab::named(name).expect("a manifest names only labs of the course");
        Ok((*node, load_solution(supplied, code_language, language)?))
    };
    lab.supplied.iter().map(load).collect()
}

/// The program with this text, and our library.
pub(super) fn load_text(
    text: &str,
    code_language: CodeLanguage,
    language: Language,
) -> Result<Program, String> {
    load_files(&with_companions(text.to_owned(), code_language), code_language, language)
}

fn load_files(
    files: &[(String, String)],
    code_language: CodeLanguage,
    language: Language,
) -> Result<Program, String> {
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
        Err(error) if error.contains(" does not start: ") => {
            return Err(format!("{error} {}", runner::installation_advice(is_python, language)));
        }
        Err(error) => {
            error.contains("which is not installed") || error.contains("cannot run TypeScript")
        }
    };
    if !is_unusable {
        return program.map(|program| explained(program, language));
    }
    Err(runner::installation_advice(is_python, language))
}
