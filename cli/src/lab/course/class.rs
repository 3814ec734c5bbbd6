//! A learner's side of the class board: `archipel lab join`, `leave` and `hand-in`, and the report after a check.

use std::{
    env, fs,
    io::{self, IsTerminal},
    path::PathBuf,
    process::{Command, Stdio},
    thread,
};

use clap::Args;
use classroom::{ClassError, ProgramFiles, Status};
use command::exit::{CommandError, CommandResult, Exit};
use folder::{Assignment, CourseError, CourseResult, LAB_FILE, LearnerFolder, text::decode};
use lab_check::CheckResult;
use labs::{CodeLanguage, Grade};
use node_tester::{language::Language, translate};
use process_runner::Toolchain;
use projects::Project;

use super::LanguageOption;
use crate::{
    class::link,
    lab::terminal::{command_error, say},
};

/// Join your teacher's class.
///
/// Your teacher then sees your name, the lab that you are on, the rule or stage at which its check fails, and whether
/// you have finished. Your code is sent only by `archipel lab hand-in`. `archipel lab leave` stops all of this.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab join 192.0.2.1:7600/K7MP4X --name \"Ann Lee\"")]
pub(crate) struct JoinOptions {
    /// The address on the projector, with its code.
    #[arg(value_name = "ADDRESS")]
    address: String,
    /// Your first and last name.
    #[arg(long, value_name = "NAME")]
    name: String,
    #[command(flatten)]
    language: LanguageOption,
}

/// Leave your teacher's class. What you have handed in stays with your teacher.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab leave")]
pub(crate) struct LeaveOptions {
    #[command(flatten)]
    language: LanguageOption,
}

/// Send your program to the class that you have joined.
///
/// The program replaces your earlier submission for this lab.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab hand-in --dry-run
  archipel lab hand-in")]
pub(crate) struct HandInOptions {
    /// The folder of your lab or project.
    #[arg(value_name = "FOLDER", default_value = ".")]
    folder: PathBuf,
    /// Only list the files that would be sent.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    language: LanguageOption,
}

fn explain(error: ClassError, language: Language) -> CommandError {
    let message = error.explain(language);
    match error {
        ClassError::Unreachable | ClassError::TooFast | ClassError::ServerDisk => {
            CommandError::new(Exit::Unavailable, message)
        }
        _ => CommandError::usage(message),
    }
}

pub(in crate::lab) async fn join(options: &JoinOptions) -> CommandResult {
    let language = options.language.get();
    let name = &options.name;
    link().join(&options.address, name).await.map_err(|error| explain(error, language))?;
    say(&translate!(
        language,
        "You have joined the class as {name}.\nFrom now on, each check tells your teacher which lab you are on, and \
         whether it passes or which rule or stage fails.\nTo vote, run `archipel learn` in another terminal: the \
         questions appear only in the book.\nYour code is sent only by `archipel lab hand-in`. To stop, run \
         `archipel lab leave`.",
        "Vous avez rejoint la classe sous le nom {name}.\nChaque vérification indiquera à l'enseignant sur quel TP \
         vous travaillez, et s'il est réussi ou quelle règle ou étape échoue.\nPour voter, lancez `archipel learn` \
         dans un autre terminal : les questions s'affichent dans le livre.\nSeul `archipel lab hand-in` envoie \
         votre code. Pour arrêter, lancez `archipel lab leave`."
    ));
    Ok(Exit::Success)
}

pub(in crate::lab) async fn leave(options: &LeaveOptions) -> CommandResult {
    let language = options.language.get();
    let is_confirmed = link().leave().await.map_err(|error| explain(error, language))?;
    say(language.choose([
        "You are no longer in a class, and nothing more is sent.",
        "Vous n'êtes plus dans une classe, et plus rien n'est envoyé.",
    ]));
    if !is_confirmed {
        say(language.choose([
            "The class did not respond, so your name stays on the board until your teacher removes it.",
            "La classe n'a pas répondu : votre nom reste au tableau jusqu'à ce que l'enseignant le retire.",
        ]));
    }
    Ok(Exit::Success)
}

