//! The slides in the source of a session, and the three pages for teachers that are derived from them.
//!
//! ```text
//!   {{#slide Title}} body  {{#slide Title}} body  {{#notes}} prose ...
//!
//!   bodies ─▶ deck       sessions/05-slides.html
//!   prose  ─▶ notes      sessions/05-notes.html, and the session's own page
//!   both   ─▶ plan       sessions/05-plan.html, with the lab's `mistakes` and the `written` exercises
//! ```
//! A slide can only show a figure, question, table or command that also appears in its prose, so the two cannot drift
//! apart. Only the illustration is specific to the slide.

mod body;
mod deck;
mod illustrations;
mod mistakes;
mod notes;
mod plan;
mod quiz;
mod written;

pub use mistakes::{CommonMistake, common_mistakes};
pub(crate) use written::{WrittenExercise, written_exercises};

use crate::{
    CourseSession, Language, SessionPart, expand,
    markdown::{insert_of, render, render_inline},
    pages::WITH_SLIDES,
};

/// A slide, in Markdown.
#[derive(Clone, Debug, Default)]
pub struct Slide {
    /// Its title.
    pub title: String,
    /// Its part of the session. The title slide has none.
    pub part: Option<SessionPart>,
    /// What it shows.
    pub body: String,
    /// For the teacher only: the answer to an open question in its body.
    pub answer: Option<String>,
    /// The prose that follows the slide. Consecutive slides share the same prose.
    pub notes: String,
}

impl Slide {
    fn inserts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.body.lines().filter_map(insert_of)
    }

    fn title_html(&self) -> String {
        render_inline(&self.title)
    }
}

impl CourseSession {
    /// Its slides.
    ///
    /// # Panics
    /// If a slide is not closed. A test parses all slides.
    #[must_use]
    pub fn slides(&self, language: Language) -> Vec<Slide> {
        let name = format!("{}/{}", language.tag(), self.path);
        parse(&WITH_SLIDES[&name]).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    /// Its parts, each with the minute at which it begins.
    fn schedule(&self) -> Vec<(usize, SessionPart)> {
        let parts = self.parts(Language::English).into_iter();
        let place = |end: &mut usize, (part, _): (SessionPart, _)| {
            *end += part.minutes;
            Some((*end - part.minutes, part))
        };
        parts.scan(0, place).collect()
    }
}

fn parse(source: &str) -> Result<Vec<Slide>, String> {
    let mut lines = source.lines();
    let session_title = lines.next().unwrap_or_default().trim_start_matches("# ");
    let mut slides: Vec<Slide> = Vec::new();
    // `group` is the index of the first slide that shares the current prose.
    let mut part = None;
    let mut group = 0;
    let mut is_body = false;
    for line in lines {
        let open_slide = if is_body { slides.last_mut() } else { None };
        match (insert_of(line), open_slide) {
            (Some(("slide", title)), _) => {
                if !std::mem::replace(&mut is_body, true) {
                    group = slides.len();
                }
                let title = if title.is_empty() { session_title } else { title }.to_owned();
                slides.push(Slide { title, part, ..Slide::default() });
            }
            (Some(("notes", _)), _) => is_body = false,
            (Some(("part", _)), Some(_)) => break,
            (Some(("part", arguments)), None) => part = SessionPart::named(arguments),
            (Some(("answer", _)), Some(slide)) => slide.answer = Some(String::new()),
            (_, Some(slide)) => {
                slide.answer.as_mut().unwrap_or(&mut slide.body).extend([line, "\n"]);
            }
            (_, None) => {
                slides[group..].iter_mut().for_each(|slide| slide.notes.extend([line, "\n"]));
            }
        }
    }
    if is_body && let Some(slide) = slides.last() {
        return Err(format!("the slide \"{}\" must end with {{{{#notes}}}}", slide.title));
    }
    Ok(slides)
}

/// A page without its slides.
pub(crate) fn without(source: &str) -> String {
    let mut is_body = false;
    let is_prose = |line: &&str| {
        let kind = insert_of(line.trim_end()).map_or("", |(kind, _)| kind);
        is_body = kind == "slide" || is_body && kind != "notes";
        !is_body && kind != "notes"
    };
    source.split_inclusive('\n').filter(is_prose).collect()
}

/// A page for teachers that each session has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum View {
    Slides,
    Notes,
    Plan,
}

impl View {
    pub(crate) const ALL: [Self; 3] = [Self::Slides, Self::Notes, Self::Plan];

    /// The suffix of the view's address, and the name of its script and style sheet in `page/teaching/`.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Slides => "slides",
            Self::Notes => "notes",
            Self::Plan => "plan",
        }
    }

    pub(crate) fn title(self, language: Language) -> &'static str {
        language.choose(match self {
            Self::Slides => ["Slides", "Diapositives"],
            Self::Notes => ["Speaker's notes", "Notes de présentation"],
            Self::Plan => ["Lesson plan", "Fiche de l'enseignant"],
        })
    }

    /// Its file in the folder of a language.
    pub(crate) fn path(self, session: &CourseSession) -> String {
        session.path.replace(".md", &format!("-{}.html", self.name()))
    }

    /// The content of the page, in HTML. `up` leads from it to the top of the site.
    pub(crate) fn render(
        self,
        session: &CourseSession,
        language: Language,
        up: &str,
    ) -> Result<String, String> {
        let markdown = match self {
            Self::Slides => deck::markdown(session, language, up)?,
            Self::Notes => notes::markdown(session, language)?,
            Self::Plan => plan::markdown(session, language)?,
        };
        Ok(render(&expand(&markdown, language, up)?))
    }
}

#[cfg(test)]
mod tests {
    use super::{parse, without};

    #[test]
    fn consecutive_slides_share_the_prose_that_follows_them() {
        let source = "# T\n{{#slide}}\na\n{{#notes}}\nb\n{{#part demo}}\n\
                      {{#slide U}}\nc\n{{#slide V}}\nd\n{{#notes}}\ne\n";
        let slides = parse(source).unwrap();
        let texts: Vec<_> =
            slides.iter().map(|slide| [&*slide.title, &slide.body, &slide.notes]).collect();
        assert_eq!(texts, [["T", "a\n", "b\n"], ["U", "c\n", "e\n"], ["V", "d\n", "e\n"]]);
        assert_eq!(without(source), "# T\nb\n{{#part demo}}\ne\n");
        assert!(parse(&source.replacen("{{#notes}}\n", "", 1)).is_err());
    }
}
