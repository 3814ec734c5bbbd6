//! [`Worksheet`]: the list of a class that Moodle or Canvas exports, and imports again with grades in it.
//!
//! ```text
//!   Moodle   Identifier,Full name,…,Grade,Maximum Grade,…     Participant 4711,Ann Lee,…,,20.00,…
//!   Canvas   Student,ID,SIS User ID,…,Pay once (77),…         Points Possible,,,…,20.00,…      "Lee, Ann",4711,…
//! ```
//! Both find the header in the first line, and a student by the number that is also in the name of the submission.

use folder::{Assignment, text::decode};
use node_tester::{language::Language, translate};

use crate::{
    Class, Layout, Row, TextRules,
    csv::{self, Record},
    feedback,
    names::is_same_name,
    row::Author,
};

/// The words for a column of Moodle, in English and in French.
const IDENTIFIER: [&str; 2] = ["identifier", "identifiant"];
const FULL_NAME: [&str; 2] = ["full name", "nom complet"];
const GRADE: [&str; 2] = ["grade", "note"];
const MAXIMUM: [&str; 2] = ["maximum grade", "note maximale"];
const FEEDBACK: [&str; 2] = ["feedback comments", "feedback par commentaires"];
/// A column whose title has one of these words identifies a student.
const IDENTITY_WORDS: [&str; 7] =
    ["id", "username", "email", "courriel", "identification", "utilisateur", "matricule"];

/// The students of a class, and a column for their grades.
#[derive(Debug)]
pub struct Worksheet {
    platform: Layout,
    /// The header comes first. All have its length.
    records: Vec<Record>,
    grade_column: usize,
    students: Vec<Student>,
    language: Language,
}

#[derive(Debug)]
struct Student {
    record: usize,
    /// With the platform's own number.
    author: Author,
    /// The [`key`] of the name, the address and the other numbers.
    aliases: Vec<String>,
    /// The highest grade in hundredths, and its decimal sign.
    maximum: (usize, char),
}

/// A worksheet with grades.
#[derive(Debug)]
pub struct Filled {
    /// Its CSV, in UTF-8 with commas.
    pub text: String,
    /// A row for each student without a submission.
    pub absent: Vec<Row>,
    /// A sentence for each score or feedback that was not entered, and each grade that was replaced.
    pub warnings: Vec<String>,
}

impl Worksheet {
    /// Reads the file. The grades go into the `column` with this title, or else into the one that is for the lab.
    ///
    /// # Errors
    /// What is wrong with the file, as sentences that do not name it.
    pub fn read(
        bytes: &[u8],
        column: Option<&str>,
        assignment: Assignment,
        language: Language,
    ) -> Result<Self, String> {
        let (platform, mut records) = find_table(bytes, language)?;
        let width = records[0]
            .1
            .iter()
            .rposition(|title| !title.trim().is_empty())
            .map_or(0, |last| last + 1);
        for (line, cells) in &mut records {
            if cells.iter().skip(width).any(|cell| !cell.trim().is_empty()) {
                return Err(translate!(
                    language,
                    "Line {line} has more cells than the header. Download the file again.",
                    "La ligne {line} a plus de cellules que l'en-tête. Téléchargez de nouveau le fichier."
                ));
            }
            cells.resize(width, String::new());
        }
        let mut worksheet =
            Self { platform, records, grade_column: 0, students: Vec::new(), language };
        worksheet.grade_column = worksheet.choose_column(column, assignment.name())?;
        worksheet.students = worksheet.read_students()?;
        Ok(worksheet)
    }

    /// The title of the column for the grades.
    #[must_use]
    pub fn column(&self) -> &str {
        self.records[0].1[self.grade_column].trim()
    }

    fn find_column(&self, names: &[&str]) -> Option<usize> {
        self.records[0].1.iter().position(|title| names.contains(&&*words(title)))
    }

