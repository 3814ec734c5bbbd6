//! Finds the folders of the labs, puts their manifests and solutions into the program, and declares their rulebooks
//! and their tests.

use std::{env, fs, path::PathBuf};

/// The files of a lab that are embedded in the program. Only the book reads the pages, and only tests read the wrong
/// solutions.
const FILES: [&str; 6] =
    ["manifest.toml", "solution.py", "solution.ts", "solution.go", "comments.toml", "cost.toml"];

fn main() {
    println!("cargo::rerun-if-changed=.");
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo names this folder"));
    let entries = folder_listing::read_dir(&root).expect("this folder can be read").flatten();
    let mut names: Vec<String> = entries
        .filter(|entry| entry.path().join(FILES[0]).exists() || entry.path().join("en.md").exists())
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    // Go does not run in the book's page, so the build for the page leaves out the Go files.
    let is_for_page = env::var("CARGO_CFG_TARGET_FAMILY").is_ok_and(|family| family == "wasm");
    let is_needed = |file: &str| !is_for_page || file != "solution.go";
    let mut folders = String::new();
    let mut tests = String::new();
    let mut modules = String::new();
    let mut rulebooks = String::new();
    for name in names {
        let is_plain = |letter: char| matches!(letter, 'a'..='z' | '0'..='9' | '-');
        assert!(
            name.starts_with(char::is_alphabetic) && name.chars().all(is_plain),
            "rename the folder `{name}`: the name of a lab may contain only lowercase letters, digits and hyphens"
        );
        let paths = FILES.map(|file| (file, root.join(&name).join(file)));
        let present = paths.iter().filter(|(file, path)| path.exists() && is_needed(file));
        let files: Vec<String> =
            present.map(|(file, path)| format!("({file:?}, include_bytes!({path:?}))")).collect();
        folders += &format!("({name:?}, &[{}]),\n", files.join(", "));
        let module = name.replace('-', "_");
        let rulebook = root.join(&name).join("rulebook.rs");
        tests += &format!("lab_tests!(r#{module}, {name:?});\n");
        if rulebook.exists() {
            modules += &format!("#[path = {rulebook:?}]\npub(crate) mod r#{module};\n");
            rulebooks += &format!("r#{module}::RULEBOOK,\n");
        }
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo names a folder for what is made"));
    for (file, text) in [
        ("folders.rs", format!("&[\n{folders}]")),
        ("rulebooks.rs", format!("{modules}static RULEBOOKS: &[Rulebook] = &[\n{rulebooks}];")),
        ("lab_tests.rs", tests),
    ] {
        fs::write(out.join(file), text).expect("Cargo's folder can be written to");
    }
}
