//! The result of a check, for people and as JSON. The caller escapes the text.

use labs::{Failure, Grade, Lab, Page, Place, Verdict};
use serde_json::{Value, json};
use tester::{
    language::Language,
    scenes::{Outcome, Scene},
    translate,
};

use crate::lab::program_options::quote;

/// The story of a failure, with a sentence that says where it happened.
fn tell(Failure { place, rule, story }: &Failure, grade: &Grade) -> String {
    let language = grade.plan.language;
    let told = match place {
        Place::Scene(Scene { name, .. }) => translate!(
            language,
            "What happened in the scene `{name}`:\n{story}",
            "Ce qui s'est passé dans la scène `{name}` :\n{story}"
        ),
        Place::Seed(seed) => translate!(
            language,
            "The random run with the seed {seed} breaks the rule `{rule}`.\n{story}",
            "L'exécution aléatoire de graine {seed} viole la règle `{rule}`.\n{story}"
        ),
    };
    let Some([first, second]) = &grade.difference else { return told };
    translate!(
        language,
        "{told}\n\nA second run of this seed differed, so your program depends on something that the lab does not \
         control:\n  {first}\n  {second}",
        "{told}\n\nUne seconde exécution de cette graine a été différente : votre programme dépend de quelque chose \
         que le TP ne contrôle pas.\n  {first}\n  {second}"
    )
}

pub(super) const fn verdict(has_passed: bool, language: Language) -> &'static str {
    language.choose(if has_passed { ["ok", "ok"] } else { ["FAILED", "ÉCHEC"] })
}

pub(super) fn scene_line(scene: &Scene, outcome: &Outcome, language: Language) -> String {
    let verdict = verdict(outcome.stop.is_none(), language);
    format!("  {verdict:<6}  {:<22}  {}", scene.name, language.choose(scene.summary))
}

/// "3 of 5 scenes and 0 of 20 random runs passed."
pub(super) fn counts(grade: &Grade) -> String {
    let plan = &grade.plan;
    let (passed, scenes, valid, runs) =
        (grade.scenes_passed(), plan.scenes.len(), grade.seeds_passed, plan.seed_count());
    match (scenes, grade.report.is_some()) {
        (_, false) => translate!(
            plan.language,
            "{passed} of {scenes} scenes passed.",
            "Scènes réussies : {passed} sur {scenes}."
        ),
        (0, true) => translate!(
            plan.language,
            "{valid} of {runs} random runs passed.",
            "Exécutions aléatoires réussies : {valid} sur {runs}."
        ),
        _ => translate!(
            plan.language,
            "{passed} of {scenes} scenes and {valid} of {runs} random runs passed.",
            "Scènes réussies : {passed} sur {scenes}. Exécutions aléatoires réussies : {valid} sur {runs}."
        ),
    }
}

/// The counts, and the rule that was broken first.
pub(super) fn counts_and_rule(grade: &Grade) -> String {
    let rule = grade.first_failure().map(|failure| format!(" ({})", failure.rule));
    counts(grade) + &rule.unwrap_or_default()
}

/// The counts, and the story of the first failure with the commands that help. `command` repeats the check.
pub(super) fn conclusion(grade: &Grade, command: &str) -> String {
    let (lab, language, counts) = (grade.plan.lab, grade.plan.language, counts(grade));
    let Some(failure) = grade.first_failure() else {
        let notes =
            grade.report.iter().flat_map(|report| report.undecided.iter().chain(&report.notes));
        return notes.fold(counts, |text, note| format!("{text}\n{note}"));
    };
    let option = match failure.place {
        Place::Scene(scene) => format!("--scene {}", scene.name),
        Place::Seed(seed) => format!("--seed {seed}"),
    };
    let (story, name) = (tell(&failure, grade), quote(&lab.argument));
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
        json!({
            "rule": failure.rule,
            "scene": failure.place.scene(),
            "seed": failure.place.seed(),
            "story": tell(&failure, grade),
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
