//! The result of a check in sentences. The caller escapes the text.

use std::fs;

use book::CourseSession;
use command::shell::quote;
use folder::LearnerFolder;
use labs::{CodeLanguage, Grade, Lab, Page, Version};
use node_tester::{
    language::Language,
    scenes::{Outcome, Scene},
    translate,
};
use process_runner::Toolchain;

use super::part::place_options;

pub(super) const fn verdict(has_passed: bool, language: Language) -> &'static str {
    language.choose(if has_passed { ["ok", "ok"] } else { ["FAILED", "ÉCHEC"] })
}

pub(super) fn scene_line(scene: &Scene, outcome: &Outcome, language: Language) -> String {
    let verdict = verdict(outcome.stop.is_none(), language);
    format!("  {verdict:<6}  {:<22}  {}", scene.name, language.choose(scene.summary))
}

/// `archipel lab check` with these arguments, for a shell.
pub(super) fn check_command(arguments: &[String]) -> String {
    arguments.iter().fold("archipel lab check".to_owned(), |line, word| line + " " + &quote(word))
}

/// The counts, and the story of the first failure with the commands that help. `command` repeats the check.
pub(super) fn conclusion(grade: &Grade, command: &str, has_debugger: bool) -> String {
    let lab = grade.plan.lab;
    let language = grade.plan.language;
    let counts = grade.counts();
    let Some(failure) = grade.first_failure() else {
        let notes =
            grade.report.iter().flat_map(|report| report.undecided.iter().chain(&report.notes));
        let notes = notes.cloned().chain(grade.advice_text());
        return notes.fold(counts, |text, note| format!("{text}\n{note}"));
    };
    if !grade.compiles() {
        return failure.story;
    }
    let option = place_options(grade, failure.place).join(" ");
    let story = grade.story().unwrap_or_default();
    let name = quote(&lab.argument);
    let page = lab.page_about(failure.rule, language).how_to_read();
    // The debugger replays only the learner's own cluster, in virtual time.
    let debug = match command.replacen("check", "debug", 1) {
        _ if !has_debugger => String::new(),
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
pub(super) fn next_steps(grade: &Grade, folder: &LearnerFolder) -> String {
    let lab = grade.plan.lab;
    let name = &grade.plan.lab.name;
    let language = grade.plan.language;
    let code_language = folder.code_language().unwrap_or(CodeLanguage::ALL[0]);
    let flag = format!("--{}", code_language.tag());
    let ours = lab.outlined_from(code_language).unwrap_or(code_language);
    let notice = [
        "In real time, the check skips the generated scenes, so it finds fewer mistakes.\n",
        "En temps réel, la vérification omet les scènes générées : elle trouve moins d'erreurs.\n",
    ];
    let notice = match grade.plan.is_real_time {
        true => language.choose(notice).to_owned(),
        false => concurrency_notice(folder, language).unwrap_or_default(),
    };
    let page = match lab.page(language) {
        page @ Page::Book(_) if CodeLanguage::IN_BOOK.contains(&ours) => page.how_to_read(),
        _ => format!("archipel lab solution {} --{}", quote(&lab.argument), ours.tag()),
    };
    let solved = translate!(
        language,
        "{notice}You have solved the lab {name}.\nCompare with our code:  {page}",
        "{notice}Vous avez réussi le TP {name}.\nComparer avec notre code :  {page}"
    );
    // The next steps depend on the folder's own lab. That may differ from the checked lab, because the last session
    // also checks its program against a later lab.
    let own = folder.lab(None, language).unwrap_or(lab);
    if folder.starter(own) == Version::ShortStarter {
        let all = language.choose([
            "\nThe sessions:           archipel learn sessions/index",
            "\nLes séances :               archipel learn sessions/index",
        ]);
        return solved
            + session_steps(own, Version::ShortStarter, language).as_deref().unwrap_or(all);
    }
    let solved = solved + &session_steps(lab, Version::Starter, language).unwrap_or_default();
    let is_inside = fs::canonicalize(folder.path()).ok() == fs::canonicalize(".").ok();
    let leave = if is_inside { "cd ..; " } else { "" };
    match lab.number().and_then(|number| Lab::numbered(number + 1)).map(|next| &next.name) {
        Some(next) => translate!(
            language,
            "{solved}\nThe next lab:           {leave}archipel lab new {next} {flag}",
            "{solved}\nLe TP suivant :             {leave}archipel lab new {next} {flag}"
        ),
        None => solved,
    }
}

/// A paragraph about what a check in virtual time cannot see, if the program starts concurrent tasks.
fn concurrency_notice(folder: &LearnerFolder, language: Language) -> Option<String> {
    let (sign, notice) = Toolchain::of(folder.code_language()?).concurrency_notice?;
    let is_concurrent = folder.text().lines().any(|line| line.trim_start().starts_with(sign));
    is_concurrent.then(|| format!("{}\n\n", language.choose(notice)))
}

/// Lines that point back to the course session that uses this starter, if there is one, and on to the next session.
fn session_steps(lab: &Lab, starter: Version, language: Language) -> Option<String> {
    let session = CourseSession::using(lab, starter)?;
    let page = session.page().how_to_read();
    let finish = translate!(
        language,
        "\nFinish the session:     {page}",
        "\nTerminer la séance :        {page}"
    );
    let Some(next) = session.following().map(|next| next.page().how_to_read()) else {
        return Some(finish);
    };
    Some(translate!(
        language,
        "{finish}\nThe next session:       {next}",
        "{finish}\nLa séance suivante :        {next}"
    ))
}
