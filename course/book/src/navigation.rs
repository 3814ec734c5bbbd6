//! Site navigation: the table of contents, folded by session, and the links between the parts of a session.
//!
//! A link has `data-tasks`: the names that `page/progress.js` must have stored before the link gets its tick. The
//! names in `data-former-tasks` earn the tick too.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use labs::Lab;
use node_tester::translate;
use notation::html::escape;

use crate::{
    Chapter, Contents, CourseSession, Language, Part, SessionPart, map::FINISH_PAGE,
    markdown::insert_of, pages::PAGES, project_inserts, sessions,
};

/// The links of one page.
pub(crate) struct Navigation<'a> {
    pub(crate) contents: &'a Contents,
    pub(crate) current: &'a Chapter,
    /// The relative path from the page to the folder of its language.
    pub(crate) home: &'a str,
    pub(crate) language: Language,
}

/// The ticks of the questions, exercises and harder checks in a text, each after a space.
fn tasks_in(text: &str) -> String {
    let name = |(kind, name)| match kind {
        "question" | "exercise" => Some(format!(" {name}")),
        "harder-check" => Some(format!(" {name}:harder")),
        _ => None,
    };
    text.lines().filter_map(insert_of).filter_map(name).collect()
}

/// The labs that a text asks the reader to pass. A first attempt, as in `{{#lab agree 9}}`, is meant to fail.
fn labs_in(text: &str) -> Vec<&str> {
    let inserts = text.lines().filter_map(insert_of);
    let labs = inserts.filter(|(kind, _)| ["lab", "solution", "project"].contains(kind));
    let names = labs.map(|(_, name)| name.trim_end_matches(" short"));
    names.filter(|name| !name.contains(' ')).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The tasks that a reader must complete to get the tick for a page's path, or for `PATH#PART` in a session. The task
/// that is named after the path itself means "read to the end". A page or a part with a lab requires passing the lab
/// instead.
pub(crate) fn tasks(name: &str) -> &'static str {
    // Every page lists all other pages, so the tasks are computed once and cached.
    static TASKS: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
        let of_page = |(name, text): (&String, &String)| {
            let path = name.strip_prefix("en/")?;
            let tasks = match labs_in(text)[..] {
                [lab] if Lab::named(lab).is_some_and(Lab::has_short_starter) => {
                    format!("{lab}:full")
                }
                [lab] => lab.to_owned(),
                _ => format!("{path}{}", tasks_in(text)),
            };
            Some((path.to_owned(), tasks))
        };
        let mut tasks: BTreeMap<_, _> = PAGES.iter().filter_map(of_page).collect();
        for session in sessions() {
            for (part, text) in session.parts(Language::English) {
                let name = format!("{}#{}", session.path, part.id);
                let labs = labs_in(&text).join(" ");
                let first = if labs.is_empty() { &name } else { &labs };
                let names = format!("{first}{}", tasks_in(&text));
                tasks.insert(name, names);
            }
        }
        tasks
    });
    TASKS.get(name).map_or("", String::as_str)
}

pub(crate) fn parts_of(session: &CourseSession) -> &'static [SessionPart] {
    static PARTS: LazyLock<Vec<Vec<SessionPart>>> = LazyLock::new(|| {
        let parts = |session: &CourseSession| {
            session.parts(Language::English).iter().map(|part| part.0).collect()
        };
        sessions().iter().map(parts).collect()
    });
    &PARTS[session.number - 1]
}

