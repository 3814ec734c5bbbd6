//! `archipel lab new` and `solution`.

use std::{
    io::{self, IsTerminal, Write},
    path::{Path, PathBuf},
};

use book::CourseSession;
use clap::{Arg, ArgAction, ArgGroup, ArgMatches, Args, Command, FromArgMatches};
use command::{
    exit::{CommandResult, Exit},
    invocation::adapt,
    shell::quote,
    table::{escape_line, terminal_width, truncate},
};
use folder::{CourseResult, Earlier, LearnerFolder, Reader, Sources, definition, folder_names};
use labs::{Addition, CarriedOver, CodeLanguage, Lab, Version};
use node_tester::{language::Language, translate};
use process_runner::Toolchain;

use super::{
    LanguageOption,
    project_starter::{self, NewProject},
};
use crate::lab::terminal::{command_error, say, warn};

/// A flag for each programming language, such as `--python`.
#[derive(Debug)]
struct CodeLanguageOption(Option<CodeLanguage>);

impl Args for CodeLanguageOption {
    fn augment_args(command: Command) -> Command {
        let flags = Toolchain::all().map(|toolchain| {
            let name = toolchain.language.name();
            let tag = toolchain.language.tag();
            let help = format!("In {name}, with {} or later", toolchain.requirement());
            Arg::new(&tag).long(tag).action(ArgAction::SetTrue).help(help).group("code-language")
        });
        command.group(ArgGroup::new("code-language")).args(flags)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for CodeLanguageOption {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(CodeLanguage::ALL.into_iter().find(|language| matches.get_flag(&language.tag()))))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}

/// Begin a lab or a project of the course: write its starter code into a new folder.
///
/// A lab's starter runs as it is, without any packages or network access. If the lab continues an earlier lab, the
/// starter contains either our solution to that lab or yours. `archipel lab list` lists the labs and the projects.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab new echo --python
  archipel lab new raft-vote --typescript --dir my-raft
  archipel lab new pay-once --go
  archipel lab new durable-queue --from work-queue

Begin a project, also in another language:
  archipel lab new queue-server --python
  archipel lab new store-server --command \"cargo run\"

Begin a teacher's lab:
  archipel lab new ./extra-lab --python")]
pub(crate) struct NewOptions {
    /// The name or the number of the lab, the folder of a teacher's lab, or the name of a project.
    #[arg(value_name = "LAB")]
    name: String,
    #[command(flatten)]
    code_language: CodeLanguageOption,
    /// For a project in any other language: the command that starts your server in its folder.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["code-language", "from"])]
    command: Option<String>,
    /// The folder. By default, it is named after the lab.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,
    /// Continue from a copy of your program for an earlier lab: its folder, or its file.
    #[arg(long, value_name = "PATH")]
    from: Option<PathBuf>,
    /// Begin with our solution to the earlier lab, without offering to copy yours.
    #[arg(long, conflicts_with = "from")]
    fresh: bool,
    /// Write the short starter that a session of the book uses: more of its code is already written.
    #[arg(long)]
    short: bool,
    #[command(flatten)]
    language: LanguageOption,
}

/// Show our solution to a lab or a project.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab solution pay-once --typescript
  archipel lab solution durable-queue --python --write our-queue

In the folder of a lab, for its language and its starter:
  archipel lab solution")]
pub(crate) struct SolutionOptions {
    /// The lab or the project. Default: the lab or project in the current folder.
    #[arg(value_name = "LAB", id = "lab")]
    name: Option<String>,
    /// Another way to name the lab or the project, as in `archipel lab check`.
    #[arg(long = "lab", value_name = "LAB", hide = true, conflicts_with = "lab")]
    named: Option<String>,
    #[command(flatten)]
    code_language: CodeLanguageOption,
    /// Write the solution into a new folder, with everything that it needs to run, instead of printing it.
    #[arg(long, value_name = "FOLDER")]
    write: Option<PathBuf>,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn new(options: &NewOptions) -> CommandResult {
    let language = options.language.get();
    let refuse = |text| Err(command_error(language.choose(text).to_owned()));
    match definition::find_project(&options.name) {
        Some(_) if options.short => refuse([
            "A project has only one starter. Leave out --short.",
            "Un projet n'a qu'un code de départ. Retirez --short.",
        ]),
        Some(project) => {
            let new = NewProject {
                project,
                code_language: options.code_language.0,
                command: options.command.as_deref(),
                dir: options.dir.as_deref(),
                from: options.from.as_deref(),
                is_fresh: options.fresh,
                language,
            };
            new.run().map(|()| Exit::Success).map_err(command_error)
        }
        None if options.command.is_some() => refuse([
            "--command is for the projects, which `archipel lab list` lists. For a lab, choose --python, \
             --typescript or --go.",
            "--command est réservé aux projets, dont `archipel lab list` donne les noms. Pour un TP, choisissez \
             --python, --typescript ou --go.",
        ]),
        None => options.run(language).map_err(command_error),
    }
}

impl NewOptions {
    fn run(&self, language: Language) -> CourseResult<Exit> {
        let lab = definition::find(&self.name, Path::new("."), language)?;
        if self.short && !lab.has_short_starter() {
            let text = [
                "This lab has no short starter. Leave out --short.",
                "Ce TP n'a pas de code de départ court. Retirez --short.",
            ];
            return Err(language.choose(text).to_owned().into());
        }
        let version = if self.short { Version::ShortStarter } else { Version::Starter };
        let named =
            self.from.as_ref().map(|path| Earlier::of(&LearnerFolder::at(path), lab, language));
        let named = named.transpose()?;
        if self.short && named.as_ref().is_some_and(|earlier| earlier.starter != version) {
            let text = [
                "The program given with --from is not based on a short starter. Leave out --short or --from.",
                "Le programme indiqué par --from n'est pas issu d'un code de départ court. Retirez --short ou \
                 --from.",
            ];
            return Err(language.choose(text).to_owned().into());
        }
        let code_language = self.code_language(named.as_ref(), language)?;
        if self.short && !lab.has_short_starter_in(code_language) {
            let name = code_language.name();
            return Err(translate!(
                language,
                "This lab has no short starter in {name}. Leave out --short.",
                "Ce TP n'a pas de code de départ court en {name}. Retirez --short."
            )
            .into());
        }
        let [usual, other] = folder_names(lab, code_language).map(PathBuf::from);
        let default = if definition::defines(&usual, lab) { other } else { usual };
        let path = self.dir.as_ref().unwrap_or(&default);
        let looks_for_earlier = named.is_none() && !self.fresh;
        let mut offered =
            looks_for_earlier.then(|| Earlier::near(path, lab, code_language, version)).flatten();
        let earlier = named.or_else(|| offered.take_if(|earlier| is_accepted(earlier, language)));
        let folder = LearnerFolder::new(path);
        let begun = begin(lab, code_language, version, earlier.as_ref(), &folder, language)?;
        let session =
            if self.short { CourseSession::using(lab, Version::ShortStarter) } else { None };
        let page = session.map_or_else(|| lab.page(language).clone(), CourseSession::page);
        let path = quote(&path.to_string_lossy());
        let page = adapt(&page.how_to_read());
        say(&translate!(
            language,
            "{begun}\n\nRead the task:    README.md, or {page}\n\
             Check your work:  cd {path}; archipel lab check",
            "{begun}\n\nLire l'énoncé :          README.md, ou {page}\n\
             Vérifier votre travail : cd {path}; archipel lab check"
        ));
        if let Some(Earlier { main, .. }) = offered {
            let name = quote(&lab.argument);
            let main = quote(&main.to_string_lossy());
            let short = if self.short { " --short" } else { "" };
            say(&translate!(
                language,
                "\nThe starter contains our solution to the previous lab. To continue from yours instead:\n  \
                 archipel lab new {name}{short} --from {main} --dir {path}",
                "\nLe code de départ contient notre solution du TP précédent. Pour partir plutôt de la \
                 vôtre :\n  archipel lab new {name}{short} --from {main} --dir {path}"
            ));
        }
        if let Err(problem) = Sources::new(code_language, String::new()).load(language) {
            eprintln!();
            warn(&problem.message);
        }
        Ok(Exit::Success)
    }

