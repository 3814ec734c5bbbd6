//! Text lists of everything that users' programs rely on. The current program is checked against them.
//!
//! ```text
//! POST /kv                                     a subject, followed by the promises about it:
//!   takes body.value as string                 an accepted input: it must stay accepted
//!   needs body.key                             a required input: a new one would break old programs
//!   gives 200.value as string                  an output: it must stay, and may have only the listed types
//!   always gives 200.value                     an output that is never omitted
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
    fs,
    path::PathBuf,
};

use crate::promises::is_promising;

/// The promised subjects, such as commands and routes, with the lines about each.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct List(BTreeMap<String, BTreeSet<String>>);

impl List {
    /// Adds a subject.
    pub(crate) fn add_subject(&mut self, name: &str) {
        self.0.entry(name.to_owned()).or_default();
    }

    /// Adds a line about a subject.
    pub(crate) fn add_line(&mut self, name: &str, line: String) {
        self.0.entry(name.to_owned()).or_default().insert(line);
    }

    fn read(text: &str) -> Self {
        let mut list = Self::default();
        let mut thing = "";
        for line in text.lines() {
            match line.strip_prefix("  ") {
                Some(line) => list.add_line(thing, line.to_owned()),
                None => {
                    thing = line;
                    list.add_subject(thing);
                }
            }
        }
        list
    }

    fn write(&self) -> String {
        let mut text = String::new();
        for (thing, lines) in &self.0 {
            writeln!(text, "{thing}").expect("a text takes all");
            for line in lines {
                writeln!(text, "  {line}").expect("a text takes all");
            }
        }
        text
    }

    /// The promises in this list that another list breaks, each as a sentence.
    fn broken_promises(&self, today: &Self) -> Vec<String> {
        let mut broken = Vec::new();
        for (thing, promised) in &self.0 {
            let Some(lines) = today.0.get(thing) else {
                broken.push(format!("{thing} is gone."));
                continue;
            };
            let removed = promised.difference(lines).filter(|line| !line.starts_with("needs "));
            broken.extend(removed.map(|line| format!("{thing} no longer {line}.")));
            let new = lines.difference(promised).filter(|line| breaks_old_programs(promised, line));
            broken
                .extend(new.map(|line| format!("{thing} {line}, which old programs do not know.")));
        }
        broken
    }
}

/// Whether a new line breaks programs that were written before it.
fn breaks_old_programs(promised: &BTreeSet<String>, line: &str) -> bool {
    let is_known = |position: &str| {
        let kinds = format!("{position} as ");
        promised.iter().any(|line| line.starts_with(&kinds))
    };
    if let Some(position) = line.strip_prefix("needs ") {
        // A required field within a new optional object breaks no existing program.
        return position
            .rsplit_once('.')
            .is_none_or(|(outer, _)| is_known(&format!("takes {outer}")));
    }
    // The type of an existing field must not change. A new field may have any type.
    let response_field = line.starts_with("gives ").then(|| line.rsplit_once(" as ")).flatten();
    response_field.is_some_and(|(position, _)| is_known(position))
}

/// Checks the current program against a list in `tests/promises/lists`.
pub(crate) fn check_promises(name: &str, today: &List) {
    let lists = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("promises/lists");
    let path = lists.join(name);
    let promised = fs::read_to_string(&path).unwrap_or_default();
    let broken = List::read(&promised).broken_promises(today);
    assert!(broken.is_empty(), "programs rely on this:\n{}", broken.join("\n"));
    if is_promising() {
        fs::write(&path, today.write()).expect("the repository can be written");
    }
    assert!(!promised.is_empty() || is_promising(), "{} promises nothing", path.display());
}

const OLD: &str = "\
GET /a
  always gives 200.b
  gives 200.b as integer
  takes query c as string
POST /d
  needs body.e
  takes body as object
";

#[test]
fn a_list_survives_being_written_and_read_back() {
    assert_eq!(List::read(OLD).write(), OLD);
}

#[test]
fn additions_break_no_promise() {
    let more = "  gives 200.f as string\n  takes query g as string\nPOST /d\n  needs body.h.i\n";
    let today = OLD.replace("POST /d\n  needs body.e\n", more) + "POST /j\n  needs body.k\n";
    assert_eq!(List::read(OLD).broken_promises(&List::read(&today)), [""; 0]);
}

#[test]
fn changes_that_break_old_programs_are_found() {
    for (from, to, broken) in [
        ("GET /a", "GET /b", "GET /a is gone."),
        ("takes query c", "takes query d", "GET /a no longer takes query c as string."),
        ("always gives 200.b\n  ", "", "GET /a no longer always gives 200.b."),
        (
            "as integer\n",
            "as integer\n  gives 200.b as null\n",
            "GET /a gives 200.b as null, which old programs do not know.",
        ),
        (
            "body.e\n",
            "body.e\n  needs body.f\n",
            "POST /d needs body.f, which old programs do not know.",
        ),
    ] {
        let today = List::read(&OLD.replace(from, to));
        assert_eq!(List::read(OLD).broken_promises(&today), [broken]);
    }
}
