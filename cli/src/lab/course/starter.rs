//! `archipel lab new`, `hint` and `solution`.

use std::{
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

use super::{
    LanguageOption, folder,
    lab_folder::{self, find_lab},
};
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
  archipel lab new raft-vote --typescript --dir my-raft
  archipel lab new ./extra-lab --python    a teacher's lab")]
pub(crate) struct NewOptions {
    /// The name or the number of the lab, or the folder of a teacher's lab.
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
    let lab = find_lab(&options.name, Path::new("."), language)?;
    let code_language = options.code_language.get().ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "Choose --python or --typescript.",
            "Choisissez --python ou --typescript."
        ))
    })?;
    let files = folder::files(lab, code_language, Version::Starter, language)
        .map_err(CommandError::usage)?;
    let path = options.dir.clone().unwrap_or_else(|| default_folder(lab, code_language));
    let main = folder::write(&path, lab, &files, language)?;
    let (path, main) =
        (escape_line(&quote(&path.to_string_lossy())), escape_line(&main.to_string_lossy()));
    let [heading, page] =
        [lab.heading(language), lab.page(language).how_to_read()].map(|text| escape_line(&text));
    let text = translate!(
        language,
        "{heading}\nThe starter is {main}.\n\nRead the task:    {page}\n\
         Check your work:  cd {path}; archipel lab check",
        "{heading}\nLe programme de départ est {main}.\n\nLire l'énoncé :          {page}\n\
         Vérifier votre travail : cd {path}; archipel lab check"
    );
    println!("{text}");
    if let Err(problem) = folder::load_solution(lab, code_language, language) {
        eprintln!("\n{}", escape_line(&problem));
    }
    Ok(Exit::Success)
}

/// The name of the lab, unless the folder that defines it is here and has that name.
fn default_folder(lab: &Lab, code_language: CodeLanguage) -> PathBuf {
    if lab_folder::defines(Path::new(&lab.name), lab) {
        format!("{}-{}", lab.name, code_language.name().to_lowercase()).into()
    } else {
        lab.name.clone().into()
    }
}

fn lab_here(name: Option<&String>, language: Language) -> CommandResult<&'static Lab> {
    folder::choose_lab(name.map(String::as_str), Path::new("."), language)
}

pub(in crate::lab) fn hint(options: &HintOptions) -> CommandResult {
    let language = options.language.get();
    let lab = lab_here(options.name.as_ref().or(options.named.as_ref()), language)?;
    let key = lab_folder::progress_key(lab);
    let (count, seen) = (lab.hints.len(), CourseProgress::load().hints_seen(&key));
    let number = options.number.map_or_else(|| (seen + 1).min(count), NonZero::get);
    let hint = lab.hints.get(number.wrapping_sub(1)).ok_or_else(|| {
        CommandError::usage(translate!(
            language,
            "This lab has {count} hints.",
            "Ce TP a {count} indices."
        ))
    })?;
    let hint = escape_line(hint.get(language));
    println!(
        "{}",
        translate!(
            language,
            "Hint {number} of {count}: {hint}",
            "Indice {number} sur {count} : {hint}"
        )
    );
    if number == count {
        let named = options.name.as_ref().or(options.named.as_ref());
        let name = named.map(|name| format!(" {}", escape_line(&quote(name)))).unwrap_or_default();
        let last = translate!(
            language,
            "That was the last hint. `archipel lab solution{name}` shows our solution.",
            "C'était le dernier indice. `archipel lab solution{name}` montre notre solution."
        );
        println!("\n{last}");
    }
    if number == seen + 1 {
        CourseProgress::update(|progress| progress.set_hints_seen(&key, number));
    }
    Ok(Exit::Success)
}

pub(in crate::lab) fn solution(options: &SolutionOptions) -> CommandResult {
    let language = options.language.get();
    let lab = lab_here(options.name.as_ref().or(options.named.as_ref()), language)?;
    let of_folder = || folder::code_language(&folder::main_file(Path::new("."), language).ok()?);
    let code_language =
        options.code_language.get().or_else(of_folder).or_else(|| lab.code_languages().next());
    let code_language = code_language.expect("a lab has a solution");
    let files = folder::files(lab, code_language, Version::Solution, language)
        .map_err(CommandError::usage)?;
    if let Some(path) = &options.write {
        let main = escape_line(&folder::write(path, lab, &files, language)?.to_string_lossy());
        println!(
            "{}",
            translate!(language, "Our solution is {main}.", "Notre solution est {main}.")
        );
    } else {
        print!("{}", files[0].1);
    }
    Ok(Exit::Success)
}
