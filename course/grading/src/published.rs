//! Recognizes a submission that is our published solution, apart from comments and spacing.

use folder::Assignment;
use labs::{CodeLanguage, Lab, Version};
use node_tester::language::Language;

use crate::score::Origin;

/// The minimum number of tokens (about eight lines) in a starter's gaps for a match to be flagged. With shorter gaps,
/// students may arrive at our solution independently.
const GAP_TOKENS_MIN: usize = 100;

pub(crate) const NOTE: [&str; 2] = [
    "The program equals our published solution, apart from comments and spacing.",
    "Le programme est identique à notre solution publiée, aux commentaires et aux espaces près.",
];

/// True if the program equals our solution and is long enough for that to be notable. `read` returns a file from the
/// program's folder.
pub(crate) fn is_published(
    assignment: Assignment,
    origin: Origin,
    program: &str,
    read: impl Fn(&str) -> Option<String>,
) -> bool {
    let Some(code_language) = origin.code_language else { return false };
    let project = match assignment {
        Assignment::Lab(lab) => {
            let other = if origin.version == Version::Starter {
                Version::ShortStarter
            } else {
                Version::Starter
            };
            // Both starters may share a solution, so try the student's own starter first.
            let gaps = |starter| gap_tokens_if_equal(lab, code_language, starter, program);
            return gaps(origin.version)
                .or_else(|| gaps(other))
                .is_some_and(|count| count >= GAP_TOKENS_MIN);
        }
        Assignment::Project(project) => project,
    };

    // In some projects the student writes a library, which is compared instead of the main program.
    let name = project.own_file(code_language);
    let library = project.library_of.is_some().then(|| read(&name).unwrap_or_default());
    let own = tokenize(library.as_deref().unwrap_or(program), code_language);
    let mut files = Language::ALL
        .into_iter()
        .flat_map(|language| project.solution_files(code_language, language));
    project.has_solution(code_language)
        && files.any(|(file, ours)| file == name && tokenize(&ours, code_language) == own)
}

/// If the program equals our solution for this starter, returns the number of tokens that fill the starter's gaps.
fn gap_tokens_if_equal(
    lab: &Lab,
    code_language: CodeLanguage,
    starter: Version,
    program: &str,
) -> Option<usize> {
    let mut whole = String::new();
    let mut gaps = String::new();
    for line in lab.solution_lines(code_language, starter, Language::English)? {
        whole.extend([&line.text, "\n"]);
        if line.fills_gap {
            gaps.extend([&line.text, "\n"]);
        }
    }
    let tokens = |text| tokenize(text, code_language);
    (tokens(&whole) == tokens(program)).then(|| tokens(&gaps).len())
}

/// Splits a program into tokens, dropping comments and docstrings. Each token is paired with its indentation level,
/// which is 0 in languages other than Python.
fn tokenize(program: &str, code_language: CodeLanguage) -> Vec<(usize, &str)> {
    let is_python = code_language == CodeLanguage::Python;
    let mut rest = program.trim_start_matches('\u{feff}');
    let mut tokens = Vec::new();
    let mut blocks = Vec::new();
    // The indentation of the current line so far, or `None` once a statement has begun.
    let mut indent = Some(0);
    let mut open_brackets = 0_usize;
    let mut previous = "";

    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest, code_language));
        let is_docstring = is_python
            && indent.is_some()
            && ["\"\"\"", "'''"].iter().any(|quote| token.starts_with(quote));
        let is_comment = token.starts_with(code_language.comment()) || token.starts_with("/*");
        if token == "\n" && open_brackets == 0 && previous != "\\" {
            indent = Some(0);
        } else if token.trim().is_empty() {
            indent = indent.map(|width| width + 1);
        } else if !is_comment && !is_docstring && token != "\\" {
            if let Some(width) = indent.take()
                && is_python
            {
                // Close the blocks that are indented at least as deeply, so that only the level matters, not the width.
                blocks.truncate(blocks.partition_point(|outer| *outer < width));
                blocks.push(width);
            }
            match token {
                "(" | "[" | "{" => open_brackets += 1,
                ")" | "]" | "}" => open_brackets = open_brackets.saturating_sub(1),
                _ => {}
            }
            tokens.push((blocks.len(), token));
        }
        rest = after;
        previous = token;
    }
    tokens
}

