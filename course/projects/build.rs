//! Finds the folders of the projects, puts their files into the program, and declares their stages and their tests.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// The names and paths in a folder, in order.
fn list(folder: &Path) -> Vec<(String, PathBuf)> {
    let entries = folder_listing::read_dir(folder).expect("this folder can be read").flatten();
    let mut entries: Vec<_> = entries
        .map(|entry| (entry.file_name().to_string_lossy().into_owned(), entry.path()))
        .collect();
    entries.sort();
    entries
}

fn main() {
    println!("cargo::rerun-if-changed=.");
    let root = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("Cargo names this folder"));
    let mut modules = String::new();
    let mut folders = String::new();
    let mut tests = String::new();
    for (name, folder) in list(&root).into_iter().filter(|it| it.1.join("manifest.toml").exists()) {
        let is_plain = |letter: char| matches!(letter, 'a'..='z' | '0'..='9' | '-');
        assert!(
            name.starts_with(char::is_alphabetic) && name.chars().all(is_plain),
            "rename the folder `{name}`: the name of a project has small letters, digits and hyphens"
        );
        let mut files = String::new();
        for (file, path) in list(&folder) {
            if path.is_file() && !file.ends_with(".rs") {
                files += &format!("({file:?}, include_bytes!({path:?})), ");
            }
        }
        let module = name.replace('-', "_");
        let stages = folder.join("stages.rs");
        modules += &format!("#[path = {stages:?}]\npub(crate) mod r#{module};\n");
        folders += &format!(
            "Folder {{ name: {name:?}, stages: r#{module}::STAGES, files: &[{files}] }},\n"
        );
        tests += &format!("project_tests!(r#{module}, {name:?});\n");
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo names a folder for what is made"));
    let folders = format!("{modules}static FOLDERS: &[Folder] = &[\n{folders}];");
    for (file, text) in [("folders.rs", folders), ("project_tests.rs", tests)] {
        fs::write(out.join(file), text).expect("Cargo's folder can be written to");
    }
}
