//! The files of the editor, which pages load only if they have a lab or a program. The server puts them into
//! `play/editor/`, beside the WebAssembly modules.

use std::sync::LazyLock;

use labs::{CodeLanguage, labs};
use serde_json::{Value, json};

use crate::example_programs;

macro_rules! scripts {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("../editor/", $name)))),*]
    };
}

/// All programs that a reader can change, for `backup.js`.
static PROGRAMS: LazyLock<String> = LazyLock::new(|| {
    let mut of_labs = Vec::new();
    for lab in labs() {
        for is_short in
            [false, true].into_iter().filter(|is_short| !is_short || lab.has_short_starter())
        {
            for language in lab.book_languages().map(CodeLanguage::name) {
                of_labs.push(json!({ "lab": lab.name, "language": language, "isShort": is_short }));
            }
        }
    }
    let lessons: Value = example_programs().map(|(name, _)| name).collect();
    json!({ "labs": of_labs, "lessons": lessons }).to_string()
});

/// The names and texts of the scripts, of the labs' library, and of the lessons' programs.
pub fn editor_files() -> impl Iterator<Item = (String, &'static str)> {
    let scripts = scripts![
        "archive.js",
        "attempts.js",
        "backup.js",
        "broken-rule.js",
        "check-view.js",
        "class-hand-in.js",
        "class-link.js",
        "class-question.js",
        "class-receipts.js",
        "class-votes.js",
        "class.js",
        "comparison.js",
        "completion.js",
        "copies.js",
        "diff.js",
        "digest.js",
        "dock.js",
        "draft.js",
        "driver.py",
        "earlier-work.js",
        "editor.js",
        "errors.js",
        "event_loop.py",
        "files.js",
        "find.js",
        "folder.js",
        "harder-check.js",
        "history.js",
        "keys.js",
        "lab.js",
        "library-view.js",
        "library.js",
        "linker.js",
        "machine.js",
        "main.js",
        "members.js",
        "module-syntax.js",
        "next-step.js",
        "node-globals.js",
        "node.js",
        "output.js",
        "panel.js",
        "places.js",
        "program.js",
        "progress-record.js",
        "python.js",
        "result.js",
        "rows.js",
        "sandbox.js",
        "solution.js",
        "stopwatch.js",
        "stored.js",
        "story.js",
        "suggestions.js",
        "syntax.js",
        "system.js",
        "texts.js",
        "todos.js",
        "typescript.js",
        "worker.js"
    ];
    let library = CodeLanguage::IN_BOOK.into_iter().flat_map(CodeLanguage::companions);
    let library = library.map(|(name, text)| (format!("library/{name}"), *text));
    let programs = example_programs().map(|(name, text)| (format!("programs/{name}"), text));
    let own = scripts.into_iter().chain([("programs.json", PROGRAMS.as_str())]);
    own.map(|(name, text)| (name.to_owned(), text)).chain(library).chain(programs)
}
