//! [`Term`]: joins the rows of several labs and projects into one row for each student.
//!
//! Canvas and Gradescope give a student the same id in all assignments. Moodle renumbers the participants of each
//! assignment, and plain folders have no ids, so those rows are matched by name. If two students share a name, only an
//! id can match their rows.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{language::Language, translate};

use crate::{
    Layout, Row, TextRules,
    names::{joined_forms, name_key, words},
    reports::{is_plain_number, text_cell},
};

const SEVERAL_CLASSES: [&str; 2] = [
    "This name has hand-ins in several classes. If these are two people, rename one on the board and download again.",
    "Ce nom a des rendus dans plusieurs classes. S'il s'agit de deux personnes, renommez-en une au tableau, puis \
     téléchargez de nouveau.",
];

/// The results of one lab or project.
#[derive(Debug)]
pub struct GradedAssignment {
    /// The name of the lab or project.
    pub name: &'static str,
    /// The assignment's share of the total, relative to the other weights.
    pub weight: f64,
    /// One row for each author.
    pub rows: Vec<Row>,
}

/// The students of a class, each with their results.
#[derive(Debug)]
pub struct Term<'a> {
    assignments: &'a [GradedAssignment],
    students: Vec<Student<'a>>,
    language: Language,
}

#[derive(Debug)]
struct Student<'a> {
    /// All rows that name this student.
    mentions: Vec<&'a Row>,
    /// The student's rows, indexed by assignment.
    rows: Vec<Vec<&'a Row>>,
    /// True if some rows with this name could belong to either of two people.
    is_ambiguous: bool,
}

/// How a row is assigned to a student among the rows with the same name.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Name,
    LastingId(String),
    /// The row at this position cannot be matched, so it counts as a separate student.
    Unknown(usize),
}

/// A row, and the index of its assignment.
#[derive(Clone, Copy)]
struct PlacedRow<'a> {
    assignment: usize,
    row: &'a Row,
}

impl<'a> Term<'a> {
    /// Finds out which rows belong to the same student.
    #[must_use]
    pub fn new(assignments: &'a [GradedAssignment], language: Language) -> Self {
        let mut students = Vec::new();
        for rows in group_by_name(assignments).into_values() {
            let has_namesakes =
                rows.iter().any(|one| rows.iter().any(|other| are_different_people(*one, *other)));
            let is_ambiguous =
                has_namesakes && rows.iter().any(|placed| lasting_id(placed.row).is_none());

            let mut people = BTreeMap::new();
            for (position, PlacedRow { assignment, row }) in rows.into_iter().enumerate() {
                let identity = if has_namesakes {
                    lasting_id(row).map_or(Identity::Unknown(position), Identity::LastingId)
                } else {
                    Identity::Name
                };
                let new = || Student {
                    mentions: Vec::new(),
                    rows: vec![Vec::new(); assignments.len()],
                    is_ambiguous,
                };
                let student = people.entry(identity).or_insert_with(new);
                student.mentions.push(row);
                if !row.is_missing {
                    student.rows[assignment].push(row);
                }
            }
            students.extend(people.into_values());
        }

        students.sort_by_cached_key(|student| words(&student.name()));
        Self { assignments, students, language }
    }

    /// The name and the total of each student.
    pub fn totals(&self) -> impl Iterator<Item = (String, Option<String>)> {
        self.students.iter().map(|student| (student.name(), self.total(student)))
    }

    /// A sentence for each row that may combine the work of two people.
    pub fn warnings(&self) -> impl Iterator<Item = String> {
        let doubtful = self.students.iter().filter(|student| student.is_in_several_classes());
        let text = self.language.choose(SEVERAL_CLASSES);
        let colon = self.language.choose([":", " :"]);
        doubtful.map(move |student| format!("{}{colon} {text}", student.name()))
    }

    /// The weighted mean out of 100, or `None` if the student's identity or a score needs the teacher's review.
    fn total(&self, student: &Student<'_>) -> Option<String> {
        if student.is_ambiguous {
            return None;
        }
        let mut points = 0.0;
        for (assignment, rows) in self.assignments.iter().zip(&student.rows) {
            if assignment.weight > 0.0 {
                points += assignment.weight * score(rows)? as f64;
            }
        }
        let weights: f64 = self.assignments.iter().map(|assignment| assignment.weight).sum();
        Some(format!("{:.2}", points / weights).replace('.', self.language.choose([".", ","])))
    }

