//! The speaker's notes: for each slide, its answer and its prose. `page/teaching/notes.js` follows the slides.

use node_tester::translate;

use super::{
    Slide,
    quiz::{LetteredChoice, Quiz},
};
use crate::{CourseSession, Language, markdown::insert_of, walkthroughs};

pub(super) fn markdown(session: &CourseSession, language: Language) -> Result<String, String> {
    let slides = session.slides(language);
    let schedule = session.schedule();
    let section = |(number, slide): (usize, &Slide)| {
        let planned = schedule.iter().find(|(_, part)| Some(*part) == slide.part);
        let planned = planned.map(|(start, part)| {
            format!(" · {}, minutes {start}–{}", part.title(language), start + part.minutes)
        });
        let next = slides.get(number).map(Slide::title_html);
        let next = next.map(|title| translate!(language, "Next: {title}", "Ensuite : {title}"));
        let answer =
            slide.quiz(language)?.as_ref().map(answer_key).or_else(|| slide.answer.clone());
        let answer = answer.map(|text| format!("<div class=\"answer-key\">\n\n{text}\n\n</div>"));
        Ok(format!(
            "<section class=\"slide-notes\"><p class=\"position\"><span>{number} / {}{}</span> <span>{}</span></p>\
             <h2>{}</h2>{}\n\n{}\n</section>\n\n",
            slides.len(),
            planned.unwrap_or_default(),
            next.unwrap_or_default(),
            slide.title_html(),
            answer.unwrap_or_default(),
            prose(slide, session, language)?
        ))
    };
    (1..).zip(&slides).map(section).collect()
}

fn answer_key(Quiz { asks, answer, why, choices, .. }: &Quiz) -> String {
    let wrong = |LetteredChoice { letter, text, misconception, .. }: &LetteredChoice| {
        Some(format!("<dt>{letter} · {text}</dt><dd>{}</dd>", misconception.as_ref()?))
    };
    let wrong: String =
        choices.iter().filter(|choice| !choice.is_right).filter_map(wrong).collect();
    format!("<p>{asks}</p><dl><dt class=\"good\">{answer}</dt><dd>{why}</dd>{wrong}</dl>")
}

/// The prose without figures and questions, which are on the slides. Editors become links to the session's page.
fn prose(slide: &Slide, session: &CourseSession, language: Language) -> Result<String, String> {
    let mut prose = String::new();
    for line in slide.notes.lines() {
        match insert_of(line) {
            None | Some(("code" | "solution", _)) => prose += line,
            Some(("walkthrough", lab)) => {
                for step in walkthroughs::steps(lab, language)? {
                    prose += &format!("**{}**{}\n\n", step.title, step.text);
                }
            }
            Some(("lab" | "program", _)) => {
                let label = language.choose(["Open the program", "Ouvrir le programme"]);
                let part = slide.part.map_or("", |part| part.id);
                prose += &format!("[{label}](../{}#{part})", session.path);
            }
            Some(_) => {}
        }
        prose.push('\n');
    }
    Ok(prose)
}