    fn code_language(
        &self,
        earlier: Option<&Earlier>,
        language: Language,
    ) -> Result<CodeLanguage, String> {
        let [first @ .., last] = CodeLanguage::ALL.map(|language| format!("--{}", language.tag()));
        let flags = [first.join(", "), last].join(language.choose([" or ", " ou "]));
        match (self.code_language.0, earlier.map(|earlier| earlier.code_language)) {
            (Some(chosen), Some(own)) if chosen != own => Err(translate!(
                language,
                "The program given with --from is in another language. Leave out {flags}.",
                "Le programme indiqué par --from est dans un autre langage. Retirez {flags}."
            )),
            (Some(code_language), _) | (_, Some(code_language)) => Ok(code_language),
            (None, None) => Err(translate!(language, "Choose {flags}.", "Choisissez {flags}.")),
        }
    }
}

/// Asks whether to continue from this program. False if there is no terminal.
fn is_accepted(earlier: &Earlier, language: Language) -> bool {
    if !io::stdin().is_terminal() || !io::stdout().is_terminal() {
        return false;
    }
    let main = escape_line(&earlier.main.to_string_lossy());
    let name = &earlier.lab.name;
    let question = translate!(
        language,
        "This lab continues {name}. Begin with a copy of your {main}, instead of our solution? [Y/n] ",
        "Ce TP fait suite à {name}. Partir d'une copie de votre {main}, plutôt que de notre solution ? [O/n] "
    );
    print!("{question}");
    let mut answer = String::new();
    let has_answered = io::stdout().flush().and_then(|()| io::stdin().read_line(&mut answer));
    has_answered.is_ok_and(|bytes| bytes > 0) && !answer.trim().starts_with(['n', 'N'])
}

/// Starts a lab from an earlier program, or else from this starter. Returns an unescaped description of what was done.
pub(super) fn begin(
    lab: &Lab,
    code_language: CodeLanguage,
    version: Version,
    earlier: Option<&Earlier>,
    folder: &LearnerFolder,
    language: Language,
) -> CourseResult<String> {
    let heading = lab.heading(language);
    let reader = Reader { language, adapt };
    let announce = |main: PathBuf| {
        let main = main.display();
        translate!(
            language,
            "{heading}\nThe starter is {main}.",
            "{heading}\nLe code de départ est {main}."
        )
    };
    let Some(earlier) = earlier else {
        let starter = Sources::of_lab(lab, code_language, version, language)?;
        return folder.create(lab, &starter, &[], reader).map(announce);
    };
    let (main, carried, outdated) = earlier.carry_over(lab, folder, reader)?;
    let mut text = format!("{} {}", announce(main), describe(&earlier.main, &carried, language));
    for name in outdated {
        text += &translate!(
            language,
            "\n\nYour {name} differs from the current library in the new folder. If you have edited the library, \
             copy your changes there.",
            "\n\nVotre {name} diffère de la bibliothèque actuelle, que contient le nouveau dossier. Si vous l'avez \
             modifié, reportez vos modifications."
        );
    }
    Ok(text)
}

fn describe(main: &Path, carried: &CarriedOver, language: Language) -> String {
    let main = main.display();
    if carried.additions.is_empty() {
        return translate!(
            language,
            "It is a copy of your {main}. This lab adds nothing to it.",
            "C'est une copie de votre {main}. Ce TP n'y ajoute rien."
        );
    }
    let numbered =
        carried.additions.iter().flat_map(|Addition { line, lines }| (*line..).zip(lines));
    let lines = numbered.map(|(number, text)| format!("{number:>5} + {text}"));
    let lines: Vec<_> = lines.map(|line| truncate(line.trim_end(), terminal_width())).collect();
    let additions = lines.join("\n");
    let text = translate!(
        language,
        "It is a copy of your {main}, with what this lab adds:\n\n{additions}",
        "C'est une copie de votre {main}, avec ce qu'ajoute ce TP :\n\n{additions}"
    );
    if !carried.is_code_in_comments {
        return text;
    }
    translate!(
        language,
        "{text}\n\nYour program differs from ours where the new code belongs, so that code was added as comments.",
        "{text}\n\nVotre programme diffère du nôtre là où va le nouveau code : celui-ci est donc en commentaire."
    )
}

pub(in crate::lab) fn solution(options: &SolutionOptions) -> CommandResult {
    let here = LearnerFolder::new(".");
    let language = options.language.get();
    let name = options.name.as_deref().or(options.named.as_deref());
    let chosen = options.code_language.0.or_else(|| here.code_language());
    if let Some(project) = here.project(name) {
        let code_language = chosen.unwrap_or(CodeLanguage::ALL[0]);
        project_starter::solution(project, code_language, options.write.as_deref(), language)
            .map_err(command_error)?;
        return Ok(Exit::Success);
    }
    let lab = here.lab(name, language).map_err(command_error)?;
    let code_language = chosen.or_else(|| lab.code_languages().next());
    let code_language = code_language.expect("a lab has a solution");
    // A learner compares the printed solution with their own program, or puts it in its place.
    let is_short = name.is_none()
        && options.write.is_none()
        && here.starter(lab) == Version::ShortStarter
        && lab.has_short_starter_in(code_language);
    let version = if is_short { Version::ShortSolution } else { Version::Solution };
    let solution = Sources::of_lab(lab, code_language, version, language).map_err(command_error)?;
    if let Some(path) = &options.write {
        let main = LearnerFolder::new(path).create(lab, &solution, &[], Reader { language, adapt });
        let main = main.map_err(command_error)?;
        let main = main.display();
        say(&translate!(language, "Our solution is {main}.", "Notre solution est {main}."));
    } else {
        print!("{}", solution.program);
    }
    Ok(Exit::Success)
}
