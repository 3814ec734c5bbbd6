//! Where the book offers the generated problems of `course/problems`: in a session's summary, on the practice page, and
//! on the page that prints an exam. `page/practice.js` and `page/exam.js` draw those two pages.

use notation::html::escape;
use problems::{KINDS, Kind, SECRET_LENGTH_MIN, VARIANTS_MAX};
use serde_json::{Value, json};

use crate::{
    Contents, CourseSession, Language,
    inserts::inline,
    map, sessions,
    slides::{WrittenExercise, written_exercises},
};

fn kinds_of(session: &CourseSession) -> impl Iterator<Item = &'static Kind> {
    KINDS.iter().filter(|kind| kind.sessions.contains(&session.number))
}

/// The id and the title of each kind of problem that a session has.
pub(crate) fn kinds_json(session: &CourseSession, language: Language) -> Value {
    kinds_of(session).map(|kind| json!({ "id": kind.id, "title": kind.title(language) })).collect()
}

/// The button in a session's summary.
pub(crate) fn offer(session: &CourseSession, language: Language) -> String {
    let number = session.number;
    let label = language.choose(["Practise", "S'entraîner"]);
    let note = language.choose([
        "New problems each time, with worked solutions",
        "Des problèmes toujours nouveaux, avec leur corrigé",
    ]);
    format!(
        "<p class=\"practise\"><a class=\"button second large\" href=\"../practice.html#session={number}\">{label}</a> \
         <small>{note}</small></p>"
    )
}

/// The insert `{{#practice}}`.
pub(crate) fn practice_page(language: Language, up: &str) -> String {
    map::outline("practice", language, up) + &missing_script_notice(language)
}

/// The insert `{{#exam}}`.
pub(crate) fn exam_page(language: Language, up: &str) -> String {
    let contents = Contents::of(language);
    let session = |session: &CourseSession| {
        let written = written_exercises(session).map(|exercise| written_json(exercise, language));
        json!({
            "number": session.number,
            "title": contents.page(&session.path).map(|page| &page.title),
            "written": written.collect::<Value>(),
        })
    };
    let exam = json!({
        "sessions": sessions().iter().map(session).collect::<Value>(),
        "variantsMax": VARIANTS_MAX,
        "secretLengthMin": SECRET_LENGTH_MIN,
    });
    let exam = escape(&exam.to_string());
    let notice = missing_script_notice(language);
    format!("<div class=\"exam\" data-up=\"{up}\" data-exam=\"{exam}\"></div>{notice}")
}

/// An exercise with its texts in HTML.
fn written_json(exercise: &WrittenExercise, language: Language) -> Value {
    let marks = exercise.marks.iter();
    let marks = marks
        .map(|mark| json!({ "points": mark.points, "reason": inline(&mark.reason, language) }));
    json!({
        "id": exercise.id,
        "title": inline(&exercise.title, language),
        "asks": inline(&exercise.asks, language),
        "answer": inline(&exercise.answer, language),
        "marks": marks.collect::<Value>(),
    })
}

/// What mdBook shows in place of the problems. `page/problems.css` hides it.
fn missing_script_notice(language: Language) -> String {
    let text = language.choose([
        "This page needs <code>archipel learn</code>, or the site that it writes.",
        "Cette page nécessite <code>archipel learn</code>, ou le site qu'il écrit.",
    ]);
    format!("<p class=\"no-server\">{text}</p>")
}

#[cfg(test)]
mod tests {
    use super::kinds_of;
    use crate::{Language, sessions, site_file};

    #[test]
    fn each_session_has_problems_and_offers_them_in_its_summary() {
        for session in sessions() {
            assert_ne!(kinds_of(session).count(), 0, "{}", session.path);
            for language in Language::ALL {
                let name = format!("{}/{}", language.tag(), session.path.replace(".md", ".html"));
                let page = site_file(&name).unwrap().text;
                let (_, summary) = page.split_once("<h2 class=\"part\" id=\"summary\"").unwrap();
                let link = format!("href=\"../practice.html#session={}\"", session.number);
                assert!(summary.contains(&link), "{name}");
            }
        }
    }
}