/// The length of the first token in `text`: a comment, a string, a word or a single character.
fn token_length(text: &str, code_language: CodeLanguage) -> usize {
    if text.starts_with(code_language.comment()) {
        return text.find('\n').unwrap_or(text.len());
    }
    if let Some(comment) = text.strip_prefix("/*") {
        return comment.find("*/").map_or(text.len(), |end| end + "/**/".len());
    }
    let Some(quote) =
        ["\"\"\"", "'''", "\"", "'", "`"].into_iter().find(|quote| text.starts_with(quote))
    else {
        let word = text
            .find(|character: char| !character.is_alphanumeric() && character != '_')
            .unwrap_or(text.len());
        return word.max(text.chars().next().map_or(0, char::len_utf8));
    };

    let mut characters = text.char_indices().skip(quote.len());
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '\n' if matches!(quote, "\"" | "'") => return at,
            _ if text[at..].starts_with(quote) => return at + quote.len(),
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use super::{Assignment, CodeLanguage, Lab, Language, Origin, Version, is_published, tokenize};

    fn is_noted(assignment: Assignment, code_language: CodeLanguage, text: &str) -> bool {
        let origin = Origin::of(assignment, Some(code_language), text);
        is_published(assignment, origin, text, |_| Some(text.to_owned()))
    }

    #[test]
    fn comparing_programs_ignores_only_comments_and_spacing() {
        use CodeLanguage::{Python, TypeScript};
        for (code_language, one, other, are_equal) in [
            (
                Python,
                "if a:\n    f(1, 2)\ng()",
                "if a :  # it's\n\t'''Why.'''\n\n\tf(1,\n2)\n  # so\ng( )\n",
                true,
            ),
            (Python, "a = b + 1", "a = b \\\n  + 1", true),
            (Python, "if a:\n    f()\ng()", "if a:\n    f()\n    g()", false),
            (Python, "a = '\\' # b'", "a = '\\' # c'", false),
            (Python, "a = 'b c'", "a = 'bc'", false),
            (Python, "a = '''b'''", "a = '''c'''", false),
            (Python, "a // 2", "a // 3", false),
            (Python, "not é", "noté", false),
            (TypeScript, "if (a) { f(); }", "/** A\n b */ if(a)\n{ // it's\n  f();\n}", true),
            (TypeScript, "this.#a", "this.#b", false),
            (TypeScript, "`//a`", "`//b`", false),
        ] {
            assert_eq!(
                tokenize(one, code_language) == tokenize(other, code_language),
                are_equal,
                "{other}"
            );
        }
    }

    #[test]
    fn a_copy_of_our_solution_is_flagged_unless_the_starter_leaves_little_to_write() {
        for (name, version, expected) in [
            ("raft-log", Version::Solution, true),
            ("raft-log", Version::Starter, false),
            ("raft-together", Version::Solution, false),
            ("failover", Version::Solution, true),
            ("failover", Version::ShortSolution, false),
            ("raft-log", Version::ShortSolution, true),
            ("echo", Version::Solution, false),
            ("pay-once", Version::Solution, false),
        ] {
            let lab = Lab::named(name).unwrap();
            for code_language in CodeLanguage::IN_BOOK {
                // A student's program keeps the comment at the top of its starter.
                let starter = if version == Version::ShortSolution {
                    Version::ShortStarter
                } else {
                    Version::Starter
                };
                let starter = lab.program(code_language, starter, Language::French).unwrap();
                let code = lab.code(code_language, version, Language::French).unwrap();
                let text = format!("{}\n{code}", starter.split("\n\n").next().unwrap());
                assert_eq!(
                    is_noted(Assignment::Lab(lab), code_language, &text),
                    expected,
                    "{name}"
                );
                assert!(!is_noted(Assignment::Lab(lab), code_language, &(text + "own = 1\n")));
            }
        }
    }

    #[test]
    fn every_project_solution_is_flagged_but_no_project_starter_is() {
        for assignment in Assignment::all() {
            let Assignment::Project(project) = assignment else { continue };
            for code in CodeLanguage::IN_BOOK {
                let files = [
                    project.solution_files(code, Language::French),
                    project.starter_files(code, Language::French),
                ];
                let noted = files
                    .map(|files| files.iter().any(|(_, text)| is_noted(assignment, code, text)));
                assert_eq!(noted, [true, false], "{}", assignment.name());
            }
        }
    }
}
