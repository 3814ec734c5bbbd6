//! The Markdown parsing that the rules need: tables and inline code.

/// The rows of the table whose header begins with `header`, without the header and with line numbers from 1; nothing if
/// there is no such table.
pub(crate) fn table(document: &str, header: &str) -> Option<Vec<(usize, Vec<String>)>> {
    let mut rows = (1..).zip(document.lines()).map(|(line, text)| Some((line, cells(text)?)));
    rows.by_ref().flatten().find(|(_, cells)| cells[0] == header)?;
    // The row of dashes follows the header.
    Some(rows.skip(1).map_while(|row| row).collect())
}

/// The texts between backquotes.
pub(crate) fn quoted(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

fn cells(line: &str) -> Option<Vec<String>> {
    let inner = line.trim().strip_prefix('|')?.trim_end_matches('|');
    Some(inner.split('|').map(|cell| cell.trim().to_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::{quoted, table};

    #[test]
    fn a_table_is_found_by_its_header() {
        let other = "| a | b |\n|---|---|\n| 1 | 2 |\n";
        let document = format!("{other}\n| crate | on |\n|--|--|\n| `x` | `y` |\n\n{other}");
        let rows = table(&document, "crate").expect("the table is there");
        assert_eq!(rows, [(7, vec!["`x`".to_owned(), "`y`".to_owned()])]);
        assert_eq!(quoted(&rows[0].1[1]), ["y"]);
        assert_eq!(table(&document, "city"), None);
    }
}
