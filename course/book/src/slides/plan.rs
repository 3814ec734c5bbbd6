//! The lesson plan: one sheet with the preparation, timing, answers, common mistakes and demo of a session.
//! Its written exercises are on the back.

use labs::{Lab, Version};
use node_tester::translate;

use super::{CommonMistake, Slide, View, body::commands, common_mistakes, written};
use crate::{CourseSession, Language, SessionPart, markdown::render_inline};

pub(super) fn markdown(session: &CourseSession, language: Language) -> Result<String, String> {
    let slides = session.slides(language);
    let prose: String = session.parts(language).into_iter().map(|(_, text)| text).collect();
    let labs: Vec<_> = session.labs().collect();
    let sections = [
        ("timing", ["Timing", "Déroulé"], timing(session, &slides, language)),
        (
            "prepare",
            ["Before the class", "Avant le cours"],
            prepare(session, &prose, &labs, language),
        ),
        (
            "answers",
            ["Answers, by slide", "Réponses, par diapositive"],
            answers(&slides, language)?,
        ),
        ("demo", ["Demo", "Démo"], demo(session, &slides, language)?),
        ("mistakes", ["Common mistakes", "Erreurs fréquentes"], mistakes(&labs, language)),
        (
            "written",
            ["Written exercises", "Exercices écrits"],
            written::markdown(session, language),
        ),
    ];
    let sections = sections.map(|(class, title, text)| {
        let title = language.choose(title);
        format!("<section class=\"{class}\">\n\n## {title}\n\n{text}\n\n</section>\n\n")
    });
    let title = &slides.first().ok_or("the session has no slides")?.title;
    Ok(format!(
        "<p class=\"kind\">{} <button type=\"button\" class=\"print\">{}</button></p>\n\n\
         # [{title}](../{})\n\n{}",
        View::Plan.title(language),
        language.choose(["Print", "Imprimer"]),
        session.path,
        sections.concat()
    ))
}

fn timing(session: &CourseSession, slides: &[Slide], language: Language) -> String {
    let schedule = session.schedule();
    let deck = View::Slides.path(session);
    let row = |head: &str, cell: &dyn Fn(usize, SessionPart) -> String| {
        let cells: Vec<String> = schedule.iter().map(|(start, part)| cell(*start, *part)).collect();
        format!("| {head} | {} |\n", cells.join(" | "))
    };
    let numbers = |_, part| {
        let first = 1 + slides.iter().take_while(|slide| slide.part != Some(part)).count();
        let last = first + slides.iter().filter(|slide| slide.part == Some(part)).count() - 1;
        let range = if last > first { format!("{first}–{last}") } else { first.to_string() };
        format!("[{range}](../{deck}?slide={first})")
    };
    [
        row("", &|_, part| part.title(language).to_owned()),
        row("---", &|_, _| "---".to_owned()),
        row("Minutes", &|start, part| format!("{start}–{}", start + part.minutes)),
        row(View::Slides.title(language), &numbers),
    ]
    .concat()
}

