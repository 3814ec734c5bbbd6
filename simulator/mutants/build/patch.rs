//! Applies patches as `git diff` writes them.

/// Applies the part of a patch that changes the file `path`, which contains `text`. Returns nothing if the patch does
/// not change this file.
///
/// # Errors
/// If the file does not have the lines that the patch expects.
pub(crate) fn apply(patch: &str, path: &str, text: &str) -> Result<Option<String>, String> {
    let begin = format!("\n+++ b/{path}\n");
    let Some((_, changes)) = patch.split_once(&begin) else {
        return Ok(None);
    };
    let changes = changes.split("\ndiff --git ").next().unwrap_or_default();
    let mut lines: Vec<&str> = text.lines().collect();
    // Apply the hunks in reverse order, so that the line numbers of earlier hunks stay valid.
    let hunks: Vec<&str> = changes.split("@@ -").skip(1).collect();
    for hunk in hunks.into_iter().rev() {
        let (header, body) = hunk.split_once('\n').unwrap_or_default();
        let number = header.split([',', ' ']).next().and_then(|number| number.parse().ok());
        let line: usize = number.unwrap_or_default();
        let side = |removed: char| -> Vec<&str> {
            let lines = body.lines().filter(|line| !line.starts_with(removed));
            lines.map(|line| line.get(1..).unwrap_or_default()).collect()
        };
        let before = side('+');
        let after = side('-');
        let places = lines.windows(before.len()).enumerate().filter(|(_, found)| *found == before);
        let place = places.map(|(at, _)| at).min_by_key(|at| at.abs_diff(line));
        let place = place.ok_or_else(|| {
            format!("a patch no longer applies near line {line}, and `cargo xtask zoo --carry` may update it")
        })?;
        lines.splice(place..place + before.len(), after);
    }
    Ok(Some(lines.join("\n") + "\n"))
}
