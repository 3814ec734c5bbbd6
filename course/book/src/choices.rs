//! Renders text that depends on the programming language once per language. `page/code.js` shows the version for the
//! reader's language.

use labs::{
    CodeLanguage,
    choice::{END, choose, mark},
};

/// Repeats each paragraph, table, list or block of code that has the marks of [`labs::choice`].
///
/// # Errors
/// If a mark is not closed, which would hide the rest of the page.
pub(crate) fn for_all_readers(page: &str) -> Result<String, String> {
    let mut result = String::new();
    let mut block = String::new();
    let mut is_code = false;
    for line in page.lines().chain([""]) {
        is_code ^= line.trim_start().starts_with("```");
        block.extend([line, "\n"]);
        if line.is_empty() && !is_code && !has_open_mark(&block) {
            result += &repeated(&std::mem::take(&mut block));
        }
    }
    block.lines().next().map_or(Ok(result), |line| Err(format!("{line}: {END} or ``` is missing")))
}

fn has_open_mark(block: &str) -> bool {
    CodeLanguage::IN_BOOK
        .into_iter()
        .any(|code_language| block.rfind(mark(code_language)) > block.rfind(END))
}

fn repeated(block: &str) -> String {
    let [python, typescript] =
        CodeLanguage::IN_BOOK.map(|code_language| choose(block, code_language));
    if python == typescript {
        return python;
    }
    // An SVG refers to its arrowheads by id, and arrowheads inside a hidden SVG are not drawn, so each copy needs its
    // own ids.
    let typescript = if block.starts_with("<svg") {
        typescript.replace(" id=\"", " id=\"ts-").replace("url(#", "url(#ts-")
    } else {
        typescript
    };
    format!(
        "<div class=\"choice\"><div data-only=\"Python\">\n\n{python}\n</div>\
         <div data-only=\"TypeScript\">\n\n{typescript}\n</div></div>\n\n"
    )
}
