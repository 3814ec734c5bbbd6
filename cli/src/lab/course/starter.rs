//! `archipel lab new`, `hint` and `solution`.

use std::{
    fs::{self, File},
    io::{self, Write},
    num::NonZero,
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    table::escape_line,
};
use labs::{CodeLanguage, Lab, Version};
use tester::{language::Language, translate};

use super::{LanguageOption, find_lab, folder};
use crate::{course_progress::CourseProgress, lab::program_options::quote};

#[derive(Args, Debug)]
#[group(multiple = false)]
struct CodeLanguageOption {
    /// In Python 3.9 or later.
    #[arg(long)]
    python: bool,
    /// In TypeScript, for Node.js 22.6 or later.
    #[arg(long)]
    typescript: bool,
}

impl CodeLanguageOption {
    const fn get(&self) -> Option<CodeLanguage> {
        match (self.python, self.typescript) {
            (true, _) => Some(CodeLanguage::Python),
            (_, true) => Some(CodeLanguage::TypeScript),
            _ => None,
        }
    }
}

/// Begin a lab of the course: write its starter code into a new folder.
///
/// The starter runs, and contains our solution of the step before. It needs no package and no network. `archipel
/// exercise` lists the labs.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab new echo --python
  archipel lab new raft-vote --typescript --dir my-raft")]
pub(crate) struct NewOptions {
    /// The name or the number of the lab.
    #[arg(value_name = "LAB")]
    name: String,
    #[command(flatten)]
    code_language: CodeLanguageOption,
    /// The folder. By default, it is named like the lab.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,
    #[command(flatten)]
    language: LanguageOption,
}

/// Show the next hint for a lab.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab hint                in the folder of a lab
  archipel lab hint pay-once --number 1")]
pub(crate) struct HintOptions {
    /// The lab. By default, it is that of the current folder.
    #[arg(value_name = "LAB", id = "lab")]
    name: Option<String>,
    /// The same, as in `archipel lab check`.
    #[arg(long = "lab", value_name = "LAB", hide = true, conflicts_with = "lab")]
    named: Option<String>,
    /// Show this hint, instead of the next one.
    #[arg(long, value_name = "N")]
    number: Option<NonZero<usize>>,
    #[command(flatten)]
    language: LanguageOption,
}

/// Show our solution of a lab.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab solution            in the folder of a lab, in its language
  archipel lab solution pay-once --typescript
  archipel lab solution durable-queue --python --write our-queue")]
pub(crate) struct SolutionOptions {
    /// The lab. By default, it is that of the current folder.
    #[arg(value_name = "LAB", id = "lab")]
    name: Option<String>,
    /// The same, as in `archipel lab check`.
    #[arg(long = "lab", value_name = "LAB", hide = true, conflicts_with = "lab")]
    named: Option<String>,
    #[command(flatten)]
    code_language: CodeLanguageOption,
    /// Write it into a new folder, with the library, instead of printing it.
    #[arg(long, value_name = "FOLDER")]
    write: Option<PathBuf>,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn new(options: &NewOptions) -> CommandResult {
    let language = options.language.get();
    let lab = find_lab(&options.name, language)?;
    let code_language = options.code_language.get().ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "Choose --python or --typescript.",
            "Choisissez --python ou --typescript."
        ))
    })?;
    let path = options.dir.clone().unwrap_or_else(|| lab.name.into());
    let main = write_folder(
        &path,
        &folder::files(lab, code_language, Version::Starter, language),
        language,
    )?;
    let (path, main) =
        (escape_line(&quote(&path.to_string_lossy())), escape_line(&main.to_string_lossy()));
    let (heading, page) = (lab.heading(language), lab.page);
    let text = translate!(
        language,
        "{heading}\nThe starter is {main}.\n\nRead the task:    archipel learn {page}\n\
         Check your work:  cd {path}; archipel lab check",
        "{heading}\nLe programme de départ est {main}.\n\nLire l'énoncé :          archipel learn {page}\n\
         Vérifier votre travail : cd {path}; archipel lab check"
    );
    println!("{text}");
    if let Err(problem) = folder::load_solution(lab, code_language, language) {
        eprintln!("\n{}", escape_line(&problem));
    }
    Ok(Exit::Success)
}

/// Writes the files, unless one of them exists. Returns the path of the first.
fn write_folder(
    path: &Path,
    files: &[(String, String)],
    language: Language,
) -> CommandResult<PathBuf> {
    let mut paths = files.iter().map(|(name, _)| path.join(name));
    if let Some(existing) = paths.find(|path| path.symlink_metadata().is_ok()) {
        let existing = existing.display();
        return Err(CommandError::usage(translate!(
            language,
            "Nothing was written, because {existing} exists. Name another folder.",
            "Rien n'a été écrit, car {existing} existe. Nommez un autre dossier."
        )));
    }
    let write = |(name, text): &(String, String)| {
        File::create_new(path.join(name))?.write_all(text.as_bytes())
    };
    fs::create_dir_all(path).and_then(|()| files.iter().try_for_each(write)).map_err(
        |error: io::Error| {
            let path = path.display();
            let message = translate!(
                language,
                "The folder {path} cannot be written: {error}.",
                "Impossible d'écrire dans le dossier {path} : {error}."
            );
            CommandError::from_io_error(&error, message)
        },
    )?;
    Ok(path.join(&files[0].0))
}

fn lab_here(name: Option<&String>, language: Language) -> CommandResult<&'static Lab> {
    folder::choose_lab(name.map(String::as_str), Path::new("."), language)
}

pub(in crate::lab) fn hint(options: &HintOptions) -> CommandResult {
    let language = options.language.get();
    let lab = lab_here(options.name.as_ref().or(options.named.as_ref()), language)?;
    let (count, seen) = (lab.hints.len(), CourseProgress::load().hints_seen(lab.name));
    let number = options.number.map_or_else(|| (seen + 1).min(count), NonZero::get);
    let hint = lab.hints.get(number.wrapping_sub(1)).ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "This lab has {count} hints.",
            "Ce TP a {count} indices."
        ))
    })?;
    let hint = language.choose(*hint);
    println!(
        "{}",
        translate!(
            language,
            "Hint {number} of {count}: {hint}",
            "Indice {number} sur {count} : {hint}"
        )
    );
    if number == count {
        let last = [
            "That was the last hint. `archipel lab solution` shows our solution.",
            "C'était le dernier indice. `archipel lab solution` montre notre solution.",
        ];
        println!("\n{}", language.choose(last));
    }
    if number == seen + 1 {
        CourseProgress::update(|progress| progress.set_hints_seen(lab.name, number));
    }
    Ok(Exit::Success)
}

pub(in crate::lab) fn solution(options: &SolutionOptions) -> CommandResult {
    let language = options.language.get();
    let lab = lab_here(options.name.as_ref().or(options.named.as_ref()), language)?;
    let of_folder = || folder::code_language(&folder::main_file(Path::new("."), language).ok()?);
    let code_language =
        options.code_language.get().or_else(of_folder).unwrap_or(CodeLanguage::Python);
    let files = folder::files(lab, code_language, Version::Solution, language);
    if let Some(path) = &options.write {
        let main = escape_line(&write_folder(path, &files, language)?.to_string_lossy());
        println!(
            "{}",
            translate!(language, "Our solution is {main}.", "Notre solution est {main}.")
        );
    } else {
        print!("{}", files[0].1);
    }
    Ok(Exit::Success)
}
