//! `archipel lab new` and `solution`.

use std::path::{Path, PathBuf};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    table::{escape_line, escape_lines},
};
use labs::{CodeLanguage, Lab, Version};
use tester::{language::Language, translate};

use super::{
    LanguageOption,
    carry_over::Earlier,
    folder,
    lab_folder::{self, find_lab},
};
use crate::lab::program_options::quote;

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
/// The starter runs, and needs no package and no network. If the lab continues another one, the starter has our
/// solution of that, or yours. `archipel lab list` lists the labs.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab new echo --python
  archipel lab new raft-vote --typescript --dir my-raft
  archipel lab new durable-queue --from work-queue

Begin a teacher's lab:
  archipel lab new ./extra-lab --python")]
pub(crate) struct NewOptions {
    /// The name or the number of the lab, or the folder of a teacher's lab.
    #[arg(value_name = "LAB")]
    name: String,
    #[command(flatten)]
    code_language: CodeLanguageOption,
    /// The folder. By default, it is named like the lab.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,
    /// Continue from a copy of your program for an earlier lab: its folder, or its file.
    #[arg(long, value_name = "PATH")]
    from: Option<PathBuf>,
    /// Begin with our solution of the earlier lab, without asking about yours.
    #[arg(long, conflicts_with = "from")]
    fresh: bool,
    /// Write the short starter that a session of the book uses: more of its code is ready-made.
    #[arg(long, conflicts_with = "from")]
    short: bool,
    #[command(flatten)]
    language: LanguageOption,
}

/// Show our solution of a lab.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab solution pay-once --typescript
  archipel lab solution durable-queue --python --write our-queue

In the folder of a lab, for its language:
  archipel lab solution")]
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
    if options.short && !lab.has_short_starter() {
        return Err(CommandError::usage(translate!(
            language,
            "This lab has no short starter. Leave out --short.",
            "Ce TP n'a pas de programme de départ court. Retirez --short."
        )));
    }
    let version = if options.short { Version::ShortStarter } else { Version::Starter };
    let named = options.from.as_ref().map(|path| Earlier::at(path, lab, language)).transpose()?;
    let code_language = options.code_language(named.as_ref(), language)?;
    let path = options.dir.clone().unwrap_or_else(|| default_folder(lab, code_language));
    let looks_for_earlier = named.is_none() && !options.fresh && !options.short;
    let mut offered = looks_for_earlier.then(|| Earlier::near(&path, lab, code_language)).flatten();
    let earlier = named.or_else(|| offered.take_if(|earlier| earlier.is_accepted(language)));
    let begun = begin(lab, code_language, version, earlier.as_ref(), &path, language)?;
    let (path, page) = (quote(&path.to_string_lossy()), adapt(&lab.page(language).how_to_read()));
    let text = translate!(
        language,
        "{begun}\n\nRead the task:    README.md, or {page}\n\
         Check your work:  cd {path}; archipel lab check",
        "{begun}\n\nLire l'énoncé :          README.md, ou {page}\n\
         Vérifier votre travail : cd {path}; archipel lab check"
    );
    println!("{}", escape_lines(&adapt(&text)));
    if let Some(Earlier { main, .. }) = offered {
        let (name, main) = (quote(&lab.argument), quote(&main.to_string_lossy()));
        let offer = translate!(
            language,
            "The starter has our solution of the lab before. To continue from yours instead:\n  \
             archipel lab new {name} --from {main} --dir {path}",
            "Le programme de départ contient notre solution du TP précédent. Pour partir plutôt de la vôtre :\n  \
             archipel lab new {name} --from {main} --dir {path}"
        );
        println!("\n{}", escape_lines(&adapt(&offer)));
    }
    if let Err(problem) = folder::load_solution(lab, code_language, language) {
        eprintln!("\n{}", escape_line(&problem));
    }
    Ok(Exit::Success)
}

impl NewOptions {
    fn code_language(
        &self,
        earlier: Option<&Earlier>,
        language: Language,
    ) -> CommandResult<CodeLanguage> {
        let error = match (self.code_language.get(), earlier.map(|earlier| earlier.code_language)) {
            (Some(chosen), Some(own)) if chosen != own => [
                "The program of --from is in the other language. Leave out --python or --typescript.",
                "Le programme de --from est dans l'autre langage. Retirez --python ou --typescript.",
            ],
            (Some(code_language), _) | (_, Some(code_language)) => return Ok(code_language),
            (None, None) => {
                ["Choose --python or --typescript.", "Choisissez --python ou --typescript."]
            }
        };
        Err(CommandError::usage(language.choose(error)))
    }
}

/// Begins a lab at `path`, with the program at `own` if the lab continues it. Returns what was done, not escaped.
pub(super) fn begin_after(
    own: &Path,
    lab: &Lab,
    code_language: CodeLanguage,
    path: &Path,
    language: Language,
) -> CommandResult<String> {
    let earlier = Earlier::at(own, lab, language).ok();
    begin(lab, code_language, Version::Starter, earlier.as_ref(), path, language)
}

fn begin(
    lab: &Lab,
    code_language: CodeLanguage,
    version: Version,
    earlier: Option<&Earlier>,
    path: &Path,
    language: Language,
) -> CommandResult<String> {
    let mut files =
        folder::files(lab, code_language, version, language).map_err(CommandError::usage)?;
    let additions =
        earlier.map(|earlier| earlier.carry_over(lab, &mut files, language)).transpose()?;
    // A learner may take up the offer to continue after the starter has been written.
    let replaceable =
        Language::ALL.map(|language| lab.program(code_language, Version::Starter, language));
    let replaceable: Vec<String> =
        replaceable.into_iter().flatten().filter(|_| earlier.is_some()).collect();
    let main = folder::write(path, lab, &files, &replaceable, language)?;
    let (heading, main) = (lab.heading(language), main.display());
    let text = translate!(
        language,
        "{heading}\nThe starter is {main}.",
        "{heading}\nLe programme de départ est {main}."
    );
    Ok([text].into_iter().chain(additions).collect::<Vec<_>>().join(" "))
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
        let main = escape_line(&folder::write(path, lab, &files, &[], language)?.to_string_lossy());
        println!(
            "{}",
            translate!(language, "Our solution is {main}.", "Notre solution est {main}.")
        );
    } else {
        print!("{}", files[0].1);
    }
    Ok(Exit::Success)
}
