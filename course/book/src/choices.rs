//! Puts text that depends on the programming language into a page once for each. `page/code.js` shows the reader's.

use labs::{
    CodeLanguage,
    choice::{END, choose, mark},
};

/// Repeats each paragraph, table, list or block of code that has the marks of [`labs::choice`].
///
/// # Errors
/// A mark without its end, which would hide the rest of the page.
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
    // A drawing finds its arrowheads by their ids, and those of a hidden drawing are not drawn.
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