/// What the teacher must prepare, derived from the session's labs and commands.
fn prepare(
    session: &CourseSession,
    prose: &str,
    labs: &[(&Lab, Version)],
    language: Language,
) -> String {
    let [deck, notes] = [View::Slides, View::Notes].map(|view| view.path(session));
    let page = &session.path;
    let commands = commands(prose);
    let uses = |start: &str| commands.iter().any(|command| command.starts_with(start));
    let names: Vec<String> = labs.iter().map(|(lab, _)| format!("`{}`", lab.name)).collect();
    let names = names.join(", ");
    let mut items = translate!(
        language,
        "- Read [the notes](../{notes}), and try [the slides](../{deck}) on the projector. Press N for the notes, \
         and F for full screen.\n- Do [the exercise](../{page}#exercise) yourself: {names}. Slides and handouts \
         still show the starter afterwards.\n",
        "- Lisez [les notes](../{notes}), et essayez [les diapositives](../{deck}) au projecteur. N ouvre les \
         notes, et F le plein écran.\n- Faites [l'exercice](../{page}#exercise) vous-même : {names}. Diapositives et \
         polycopiés montrent toujours le code de départ.\n"
    );
    items += language.choose(if uses("archipel ") {
        [
            "- Students need `archipel` and a terminal. `archipel lab doctor` checks their machines.\n",
            "- Les étudiants ont besoin d'`archipel` et d'un terminal. `archipel lab doctor` vérifie leur machine.\n",
        ]
    } else {
        [
            "- Students need only this session's page, from `archipel learn` or your site.\n",
            "- Il suffit aux étudiants d'ouvrir la séance, avec `archipel learn` ou sur votre site.\n",
        ]
    });
    if uses("archipel up") {
        items += language.choose([
            "- Open two terminals for the demo. On Windows, build \
             [the course's container](../docker/setup.md#windows).\n",
            "- Ouvrez deux terminaux pour la démo. Sous Windows, préparez \
             [le conteneur du cours](../docker/setup.md#windows).\n",
        ]);
    }
    if uses("docker ") {
        items += language.choose([
            "- Rehearse the demo in the folder of your solution. Have everybody [set up \
             Docker](../docker/setup.md) and download its base image at home.\n",
            "- Répétez la démo dans le dossier de votre solution. Demandez à chacun d'[installer \
             Docker](../docker/setup.md) et de télécharger l'image de base à l'avance.\n",
        ]);
    }
    items
}

fn answers(slides: &[Slide], language: Language) -> Result<String, String> {
    let mut items = String::new();
    for (number, slide) in (1..).zip(slides) {
        let written = slide.answer.as_deref().map(render_inline);
        if let Some(answer) = slide.quiz(language)?.map(|quiz| quiz.answer).or(written) {
            items += &format!("<li value=\"{number}\"><i>{}</i> {answer}</li>", slide.title_html());
        }
    }
    Ok(format!("<ol>{items}</ol>"))
}

/// The slides of the demo, with a short instruction in place of each figure or program.
fn demo(session: &CourseSession, slides: &[Slide], language: Language) -> Result<String, String> {
    let page = &session.path;
    let instruction = |kind: &str, name: &str| {
        Ok(match kind {
            "program" => translate!(
                language,
                "Run and edit `{name}` on [the session's page](../{page}#demo).",
                "Lancez et modifiez `{name}` sur [la page de la séance](../{page}#demo)."
            ),
            "diagram" => translate!(language, "Step through the diagram.", "Déroulez le schéma."),
            "code" => translate!(language, "Read the code together.", "Lisez le code ensemble."),
            "figure" | "widget" => {
                translate!(language, "Try it in the figure.", "Essayez dans la figure.")
            }
            _ => translate!(language, "Let the class answer.", "Laissez la classe répondre."),
        })
    };
    let is_demo = |(_, slide): &(usize, &Slide)| slide.part.is_some_and(|part| part.id == "demo");
    let section = |(number, slide): (usize, &Slide)| {
        Ok(format!("### {number}. {}\n{}", slide.title, slide.fill(instruction)?))
    };
    (1..).zip(slides).filter(is_demo).map(section).collect()
}

fn mistakes(labs: &[(&Lab, Version)], language: Language) -> String {
    let head = language.choose([
        "| the program | rule | the check says |\n|---|---|---|\n",
        "| le programme | règle | le vérificateur dit |\n|---|---|---|\n",
    ]);
    let row = |CommonMistake { rule, does, says, .. }: &CommonMistake| {
        format!(
            "| {} | `{rule}` | {} |\n",
            does.get(language),
            says.get(language).replace('"', "&quot;")
        )
    };
    let own = common_mistakes()
        .iter()
        .filter(|mistake| labs.iter().any(|(lab, _)| lab.name == mistake.lab));
    head.to_owned() + &own.map(row).collect::<String>()
}
