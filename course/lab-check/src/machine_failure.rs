//! Turns a scene or a run in which the machine has failed into an error, so that it gives no verdict and no score.

use folder::{Cause, CourseError, CourseResult};
use node_tester::{
    language::Language,
    report::{Failure, Report},
    scenes::{Outcome, Stop},
    translate,
    turn::Misbehaviour,
};

pub(crate) fn check_run(report: Report) -> CourseResult<Report> {
    if let Some(Failure::Misbehaviour(misbehaviour)) = &report.failure {
        check(misbehaviour, report.options.language)?;
    }
    Ok(report)
}

/// Returns the outcome of a scene.
///
/// # Errors
/// If the machine has failed in it.
pub fn check_scene(outcome: Outcome, language: Language) -> CourseResult<Outcome> {
    if let Some(Stop::Misbehaviour(misbehaviour)) = &outcome.stop {
        check(misbehaviour, language)?;
    }
    Ok(outcome)
}

fn check(
    Misbehaviour { kind, sentence, .. }: &Misbehaviour,
    language: Language,
) -> CourseResult<()> {
    if *kind != Misbehaviour::MACHINE {
        return Ok(());
    }
    let message = translate!(
        language,
        "The program was not judged, because this machine could not run it. {sentence} Check the free memory, the \
         disk, and the limits on open files and processes, and try again.",
        "Le programme n'a pas été jugé, car cette machine n'a pas pu l'exécuter. {sentence} Vérifiez la mémoire \
         libre, le disque, et les limites de fichiers ouverts et de processus, puis réessayez."
    );
    Err(CourseError { cause: Cause::Machine, message })
}
