//! Text and commands follow the reader's programming language.

use std::collections::BTreeSet;

use book::{Contents, Language, expand, file};
use labs::{CodeLanguage, Version, choice::choose, labs};

/// Phrases that make sense only for Python, and phrases that make sense only for TypeScript.
const SIGNS: [&[&str]; 2] = [
    &["main.py", "node.py", "--python", "python3 ", "```python", "lambda", "input()", "`print"],
    &["main.ts", "node.ts", "--typescript", "```typescript", "`console.", "`this."],
];

/// A page with its walkthroughs, but without the other inserts, whose tabs have both languages.
fn text_for(page: &str, language: Language, code_language: CodeLanguage) -> String {
    let own = format!("{}\">", code_language.name());
    let text = |line: &str| {
        if !line.starts_with("{{#walkthrough ") {
            return if line.starts_with("{{#") { String::new() } else { line.to_owned() };
        }
        let html = own.clone() + &expand(line, language, "../").expect("the walkthrough is valid");
        let parts = html.split("<div data-only=\"");
        parts
            .filter_map(|piece| {
                piece.strip_prefix(&own).or_else(|| Some(piece.split_once("</div>")?.1))
            })
            .collect()
    };
    choose(page, code_language).lines().map(text).collect::<Vec<_>>().join("\n")
}

fn names(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

/// Names such as `save_vote`, which the solutions in TypeScript spell differently.
fn names_in_python() -> BTreeSet<String> {
    let [python, typescript] = CodeLanguage::IN_BOOK.map(|code_language| {
        labs()
            .filter_map(|lab| lab.code(code_language, Version::Solution, Language::English))
            .collect::<String>()
    });
    let others: BTreeSet<String> = names(&typescript).map(str::to_lowercase).collect();
    let differs = |name: &&str| {
        name.trim_matches('_').contains('_')
            && !others.contains(*name)
            && others.contains(&name.replace('_', ""))
    };
    names(&python).filter(differs).map(str::to_owned).collect()
}

#[test]
fn no_page_assumes_the_other_programming_language() {
    let in_python = names_in_python();
    let mut found = Vec::new();
    assert!(in_python.contains("save_vote"));
    for language in Language::ALL {
        for page in Contents::of(language).pages() {
            let name = format!("{}/{}", language.tag(), page.path);
            let page = file(&name).expect("the page exists");
            let [python, typescript] =
                CodeLanguage::IN_BOOK.map(|code_language| text_for(page, language, code_language));
            let code = typescript.split('`').skip(1).step_by(2).flat_map(names);
            let mut wrong: BTreeSet<&str> = code.filter(|name| in_python.contains(*name)).collect();
            for (text, signs) in [&typescript, &python].into_iter().zip(SIGNS) {
                wrong.extend(signs.iter().copied().filter(|sign| text.contains(*sign)));
            }
            found.extend((!wrong.is_empty()).then(|| format!("{name}: {wrong:?}")));
        }
    }
    assert!(found.is_empty(), "write these for each language:\n{}", found.join("\n"));
}

#[test]
fn language_marks_select_words_and_blocks_and_leave_other_braces_unchanged() {
    let page = "`a.{{py|ts}}` {{python}}b{{typescript}}c{{end}} {{.Id}} | {{#d}}\n\n\
                {{typescript}}\n\n```\ne\n\n{{f|g}}\n```\n\n{{end}}\n\nh\n";
    assert_eq!(
        CodeLanguage::IN_BOOK.map(|code_language| choose(page, code_language)),
        [
            "`a.py` b {{.Id}} | {{#d}}\n\nh\n",
            "`a.ts` c {{.Id}} | {{#d}}\n\n```\ne\n\ng\n```\n\nh\n"
        ]
    );
}

#[test]
fn each_language_gets_its_own_windows_note_and_an_unclosed_mark_is_an_error() {
    let expanded = |page| expand(page, Language::English, "../");
    let page = expanded("```sh\n{{python3|node}} a.{{py|ts}}\n```\n").expect("the page is valid");
    let (python, typescript) = page.split_once("TypeScript").expect("it has both languages");
    assert!(python.contains("\npy a.py\n"), "{page}");
    assert!(typescript.contains("\nnode a.ts\n") && !typescript.contains("PowerShell"), "{page}");
    assert!(expanded("{{python}}a\n\nb\n").is_err_and(|error| error.contains("{{end}}")));
}