    /// Formats the term's gradebook as CSV, with the same encoding and separator as a single lab's gradebook.
    #[must_use]
    pub fn gradebook(&self, rules: TextRules) -> String {
        let text = |text: &str| {
            if text.is_empty() { String::new() } else { text_cell(&(rules.escape)(text)) }
        };

        let names = || self.assignments.iter().map(|assignment| assignment.name);
        let mut header = vec!["name".to_owned(), "id".to_owned()];
        header.extend(names().map(text));
        header.extend(["total", "note"].map(str::to_owned));
        header.extend(names().map(|name| text(&format!("{name} details"))));

        let mut lines = vec![header];
        for student in &self.students {
            let id = student.id().unwrap_or_default();
            let mut cells = vec![
                text(&student.name()),
                if is_plain_number(id) { id.to_owned() } else { text(id) },
            ];
            let scores = student.rows.iter().map(|rows| score(rows).map(|score| score.to_string()));
            cells.extend(scores.chain([self.total(student)]).map(Option::unwrap_or_default));
            cells.push(text(&self.note(student)));
            cells.extend(student.rows.iter().map(|rows| text(&details(rows, self.language))));
            lines.push(cells);
        }

        let separator = self.language.choose([",", ";"]);
        lines.iter().fold("\u{feff}".to_owned(), |text, line| text + &line.join(separator) + "\r\n")
    }

    /// What the teacher should check before trusting the total.
    fn note(&self, student: &Student<'_>) -> String {
        let language = self.language;
        if student.is_ambiguous {
            return translate!(
                language,
                "Several students have this name. Combine their rows yourself.",
                "Plusieurs personnes portent ce nom. Regroupez leurs lignes vous-même."
            );
        }

        let list = |is_listed: fn(&[&Row]) -> bool| {
            let listed =
                self.assignments.iter().zip(&student.rows).filter(|(_, rows)| is_listed(rows));
            listed.map(|(assignment, _)| assignment.name).collect::<Vec<_>>().join(", ")
        };
        let lists = [
            (["Grade by hand:", "À noter à la main :"], list(|rows| score(rows).is_none())),
            (["No submission:", "Pas de rendu :"], list(|rows| rows.is_empty())),
            (["Late:", "En retard :"], list(|rows| rows.iter().any(|row| row.is_late()))),
            (
                ["Handed in again after the deadline:", "Rendu de nouveau après la date limite :"],
                list(|rows| rows.iter().any(|row| row.has_later_hand_ins)),
            ),
            (
                ["An earlier hand-in is better:", "Un rendu antérieur est meilleur :"],
                list(|rows| rows.iter().any(|row| row.has_better_hand_in)),
            ),
        ];
        let sentences = lists.iter().filter(|(_, names)| !names.is_empty());
        let sentences =
            sentences.map(|(label, names)| format!("{} {names}.", language.choose(*label)));
        let doubt = student.is_in_several_classes().then(|| language.choose(SEVERAL_CLASSES));
        doubt.map(str::to_owned).into_iter().chain(sentences).collect::<Vec<_>>().join(" ")
    }
}

impl Student<'_> {
    /// The student's name, preferably as spelled by a platform that exports full names.
    fn name(&self) -> String {
        let rank = |row: &&&Row| (row.layout == Some(Layout::Canvas), row.author.id.is_none());
        self.mentions.iter().min_by_key(rank).map(|row| row.person_name()).unwrap_or_default()
    }

    /// A name is unique only within one class board. This student may have changed groups, or have a namesake.
    fn is_in_several_classes(&self) -> bool {
        let classes = self.mentions.iter().filter_map(|row| row.class.as_ref());
        classes.collect::<BTreeSet<_>>().len() > 1
    }

    fn id(&self) -> Option<&str> {
        let row = self.mentions.iter().find(|row| lasting_id(row).is_some())?;
        row.author.id.as_deref().or(row.author.email.as_deref())
    }
}

/// True for the titles of [`Term::gradebook`], where each assignment fills two columns.
pub(crate) fn is_header(titles: &BTreeSet<&str>) -> bool {
    let mut assignments = titles.iter().filter_map(|title| title.strip_suffix(" details"));
    ["name", "id", "total", "note"].iter().all(|title| titles.contains(title))
        && assignments.any(|assignment| titles.contains(assignment))
}

/// The platform's id of the author, if it is the same in all assignments.
fn lasting_id(row: &Row) -> Option<String> {
    match row.layout? {
        Layout::Canvas => Some(format!("canvas {}", row.author.id.as_ref()?)),
        Layout::Gradescope => row.author.email.clone().or_else(|| row.author.id.clone()),
        Layout::Moodle | Layout::Plain | Layout::Single => None,
    }
}

