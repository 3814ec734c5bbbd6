//! What a student reads in Moodle's feedback column: the first failure, and the command that repeats it.

use lab_check::FirstFailure;
use node_tester::{language::Language, translate};

use crate::{Row, TextRules, reports::escape_xml};

/// Escaping makes a character at most six long, and a cell of Excel holds 32,767.
const STORY_CHARACTERS_MAX: usize = 5000;
const HEADING: [&str; 2] = ["First failure:", "Premier échec :"];

/// Fills an empty cell. Any other may have been written or edited by the teacher, who gets the returned warning.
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
    let is_from_earlier_check = HEADING.iter().any(|heading| cell.contains(heading));
    feedback.map_or(is_from_earlier_check, |new| !cell.contains(&new)).then(|| {
        translate!(
            language,
            "{name} keeps the feedback that is in the worksheet. Empty that cell to get the result of this check.",
            "{name} garde le feedback déjà dans la feuille. Videz la cellule pour obtenir celui de cette vérification."
        )
    })
}

/// Moodle reads the cell as HTML, and a story quotes what the student's program has printed. So all of it is escaped.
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
        "To repeat it, run this in the folder of your program:",
        "Pour le reproduire, lancez ceci dans le dossier de votre programme :",
    ]);
    format!("{heading} {rule}\n<pre>{story}</pre>\n{repeat}\n<pre>{command}</pre>")
}
