//! [`Worksheet`]: the class roster that a teacher exports from Moodle or Canvas, and imports again with the grades
//! filled in.
//!
//! ```text
//!   Moodle   Identifier,Full name,…,Grade,Maximum Grade,…     Participant 4711,Ann Lee,…,,20.00,…
//!   Canvas   Student,ID,SIS User ID,…,Pay once (77),…         Points Possible,,,…,20.00,…      "Lee, Ann",4711,…
//! ```
//! Both platforms expect the header on the first line, and identify a student by the id that also appears in the
//! submission's file name.

use folder::{Assignment, text::decode};
use node_tester::{language::Language, translate};

use crate::{
    Class, Layout, Row, TextRules,
    csv::{self, Record},
    feedback,
    names::is_same_name,
    row::Author,
};

/// The titles of Moodle's columns, in English and in French.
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
    /// All records, starting with the header. Every record has as many cells as the header.
    records: Vec<Record>,
    grade_column: usize,
    students: Vec<Student>,
    language: Language,
}

#[derive(Debug)]
struct Student {
    /// The index of the student's record.
    record: usize,
    /// The student's name and platform id.
    author: Author,
    /// The student's name, email address and other ids, normalized by [`key`].
    aliases: Vec<String>,
    /// The highest possible grade.
    maximum: Points,
}

/// A grade as it is written in the worksheet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Points {
    hundredths: usize,
    decimal_sign: char,
}

/// A worksheet with grades.
#[derive(Debug)]
pub struct Filled {
    /// The worksheet as comma-separated UTF-8.
    pub text: String,
    /// A row for each student without a submission.
    pub absent: Vec<Row>,
    /// A warning for each score or feedback that was not entered, and for each grade that was replaced.
    pub warnings: Vec<String>,
}

