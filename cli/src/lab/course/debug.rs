//! `archipel lab debug`: records the node that has failed, and replays it in a debugger. `docs/learn/lab-debug.md` is
//! the manual.

use std::{io, num::NonZero, path::PathBuf};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    invocation::adapt,
    shell,
    table::{escape_line, escape_lines},
};
use folder::{CourseResult, LearnerFolder};
use lab_check::Check;
use labs::Plan;
use node_tester::{language::Language, recording::Recording, shrink::Part, translate};
use process_runner::{Replay, TimeWish};

use super::{LanguageOption, part::node_index};
use crate::lab::terminal::{command_error, status_line, warn};

/// Replay the failure of a lab in a debugger, which stops before the turn that broke the rule.
///
/// The node that has failed gets the same messages, times and random numbers again, in one ordinary process without
/// time limits. Python runs in pdb, and TypeScript in `node inspect`. `archipel docs lab-debug` explains more.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab debug --scene lost-reply --turn 2
  archipel lab debug --seed 3 --of n1

Debug the first failure of the check:
  archipel lab debug

Run this, and then press F5 in VS Code:
  archipel lab debug --editor

Use the same inputs after an edit:
  archipel lab debug --again")]
pub(crate) struct DebugOptions {
    /// The folder of a lab, or a program.
    #[arg(value_name = "PATH", default_value = ".")]
    path: PathBuf,
    /// The lab. Default: the lab named in the folder's lab.toml.
    #[arg(long, value_name = "LAB")]
    lab: Option<String>,
    /// Replay this scene, even if it passes.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["seed", "of"])]
    scene: Option<String>,
    /// Replay the random run with this seed, even if it passes.
    #[arg(long, value_name = "N")]
    seed: Option<u32>,
    /// Replay only this part of the seed's run, as printed by a failed check. The run is not shrunk again.
    #[arg(long, value_name = "PART", requires = "seed")]
    part: Option<Part>,
    /// Replay this node of a random run, such as n1, instead of the node at which the run fails.
    #[arg(long, value_name = "NODE", value_parser = node_index)]
    of: Option<usize>,
    /// Stop before this turn. The first turn handles `init`.
    #[arg(long, value_name = "N")]
    turn: Option<NonZero<usize>>,
    /// Replay the last recording with the program as it is now, and report where the program diverges from the
    /// recording.
    #[arg(long, conflicts_with_all = ["scene", "seed", "of", "turn", "editor"])]
    again: bool,
    /// Only write the recording, for the debugger of an editor.
    #[arg(long)]
    editor: bool,
    /// For TypeScript: wait for a debugger such as chrome://inspect, instead of starting `node inspect`.
    #[arg(long, conflicts_with = "editor")]
    inspect: bool,
    #[command(flatten)]
    language: LanguageOption,
}

pub(in crate::lab) fn run(options: &DebugOptions) -> CommandResult {
    let language = options.language.get();
    let check = options.prepare(language).map_err(command_error)?;
    check.notice.iter().for_each(|notice| warn(notice));
    let replay = Replay::new(&check.own).map_err(CommandError::usage)?;
    let toolchain = replay.toolchain;
    let Some(advice) =
        (if options.inspect { toolchain.attach_advice } else { Some(toolchain.debugger_advice) })
    else {
        return Err(CommandError::usage(translate!(
            language,
            "--inspect is for TypeScript. Python runs in pdb, or with --editor in an editor.",
            "--inspect est réservé à TypeScript. Python tourne dans pdb, ou dans un éditeur avec --editor."
        )));
    };
    if options.again && !replay.is_saved() {
        return Err(CommandError::usage(translate!(
            language,
            "There is no recording yet. Run `archipel lab debug` without --again.",
            "Il n'y a pas encore d'enregistrement. Lancez `archipel lab debug` sans --again."
        )));
    }
    if !options.again {
        let grade = check.run(&status_line(false), |_| {}).map_err(command_error)?;
        let failure = grade.first_failure();
        if failure.is_none() && options.scene.is_none() && options.seed.is_none() {
            let nothing = [
                "Nothing fails. To replay a scene or run that passes, name it with --scene or --seed.",
                "Rien n'échoue. Pour rejouer une scène ou une exécution réussie, indiquez-la avec --scene ou --seed.",
            ];
            println!("{}", language.choose(nothing));
            return Ok(Exit::Success);
        }
        let recording = check.record(&grade, options.of).map_err(command_error)?;
        let recording = options.choose_turn(recording, language)?;
        let is_configured = (replay.save(&recording, language, |text| escape_line(&adapt(text))))
            .and_then(|()| replay.configure_editor())
            .map_err(|error| cannot_save(&error, language))?;
        failure.iter().for_each(|failure| println!("{}\n", escape_lines(&failure.story)));
        println!("{}", escape_line(&describe(&recording, language)));
        if options.editor {
            println!("{}", editor_advice(is_configured, language));
            return Ok(Exit::Success);
        }
    }
    println!("{}\n", language.choose(advice));
    let mut command = replay.command(options.inspect);
    drop(check);
    let error = shell::hand_over(&mut command);
    let interpreter = command.get_program().display();
    Err(CommandError::from_io_error(&error, format!("{interpreter}: {error}.")))
}

impl DebugOptions {
    /// The check that finds the failure.
    fn prepare(&self, language: Language) -> CourseResult<Check> {
        let folder = LearnerFolder::at(&self.path);
        let lab = folder.lab(self.lab.as_deref(), language)?;
        let plan = lab_check::choose_part(lab, self.scene.as_deref(), self.seed, language)?;
        let plan = Plan { stops_at_first_failure: true, part: self.part.clone(), ..plan };
        Check::of_folder(plan, &folder, &[], TimeWish::Automatic)
    }

    fn choose_turn(&self, recording: Recording, language: Language) -> CommandResult<Recording> {
        let stop = self.turn.map_or(recording.stop, |turn| turn.get() - 1);
        let count = recording.turns.len();
        if stop >= count {
            return Err(CommandError::usage(translate!(
                language,
                "The recording ends with turn {count}.",
                "L'enregistrement se termine au tour {count}."
            )));
        }
        Ok(Recording { stop, ..recording })
    }
}

fn describe(recording: &Recording, language: Language) -> String {
    let name = recording.node_name();
    let stop = recording.stop + 1;
    let count = recording.turns.len();
    translate!(
        language,
        "The replay of {name} stops before turn {stop} of {count}. Use --turn to stop at another turn.",
        "Le rejeu de {name} s'arrête avant le tour {stop} sur {count}. Utilisez --turn pour choisir un autre tour."
    )
}

fn editor_advice(is_configured: bool, language: Language) -> String {
    let name = Replay::CONFIGURATION;
    if is_configured {
        return translate!(
            language,
            "Open the lab's folder in VS Code, and start the configuration \"{name}\" with F5.",
            "Ouvrez le dossier du TP dans VS Code, et lancez la configuration « {name} » avec F5."
        );
    }
    translate!(
        language,
        "Copy the configuration \"{name}\" from .archipel/launch.json into your .vscode/launch.json, and start it.",
        "Copiez la configuration « {name} » de .archipel/launch.json dans votre .vscode/launch.json, et lancez-la."
    )
}

fn cannot_save(error: &io::Error, language: Language) -> CommandError {
    let message = translate!(
        language,
        "The recording cannot be written beside the program: {error}.",
        "Impossible d'écrire l'enregistrement à côté du programme : {error}."
    );
    CommandError::from_io_error(error, message)
}
