//! The ten sessions: their timed parts, the pages that they use, and the inserts that list these.
//!
//! A session is a page in `sessions/`. `{{#part concept}}` begins one of its parts, and `{{#further ...}}` names the
//! chapters and pages that belong to it without being part of its 90 minutes.

use std::sync::LazyLock;

use labs::{Lab, Page, Version};
use node_tester::translate;
use notation::html::escape;
use serde_json::json;

use crate::{Contents, Language, Part, file, files, markdown::insert_of, project_inserts};

/// The questions that the reviews of sessions 2 to 10 asked up to version 0.4.0. Browsers and backups still hold their
/// answers, each under `review-` and its name.
const FORMER_REVIEWS: [[&str; 3]; 9] = [
    ["wait-a-minute", "payment-failed", "stub-retries"],
    ["workers-away", "nobody-else-has-it", "slow-receiver"],
    ["kill-and-power", "same-article", "only-the-new-one"],
    ["two-of-four", "one-frozen", "seven-nodes"],
    ["cash-machine", "which-letter", "outvoted"],
    ["why-http", "may-be-lost", "both-at-once"],
    ["ask-from", "since-when", "read-on"],
    ["three-reported-votes", "nine-elections", "seven-nodes"],
    ["between-follower-and-leader", "seven-at-nine", "equal-timeouts"],
];

/// The questions that these parts of these sessions asked in version 0.5.0. The parts have gained others since.
const FORMER_QUESTIONS: [(usize, &str, &str); 6] = [
    (4, "diagram", "seven-nodes"),
    (6, "diagram", "both-at-once"),
    (7, "concept", "ask-from"),
    (7, "diagram", "read-on"),
    (9, "demo", "second-vote equal-timeouts"),
    (10, "diagram", "shorter-log"),
];

/// The sessions whose part "test" has a harder check, which version 0.5.0 did not require. `page/progress.js` counts a
/// lab that was solved under that version as `LAB:full`.
const FORMER_TESTS: [(usize, &str); 2] = [(2, "work-queue:full"), (10, "raft-log:full")];

/// One of the seven parts that every session has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionPart {
    /// Its name in inserts and addresses.
    pub id: &'static str,
    /// The time that it gets.
    pub minutes: usize,
    titles: [&'static str; 2],
}

impl SessionPart {
    /// All parts, in their default order and with their default durations.
    pub const ALL: [Self; 7] = [
        Self { id: "review", minutes: 5, titles: ["Review", "Révision"] },
        Self { id: "concept", minutes: 20, titles: ["Concept", "Concept"] },
        Self { id: "diagram", minutes: 10, titles: ["Diagram", "Schéma"] },
        Self { id: "demo", minutes: 15, titles: ["Demo", "Démo"] },
        Self { id: "exercise", minutes: 25, titles: ["Exercise", "Exercice"] },
        Self { id: "test", minutes: 10, titles: ["Test", "Test"] },
        Self { id: "summary", minutes: 5, titles: ["Summary", "Bilan"] },
    ];

    /// Parses the arguments of `{{#part exercise}}`, or of `{{#part exercise 35}}`, which overrides the default
    /// duration.
    pub(crate) fn named(arguments: &str) -> Option<Self> {
        let (id, minutes) = arguments.split_once(' ').unwrap_or((arguments, ""));
        let usual = Self::ALL.into_iter().find(|part| part.id == id)?;
        let minutes = if minutes.is_empty() { usual.minutes } else { minutes.parse().ok()? };
        Some(Self { minutes, ..usual })
    }

    /// Its title.
    #[must_use]
    pub fn title(self, language: Language) -> &'static str {
        language.choose(self.titles)
    }
}

/// A session of 90 minutes. All paths are in the folder of a language, such as `queue/accepted.md`.
#[derive(Clone, Debug)]
pub struct CourseSession {
    /// Its number, from 1.
    pub number: usize,
    /// Its page.
    pub path: String,
    /// The core pages: the lessons and labs from which this session is the first to take sections.
    pub core: Vec<String>,
    /// The pages for further reading.
    pub further: Vec<String>,
}