    fn choose_column(&self, wanted: Option<&str>, graded: &str) -> Result<usize, String> {
        let titles = || self.records[0].1.iter().map(|title| title.trim()).enumerate();
        let assignments =
            || titles().filter_map(|(index, title)| Some((index, words(assignment(title)?))));
        let found: Vec<usize> = match (wanted.map(words), self.platform) {
            (Some(wanted), _) => {
                let is_wanted = |title: &str| {
                    words(title) == wanted
                        || assignment(title).is_some_and(|it| words(it) == wanted)
                };
                titles().filter(|(_, title)| is_wanted(title)).map(|(index, _)| index).collect()
            }
            (None, Layout::Canvas) => {
                let name = format!(" {} ", words(graded));
                let is_alone = assignments().count() == 1;
                let named = assignments()
                    .filter(|(_, title)| is_alone || format!(" {title} ").contains(&name));
                named.map(|(index, _)| index).collect()
            }
            (None, _) => self.find_column(&GRADE).into_iter().collect(),
        };
        if let [only] = found[..] {
            return Ok(only);
        }
        let is_offered = |title: &&str| assignments().count() == 0 || assignment(title).is_some();
        let titles: Vec<&str> = titles().map(|(_, title)| title).filter(is_offered).collect();
        let titles = titles.join("`, `");
        Err(translate!(
            self.language,
            "Name the column for the grades with --column. There are `{titles}`.",
            "Nommez la colonne des notes avec --column. Il y a `{titles}`."
        ))
    }

    fn read_students(&self) -> Result<Vec<Student>, String> {
        let is_canvas = self.platform == Layout::Canvas;
        let language = self.language;
        let id_column =
            self.find_column(if is_canvas { &["id"] } else { &IDENTIFIER }).unwrap_or(0);
        let name_columns = self.name_columns();
        let is_points =
            |(_, cells): &&Record| cells.iter().any(|cell| words(cell) == "points possible");
        let points = self.records.iter().find(is_points).filter(|_| is_canvas);
        if is_canvas && points.is_none() {
            return Err(translate!(
                language,
                "The row `Points Possible` is missing. Export the file again.",
                "La ligne `Points Possible` manque. Exportez de nouveau le fichier."
            ));
        }
        // In every language, Moodle has the maximum after the grade.
        let maximum_column = self.find_column(&MAXIMUM).unwrap_or(self.grade_column + 1);
        let mut students = Vec::new();
        for (record, (line, cells)) in self.records.iter().enumerate().skip(1) {
            let Some(id) = number_in(&cells[id_column]) else { continue };
            let (line, maximum) = match points {
                Some((line, points)) => (line, points[self.grade_column].trim()),
                None => (line, cells.get(maximum_column).map_or("", |cell| cell.trim())),
            };
            let maximum = hundredths(maximum).filter(|(it, _)| *it > 0).ok_or_else(|| {
                translate!(
                    language,
                    "In line {line}, the highest grade is `{maximum}`. It must be a number of points, such as 20.00.",
                    "À la ligne {line}, la note maximale est `{maximum}`. Il faut un nombre de points, comme 20,00."
                )
            })?;
            let name =
                name_columns.iter().map(|at| cells[*at].trim()).collect::<Vec<_>>().join(", ");
            let identifies = |(at, title): &(usize, &String)| {
                *at != id_column
                    && words(title).split(' ').any(|word| IDENTITY_WORDS.contains(&word))
            };
            let others =
                self.records[0].1.iter().enumerate().filter(identifies).map(|(at, _)| &*cells[at]);
            let aliases =
                others.flat_map(|it| [it, it.split('@').next().unwrap_or(it)]).chain([&*name]);
            let aliases = aliases.map(key).filter(|alias| !alias.is_empty()).collect();
            students.push(Student {
                record,
                author: Author::new(&name, Some(id)),
                aliases,
                maximum,
            });
        }
        Ok(students)
    }

    /// With anonymous grading, Moodle has none.
    fn name_columns(&self) -> Vec<usize> {
        let names: [&[&str]; 4] = [&FULL_NAME, &["student"], &["lastname"], &["firstname"]];
        names.into_iter().filter_map(|names| self.find_column(names)).collect()
    }

    /// The index of a student. The platform's own export has their number, and others an address or a name.
    fn find(&self, author: &Author, layout: Option<Layout>) -> Option<usize> {
        let only = |is_meant: &dyn Fn(&Student) -> bool| {
            let mut found = self.students.iter().enumerate().filter(|(_, it)| is_meant(it));
            found.next().filter(|_| found.next().is_none()).map(|(index, _)| index)
        };
        if layout == Some(self.platform) && author.id.is_some() {
            return only(&|student| student.author.id == author.id);
        }
        let id = author.id.as_ref().filter(|_| layout == Some(Layout::Gradescope));
        let mut keys =
            [author.email.as_ref(), id, Some(&author.name)].into_iter().flatten().map(|it| key(it));
        keys.find_map(|key| only(&|student| student.aliases.contains(&key))).or_else(|| {
            only(&|student| {
                !student.author.name.is_empty() && is_same_name(&student.author.name, &author.name)
            })
        })
    }

