//! The result of a check, for people and as JSON. The caller escapes the text.

use command::invocation::adapt;
use labs::{Grade, Lab, Page, Place, Verdict};
use serde_json::{Value, json};
use tester::{
    language::Language,
    scenes::{Outcome, Scene},
    translate,
};

use crate::lab::program_options::quote;

pub(super) const fn verdict(has_passed: bool, language: Language) -> &'static str {
    language.choose(if has_passed { ["ok", "ok"] } else { ["FAILED", "ÉCHEC"] })
}

pub(super) fn scene_line(scene: &Scene, outcome: &Outcome, language: Language) -> String {
    let verdict = verdict(outcome.stop.is_none(), language);
    format!("  {verdict:<6}  {:<22}  {}", scene.name, language.choose(scene.summary))
}

/// The options of `check` and `debug` that choose this scene or run of a check, in its shrunk form.
pub(super) fn place_options(grade: &Grade, place: Place) -> Vec<String> {
    match place {
        Place::Scene(scene) => vec!["--scene".to_owned(), scene.name.to_owned()],
        Place::Seed(seed) => {
            let part = grade.part().map(|part| ["--part".to_owned(), part.to_string()]);
            ["--seed".to_owned(), seed.to_string()]
                .into_iter()
                .chain(part.into_iter().flatten())
                .collect()
        }
    }
}

/// The counts, and the story of the first failure with the commands that help. `command` repeats the check.
pub(super) fn conclusion(grade: &Grade, command: &str) -> String {
    let (lab, language, counts) = (grade.plan.lab, grade.plan.language, grade.counts());
    let Some(failure) = grade.first_failure() else {
        let notes =
            grade.report.iter().flat_map(|report| report.undecided.iter().chain(&report.notes));
        return notes.fold(counts, |text, note| format!("{text}\n{note}"));
    };
    let option = place_options(grade, failure.place).join(" ");
    let (story, name) = (grade.story().unwrap_or_default(), quote(&lab.argument));
    let page = lab.page_about(failure.rule, language).how_to_read();
    // The debugger replays only the learner's own cluster, in virtual time.
    let debug = match command.replacen("check", "debug", 1) {
        debug if debug.contains(" --node ") || debug.contains(" --real-time") => String::new(),
        debug => translate!(
            language,
            "Step through it:   {debug} {option}\n",
            "Suivre pas à pas :    {debug} {option}\n"
        ),
    };
    translate!(
        language,
        "{counts}\n\n{story}\n\n\
         Read why:          {page}\n\
         Watch the run:     {command} {option} --play\n\
         See each message:  {command} {option} --verbose\n\
         {debug}Get a hint:        archipel lab hint {name}",
        "{counts}\n\n{story}\n\n\
         Comprendre :          {page}\n\
         Voir l'exécution :    {command} {option} --play\n\
         Voir chaque message : {command} {option} --verbose\n\
         {debug}Obtenir un indice :   archipel lab hint {name}"
    )
}

/// What to do after a lab is solved.
pub(super) fn next_steps(lab: &Lab, flag: &str, language: Language) -> String {
    let name = &lab.name;
    let page = match lab.page(language) {
        page @ Page::Book(_) => page.how_to_read(),
        Page::File(_) => format!("archipel lab solution {} {flag}", quote(&lab.argument)),
    };
    let solved = translate!(
        language,
        "You have solved the lab {name}.\nCompare with our code:  {page}",
        "Vous avez réussi le TP {name}.\nComparer avec notre code :  {page}"
    );
    match lab.number().and_then(|number| Lab::numbered(number + 1)).map(|next| &next.name) {
        Some(next) => translate!(
            language,
            "{solved}\nThe next lab:           cd ..; archipel lab new {next} {flag}",
            "{solved}\nLe TP suivant :             cd ..; archipel lab new {next} {flag}"
        ),
        None => solved,
    }
}

pub(super) fn to_json(grade: &Grade) -> Value {
    let plan = &grade.plan;
    let failed: Vec<&str> = grade.failed_scenes().map(|(scene, _)| scene.name).collect();
    let failure = grade.first_failure().map(|failure| {
        let options = place_options(grade, failure.place).join(" ");
        json!({
            "rule": failure.rule,
            "scene": failure.place.scene(),
            "seed": failure.place.seed(),
            "command": adapt(&format!("archipel lab check --lab {} {options}", quote(&plan.lab.argument))),
            "story": grade.story(),
            "page": plan.lab.page_about(failure.rule, plan.language).location(),
        })
    });
    json!({
        "lab": plan.lab.name,
        "passed": grade.verdict() == Verdict::Passed,
        "scenes": { "passed": grade.scenes_passed(), "total": plan.scenes.len(), "failed": failed },
        "runs": { "passed": grade.seeds_passed, "total": plan.seed_count() },
        "undecided": grade.undecided(),
        "failure": failure,
    })
}
