//! Replaces the inserts of a page, such as `{{#question last-seat}}`, by Markdown and HTML.

use std::borrow::Cow;

use notation::html::escape;
use player::address_hash;

use crate::{
    Answers, Choice, Exercise, Language, Question, Task, Translated, choices, code, diagrams,
    exercises, figures, file, glossary, lab_inserts, load, map,
    markdown::{keep_punctuation, render_inline},
    practice, project_inserts, questions, sessions, walkthroughs, windows,
};

/// The controls of a cluster in which the reader causes faults.
const ALL_CONTROLS: &str = "play,step,time,faults,break";

/// Replaces the inserts of a page. `up` leads from the page to the folder that contains `play/`.
///
/// # Errors
/// Names the first insert that does not exist, or the first command that readers on Windows could not type.
pub fn expand(page: &str, language: Language, up: &str) -> Result<String, String> {
    let mut expanded = String::with_capacity(page.len());
    let mut is_code = false;
    // Links such as `play:#story=election` lead to a page of `archipel play`.
    let page = page.replace("](play:", &format!("]({up}play/index.html"));
    let page = choices::for_all_readers(&page)?;
    for line in windows::with_notes(&page, language, up)?.lines() {
        match line.strip_prefix("{{#").and_then(|rest| rest.strip_suffix("}}")) {
            Some(insert) => {
                let html = expand_insert(insert, language, up);
                expanded.push_str(&html.map_err(|error| format!("{line}: {error}"))?);
            }
            None => {
                is_code ^= line.starts_with("```");
                expanded.extend(project_inserts::stage_anchor(line, language));
                let is_french_text = language == Language::French && !is_code;
                let text = if is_french_text {
                    keep_punctuation(line).into()
                } else {
                    Cow::Borrowed(line)
                };
                expanded.push_str(&text);
            }
        }
        expanded.push('\n');
    }
    Ok(expanded)
}

fn expand_insert(insert: &str, language: Language, up: &str) -> Result<String, String> {
    let (kind, name) = insert.split_once(' ').unwrap_or((insert, ""));
    match kind {
        "figure" => figures::cluster(name, language, up),
        "diagram" => diagrams::render(name, language),
        "widget" => {
            file(&format!("page/widgets/{name}.js")).ok_or("there is no such widget")?;
            figures::widget(name, language)
        }
        "code" => code::excerpts(name, language),
        "glossary" => glossary::markdown(language),
        "part" => sessions::part_heading(name, language),
        "further" => sessions::further_links(name, language),
        "run-system" => sessions::launcher(name, up),
        "harder-check" => lab_inserts::harder_check(name),
        "sessions" => Ok(sessions::list(language, up)),
        "start" => Ok(start_button(language, up)),
        "map" => Ok(map::outline("course-map", language, up)),
        "finish" => Ok(map::outline("course-finish", language, up)),
        "practice" => Ok(practice::practice_page(language, up)),
        "exam" => Ok(practice::exam_page(language, up)),
        "loads" => Ok(load::table(language)),
        "lab" | "solution" => {
            let (lab, version) = sessions::lab_and_version(name).ok_or("there is no such lab")?;
            Ok(if kind == "lab" {
                lab_inserts::start(lab, version, language, up)
            } else {
                lab_inserts::solution(lab, version, language)
            })
        }
        "walkthrough" => expand(&walkthroughs::markdown(name, language)?, language, up),
        "project" | "project-file" | "project-solution" => {
            project_inserts::expand(kind, name, language)
        }
        "program" => code::program(name, language, up),
        "question" => {
            let question = questions().iter().find(|question| question.id == name);
            question_form(question.ok_or("there is no such question")?, language, up)
        }
        "exercise" => {
            let exercise = exercises().iter().find(|exercise| exercise.id == name);
            exercise_section(exercise.ok_or("there is no such exercise")?, language, up)
        }
        _ => Err("there is no such kind of insert".to_owned()),
    }
}

/// The button that leads to session 1. `page/resume.js` points it to the place where the reader has stopped.
fn start_button(language: Language, up: &str) -> String {
    let home = up.strip_prefix("../").unwrap_or(up);
    let label = language.choose(["Start the course", "Commencer le cours"]);
    let note = language.choose(["Session 1 of 10, 90 minutes", "Séance 1 sur 10, 90 minutes"]);
    format!(
        "<p class=\"start\" data-home=\"{home}\"><a class=\"primary\" href=\"{home}sessions/01.html\">{label}</a> \
         <small>{note}</small></p>"
    )
}