impl Navigation<'_> {
    pub(crate) fn link(&self, page: &Chapter) -> String {
        escape(&format!("{}{}", self.home, page.html_path()))
    }

    /// The table of contents. It lists each page once: below its session, or else in its chapter. A project comes last
    /// in its part.
    pub(crate) fn contents(&self) -> String {
        self.contents.parts.iter().map(|part| self.part_of_book(part)).collect()
    }

    fn part_of_book(&self, part: &Part) -> String {
        let is_unlisted = |chapter: &&Chapter| {
            let path = &chapter.path;
            let session = CourseSession::at(path).or_else(|| CourseSession::listing(path));
            session.is_none() && path != FINISH_PAGE
        };
        let has_last_session = CourseSession::of(part).any(|session| session.following().is_none());
        let finish = if has_last_session { self.contents.page(FINISH_PAGE) } else { None };
        let chapters =
            part.chapters.iter().filter(is_unlisted).map(|chapter| self.chapter(chapter));
        let pages = part.chapters.iter().flat_map(|chapter| &chapter.pages);
        let projects =
            pages.filter(|page| project_inserts::is_page(&page.path)).map(|page| self.item(page));
        let items: String = CourseSession::of(part)
            .map(|session| self.session(session))
            .chain(finish.map(|page| self.item(page)))
            .chain(chapters)
            .chain(projects)
            .collect();
        match part.title.as_str() {
            "" => format!("<ol>{items}</ol>\n"),
            title => format!("<h2>{}</h2><ol>{items}</ol>\n", escape(title)),
        }
    }

    fn chapter(&self, chapter: &Chapter) -> String {
        if chapter.pages.is_empty() {
            return self.item(chapter);
        }
        let pages = || {
            std::iter::once(chapter)
                .chain(&chapter.pages)
                .filter(|page| !project_inserts::is_page(&page.path))
        };
        let items: String = pages().map(|page| self.item(page)).collect();
        let is_open = pages().any(|page| page.path == self.current.path);
        format!("<li>{}</li>", fold(&escape(&chapter.title), &format!("<ol>{items}</ol>"), is_open))
    }

    fn item(&self, page: &Chapter) -> String {
        let current = if page.path == self.current.path { " aria-current=\"page\"" } else { "" };
        let title = escape(&page.title);
        let tasks = tasks(&page.path);
        let link = self.link(page);
        format!("<li><a href=\"{link}\" data-tasks=\"{tasks}\"{current}>{title}</a></li>")
    }

    fn session(&self, session: &CourseSession) -> String {
        let Some(page) = self.contents.page(&session.path) else { return String::new() };
        let list = |title, paths: &[String]| {
            let pages = paths.iter().filter_map(|path| self.contents.page(path));
            let items: String = pages.map(|page| self.item(page)).collect();
            let is_open = paths.contains(&self.current.path);
            fold(self.language.choose(title), &format!("<ol>{items}</ol>"), is_open)
        };
        let content = [
            self.parts(session, &self.link(page)),
            list(["Core lessons in full", "Les leçons essentielles en entier"], &session.core),
            list(["Going further", "Pour aller plus loin"], &session.further),
        ];
        let path = &self.current.path;
        let open = CourseSession::at(path).or_else(|| CourseSession::listing(path));
        let is_open = open.is_some_and(|open| open.number == session.number);
        let title =
            format!("<span>{}</span><small class=\"progress\"></small>", escape(&page.title));
        format!("<li class=\"session\">{}</li>", fold(&title, &content.concat(), is_open))
    }

    /// The links to the parts of a session, whose page is at `link`.
    fn parts(&self, session: &CourseSession, link: &str) -> String {
        let item = |part: &SessionPart| {
            let id = part.id;
            let title = part.title(self.language);
            let minutes = part.minutes;
            let tasks = tasks(&format!("{}#{id}", session.path));
            let former = session.former_tasks(*part);
            let former = former.map(|names| format!(" data-former-tasks=\"{names}\""));
            let former = former.unwrap_or_default();
            format!(
                "<li><a href=\"{link}#{id}\" data-tasks=\"{tasks}\"{former}>{title} \
                 <small>{minutes}\u{a0}min</small></a></li>"
            )
        };
        format!(
            "<ol class=\"parts\">{}</ol>",
            parts_of(session).iter().map(item).collect::<String>()
        )
    }

    /// Adds the navigation that relates the rendered page to the sessions.
    pub(crate) fn frame(&self, html: &str) -> String {
        match CourseSession::at(&self.current.path) {
            Some(session) => self.cut_into_parts(session, html),
            None => format!("{}{html}", self.place().unwrap_or_default()),
        }
    }

    /// Tells the reader of a lesson or a lab whether a session needs it.
    fn place(&self) -> Option<String> {
        let session = CourseSession::listing(&self.current.path)?;
        let page = self.contents.page(&session.path)?;
        let label = self.language.choose(if session.core.contains(&self.current.path) {
            ["Core", "Essentiel"]
        } else {
            ["Going further", "Pour aller plus loin"]
        });
        let link = self.link(page);
        let title = escape(&page.title);
        Some(format!("<p class=\"place\"><b>{label}</b> <a href=\"{link}\">{title}</a></p>\n"))
    }

    /// Puts each part into a section that ends with a link to the next. `page/session.js` shows one at a time.
    fn cut_into_parts(&self, session: &CourseSession, html: &str) -> String {
        const HEADING: &str = "<h2 class=\"part\"";
        let language = self.language;
        let parts = parts_of(session);
        let mut pieces = html.split(HEADING);
        let opening = pieces.next().unwrap_or_default();
        let section = |(index, piece): (usize, &str)| {
            let next = parts.get(index + 1).map(|part| {
                let id = part.id;
                let title = part.title(language);
                let label = translate!(language, "Next: {title}", "Suite\u{a0}: {title}");
                format!("<a href=\"#{id}\">{label} →</a>")
            });
            let next = next.unwrap_or_default();
            format!(
                "<section class=\"step\">{HEADING}{piece}<p class=\"next\">{next}</p></section>\n"
            )
        };
        let sections: String = pieces.enumerate().map(section).collect();
        let links = self.parts(session, "");
        let label = language.choose(["Parts of the session", "Parties de la séance"]);
        format!(
            "<div class=\"opening\">{opening}</div><nav class=\"steps\" \
             aria-label=\"{label}\">{links}</nav>\n{sections}"
        )
    }
}

fn fold(title: &str, content: &str, is_open: bool) -> String {
    let open = if is_open { " open" } else { "" };
    format!("<details{open}><summary>{title}</summary>{content}</details>")
}
