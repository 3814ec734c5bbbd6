//! The page with the slides of a session. `page/teaching/slides.js` shows one at a time.
//!
//! A slide with several elements of the class `phase` shows them in turn.

use super::{
    Slide, illustrations,
    quiz::{LetteredChoice, Quiz},
};
use crate::{
    CourseSession, Language, SessionPart, Task, code, exercises, file,
    inserts::exercise_figure,
    walkthroughs::{self, Step},
};

pub(super) fn markdown(
    session: &CourseSession,
    language: Language,
    up: &str,
) -> Result<String, String> {
    let slides = session.slides(language);
    let section = |(number, slide): (usize, &Slide)| {
        let body = slide.fill(|kind, name| insert(kind, name, language, up))?;
        let body = illustrate(slide, body, language)?;
        let title = slide.title_html();
        let (id, part, heading, agenda) = match slide.part {
            Some(part) => {
                (part.id, part.title(language), format!("<h2>{title}</h2>"), String::new())
            }
            None => ("", "archipel", main_heading(&title), agenda(session, language)),
        };
        Ok(format!(
            "<section class=\"slide\" data-part=\"{id}\">{heading}<div class=\"content\">\n\n\
             {body}\n{agenda}</div><footer>{part} · {number} / {}</footer></section>\n\n",
            slides.len()
        ))
    };
    (1..).zip(&slides).map(section).collect()
}

/// Adds the slide's illustration, if it has one, to its body.
fn illustrate(slide: &Slide, body: String, language: Language) -> Result<String, String> {
    let Some((_, id)) = slide.inserts().find(|(kind, _)| *kind == "illustration") else {
        return Ok(body);
    };
    let illustration = illustrations::render(id, language)?;
    Ok(format!("{illustration}<div class=\"slide-text\">\n\n{body}\n</div>"))
}

/// The number of the session above its topic.
fn main_heading(title: &str) -> String {
    let (number, topic) = title.split_once(": ").unwrap_or(("", title));
    format!("<h1><small>{number}</small> <span>{topic}</span></h1>")
}

fn agenda(session: &CourseSession, language: Language) -> String {
    let item = |(_, part): (usize, SessionPart)| {
        format!("<li>{} <small>{}\u{a0}min</small></li>", part.title(language), part.minutes)
    };
    let items: String = session.schedule().into_iter().map(item).collect();
    format!("<ol class=\"agenda\">{items}</ol>")
}

fn insert(kind: &str, name: &str, language: Language, up: &str) -> Result<String, String> {
    match kind {
        "question" | "exercise" => quiz(kind, name, language, up),
        "walkthrough" => Ok(walkthroughs::steps(name, language)?.iter().map(step).collect()),
        "code" => Ok(without_comments(&code::excerpts(name, language)?)),
        "program" => {
            let output = file(&format!("programs/{name}.txt")).ok_or("there is no such program")?;
            Ok(format!("```text\n{output}```"))
        }
        _ => Ok(format!("{{{{#{kind} {name}}}}}")),
    }
}

fn step(Step { title, listings, state, .. }: &Step) -> String {
    let listings = without_comments(listings);
    format!("<div class=\"phase walk\">\n\n{title}\n\n{listings}{state}</div>\n\n")
}

/// Removes the comments, except those that mark gaps and omissions, because the speaker explains the code.
fn without_comments(code: &str) -> String {
    let shorten = |line: &str| {
        let text = line.trim_start();
        if text.ends_with(" …")
            || !["# ", "// ", "/**", "\"\"\""].iter().any(|marker| text.starts_with(marker))
        {
            return Some(format!("{line}\n"));
        }
        let (sign, task) = line.split_once("TODO:")?;
        let number = task.split_inclusive(')').next().filter(|prefix| prefix.starts_with(" ("));
        Some(format!("{sign}TODO{}\n", number.unwrap_or_default()))
    };
    code.lines().filter_map(shorten).collect()
}

/// The question and its figure, which stay on the screen while the answer replaces the choices.
fn quiz(kind: &str, name: &str, language: Language, up: &str) -> Result<String, String> {
    let Quiz { asks, answer, why, choices, accepts, rivals } = Quiz::of(kind, name, language)?;
    let exercise = exercises().iter().find(|exercise| exercise.id == name);
    let figure =
        exercise.map(|exercise| exercise_figure(exercise, language, up)).transpose()?.flatten();
    let item = |LetteredChoice { letter, text, is_right, .. }: &LetteredChoice| {
        format!(
            "<button type=\"button\" data-right=\"{is_right}\"><b>{letter}</b><span>{text}</span></button>"
        )
    };
    let items: String = choices.iter().map(item).collect();
    let figure = figure.unwrap_or_default();
    // An exercise in breaking a cluster has no question: its instructions are on the previous slide.
    if exercise.is_some_and(|exercise| matches!(exercise.task, Task::Break { .. })) {
        return Ok(format!(
            "{figure}<div class=\"phase choices\"></div><div class=\"phase answer\"><p>{why}</p></div>"
        ));
    }
    Ok(format!(
        "<p class=\"asks\">{asks}</p>{figure}<div class=\"phase choices\">{items}</div>\
         <div class=\"phase answer\" data-accepts=\"{accepts}\" data-rivals=\"{rivals}\">\
         <p class=\"right\">{answer}</p><p>{why}</p></div>"
    ))
}