fn question_form(question: &Question, language: Language, up: &str) -> Result<String, String> {
    let Question { id, asks, why, answers, rivals, .. } = question;
    let mut form = form(id, answers, asks, why, language)?;
    if !rivals.is_empty() {
        form = form.replacen(
            "<form ",
            &format!("<form data-rivals=\"{}\" ", escape(&rivals.join("|"))),
            1,
        );
    }
    let Answers::Run(run, _) = answers else {
        return Ok(form);
    };
    // After the answer, the reader can watch the run.
    let link = escape(&figures::answer_address(run, up));
    Ok(form.replacen("<form ", &format!("<form data-run=\"{link}\" "), 1))
}

/// Renders a text of a question or an exercise.
pub(crate) fn inline(text: &Translated, language: Language) -> String {
    match language {
        Language::English => render_inline(&text.english),
        Language::French => render_inline(&keep_punctuation(&text.french)),
    }
}

/// A form with the answers. The script of the page grades them.
fn form(
    id: &str,
    answers: &Answers,
    asks: &Translated,
    why: &Translated,
    language: Language,
) -> Result<String, String> {
    let [asks, why] = [asks, why].map(|text| inline(text, language));
    let check = language.choose(["Check", "Vérifier"]);
    let (key, fields) = match answers {
        Answers::Short(accepts) => {
            let label = language.choose(["Your answer", "Votre réponse"]);
            let field = format!(
                "<input type=\"text\" name=\"answer\" aria-label=\"{label}\" autocomplete=\"off\">"
            );
            (format!("data-accepts=\"{}\"", escape(&accepts.join("|"))), field)
        }
        Answers::Choices(_) | Answers::Run(..) => {
            let right = answers.right_choice()?;
            let label = |(index, choice): &(usize, &Choice)| {
                let text = inline(&choice.text, language);
                let misconception =
                    choice.misconception.as_ref().map(|text| inline(text, language));
                format!(
                    "<label><input type=\"radio\" name=\"answer\" value=\"{index}\"> <span>{text}</span>\
                     <template>{}</template></label>",
                    misconception.unwrap_or_default()
                )
            };
            let fields = answers.shuffled(id).iter().map(label).collect();
            (format!("data-right=\"{right}\""), fields)
        }
    };
    Ok(format!(
        "<form class=\"question\" id=\"{id}\" {key}><fieldset><legend>{asks}</legend>{fields}</fieldset>\
         <button>{check}</button><div class=\"feedback\" role=\"status\"><p class=\"why\" hidden>{why}</p></div></form>"
    ))
}

/// The cluster of an exercise, if it has one.
pub(crate) fn exercise_figure(
    exercise: &Exercise,
    language: Language,
    up: &str,
) -> Result<Option<String>, String> {
    let view = exercise.view.as_ref().map_or_else(String::new, |view| format!("&view={view}"));
    let parameters = match &exercise.task {
        Task::Predict(Answers::Run(run, _)) => {
            format!("{}&until={}{view}&controls=&question=1", run.figure(run.from_ms), run.at_ms)
        }
        Task::Predict(_) => return Ok(None),
        Task::Break { scenario, from_ms, .. } => {
            format!("{}&at={from_ms}{view}&controls={ALL_CONTROLS}", address_hash(scenario))
        }
    };
    figures::exercise(&exercise.id, &parameters, language, up).map(Some)
}

fn exercise_section(exercise: &Exercise, language: Language, up: &str) -> Result<String, String> {
    let Exercise { id, title, asks, why, task, .. } = exercise;
    let label = language.choose(["Challenge", "Défi"]);
    let title = format!("<p class=\"title\">{label}: {}</p>", inline(title, language));
    let title =
        if language == Language::French { title.replacen(':', "\u{a0}:", 1) } else { title };
    let figure = exercise_figure(exercise, language, up)?.unwrap_or_default();
    let content = match task {
        Task::Predict(answers) => figure + &form(id, answers, asks, why, language)?,
        Task::Break { hint, .. } => {
            let [hint_label, check] =
                [["Hint", "Indice"], ["Check this run", "Vérifier cette exécution"]]
                    .map(|text| language.choose(text));
            format!(
                "<p>{}</p>{figure}<p><button type=\"button\" class=\"check\">{check}</button></p>\
                 <div class=\"feedback\" role=\"status\"><p class=\"why\" hidden>{}</p></div>\
                 <details class=\"hint\"><summary>{hint_label}</summary><p>{}</p></details>",
                inline(asks, language),
                inline(why, language),
                inline(hint, language)
            )
        }
    };
    let kind = if matches!(task, Task::Break { .. }) { "break" } else { "predict" };
    Ok(format!(
        "<section class=\"exercise {kind}\" data-exercise=\"{id}\">{title}{content}</section>"
    ))
}