    /// Checks that the worksheet is for this class, before that is graded.
    ///
    /// # Errors
    /// If it has none of the authors.
    pub fn check_class(&self, class: &Class) -> Result<(), String> {
        let mut authors = class
            .submissions
            .iter()
            .flat_map(|it| it.authors.iter().map(|author| (author, it.layout)));
        if authors.any(|(author, layout)| self.find(author, Some(layout)).is_some()) {
            return Ok(());
        }
        Err(translate!(
            self.language,
            "None of its students has a submission. Download the worksheet of this assignment.",
            "Aucun de ses étudiants n'a de rendu. Téléchargez la feuille de ce devoir."
        ))
    }

    /// Enters the scores, scaled to the highest grade, and Moodle's feedback. The grade of a student without a score
    /// stays as it is.
    #[must_use]
    pub fn fill(&self, rows: &[Row], assignment: Assignment, rules: TextRules) -> Filled {
        let mut records = self.records.clone();
        let language = self.language;
        let owners: Vec<_> = rows.iter().map(|row| self.find(&row.author, row.layout)).collect();
        let mut absent = Vec::new();
        let mut warnings = Vec::new();
        for (row, _) in rows.iter().zip(&owners).filter(|(_, owner)| owner.is_none()) {
            let name = &row.author.name;
            let submission = &row.submission;
            warnings.push(translate!(
                language,
                "The worksheet has no row, or several, for {name} ({submission}). Enter that grade yourself.",
                "La feuille n'a aucune ligne, ou en a plusieurs, pour {name} ({submission}). Saisissez cette note."
            ));
        }
        let feedback_column = self
            .find_column(&FEEDBACK)
            .filter(|at| self.platform == Layout::Moodle && *at != self.grade_column);
        for (index, student) in self.students.iter().enumerate() {
            let own = rows.iter().zip(&owners).filter(|(_, owner)| **owner == Some(index));
            let own: Vec<&Row> = own.map(|(row, _)| row).collect();
            let scores: Vec<Option<usize>> = own.iter().map(|row| row.score).collect();
            if scores.is_empty() {
                let error = language.choose(["There is no submission.", "Il n'y a pas de rendu."]);
                absent.push(Row {
                    author: student.author.clone(),
                    ..Row::unchecked(assignment, error.to_owned())
                });
            } else {
                let cells = &mut records[student.record].1;
                let are_equal = scores.iter().all(|score| *score == scores[0]);
                let score = scores[0].filter(|_| are_equal);
                warnings.extend(student.enter(score, &mut cells[self.grade_column], language));
                if let Some(at) = feedback_column
                    && are_equal
                {
                    warnings.extend(feedback::enter(
                        own[0],
                        &student.label(),
                        &mut cells[at],
                        rules,
                        language,
                    ));
                }
            }
        }
        // A name must not become a formula. The platforms do not import it.
        let name_columns = self.name_columns();
        for (record, column) in
            self.students.iter().flat_map(|it| name_columns.iter().map(|at| (it.record, *at)))
        {
            let name = &mut records[record].1[column];
            if name.trim_start().starts_with(['=', '+', '-', '@']) {
                name.insert(0, '\'');
            }
        }
        // Moodle's own file has a byte order mark, and Canvas takes one for a part of the first title.
        let mark = if self.platform == Layout::Moodle { "\u{feff}" } else { "" };
        let text =
            records.iter().fold(mark.to_owned(), |text, (_, cells)| text + &csv::line(cells));
        Filled { text, absent, warnings }
    }
}

impl Student {
    fn label(&self) -> String {
        let Author { name, id, .. } = &self.author;
        format!("{name} ({})", id.as_deref().unwrap_or_default()).trim_start().to_owned()
    }

