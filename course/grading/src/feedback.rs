//! Writes Moodle's feedback column, which shows a student the first failure and the command that reproduces it.

use lab_check::FirstFailure;
use node_tester::{language::Language, translate};

use crate::{Row, TextRules, reports::escape_xml};

/// Keeps a story within Excel's limit of 32,767 characters per cell, even if escaping makes it six times as long.
const STORY_CHARACTERS_MAX: usize = 5000;
const HEADING: [&str; 2] = ["First failure:", "Premier échec :"];

/// Writes the feedback into `cell` if the cell is empty. Existing text is kept, because the teacher may have written
/// it. Returns a warning if that text does not reflect this check.
pub(crate) fn enter(
    row: &Row,
    name: &str,
    cell: &mut String,
    rules: TextRules,
    language: Language,
) -> Option<String> {
    let feedback = row.failure().map(|failure| render(failure, rules, language));
    if cell.trim().is_empty() {
        *cell = feedback?;
        return None;
    }

    let is_outdated = match feedback {
        Some(new) => !cell.contains(&new),
        // This check found no failure, but the cell may describe one from an earlier check.
        None => HEADING.iter().any(|heading| cell.contains(heading)),
    };
    is_outdated.then(|| {
        translate!(
            language,
            "The feedback cell for {name} already contains text, so it was not changed. Empty the cell to get the \
             result of this check.",
            "La cellule de feedback de {name} contient déjà du texte et n'a donc pas été modifiée. Videz-la pour \
             obtenir le résultat de cette vérification."
        )
    })
}

/// Formats a failure as HTML for Moodle. Everything is escaped, because the story quotes the student's output.
fn render(failure: &FirstFailure, rules: TextRules, language: Language) -> String {
    let mut story = (rules.escape)(failure.story.trim_end());
    if let Some((end, _)) = story.char_indices().nth(STORY_CHARACTERS_MAX) {
        story.replace_range(end.., "…");
    }
    let [rule, command] =
        [&failure.rule, &failure.command].map(|text| escape_xml(&(rules.escape)(text)));
    let heading = language.choose(HEADING);
    let story = escape_xml(&story);
    let repeat = language.choose([
        "To reproduce the failure, run this in the folder of your program:",
        "Pour le reproduire, lancez ceci dans le dossier de votre programme :",
    ]);
    format!("{heading} {rule}\n<pre>{story}</pre>\n{repeat}\n<pre>{command}</pre>")
}
