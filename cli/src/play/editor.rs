//! The files of the book's editor, in `editor/`. Its modules are embedded in the executable if `cargo xtask play` built
//! them first.

use std::sync::LazyLock;

use framework::PageFile;
use serde_json::{Map, Value};

/// For each module: its name in the page, its hashed file name, and its content.
const MODULES: &[(&str, &str, &[u8])] = &include!(concat!(env!("OUT_DIR"), "/editor_modules.rs"));

/// The scripts, the modules, and `modules.json` with their names.
pub(crate) static EDITOR_FILES: LazyLock<Vec<PageFile>> = LazyLock::new(|| {
    let mut names: Map<String, Value> =
        MODULES.iter().map(|(key, name, _)| ((*key).to_owned(), (*name).into())).collect();
    if !names.is_empty() {
        names.insert("course".to_owned(), concat!("../", env!("PLAY_COURSE")).into());
    }
    let names: &str = Value::from(names).to_string().leak();
    let scripts = book::editor_files().map(|(name, text)| file(&name, text.as_bytes()));
    let modules = MODULES.iter().map(|(_, name, bytes)| file(name, bytes));
    scripts.chain(modules).chain([file("modules.json", names.as_bytes())]).collect()
});

fn file(name: &str, bytes: &'static [u8]) -> PageFile {
    let content_type = match name.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("json") => "application/json",
        Some("gz") => "application/gzip",
        _ => "text/plain; charset=utf-8",
    };
    PageFile { name: format!("editor/{name}").leak(), content_type, bytes }
}
