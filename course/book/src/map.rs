//! The outline of the course, from which `page/map.js` and `page/map-finish.js` draw the map and the closing page.
//! `page/map-course.js` describes its fields.

use std::{collections::BTreeMap, sync::LazyLock};

use labs::{Lab, Version, labs};
use notation::html::escape;
use projects::{Project, projects};
use serde_json::{Value, json};

use crate::{
    Contents, CourseSession, Language, Part, SessionPart, Translated,
    navigation::{parts_of, tasks},
    practice, project_inserts,
    questions::{in_both_languages, tables, text},
    sessions, stage_tick,
};

/// The page that follows the last session.
pub(crate) const FINISH_PAGE: &str = "sessions/finish.md";

/// The element with the outline, for a page from which `up` leads to the top of the site. The scripts find it by
/// `class`.
pub(crate) fn outline(class: &str, language: Language, up: &str) -> String {
    let home = up.strip_prefix("../").unwrap_or(up);
    let outline = Outline { contents: Contents::of(language), language, home };
    let systems: Value =
        outline.contents.parts.iter().filter_map(|part| outline.system(part)).collect();
    let course = json!({ "systems": systems, "moreLabs": outline.more_labs() });
    let course = escape(&course.to_string());
    format!("<div class=\"{class}\" data-up=\"{up}\" data-course=\"{course}\"></div>")
}

struct Outline<'a> {
    contents: Contents,
    language: Language,
    /// The relative path from the page to the folder of its language.
    home: &'a str,
}

impl Outline<'_> {
    /// A part of the book that has sessions.
    fn system(&self, part: &Part) -> Option<Value> {
        let sessions: Vec<Value> =
            CourseSession::of(part).map(|session| self.session(session)).collect();
        if sessions.is_empty() {
            return None;
        }
        let chapter = part.chapters.last()?.path.split('/').next()?;
        let project = projects().iter().find(|project| project.chapter == chapter)?;
        Some(json!({
            "title": part.title, "purpose": self.text(chapter), "sessions": sessions, "project": self.project(project),
        }))
    }

    fn session(&self, session: &CourseSession) -> Value {
        let part = |part: &SessionPart| {
            json!({
                "id": part.id, "title": part.title(self.language), "minutes": part.minutes,
                "tasks": tasks(&format!("{}#{}", session.path, part.id)), "formerTasks": session.former_tasks(*part),
            })
        };
        let lab = |(lab, starter): (&Lab, Version)| {
            let mut fields = self.lab(lab);
            fields["isShort"] = (starter == Version::ShortStarter).into();
            fields
        };
        json!({
            "number": session.number,
            "title": self.contents.page(&session.path).map(|page| &page.title),
            "link": self.link(&session.path),
            "writes": self.text(&session.path),
            "parts": parts_of(session).iter().map(part).collect::<Value>(),
            "labs": session.labs().map(lab).collect::<Value>(),
            "problems": practice::kinds_json(session, self.language),
        })
    }

    fn project(&self, project: &Project) -> Value {
        let stages = project.required_stages().iter().map(|stage| stage_tick(project, stage));
        json!({
            "title": project.title.get(self.language),
            "link": self.link(&project_inserts::path(project)),
            "stages": stages.collect::<Value>(),
        })
    }

    /// The labs that no session has, ordered by the session that prepares them. The others come after the last one.
    fn more_labs(&self) -> Value {
        let is_extra = |lab: &&Lab| !sessions().iter().any(|session| session.has_lab(lab));
        let with_session = |lab: &'static Lab| {
            let session = CourseSession::listing(&self.path_of(lab));
            (session.map_or_else(|| sessions().len(), |session| session.number), lab)
        };
        let mut more: Vec<_> = labs().filter(is_extra).map(with_session).collect();
        more.sort_by_key(|(after, _)| *after);
        let describe = |(after, lab): (usize, &Lab)| {
            let mut fields = self.lab(lab);
            fields["after"] = after.into();
            fields["task"] = self.text(&lab.name).into();
            fields
        };
        more.into_iter().map(describe).collect()
    }

    fn lab(&self, lab: &Lab) -> Value {
        let link = self.link(&self.path_of(lab));
        json!({ "name": lab.name, "title": lab.title.get(self.language), "link": link })
    }

    fn path_of(&self, lab: &Lab) -> String {
        format!("{}.md", lab.page(self.language).location())
    }

    fn link(&self, path: &str) -> String {
        format!("{}{}", self.home, path.replace(".md", ".html"))
    }

    /// A text of `map/texts.toml`, or nothing.
    fn text(&self, id: &str) -> &'static str {
        static TEXTS: LazyLock<BTreeMap<String, Translated>> = LazyLock::new(|| {
            let texts = tables("map/", "text", |_, table| {
                Ok((text(table, "id")?, in_both_languages(table)?))
            });
            texts.into_iter().collect()
        });
        TEXTS.get(id).map_or("", |text| text.get(self.language))
    }
}
