//! Collects the licence texts of third-party packages, which must be distributed with the program.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::tree::{Package, Packages};
use crate::output_of;

/// The name prefixes of licence files.
const NAMES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// The licence texts of all third-party packages.
///
/// # Errors
/// If `cargo metadata` fails, or a file cannot be read.
pub(super) fn text(root: &Path, packages: &Packages) -> Result<String, String> {
    let folders = folders(root)?;
    let mut owners: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (id, package) in packages {
        let Some(folder) = folders.get(id) else {
            continue;
        };
        let texts = texts(folder, package)
            .map_err(|error| format!("{} cannot be read: {error}", folder.display()))?;
        let owner = format!("{} {} ({})", package.name, package.version, package.licence);
        // Some packages have no licence file and only name their licence.
        let texts = if texts.is_empty() { vec![package.licence.clone()] } else { texts };
        texts.into_iter().for_each(|text| owners.entry(text).or_default().push(owner.clone()));
    }
    let mut all = String::new();
    let mut sections: Vec<(Vec<String>, String)> =
        owners.into_iter().map(|(text, owners)| (owners, text)).collect();
    sections.sort_unstable();
    for (owners, text) in sections {
        let _ = write!(all, "\n{}\n\n{}\n\n{}\n", "=".repeat(80), owners.join("\n"), text.trim());
    }
    Ok(all)
}

/// The source folder of each third-party package, by name and version.
fn folders(root: &Path) -> Result<BTreeMap<String, PathBuf>, String> {
    let mut cargo = crate::cargo();
    cargo
        .args(["metadata", "--format-version", "1", "--locked", "--all-features"])
        .current_dir(root);
    of_metadata(&output_of(&mut cargo)?)
        .ok_or_else(|| "the output of `cargo metadata` has an unknown format".to_owned())
}

fn of_metadata(response: &str) -> Option<BTreeMap<String, PathBuf>> {
    let metadata: Value = serde_json::from_str(response).ok()?;
    let outside =
        metadata["packages"].as_array()?.iter().filter(|package| !package["source"].is_null());
    let folder_of = |package: &Value| {
        let folder = Path::new(package["manifest_path"].as_str()?).parent()?;
        let id = format!("{}@{}", package["name"].as_str()?, package["version"].as_str()?);
        Some((id, folder.to_owned()))
    };
    outside.map(folder_of).collect()
}

/// The licence texts of a package. If it offers a choice of licences that includes MIT, MIT is chosen.
fn texts(folder: &Path, package: &Package) -> std::io::Result<Vec<String>> {
    let mut files: Vec<(String, PathBuf)> = Vec::new();
    for entry in folder_listing::read_dir(folder)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        if path.is_file() && NAMES.iter().any(|known| name.starts_with(known)) {
            files.push((name, path));
        }
    }
    files.sort_unstable();
    if package.licence.contains(" OR ") && files.iter().any(|(name, _)| name.contains("MIT")) {
        files.retain(|(name, _)| !name.contains("APACHE") && !name.contains("UNLICENSE"));
    }
    files.iter().map(|(_, path)| Ok(fs::read_to_string(path)?.replace('\r', ""))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_with_the_same_licence_are_listed_together_above_its_text() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let package = |name: &str, version: &str| {
            let id = format!("{name}@{version}");
            let licence = "MIT OR Apache-2.0".to_owned();
            (
                id,
                Package {
                    name: name.into(),
                    version: version.into(),
                    licence,
                    ..Package::default()
                },
            )
        };
        let known = folders(&root).expect("Cargo knows its packages");
        let (id, _) =
            known.iter().find(|(id, _)| id.starts_with("serde_json@")).expect("it is used here");
        let (name, version) = id.split_once('@').expect("a name and a version");
        let text =
            text(&root, &Packages::from([package(name, version), package("archipel", "0.1.0")]));
        let text = text.expect("the sources are at hand");
        assert!(
            text.contains(&format!("{name} {version} (MIT OR Apache-2.0)\n\nPermission is")),
            "{text}"
        );
        assert!(!text.contains("Apache License") && !text.contains("archipel 0.1.0"), "{text}");
    }
}
