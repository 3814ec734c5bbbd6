//! Pair work: a comment such as `# Authors: Ann Lee, Bob Ray` gives the partner a row with the same score.
//!
//! Anybody can write any name in that comment, so it never changes the score of a student who has a submission of their
//! own.

use folder::text::decode;
use node_tester::{language::Language, translate};

use crate::{
    Layout, Row,
    files::Files,
    names::{is_same_name, words},
    row::Author,
};

const LABELS: [&str; 7] =
    ["authors", "author s", "auteurs", "auteur s", "auteures", "autrices", "binome"];
/// Longer lines are not treated as lists of authors.
const LINE_BYTES_MAX: usize = 400;

/// The authors listed in a program's comment or, failing that, in an `AUTHORS` file beside the program.
pub(crate) fn named_authors(files: &Files, program: &str) -> Vec<String> {
    let text = files.get(program).map(|bytes| decode(bytes)).unwrap_or_default();
    if let Some(list) = text.lines().find_map(labelled_list) {
        return split_names(list);
    }

    let folder = &program[..program.rfind('/').map_or(0, |slash| slash + 1)];
    let is_list = |path: &str| {
        let name = path.strip_prefix(folder).unwrap_or(path).to_lowercase();
        ["authors", "auteurs"].contains(&name.trim_end_matches(".txt"))
    };
    let file = files.iter().find(|(path, bytes)| is_list(path) && bytes.len() <= LINE_BYTES_MAX);
    let text = file.map(|(_, bytes)| decode(bytes)).unwrap_or_default();
    let lines: Vec<&str> =
        text.trim().lines().map(|line| labelled_list(line).unwrap_or(line)).collect();
    split_names(&lines.join(";"))
}

/// Returns the text after the colon, if the line begins with a label such as `# Authors:`.
fn labelled_list(line: &str) -> Option<&str> {
    let (label, list) = line.trim_start().split_once(':')?;
    // Require a comment marker, so that a field called `authors` does not match. A line in a docstring has no marker,
    // so a capitalized label is accepted too.
    let is_comment =
        ["#", "//", "/*", "*", "\"\"\"", "A", "B"].iter().any(|start| label.starts_with(start));
    let is_label = is_comment && LABELS.contains(&words(label).join(" ").as_str());
    (is_label && line.len() <= LINE_BYTES_MAX && !list.contains(['=', '[', '{'])).then_some(list)
}

fn split_names(list: &str) -> Vec<String> {
    let list = list.split_whitespace().collect::<Vec<_>>().join(" ");
    // With semicolons, a comma belongs to a name: `Lee, Ann; Ray, Bob`.
    let comma = if list.contains(';') { ";" } else { "," };
    let separators = [comma, "&", "/", " and ", " et ", " - "];
    let list = separators.iter().fold(list, |list, separator| list.replace(separator, ";"));
    let names = list.split(';').map(|entry| {
        // Drop an email address or student number after the name.
        let name = entry.split(['<', '(']).next().unwrap_or_default();
        name.trim_matches([' ', '*', '"', '.', '-', ',']).to_owned()
    });
    names.filter(|name| !words(name).is_empty()).collect()
}

/// True if `name` may refer to the submitter. Partial matches count, because a folder may bear only a first name.
fn is_submitter(name: &str, row: &Row) -> bool {
    let named = words(name);
    let own = words(&row.person_name());
    is_same_name(name, &row.person_name())
        || named.iter().all(|word| own.contains(word))
        || own.iter().all(|word| named.contains(word))
}

/// Reduces the named authors to the partners who share this row's score. Adds a note if the list is not a valid pair.
pub(crate) fn keep_partners(row: &mut Row, language: Language) {
    let named = std::mem::take(&mut row.named_authors);
    let mut others = named.clone();
    others.retain(|name| !is_submitter(name, row));
    if others.is_empty() && named.len() == 2 && row.layout == Some(Layout::Plain) {
        // The folder is named after both partners, as in `ann-lee-bob-ray`.
        others = named.iter().filter(|name| words(name).len() > 1).cloned().collect();
    }

    // On a platform, one of the two names must be the submitter's. A plain folder may be called `group-3`, so both
    // names may count as partners.
    let partners_max = if row.layout == Some(Layout::Plain) { 2 } else { 1 };
    if named.len() == 2 && others.len() <= partners_max {
        row.named_authors = others;
    } else if !others.is_empty() {
        let names = named.join(", ");
        row.add_note(&translate!(
            language,
            "The program names {names} as authors. The score was not shared, because only the submitter and one \
             partner can share a score.",
            "Le programme cite {names} comme auteurs. La note n'a pas été partagée, car elle ne peut l'être qu'entre \
             le déposant et son binôme."
        ));
    }
}

/// Creates rows for partners who submitted nothing themselves. A partner with a submission of their own keeps that
/// score, and gets a note if the two scores differ.
pub(crate) fn partner_rows(rows: &mut [Row], language: Language) -> Vec<Row> {
    let mut added = Vec::new();
    let shared: Vec<Row> =
        rows.iter().filter(|row| !row.named_authors.is_empty()).cloned().collect();
    for source in &shared {
        let submitter = source.name();
        for partner in &source.named_authors {
            let mut has_own = false;
            for own in rows
                .iter_mut()
                .filter(|row| !row.is_missing && is_same_name(&row.person_name(), partner))
            {
                has_own = true;
                if own.score != source.score {
                    own.add_note(&translate!(
                        language,
                        "{submitter} names this student as a partner, but their scores differ.",
                        "{submitter} cite cette personne comme binôme, mais leurs notes diffèrent."
                    ));
                }
            }
            if !has_own {
                let mut row = Row { author: Author::new(partner, None), ..source.clone() };
                row.add_note(&translate!(
                    language,
                    "Named as an author in the submission of {submitter}.",
                    "Figure parmi les auteurs du rendu de {submitter}."
                ));
                added.push(row);
            }
        }
    }
    added
}

#[cfg(test)]
mod tests {
    use super::{Files, named_authors};

    fn authors(file: &str, text: &'static str) -> Vec<String> {
        named_authors(&Files::from([(file.to_owned(), text.into())]), "main.py")
    }

    #[test]
    fn authors_are_read_from_a_comment_or_an_authors_file() {
        for line in [
            "# Authors: Ann Lee, Bob Ray",
            "\u{feff}// auteurs\u{a0}: Ann Lee et Bob Ray.\r\n",
            "/* Binôme : Ann Lee (4711) & Bob Ray <bob@example.edu> */",
            "\"\"\"Lab 1\nAuthors: Ann Lee and Bob Ray\"\"\"",
        ] {
            assert_eq!(authors("main.py", line), ["Ann Lee", "Bob Ray"], "{line}");
        }
        assert_eq!(authors("AUTHORS.txt", "Lee, Ann\r\nRay, Bob\r\n"), ["Lee, Ann", "Ray, Bob"]);
    }

    #[test]
    fn a_variable_called_authors_is_not_read_as_a_list_of_authors() {
        for line in
            ["authors: dict[str, int] = {}", "  authors: first, second", "\"authors\": a, b"]
        {
            assert_eq!(authors("main.py", line), [""; 0], "{line}");
        }
    }
}