pub(in crate::lab) async fn hand_in(options: &HandInOptions) -> CommandResult {
    let language = options.language.get();
    let folder = LearnerFolder::at(&options.folder);
    // Only a lab's folder is accepted: any other folder may hold programs that have nothing to do with the course.
    if !folder.has_lab_file() || !options.folder.exists() {
        return Err(command_error(translate!(
            language,
            "This is not the folder of a lab: it has no lab.toml. Go to your lab's folder, or name it in the command.",
            "Ce n'est pas le dossier d'un TP : il n'a pas de lab.toml. Allez dans celui de votre TP, ou indiquez-le \
             dans la commande."
        )));
    }
    let assignment = folder.assignment(None, language).map_err(command_error)?;
    let files = read_sources(&folder, assignment).map_err(command_error)?;
    if files.keys().all(|name| name == LAB_FILE) {
        return Err(command_error(translate!(
            language,
            "This folder has no source code to hand in. Compiled programs are not sent.",
            "Ce dossier ne contient aucun code source à rendre. Les programmes compilés ne sont pas envoyés."
        )));
    }
    let lab = assignment.name();
    let names = files.keys().map(String::as_str).collect::<Vec<_>>().join(", ");
    say(&translate!(language, "Files of {lab}: {names}", "Fichiers de {lab} : {names}"));
    if !options.dry_run {
        link().hand_in(lab.to_owned(), files).await.map_err(|error| explain(error, language))?;
        say(language.choose([
            "Your teacher has received the files.",
            "Votre enseignant a reçu les fichiers.",
        ]));
    }
    Ok(Exit::Success)
}

/// The source files in a folder. An unchanged library is left out, because grading adds it.
fn read_sources(folder: &LearnerFolder, assignment: Assignment) -> CourseResult<ProgramFiles> {
    let watched: Vec<PathBuf> = folder.stamps().into_iter().map(|(path, _)| path).collect();
    let mut names = folder.file_names(&|_| true);
    names.retain(|name| {
        let is_named = [LAB_FILE, "package.json", "authors.txt", "auteurs.txt"]
            .contains(&name.to_lowercase().as_str());
        is_named || watched.contains(&folder.file(name))
    });
    names.extend(folder.imported_files());
    let mut files = ProgramFiles::new();
    for name in names {
        let path = folder.file(&name);
        let text = decode(&fs::read(&path).map_err(|error| CourseError::of_file(&error, &path))?);
        let is_library = matches!(assignment, Assignment::Lab(_))
            && CodeLanguage::ALL
                .iter()
                .any(|code| code.companions()[0] == (name.as_str(), text.as_str()));
        let is_binary = text.contains('\0') && Toolchain::of_file(&path).is_none();
        if !is_library && !is_binary {
            files.insert(name, text);
        }
    }
    Ok(files)
}

/// Reports the result of a lab check to the class board, if the learner has joined a class.
pub(super) fn report_lab(grade: &Grade) {
    report(
        &grade.plan.lab.name,
        grade.first_failure().map(|failure| failure.rule),
        grade.is_solved(),
    );
}

/// Reports the result of a project check to the class board, if the learner has joined a class.
pub(super) fn report_project(project: &Project, result: &CheckResult) {
    let is_finished = result.passed && result.counts().passed >= project.required_stages().len();
    report(
        &project.name,
        result.failure.as_ref().map(|failure| failure.rule.as_str()),
        is_finished,
    );
}

/// Another process sends the report, so that the check never waits for the network.
fn report(lab: &str, failed_rule: Option<&str>, is_finished: bool) {
    let status = match failed_rule {
        Some(rule) => Status::Failing(rule.to_owned()),
        None if is_finished => Status::Finished,
        None => Status::Working,
    };
    if !link().queue_report(lab, status) {
        return;
    }
    // On Windows, the sender would inherit a pipe and keep its reader waiting. The book delivers the report instead.
    if cfg!(windows) && !(io::stdout().is_terminal() && io::stderr().is_terminal()) {
        return;
    }
    let Ok(program) = env::current_exe() else { return };
    let mut sender = Command::new(program);
    // On Windows, a folder cannot be renamed or deleted while it is a process's working folder.
    sender.args(["class", "--send-reports"]).current_dir(env::temp_dir());
    if let Ok(mut process) =
        sender.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()
    {
        // With `--watch`, finished senders would otherwise pile up as zombies.
        thread::spawn(move || process.wait());
    }
}
