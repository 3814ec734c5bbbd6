//! The files of the editor, which pages load only if they have a lab or a program. The server puts them into
//! `play/editor/`, beside the WebAssembly modules.

use labs::CodeLanguage;

use crate::example_programs;

macro_rules! scripts {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("../editor/", $name)))),*]
    };
}

/// The names and texts of the scripts, of the labs' library, and of the lessons' programs.
pub fn editor_files() -> impl Iterator<Item = (String, &'static str)> {
    let scripts = scripts![
        "archive.js",
        "digest.js",
        "draft.js",
        "driver.py",
        "editor.js",
        "event_loop.py",
        "files.js",
        "lab.js",
        "machine.js",
        "main.js",
        "node-globals.js",
        "node.js",
        "program.js",
        "python.js",
        "result.js",
        "sandbox.js",
        "stored.js",
        "texts.js",
        "typescript.js",
        "worker.js"
    ];
    let library = CodeLanguage::ALL.into_iter().flat_map(CodeLanguage::companions);
    let library = library.map(|(name, text)| (format!("library/{name}"), *text));
    let programs = example_programs().map(|(name, text)| (format!("programs/{name}"), text));
    scripts.into_iter().map(|(name, text)| (name.to_owned(), text)).chain(library).chain(programs)
}