    /// Writes the grade for a score into its cell. Returns what the teacher must know.
    fn enter(&self, score: Option<usize>, cell: &mut String, language: Language) -> Option<String> {
        let name = self.label();
        let old = cell.trim().to_owned();
        let (maximum, sign) = self.maximum;
        let Some(score) = score else {
            return Some(translate!(
                language,
                "{name} has no score, or several that differ. Enter that grade yourself.",
                "{name} n'a pas de note, ou en a plusieurs qui diffèrent. Saisissez cette note."
            ));
        };
        let grade = (score * maximum + 50) / 100;
        let new = format!("{}{sign}{:02}", grade / 100, grade % 100);
        let old_grade = hundredths(&old).map(|(grade, _)| grade);
        let is_empty = matches!(&*old, "" | "-");
        if !is_empty && old_grade.is_none() {
            return Some(translate!(
                language,
                "{name} keeps the grade `{old}`, instead of {new}.",
                "{name} garde la note `{old}`, au lieu de {new}."
            ));
        }
        cell.clone_from(&new);
        (!is_empty && old_grade != Some(grade)).then(|| {
            translate!(
                language,
                "{name} gets {new} in place of {old}.",
                "{name} reçoit {new} à la place de {old}."
            )
        })
    }
}

/// The platform and the records from the header on, with whichever separator gives a header.
fn find_table(bytes: &[u8], language: Language) -> Result<(Layout, Vec<Record>), String> {
    let text = decode(bytes);
    let mut open_quote = None;
    for separator in [',', ';', '\t', '|'] {
        let parsed = csv::parse(&text, separator)
            .inspect_err(|line| open_quote = open_quote.or(Some(*line)));
        let mut records = parsed.unwrap_or_default();
        let platform = |at: usize| Some((at, platform_of(&records[at].1, records.get(at + 1))?));
        if let Some((at, platform)) = (0..records.len()).find_map(platform) {
            return Ok((platform, records.split_off(at)));
        }
    }
    Err(match open_quote.filter(|_| !bytes.starts_with(b"PK")) {
        Some(line) => translate!(
            language,
            "A quote in line {line} is not closed. Download the file again.",
            "Un guillemet de la ligne {line} n'est pas fermé. Téléchargez de nouveau le fichier."
        ),
        None => translate!(
            language,
            "This is neither Moodle's grading worksheet, which has the column `Identifier`, nor an export of Canvas' \
             gradebook, which has `Student` and `ID`. It must be CSV.",
            "Ce n'est ni la feuille d'évaluation de Moodle, qui a la colonne `Identifiant`, ni un export du carnet de \
             notes de Canvas, qui a `Student` et `ID`. Il faut un fichier CSV."
        ),
    })
}

/// The platform, if these cells are its header. In other languages, Moodle is recognized by the next record.
fn platform_of(cells: &[String], next: Option<&Record>) -> Option<Layout> {
    let has = |names: &[&str]| cells.iter().any(|cell| names.contains(&&*words(cell)));
    let is_participant =
        |cell: &str| cell.starts_with(char::is_alphabetic) && number_in(cell).is_some();
    let is_full = cells.iter().filter(|cell| !cell.trim().is_empty()).count() > 4;
    if has(&["student", "lastname"]) && has(&["id"]) {
        Some(Layout::Canvas)
    } else {
        let is_translated = is_full
            && !is_participant(&cells[0])
            && next.is_some_and(|(_, next)| is_participant(&next[0]));
        (cells.len() > 1 && has(&IDENTIFIER) || is_translated).then_some(Layout::Moodle)
    }
}

