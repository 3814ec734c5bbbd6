//! Checks documents: one title, limited sentences and paragraphs, no pushing words.

use crate::tidy::{
    finding::Finding,
    markdown::{Block, blocks},
    repository::File,
    source::has_word,
};

/// The maximum number of words in a sentence.
const SENTENCE_WORDS_MAX: usize = 45;
/// The maximum number of words in a paragraph.
const PARAGRAPH_WORDS_MAX: usize = 140;
/// The maximum number of lines in the README.
const README_LINES_MAX: usize = 90;
/// Words that tell readers how to feel about the text.
const PUSHING_WORDS: &[&str] =
    &["simply", "obviously", "easily", "basically", "trivially", "clearly", "of course"];

/// The violations in one file.
pub(super) fn check(file: &File) -> Vec<Finding> {
    let Some(text) = file.text.as_ref().filter(|_| file.path.ends_with(".md")) else {
        return Vec::new();
    };
    let mut findings = Vec::new();
    let blocks = blocks(text);
    findings.extend(titles(file, &blocks));
    let lines = text.lines().count();
    if file.path == "README.md" && lines > README_LINES_MAX {
        let message =
            format!("{lines} lines, the limit is {README_LINES_MAX}: move details to another page");
        findings.push(Finding::new(&file.path, 1, message));
    }
    for block in &blocks {
        // An inline picture is not prose.
        if let Block::Paragraph { line, text } = block
            && !text.contains("<svg ")
        {
            findings
                .extend(paragraph(text).map(|message| Finding::new(&file.path, *line, message)));
        }
    }
    findings
}

fn titles(file: &File, blocks: &[Block]) -> Option<Finding> {
    // The table of contents of a book has a title for each part.
    if file.path.ends_with("/SUMMARY.md") {
        return None;
    }
    let mut lines = blocks.iter().filter_map(|block| match block {
        Block::Title { line } => Some(*line),
        _ => None,
    });
    let message = "a document has one title, `# ...`: use `##` below it";
    match (lines.next(), lines.next()) {
        (Some(_), None) => None,
        (_, second) => Some(Finding::new(&file.path, second.unwrap_or(1), message)),
    }
}

/// The violations in a paragraph.
fn paragraph(text: &str) -> impl Iterator<Item = String> {
    let words = text.split_whitespace().count();
    let long = (words > PARAGRAPH_WORDS_MAX).then(|| {
        format!("a paragraph of {words} words, the limit is {PARAGRAPH_WORDS_MAX}: split it")
    });
    let sentences = sentences(text).into_iter().filter(|words| *words > SENTENCE_WORDS_MAX);
    let sentences = sentences.map(|words| {
        format!("a sentence of {words} words, the limit is {SENTENCE_WORDS_MAX}: split it")
    });
    let lower = text.to_lowercase();
    let pushing = PUSHING_WORDS.iter().filter(move |word| has_word(&lower, word));
    let pushing = pushing.map(|word| format!("`{word}` tells readers how to feel: remove it"));
    long.into_iter().chain(sentences).chain(pushing)
}

/// The number of words in each sentence. A colon or semicolon does not end a sentence.
fn sentences(text: &str) -> Vec<usize> {
    let mut counts = vec![0];
    for word in text.split_whitespace() {
        *counts.last_mut().expect("one count is there from the start") += 1;
        if word.trim_end_matches([')', '*', '_', '"']).ends_with(['.', '?', '!']) {
            counts.push(0);
        }
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::{File, check};

    fn findings(path: &str, text: &str) -> Vec<String> {
        let file = File::new(path, text.as_bytes().to_vec());
        check(&file).into_iter().map(|f| format!("{}: {}", f.line, f.message)).collect()
    }

    #[test]
    fn a_document_has_one_title() {
        assert_eq!(findings("a.md", "# One\n\n## Lower\n"), [""; 0]);
        assert!(findings("a.md", "# One\n\n# Two\n")[0].starts_with("3: a document has one title"));
        assert!(findings("a.md", "no title\n")[0].starts_with("1: a document has one title"));
        assert_eq!(findings("a.txt", "no title\n"), [""; 0]);
    }

    #[test]
    fn a_sentence_and_a_paragraph_end() {
        let sentence = |words: usize| format!("{}end. ", "word ".repeat(words - 1));
        assert_eq!(findings("a.md", &format!("# T\n\n{}", sentence(45).repeat(3))), [""; 0]);
        assert!(findings("a.md", &format!("# T\n\n{}", sentence(46)))[0].contains("of 46 words"));
        assert!(findings("a.md", &format!("# T\n\n{}", sentence(36).repeat(4)))[0].contains("144"));
    }

    #[test]
    fn an_inline_picture_is_not_a_sentence() {
        let shapes = "<path d=\"M0 0V9\"/>\n".repeat(50);
        let text = format!("# T\n\n<svg role=\"img\">\n{shapes}</svg>\n");
        assert_eq!(findings("a.md", &text), [""; 0]);
    }

    #[test]
    fn pushing_words_are_found() {
        assert!(findings("a.md", "# T\n\nIt is simply true.\n")[0].contains("`simply`"));
        assert_eq!(findings("a.md", "# T\n\nIt is unclearly true.\n"), [""; 0]);
    }

    #[test]
    fn the_readme_is_one_screen() {
        let text = format!("# T\n{}", "\n".repeat(90));
        assert!(findings("README.md", &text)[0].contains("91 lines"));
        assert_eq!(findings("STYLE.md", &text), [""; 0]);
    }
}