impl Worksheet {
    /// Parses a worksheet. Grades go into the column titled `column`, or by default into the assignment's column.
    ///
    /// # Errors
    /// If the file is not a usable worksheet. The message does not include the file's name.
    pub fn read(
        bytes: &[u8],
        column: Option<&str>,
        assignment: Assignment,
        language: Language,
    ) -> Result<Self, String> {
        let (platform, mut records) = find_table(bytes, language)?;

        // Spreadsheets add or drop empty cells at the end of a line, so all records are resized to fit the header.
        let width = records[0]
            .cells
            .iter()
            .rposition(|title| !title.trim().is_empty())
            .map_or(0, |last| last + 1);
        for Record { line, cells } in &mut records {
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

    /// True if the file has the header of Moodle's worksheet or of Canvas' gradebook.
    #[must_use]
    pub fn is_worksheet(bytes: &[u8]) -> bool {
        find_table(bytes, Language::English).is_ok()
    }

    /// The title of the column for the grades.
    #[must_use]
    pub fn column(&self) -> &str {
        self.titles()[self.grade_column].trim()
    }

    fn titles(&self) -> &[String] {
        &self.records[0].cells
    }

    fn find_column(&self, names: &[&str]) -> Option<usize> {
        self.titles().iter().position(|title| names.contains(&&*words(title)))
    }

    fn choose_column(&self, wanted: Option<&str>, graded: &str) -> Result<usize, String> {
        let titles = || self.titles().iter().map(|title| title.trim()).enumerate();
        let assignments =
            || titles().filter_map(|(index, title)| Some((index, words(assignment(title)?))));
        let found: Vec<usize> = match (wanted.map(words), self.platform) {
            (Some(wanted), _) => {
                let is_wanted = |title: &str| {
                    words(title) == wanted
                        || assignment(title).is_some_and(|name| words(name) == wanted)
                };
                titles().filter(|(_, title)| is_wanted(title)).map(|(index, _)| index).collect()
            }
            (None, Layout::Canvas) => {
                // The surrounding spaces make the name match whole words only.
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
            "Choose the column for the grades with --column. The available columns are `{titles}`.",
            "Choisissez la colonne des notes avec --column. Colonnes disponibles : `{titles}`."
        ))
    }

    fn read_students(&self) -> Result<Vec<Student>, String> {
        let is_canvas = self.platform == Layout::Canvas;
        let language = self.language;
        let id_column =
            self.find_column(if is_canvas { &["id"] } else { &IDENTIFIER }).unwrap_or(0);
        let name_columns = self.name_columns();

        // Canvas lists the maximum grades in a row of their own.
        let is_points =
            |record: &&Record| record.cells.iter().any(|cell| words(cell) == "points possible");
        let points = if is_canvas { self.records.iter().find(is_points) } else { None };
        if is_canvas && points.is_none() {
            return Err(translate!(
                language,
                "The row `Points Possible` is missing. Export the file again.",
                "La ligne `Points Possible` manque. Exportez de nouveau le fichier."
            ));
        }

        // If the column's title is in an unknown language, rely on Moodle putting the maximum grade right after the
        // grade.
        let maximum_column = self.find_column(&MAXIMUM).unwrap_or(self.grade_column + 1);
        let mut students = Vec::new();
        for (record, Record { line, cells }) in self.records.iter().enumerate().skip(1) {
            let Some(id) = number_in(&cells[id_column]) else { continue };
            let (line, maximum) = match points {
                Some(points) => (&points.line, points.cells[self.grade_column].trim()),
                None => (line, cells.get(maximum_column).map_or("", |cell| cell.trim())),
            };
            let maximum = parse_points(maximum).filter(|points| points.hundredths > 0).ok_or_else(|| {
                translate!(
                    language,
                    "In line {line}, the highest grade is `{maximum}`. It must be a number of points, such as 20.00.",
                    "À la ligne {line}, la note maximale est `{maximum}`. Il faut un nombre de points, comme 20,00."
                )
            })?;

            let name =
                name_columns.iter().map(|at| cells[*at].trim()).collect::<Vec<_>>().join(", ");
            let aliases = self.aliases(&name, cells, id_column);
            students.push(Student {
                record,
                author: Author::new(&name, Some(id)),
                aliases,
                maximum,
            });
        }
        Ok(students)
    }

    /// The normalized names and ids by which a submission from another platform may refer to a student.
    fn aliases(&self, name: &str, cells: &[String], id_column: usize) -> Vec<String> {
        let mut aliases = Vec::new();
        for (column, title) in self.titles().iter().enumerate() {
            let is_identity = words(title).split(' ').any(|word| IDENTITY_WORDS.contains(&word));
            if column != id_column && is_identity {
                let cell = cells[column].as_str();
                // A folder is often named after the local part of an email address.
                let local_part = cell.split('@').next().unwrap_or(cell);
                aliases.extend([key(cell), key(local_part)]);
            }
        }
        aliases.push(key(name));
        aliases.retain(|alias| !alias.is_empty());
        aliases
    }

    /// The columns that hold a student's name. Moodle omits them when grading is anonymous.
    fn name_columns(&self) -> Vec<usize> {
        let names: [&[&str]; 4] = [&FULL_NAME, &["student"], &["lastname"], &["firstname"]];
        names.into_iter().filter_map(|names| self.find_column(names)).collect()
    }

    /// Finds the index of the student who is this author. Submissions from the worksheet's platform are matched by id,
    /// and other submissions by email address, student number or name.
    fn find(&self, author: &Author, layout: Option<Layout>) -> Option<usize> {
        if layout == Some(self.platform) && author.id.is_some() {
            return self.find_only(|student| student.author.id == author.id);
        }

        // Only Gradescope's ids are student numbers. The other platforms' ids are internal.
        let id = if layout == Some(Layout::Gradescope) { author.id.as_ref() } else { None };
        for alias in [author.email.as_ref(), id, Some(&author.name)].into_iter().flatten() {
            let alias = key(alias);
            if let Some(index) = self.find_only(|student| student.aliases.contains(&alias)) {
                return Some(index);
            }
        }
        self.find_only(|student| {
            !student.author.name.is_empty() && is_same_name(&student.author.name, &author.name)
        })
    }

    /// The index of the matching student, if exactly one student matches.
    fn find_only(&self, is_match: impl Fn(&Student) -> bool) -> Option<usize> {
        let index = self.students.iter().position(&is_match)?;
        if self.students[index + 1..].iter().any(is_match) {
            return None;
        }
        Some(index)
    }

    /// Checks that the worksheet belongs to this class, so that a wrong file is noticed before grading starts.
    ///
    /// # Errors
    /// If no author of a submission appears in the worksheet.
    pub fn check_class(&self, class: &Class) -> Result<(), String> {
        let mut authors = class.submissions.iter().flat_map(|submission| {
            submission.authors.iter().map(|author| (author, submission.layout))
        });
        if authors.any(|(author, layout)| self.find(author, Some(layout)).is_some()) {
            return Ok(());
        }
        Err(translate!(
            self.language,
            "No student in this worksheet has a submission. Download the worksheet for this assignment.",
            "Aucun étudiant de cette feuille n'a de rendu. Téléchargez la feuille de ce devoir."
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
                "The worksheet has no unique row for {name} ({submission}). Enter that grade yourself.",
                "{name} ({submission}) manque dans la feuille ou y figure plusieurs fois. Saisissez cette note."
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
                let cells = &mut records[student.record].cells;
                let are_equal = scores.iter().all(|score| *score == scores[0]);
                let score = if are_equal { scores[0] } else { None };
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

        self.escape_names(&mut records);

        // Moodle's own file has a byte order mark, but Canvas would read the mark as part of the first title.
        let mark = if self.platform == Layout::Moodle { "\u{feff}" } else { "" };
        let text =
            records.iter().fold(mark.to_owned(), |text, record| text + &csv::line(&record.cells));
        Filled { text, absent, warnings }
    }

    /// Keeps spreadsheets from running a name as a formula. The platforms ignore names when they import grades.
    fn escape_names(&self, records: &mut [Record]) {
        let name_columns = self.name_columns();
        for student in &self.students {
            for column in &name_columns {
                let name = &mut records[student.record].cells[*column];
                if name.trim_start().starts_with(['=', '+', '-', '@']) {
                    name.insert(0, '\'');
                }
            }
        }
    }
}

impl Student {
    fn label(&self) -> String {
        let Author { name, id, .. } = &self.author;
        format!("{name} ({})", id.as_deref().unwrap_or_default()).trim_start().to_owned()
    }

    /// Scales a score and writes it into the grade cell. Returns a warning if the teacher should review the cell.
    fn enter(&self, score: Option<usize>, cell: &mut String, language: Language) -> Option<String> {
        let name = self.label();
        let old = cell.trim().to_owned();
        let Points { hundredths: maximum, decimal_sign: sign } = self.maximum;
        let Some(score) = score else {
            return Some(translate!(
                language,
                "{name} has no score, or several different scores. Enter that grade yourself.",
                "{name} n'a pas de note, ou en a plusieurs qui diffèrent. Saisissez cette note."
            ));
        };

        let grade = (score * maximum + 50) / 100;
        let new = format!("{}{sign}{:02}", grade / 100, grade % 100);
        let old_grade = parse_points(&old).map(|points| points.hundredths);
        let is_empty = matches!(&*old, "" | "-");

        // Keep a grade that is not a number, such as `EX` for an excused student, because the teacher entered it on
        // purpose.
        if !is_empty && old_grade.is_none() {
            return Some(translate!(
                language,
                "The existing grade `{old}` of {name} was not replaced, because it is not a number. The computed grade \
                 is {new}.",
                "La note actuelle `{old}` de {name} n'a pas été remplacée, car ce n'est pas un nombre. La note \
                 calculée est {new}."
            ));
        }
        cell.clone_from(&new);
        (!is_empty && old_grade != Some(grade)).then(|| {
            translate!(
                language,
                "The grade of {name} was changed from {old} to {new}.",
                "La note de {name} est passée de {old} à {new}."
            )
        })
    }
}

/// Tries each common separator until a platform's header is found. Returns the platform, and the records from the
/// header on.
fn find_table(bytes: &[u8], language: Language) -> Result<(Layout, Vec<Record>), String> {
    let text = decode(bytes);
    let mut open_quote = None;
    for separator in [',', ';', '\t', '|'] {
        let parsed = csv::parse(&text, separator)
            .inspect_err(|line| open_quote = open_quote.or(Some(*line)));
        let mut records = parsed.unwrap_or_default();
        let platform =
            |at: usize| Some((at, platform_of(&records[at].cells, records.get(at + 1))?));
        if let Some((at, platform)) = (0..records.len()).find_map(platform) {
            return Ok((platform, records.split_off(at)));
        }
    }

    // An .xlsx or .ods file is a zip file, so reporting an unclosed quote in it would be misleading.
    let is_zip = bytes.starts_with(b"PK");
    Err(match open_quote {
        Some(line) if !is_zip => translate!(
            language,
            "A quote in line {line} is not closed. Download the file again.",
            "Un guillemet de la ligne {line} n'est pas fermé. Téléchargez de nouveau le fichier."
        ),
        _ => translate!(
            language,
            "This is neither Moodle's grading worksheet, which has the column `Identifier`, nor an export of Canvas' \
             gradebook, which has `Student` and `ID`. It must be CSV.",
            "Ce n'est ni la feuille d'évaluation de Moodle, qui a la colonne `Identifiant`, ni un export du carnet de \
             notes de Canvas, qui a `Student` et `ID`. Il faut un fichier CSV."
        ),
    })
}

/// Detects the platform whose header these cells are. A Moodle header in an unknown language is recognized by the
/// participant in the next record.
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
            && next.is_some_and(|next| is_participant(&next.cells[0]));
        (cells.len() > 1 && has(&IDENTIFIER) || is_translated).then_some(Layout::Moodle)
    }
}

/// The words of a text in lower case, separated by single spaces.
fn words(text: &str) -> String {
    let text = text.to_lowercase();
    let words =
        text.split(|character: char| !character.is_alphanumeric()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ")
}

/// Normalizes a name or id, so that spellings such as `Lee, Ann` and `ann-lee` compare equal.
fn key(text: &str) -> String {
    let text = words(text);
    let mut words: Vec<&str> = text.split(' ').collect();
    if !text.contains(|character: char| character.is_ascii_digit()) {
        words.sort_unstable();
    }
    words.join(" ")
}

/// Extracts the assignment's name from a Canvas column title such as `Pay once (77)`.
fn assignment(title: &str) -> Option<&str> {
    let (name, id) = title.strip_suffix(')')?.rsplit_once('(')?;
    id.parse::<u64>().is_ok().then_some(name)
}

/// The number in `Participant 4711`, `4711` or `4711.0`.
fn number_in(cell: &str) -> Option<&str> {
    let number = cell
        .trim()
        .trim_start_matches(|character: char| !character.is_ascii_digit())
        .trim_end_matches(".0");
    number.parse::<u64>().is_ok().then_some(number)
}

/// Parses a number with a decimal point or comma. `1,000` is rejected, because it could mean one or a thousand.
fn parse_points(text: &str) -> Option<Points> {
    let text: String = text.chars().filter(|character| !character.is_whitespace()).collect();
    let sign = text.chars().rfind(|character| matches!(character, '.' | ',')).unwrap_or('.');
    let (whole, fraction) = text.rsplit_once(sign).unwrap_or((&text, ""));
    let whole: u32 = whole.replace(if sign == '.' { ',' } else { '.' }, "").parse().ok()?;
    let is_fraction = fraction.len() != 3 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    if !is_fraction {
        return None;
    }

    let fraction: usize = format!("{fraction:0<2}").get(..2)?.parse().ok()?;
    let hundredths = (whole as usize).checked_mul(100)?.checked_add(fraction)?;
    Some(Points { hundredths, decimal_sign: sign })
}

#[cfg(test)]
mod tests {
    use lab_check::{CheckResult, FirstFailure};

    use super::{
        Assignment, Author, Filled, Language, Layout, Points, Row, TextRules, Worksheet, csv,
    };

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
    fn a_moodle_worksheet_is_restored_to_its_format_after_a_spreadsheet_resaved_it() {
        let semicolons = MOODLE.replace(',', ";").replace("Lee; ", "Lee, ");
        let tabs = format!("\u{feff}Grades\n\n{}\t\t\n", semicolons[3..].replace(';', "\t"));
        for bytes in [
            MOODLE.as_bytes().to_vec(),
            format!("sep=;\r{}", semicolons[3..].replace("\r\n", ";\r"))
                .chars()
                .map(|character| character as u8)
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
    fn feedback_is_escaped_and_truncated_and_never_overwrites_existing_text() {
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
                csv::parse(&filled.text.replace('\r', ""), ',').unwrap()[1].cells[4].clone(),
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
    fn moodle_worksheets_in_other_languages_are_recognized() {
        let french = "Identifiant,Nom complet,Statut,Note,Note maximale\nParticipant7,Ann Lee,Remis,,\"20,00\"";
        let filled = fill(french.as_bytes(), &[(Layout::Plain, "lee-ann", None, Some(70))]);
        assert!(filled.text.ends_with("Remis,\"14,00\",\"20,00\"\r\n"), "{}", filled.text);
        let german = b"ID,Name,Status,Bewertung,Bestwertung\nTeilnehmer/in7,Ann Lee,Abgegeben,,10";
        assert!(read(german, None).unwrap_err().contains("--column"));
        assert_eq!(
            read(german, Some("bewertung")).unwrap().students[0].maximum,
            Points { hundredths: 1000, decimal_sign: '.' }
        );
    }

    #[test]
    fn canvas_grades_go_into_the_lab_column_with_a_warning_for_each_replaced_grade() {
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
        let parts = ["for Dan", "existing grade `EX`", "from 2.00 to 2.80"];
        assert!(
            warnings.len() == 3
                && warnings.iter().zip(parts).all(|(warning, part)| warning.contains(part)),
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
    fn an_unusable_worksheet_is_rejected_with_the_reason() {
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
