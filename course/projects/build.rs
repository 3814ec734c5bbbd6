//! Finds the projects' folders, and generates the code that embeds their files and declares their stages and tests.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// Returns the name and path of each entry in a folder, sorted by name.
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
    for (name, folder) in list(&root) {
        if !folder.join("manifest.toml").exists() {
            continue;
        }

        // The name becomes a Rust identifier below.
        let is_plain = |letter: char| matches!(letter, 'a'..='z' | '0'..='9' | '-');
        assert!(
            name.starts_with(char::is_alphabetic) && name.chars().all(is_plain),
            "rename the folder `{name}`: a project's name must begin with a letter, and may contain only lowercase \
             letters, digits and hyphens"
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

    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR"));
    let folders = format!("{modules}static FOLDERS: &[Folder] = &[\n{folders}];");
    for (file, text) in [("folders.rs", folders), ("project_tests.rs", tests)] {
        fs::write(out.join(file), text).expect("Cargo's folder can be written to");
    }
}