impl CourseSession {
    /// The session whose page this is.
    pub(crate) fn at(path: &str) -> Option<&'static Self> {
        sessions().iter().find(|session| session.path == path)
    }

    /// The sessions that belong to a part of the book because their further reading begins in that part. Their
    /// lessons cannot decide this, because a session may borrow one from an earlier part.
    pub(crate) fn of(part: &Part) -> impl Iterator<Item = &'static Self> {
        let has_page = |path: &String| {
            let mut pages = part
                .chapters
                .iter()
                .flat_map(|chapter| std::iter::once(chapter).chain(&chapter.pages));
            pages.any(|page| page.path == *path)
        };
        sessions().iter().filter(move |session| session.further.first().is_some_and(has_page))
    }

    /// The session that lists this page as a core page or as further reading.
    pub(crate) fn listing(path: &str) -> Option<&'static Self> {
        sessions()
            .iter()
            .find(|session| session.core.iter().chain(&session.further).any(|page| page == path))
    }

    /// The session whose last exercise is this starter of a lab.
    #[must_use]
    pub fn using(lab: &Lab, starter: Version) -> Option<&'static Self> {
        sessions().iter().find(|session| {
            session
                .labs()
                .last()
                .is_some_and(|(own, version)| own.argument == lab.argument && version == starter)
        })
    }

    /// The labs of its exercise, each with the starter that it uses.
    pub(crate) fn labs(&self) -> impl Iterator<Item = (&'static Lab, Version)> {
        let source = files::find(&format!("en/{}", self.path)).unwrap_or_default();
        let inserts = source.lines().filter_map(insert_of).filter(|(kind, _)| *kind == "lab");
        inserts.filter_map(|(_, arguments)| lab_and_version(arguments))
    }

    /// True if its exercise has this lab, with either starter.
    #[must_use]
    pub fn has_lab(&self, lab: &Lab) -> bool {
        self.labs().any(|(own, _)| own.argument == lab.argument)
    }

    /// The session after this one.
    #[must_use]
    pub fn following(&self) -> Option<&'static Self> {
        sessions().get(self.number)
    }

    /// Its page, as a command names it.
    #[must_use]
    pub fn page(&self) -> Page {
        Page::Book(self.path.trim_end_matches(".md").to_owned())
    }

    /// The tasks that earned a part's tick in an earlier release, if they differ. A learner keeps such a tick.
    pub(crate) fn former_tasks(&self, part: SessionPart) -> Option<String> {
        if part.id == "test" {
            let (_, tick) = FORMER_TESTS.iter().find(|(number, _)| *number == self.number)?;
            return Some((*tick).to_owned());
        }
        if part.id != "review" {
            let (.., questions) = FORMER_QUESTIONS
                .iter()
                .find(|(number, id, _)| (*number, *id) == (self.number, part.id))?;
            return Some(format!("{}#{} {questions}", self.path, part.id));
        }
        let questions = FORMER_REVIEWS.get(self.number.checked_sub(2)?)?;
        Some(format!("{}#review review-{}", self.path, questions.join(" review-")))
    }

    /// The session's parts in order, each with its Markdown. Lines before the first part are added to that part.
    #[must_use]
    pub fn parts(&self, language: Language) -> Vec<(SessionPart, String)> {
        let mut parts = Vec::new();
        let mut opening = String::new();
        for line in file(&format!("{}/{}", language.tag(), self.path)).unwrap_or_default().lines() {
            let part = insert_of(line).filter(|(kind, _)| *kind == "part");
            match part.and_then(|(_, id)| SessionPart::named(id)) {
                Some(part) => parts.push((part, std::mem::take(&mut opening))),
                None => {
                    parts.last_mut().map_or(&mut opening, |(_, text)| text).extend([line, "\n"]);
                }
            }
        }
        parts
    }
}

/// All sessions, in order.
#[must_use]
pub fn sessions() -> &'static [CourseSession] {
    static SESSIONS: LazyLock<Vec<CourseSession>> =
        LazyLock::new(|| {
            let source = |number: usize| {
                let path = format!("sessions/{number:02}.md");
                Some((number, files::find(&format!("en/{path}"))?, path))
            };
            let sources: Vec<_> = (1..).map_while(source).collect();
            let mut listed: Vec<String> = Vec::new();
            let mut list = |paths: Vec<String>| {
                let first = listed.len();
                for path in paths {
                    if !listed.contains(&path) {
                        listed.push(path);
                    }
                }
                listed[first..].to_vec()
            };
            // A core page of a later session is not listed as further reading in an earlier session.
            let cores: Vec<_> = sources.iter().map(|(_, text, _)| list(core_of(text))).collect();
            let session = |((number, text, path), core): ((usize, &str, String), _)| {
                CourseSession { number, path, core, further: list(further_of(text)) }
            };
            sources.into_iter().zip(cores).map(session).collect()
        });
    &SESSIONS
}

fn core_of(source: &str) -> Vec<String> {
    let page = |(kind, arguments): (&str, &str)| {
        let name = arguments.split(' ').next()?;
        match kind {
            "lesson" => Some(format!("{name}.md")),
            "lab" => Some(format!("{}.md", Lab::named(name)?.page(Language::English).location())),
            _ => None,
        }
    };
    source.lines().filter_map(insert_of).filter_map(page).collect()
}

