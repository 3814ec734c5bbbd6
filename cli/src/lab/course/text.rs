//! The result of a check, for people and as JSON. The caller escapes the text.

use command::exit::Exit;
use serde_json::{Value, json};
use tester::{
    language::Language,
    scenes::{Outcome, Scene},
    translate,
};

use super::grade::{Check, Grade};
use crate::lab::search::Repetition;

/// The first failure of a check.
struct Failure {
    rule: &'static str,
    /// The option that repeats it: `--scene NAME` or `--seed N`.
    option: String,
    story: String,
}

fn first_failure(grade: &Grade, language: Language) -> Option<Failure> {
    if let Some((scene, outcome, stop)) = grade.failed_scene() {
        let (name, story) = (scene.name, outcome.explain(language));
        let story = translate!(
            language,
            "What happened in the scene `{name}`:\n{story}",
            "Ce qui s'est passé dans la scène `{name}` :\n{story}"
        );
        return Some(Failure { rule: stop.name(), option: format!("--scene {name}"), story });
    }
    let report = grade.report()?;
    let (rule, seed, story) = (report.failure.as_ref()?.rule(), report.seed, report.explain());
    let mut story = translate!(
        language,
        "The random run with the seed {seed} breaks the rule `{rule}`.\n{story}",
        "L'exécution aléatoire de graine {seed} viole la règle `{rule}`.\n{story}"
    );
    if let Some(Repetition::Differs([first, second])) =
        grade.run.as_ref().and_then(|run| run.repetition.as_ref())
    {
        story += &translate!(
            language,
            "\n\nA second run of this seed differed, so your program depends on something that the lab does not \
             control:\n  {first}\n  {second}",
            "\n\nUne seconde exécution de cette graine a été différente : votre programme dépend de quelque chose que \
             le TP ne contrôle pas.\n  {first}\n  {second}"
        );
    }
    Some(Failure { rule, option: format!("--seed {seed}"), story })
}

pub(super) fn scene_line(scene: &Scene, outcome: &Outcome, language: Language) -> String {
    let verdict =
        language.choose(if outcome.stop.is_none() { ["ok", "ok"] } else { ["FAILED", "ÉCHEC"] });
    format!("  {verdict:<6}  {:<22}  {}", scene.name, language.choose(scene.summary))
}

/// "3 of 5 scenes and 0 of 20 random runs passed."
pub(super) fn counts(check: &Check, grade: &Grade) -> String {
    let (passed, scenes, valid, runs) =
        (grade.scenes_passed(), check.scenes.len(), grade.seeds_passed, check.seed_count());
    match (scenes, grade.run.is_some()) {
        (_, false) => translate!(
            check.language,
            "{passed} of {scenes} scenes passed.",
            "Scènes réussies : {passed} sur {scenes}."
        ),
        (0, true) => translate!(
            check.language,
            "{valid} of {runs} random runs passed.",
            "Exécutions aléatoires réussies : {valid} sur {runs}."
        ),
        _ => translate!(
            check.language,
            "{passed} of {scenes} scenes and {valid} of {runs} random runs passed.",
            "Scènes réussies : {passed} sur {scenes}. Exécutions aléatoires réussies : {valid} sur {runs}."
        ),
    }
}

/// The counts, and the story of the first failure with the commands that help. `command` repeats the check.
pub(super) fn conclusion(check: &Check, grade: &Grade, command: &str) -> String {
    let (language, counts) = (check.language, counts(check, grade));
    let Some(Failure { rule, option, story }) = first_failure(grade, language) else {
        let notes = grade
            .report()
            .into_iter()
            .flat_map(|report| report.undecided.iter().chain(&report.notes));
        return notes.fold(counts, |text, note| format!("{text}\n{note}"));
    };
    let (page, name) = (check.lab.page_about(rule), check.lab.name);
    translate!(
        language,
        "{counts}\n\n{story}\n\n\
         Read why:          archipel learn {page}\n\
         Watch the run:     {command} {option} --play\n\
         See each message:  {command} {option} --verbose\n\
         Get a hint:        archipel lab hint {name}",
        "{counts}\n\n{story}\n\n\
         Comprendre :          archipel learn {page}\n\
         Voir l'exécution :    {command} {option} --play\n\
         Voir chaque message : {command} {option} --verbose\n\
         Obtenir un indice :   archipel lab hint {name}"
    )
}

/// What to do after a lab is solved.
pub(super) fn next_steps(check: &Check, flag: &str) -> String {
    let (language, name, page) = (check.language, check.lab.name, check.lab.page);
    let solved = translate!(
        language,
        "You have solved the lab {name}.\nCompare with our code:  archipel learn {page}",
        "Vous avez réussi le TP {name}.\nComparer avec notre code :  archipel learn {page}"
    );
    match labs::labs().nth(check.lab.number()).map(|next| next.name) {
        Some(next) => translate!(
            language,
            "{solved}\nThe next lab:           cd ..; archipel lab new {next} {flag}",
            "{solved}\nLe TP suivant :             cd ..; archipel lab new {next} {flag}"
        ),
        None => solved,
    }
}

pub(super) fn to_json(check: &Check, grade: &Grade) -> Value {
    let failed = grade
        .scenes
        .iter()
        .filter(|(_, outcome)| outcome.stop.is_some())
        .map(|(scene, _)| scene.name);
    let failed: Vec<&str> = failed.collect();
    let failure = first_failure(grade, check.language).map(|Failure { rule, story, .. }| {
        json!({
            "rule": rule,
            "scene": grade.failed_scene().map(|(scene, ..)| scene.name),
            "seed": grade.report().map(|report| report.seed),
            "story": story,
            "page": check.lab.page_about(rule),
        })
    });
    json!({
        "lab": check.lab.name,
        "passed": grade.exit() == Exit::Success,
        "scenes": { "passed": grade.scenes_passed(), "total": check.scenes.len(), "failed": failed },
        "runs": { "passed": grade.seeds_passed, "total": check.seed_count() },
        "undecided": grade.report().and_then(|report| report.undecided.as_ref()),
        "failure": failure,
    })
}