/// The words of a text in small letters, with single spaces.
fn words(text: &str) -> String {
    let text = text.to_lowercase();
    let words = text.split(|it: char| !it.is_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ")
}

/// What `Lee, Ann` and `ann-lee` have in common.
fn key(text: &str) -> String {
    let text = words(text);
    let mut words: Vec<&str> = text.split(' ').collect();
    if !text.contains(|it: char| it.is_ascii_digit()) {
        words.sort_unstable();
    }
    words.join(" ")
}

/// The name of an assignment of Canvas, whose column also has its number: `Pay once (77)`.
fn assignment(title: &str) -> Option<&str> {
    let (name, id) = title.strip_suffix(')')?.rsplit_once('(')?;
    id.parse::<u64>().is_ok().then_some(name)
}

/// The number in `Participant 4711`, `4711` or `4711.0`.
fn number_in(cell: &str) -> Option<&str> {
    let number =
        cell.trim().trim_start_matches(|it: char| !it.is_ascii_digit()).trim_end_matches(".0");
    number.parse::<u64>().is_ok().then_some(number)
}

/// A number in hundredths, and its decimal sign. `1,000` could be one or a thousand, and is neither.
fn hundredths(text: &str) -> Option<(usize, char)> {
    let text: String = text.chars().filter(|it| !it.is_whitespace()).collect();
    let sign = text.chars().rfind(|it| matches!(it, '.' | ',')).unwrap_or('.');
    let (whole, fraction) = text.rsplit_once(sign).unwrap_or((&text, ""));
    let whole: u32 = whole.replace(if sign == '.' { ',' } else { '.' }, "").parse().ok()?;
    let is_fraction = fraction.len() != 3 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    let fraction: usize =
        format!("{fraction:0<2}").get(..2)?.parse().ok().filter(|_| is_fraction)?;
    Some(((whole as usize).checked_mul(100)?.checked_add(fraction)?, sign))
}

#[cfg(test)]
mod tests {
    use lab_check::{CheckResult, FirstFailure};

    use super::{Assignment, Author, Filled, Language, Layout, Row, TextRules, Worksheet, csv};

    const RULES: TextRules =
        TextRules { escape: str::to_owned, adapt: str::to_owned, quote: str::to_owned };
    const MOODLE: &str = "\u{feff}Identifier,Full name,Email address,Status,Grade,Maximum Grade,\
                          Last modified (grade)\r\n\
                          Participant 7,\"Lee, Zoé\",zoe@example.edu,Submitted,,20.00,-\r\n\
                          Participant 8,Bo Roe,bo@example.edu,No submission,,20.00,-\r\n";
    const CANVAS: &str = "Student,ID,SIS User ID,Section,Quiz (76),Lab 2: Pay once (77),Current Score\r\n\
                          ,,,,,Manual Posting,\r\n    Points Possible,,,,10.00,8.00,(read only)\r\n\
                          \"Lee, Ann\",7,s1,A,9.00,,90\r\n\"Roe, Bo\",8,s2,A,,EX,\r\n=1+1,9,s3,A,,2.00,\r\n";

    fn read(bytes: &[u8], column: Option<&str>) -> Result<Worksheet, String> {
        Worksheet::read(
            bytes,
            column,
            Assignment::Lab(labs::Lab::named("pay-once").unwrap()),
            Language::English,
        )
    }

    fn fill(bytes: &[u8], rows: &[(Layout, &str, Option<&str>, Option<usize>)]) -> Filled {
        let lab = Assignment::Lab(labs::Lab::named("pay-once").unwrap());
        let row = |&(layout, name, id, score): &(Layout, &str, Option<&str>, Option<usize>)| Row {
            author: Author::new(name, id),
            layout: Some(layout),
            score,
            ..Row::unchecked(lab, String::new())
        };
        read(bytes, None).unwrap().fill(&rows.iter().map(row).collect::<Vec<_>>(), lab, RULES)
    }

    #[test]
    fn moodle_gets_its_own_file_back_however_a_spreadsheet_has_saved_it() {
        let semicolons = MOODLE.replace(',', ";").replace("Lee; ", "Lee, ");
        let tabs = format!("\u{feff}Grades\n\n{}\t\t\n", semicolons[3..].replace(';', "\t"));
        for bytes in [
            MOODLE.as_bytes().to_vec(),
            format!("sep=;\r{}", semicolons[3..].replace("\r\n", ";\r"))
                .chars()
                .map(|it| it as u8)
                .collect(),
            tabs.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ] {
            let filled = fill(&bytes, &[(Layout::Moodle, "Another Spelling", Some("7"), Some(52))]);
            assert_eq!(filled.text, MOODLE.replace("Submitted,,", "Submitted,10.40,"));
            assert_eq!(
                (filled.absent.len(), filled.absent[0].name(), filled.warnings.len()),
                (1, "Bo Roe", 0)
            );
        }
    }

    #[test]
    fn feedback_is_escaped_and_bounded_and_replaces_nothing() {
        let lab = Assignment::Lab(labs::Lab::named("pay-once").unwrap());
        let story = format!("<img>{}", "\"".repeat(50_000));
        let command = "archipel lab check".to_owned();
        let failure = FirstFailure { story, command, ..FirstFailure::default() };
        let feedback = |old: &str, score| {
            let failure = (score != Some(100)).then(|| failure.clone());
            let row = Row::checked(CheckResult { failure, ..CheckResult::default() });
            let row = Row { author: Author::new("Ann", None), score, ..row };
            let header = "Identifiant,Nom complet,Note,Note maximale,Feedback par commentaires";
            let sheet = format!("{header}\nParticipant7,Ann,,20,{}", csv::quote(old));
            let filled = read(sheet.as_bytes(), None).unwrap().fill(&[row], lab, RULES);
            (
                csv::parse(&filled.text.replace('\r', ""), ',').unwrap()[1].1[4].clone(),
                filled.warnings.len(),
            )
        };
        let (ours, warnings) = feedback("", Some(35));
        assert!(ours.contains("&lt;img&gt;") && ours.ends_with("<pre>archipel lab check</pre>"));
        assert!(ours.len() < 32_767 && warnings == 0);
        for (old, score, warnings) in [
            ("", Some(100), 0),
            ("<p>Good,\n\"Ann\"</p>", Some(100), 0),
            ("See me.", Some(35), 1),
            (&ours, Some(35), 0),
            (&ours, Some(100), 1),
        ] {
            assert_eq!(feedback(old, score), (old.to_owned(), warnings));
        }
    }

    #[test]
    fn moodle_may_speak_another_language() {
        let french = "Identifiant,Nom complet,Statut,Note,Note maximale\nParticipant7,Ann Lee,Remis,,\"20,00\"";
        let filled = fill(french.as_bytes(), &[(Layout::Plain, "lee-ann", None, Some(70))]);
        assert!(filled.text.ends_with("Remis,\"14,00\",\"20,00\"\r\n"), "{}", filled.text);
        let german = b"ID,Name,Status,Bewertung,Bestwertung\nTeilnehmer/in7,Ann Lee,Abgegeben,,10";
        assert!(read(german, None).unwrap_err().contains("--column"));
        assert_eq!(read(german, Some("bewertung")).unwrap().students[0].maximum, (1000, '.'));
    }

    #[test]
    fn canvas_gets_the_labs_column_and_no_grade_changes_without_a_warning() {
        let rows = [
            (Layout::Canvas, "leeann", Some("7"), Some(100)),
            (Layout::Gradescope, "Robert Roe", Some("s2"), Some(0)),
            (Layout::Canvas, "x", Some("9"), Some(35)),
            (Layout::Moodle, "Dan", Some("7"), Some(0)),
        ];
        let Filled { text, warnings, .. } = fill(CANVAS.as_bytes(), &rows);
        let expected = CANVAS
            .replace("9.00,,", "9.00,8.00,")
            .replace("=1+1,9,s3,A,,2.00", "'=1+1,9,s3,A,,2.80");
        assert_eq!(text, expected);
        let parts = ["for Dan", "keeps the grade `EX`", "2.80 in place of 2.00"];
        assert!(
            warnings.len() == 3 && warnings.iter().zip(parts).all(|(it, part)| it.contains(part)),
            "{warnings:?}"
        );
        for scores in [[Some(100), Some(0)], [None, None]] {
            let filled = fill(
                CANVAS.as_bytes(),
                &scores.map(|score| (Layout::Canvas, "leeann", Some("7"), score)),
            );
            assert!(filled.text.contains("9.00,,90") && filled.warnings.len() == 1);
        }
    }

    #[test]
    fn a_file_that_cannot_be_filled_in_is_refused_with_the_cause() {
        for (text, cause) in [
            (CANVAS.replace("Pay once", "Payments"), "`Quiz (76)`, `Lab 2: Payments (77)`"),
            (CANVAS.replace("Points Possible", ""), "`Points Possible` is missing"),
            (CANVAS.replace("8.00", "\"1,000\""), "In line 3, the highest grade is `1,000`"),
            (MOODLE.replace("20.00", "Good"), "In line 2, the highest grade is `Good`"),
            (MOODLE.replace("Bo Roe", "Roe, Bo"), "Line 3 has more cells"),
            (MOODLE.replace("Bo Roe", "\"Bo"), "line 3 is not closed"),
            ("name,id,score\nAnn,7,100".to_owned(), "neither Moodle's"),
        ] {
            let error = read(text.as_bytes(), None).unwrap_err();
            assert!(error.contains(cause), "{error}");
        }
    }
}