fn further_of(source: &str) -> Vec<String> {
    let inserts = source.lines().filter_map(insert_of).filter(|(kind, _)| *kind == "further");
    let names: Vec<&str> = inserts.flat_map(|(_, names)| names.split(' ')).collect();
    let is_named = |path: &String| {
        let address = path.trim_end_matches(".md");
        names.iter().any(|name| *name == address || address.split('/').next() == Some(name))
    };
    let contents = Contents::of(Language::English);
    contents
        .pages()
        .map(|page| page.path.clone())
        .filter(|path| is_named(path) && !project_inserts::is_page(path))
        .collect()
}

/// Reads the arguments of `{{#lab NAME}}` or `{{#lab NAME short}}`.
pub(crate) fn lab_and_version(arguments: &str) -> Option<(&'static Lab, Version)> {
    let (name, rest) = arguments.split_once(' ').unwrap_or((arguments, ""));
    let lab = Lab::named(name)?;
    match rest {
        "short" => lab.has_short_starter().then_some((lab, Version::ShortStarter)),
        _ => Some((lab, Version::Starter)),
    }
}

/// The place of the button "Run my system", which `editor/system.js` adds. The arguments name the starters whose
/// programs the button can run, as in `{{#run-system work-queue short, durable-queue}}`.
pub(crate) fn launcher(arguments: &str, up: &str) -> Result<String, String> {
    let mut starters = Vec::new();
    for starter in arguments.split(", ") {
        let (lab, version) = lab_and_version(starter).ok_or("there is no such lab")?;
        starters.push(json!({ "lab": lab.name, "isShort": version == Version::ShortStarter }));
    }
    let starters = escape(&json!(starters).to_string());
    Ok(format!("<div class=\"launcher\" data-up=\"{up}\" data-starters=\"{starters}\"></div>"))
}

/// All sessions below the parts of the book, for a page from which `up` leads to the top of the site.
pub(crate) fn list(language: Language, up: &str) -> String {
    let contents = Contents::of(language);
    let home = up.strip_prefix("../").unwrap_or(up);
    let link = |session: &CourseSession| {
        let page = contents.page(&session.path)?;
        Some(format!("  - [{}]({home}{})\n", page.title, page.path))
    };
    let group = |part: &Part| {
        let links: String = CourseSession::of(part).filter_map(link).collect();
        (!links.is_empty()).then(|| format!("- **{}**\n{links}", part.title))
    };
    contents.parts.iter().filter_map(group).collect()
}

/// The heading of a part. `site` cuts the page at these headings.
pub(crate) fn part_heading(arguments: &str, language: Language) -> Result<String, String> {
    let part = SessionPart::named(arguments).ok_or("there is no such part")?;
    let id = part.id;
    let title = part.title(language);
    let minutes = part.minutes;
    Ok(format!("<h2 class=\"part\" id=\"{id}\">{title} <small>{minutes}\u{a0}min</small></h2>"))
}

/// The links at the end of the session whose insert `further` has these arguments.
pub(crate) fn further_links(arguments: &str, language: Language) -> Result<String, String> {
    let line = format!("{{{{#further {arguments}}}}}");
    let has_line = |session: &&CourseSession| {
        file(&format!("en/{}", session.path)).is_some_and(|page| page.contains(&line))
    };
    let session = sessions().iter().find(has_line).ok_or("this insert belongs in a session")?;
    let contents = Contents::of(language);
    let links = |paths: &[String]| {
        let pages = paths.iter().filter_map(|path| contents.page(path));
        pages
            .map(|page| format!("- [{}](../{})\n", page.title, page.path))
            .collect::<Vec<_>>()
            .concat()
    };
    let core = links(&session.core);
    let further = links(&session.further);
    let reading = crate::reading::markdown(session, language)?;
    let practise = crate::practice::offer(session, language);
    Ok(translate!(
        language,
        "{practise}\n\n### Going further\n\n{reading}\n\nThese pages are optional.\n\n{further}\n\
         The lessons that this session draws on also go into more detail:\n\n{core}",
        "{practise}\n\n### Pour aller plus loin\n\n{reading}\n\nCes pages sont facultatives.\n\n{further}\n\
         Les pages dont cette séance est tirée en disent aussi davantage\u{a0}:\n\n{core}"
    ))
}

#[cfg(test)]
mod tests {
    use super::{Contents, CourseSession, Language};

    #[test]
    fn the_parts_of_the_book_list_each_session_once_and_in_order() {
        let numbers = |part| CourseSession::of(part).map(|session| session.number).collect();
        let contents = Contents::of(Language::English);
        let mut groups: Vec<Vec<usize>> = contents.parts.iter().map(numbers).collect();
        groups.retain(|group| !group.is_empty());
        assert_eq!(groups, [&[1, 2][..], &[3, 4, 5], &[6, 7], &[8, 9, 10]]);
    }
}