/// True if the ids of two rows prove that they belong to different students.
fn are_different_people(one: PlacedRow<'_>, other: PlacedRow<'_>) -> bool {
    let ids = match lasting_id(one.row).zip(lasting_id(other.row)) {
        // Moodle's ids are comparable only within one assignment.
        None if one.assignment == other.assignment => {
            one.row.author.id.clone().zip(other.row.author.id.clone())
        }
        ids => ids,
    };
    one.row.layout == other.row.layout && ids.is_some_and(|(one, other)| one != other)
}

fn group_by_name(assignments: &[GradedAssignment]) -> BTreeMap<String, Vec<PlacedRow<'_>>> {
    // Map each one-word spelling, such as Canvas' `leeann`, to the full names that it could stand for.
    let mut full_names: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for name in assignments.iter().flat_map(|assignment| &assignment.rows).map(Row::person_name) {
        let key = name_key(&name);
        for form in joined_forms(&name).filter(|form| *form != key) {
            full_names.entry(form).or_default().insert(key.clone());
        }
    }

    let mut key_of_id = BTreeMap::new();
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, assignment) in assignments.iter().enumerate() {
        for row in &assignment.rows {
            let mut key = name_key(&row.person_name());
            if let Some(full) =
                full_names.get(&key).filter(|names| names.len() == 1).and_then(BTreeSet::first)
            {
                key.clone_from(full);
            }
            // Group rows with the same id together, because a student may change their name during the term.
            if let Some(id) = lasting_id(row) {
                key = key_of_id.entry(id).or_insert(key).clone();
            }
            groups.entry(key).or_default().push(PlacedRow { assignment: index, row });
        }
    }
    groups
}

/// A student's score for one assignment: 0 without a submission, and `None` if several submissions disagree.
fn score(rows: &[&Row]) -> Option<usize> {
    let Some(first) = rows.first() else { return Some(0) };
    if rows.iter().all(|row| row.score == first.score) { first.score } else { None }
}

/// A line for each submission: its name, its time, its score, its notes, and the command that repeats its first
/// failure.
fn details(rows: &[&Row], language: Language) -> String {
    let describe = |row: &&Row| {
        let score = row.score.map_or_else(|| "?".to_owned(), |score| score.to_string());
        let failure = row.failure().map(|failure| {
            let label = language.choose(["First failure:", "Premier échec :"]);
            format!("{label} {}. {}", failure.rule, failure.command)
        });
        let time = row.handed_in().map(|time| format!(", {time}")).unwrap_or_default();
        let parts = [Some(format!("{}{time} ({score}).", row.submission)), row.remarks(), failure];
        parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
    };
    rows.iter().map(describe).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use folder::Assignment;

    use super::{GradedAssignment, Language, Layout, Row, Term};
    use crate::row::Author;

    fn graded(
        layout: Layout,
        weight: f64,
        rows: &[(&str, Option<&str>, Option<usize>)],
    ) -> GradedAssignment {
        let echo = Assignment::find("echo", Language::English).unwrap();
        let rows = rows.iter().map(|(name, id, score)| Row {
            author: Author::new(name, *id),
            layout: Some(layout),
            score: *score,
            ..Row::unchecked(echo, String::new())
        });
        GradedAssignment { name: "echo", weight, rows: rows.collect() }
    }

    fn totals(assignments: &[GradedAssignment]) -> Vec<String> {
        let term = Term::new(assignments, Language::English);
        term.totals()
            .map(|(name, total)| format!("{name} {}", total.as_deref().unwrap_or("?")))
            .collect()
    }

    #[test]
    fn rows_from_all_platforms_are_merged_but_totalled_only_if_no_score_is_missing() {
        let assignments = [
            graded(
                Layout::Moodle,
                1.0,
                &[("Zoë Lee", Some("1"), Some(100)), ("Bob", Some("2"), None)],
            ),
            graded(
                Layout::Moodle,
                1.0,
                &[("Zoë Lee", Some("2"), Some(50)), ("Cy", Some("1"), Some(100))],
            ),
            graded(Layout::Canvas, 2.0, &[("leezoe", Some("7"), Some(10))]),
            graded(Layout::Plain, 0.0, &[("echo-zoe-lee", None, None)]),
        ];
        assert_eq!(totals(&assignments), ["Bob ?", "Cy 25.00", "Zoë Lee 42.50"]);
    }

    #[test]
    fn students_with_the_same_name_are_matched_only_by_a_stable_id() {
        let rows = [("Ann", Some("1"), Some(100)), ("Ann", Some("2"), Some(20))];
        let twice = |layout| totals(&[graded(layout, 1.0, &rows), graded(layout, 1.0, &rows)]);
        assert_eq!(twice(Layout::Canvas), ["Ann 100.00", "Ann 20.00"]);
        assert_eq!(twice(Layout::Moodle), ["Ann ?"; 4]);
    }
}
