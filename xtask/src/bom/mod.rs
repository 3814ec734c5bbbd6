//! `cargo xtask bom`: writes the bill of materials of the released program as a CycloneDX document.
//!
//! The packages come from `cargo tree`. `cargo metadata` would merge the features of the whole workspace, and so list
//! packages that are in no release. The output is reproducible: it contains no date and nothing random.
//!
//! cargo-cyclonedx and cargo-about know only the packages of Cargo. They would miss CPython and the other programs that
//! run the labs in the page.

mod document;
mod licences;
mod tree;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{cross::Target, lab_modules, play, python};

/// The name of the document, which is beside the program or in its image.
pub(crate) const NAME: &str = "archipel.cdx.json";

/// The licence texts of third-party packages, in the same folder.
const LICENCES: &str = "third-party-licences.txt";
const LICENCES_HEAD: &str =
    "archipel contains the packages below. Each licence follows the packages that use it.\n";

/// A package with the CycloneDX schemas and a validator.
const VALIDATOR: &str = "cyclonedx-python-lib[json-validation]==11.14.0";
const VALIDATE: &str = "
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
wrong = JsonStrictValidator(SchemaVersion.V1_6).validate_str(open(sys.argv[1]).read())
sys.exit(wrong and str(wrong))
";

/// Writes the document beside the released program.
///
/// # Errors
/// If Cargo fails, or the file cannot be written.
pub(crate) fn run(root: &Path) -> Result<(), String> {
    let file = write(root, &crate::target_folder(root).join("release"))?;
    println!("The bill of materials is in {}.", file.display());
    Ok(())
}

/// Writes the document and the licences to `folder`, and returns the document's path.
///
/// # Errors
/// As [`run`].
pub(crate) fn write(root: &Path, folder: &Path) -> Result<PathBuf, String> {
    write_for(root, &[Target::linux_of_this_machine()], folder)
}

/// Like [`write()`], for a package with the programs of these targets.
///
/// # Errors
/// As [`run`].
pub(crate) fn write_for(root: &Path, targets: &[Target], folder: &Path) -> Result<PathBuf, String> {
    // The first call lists the packages linked into the program, the second also those that its build needs.
    let linked = tree::read(root, targets, "normal,no-proc-macro")?;
    let all = tree::read(root, targets, "normal,build")?;
    let lock = fs::read_to_string(root.join("Cargo.lock"))
        .map_err(|error| format!("Cargo.lock cannot be read: {error}"))?;
    let document = document::of(&linked, &all, &lock);
    let mut licences = LICENCES_HEAD.to_owned() + &licences::text(root, &linked)?;
    // A program that was built with the browser modules also contains the third-party programs in those modules.
    let of_modules = crate::target_folder(root).join("play/modules").join(lab_modules::LICENCES);
    licences.extend(fs::read_to_string(of_modules).map(|text| format!("\n{text}")));
    let file = folder.join(NAME);
    let written = fs::create_dir_all(folder)
        .and_then(|()| fs::write(&file, document))
        .and_then(|()| fs::write(folder.join(LICENCES), licences));
    written.map_err(|error| format!("{}: {error}", folder.display()))?;
    Ok(file)
}

/// The licence texts of the Rust packages in the browser modules, which a site must include.
///
/// # Errors
/// If Cargo fails.
pub(crate) fn licences_of_modules(root: &Path) -> Result<String, String> {
    let workspace = root.join(play::PACKAGE);
    let options = ["--all-features", "--target", play::TARGET, "--edges", "normal,no-proc-macro"];
    licences::text(&workspace, &tree::read_with(&workspace, &options)?)
}

/// Installs the validator if it is missing.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    python::install(root, "cyclonedx", &[VALIDATOR]).map(drop)
}

/// Writes the document and validates it.
///
/// # Errors
/// The errors that the validator found.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let file = write(root, &crate::target_folder(root).join("release"))?;
    let mut validate = Command::new(python::folder(root, "cyclonedx/bin/python"));
    let status = validate.args(["-c", VALIDATE]).arg(&file).status();
    let status = status.map_err(|error| format!("Python did not start: {error}"))?;
    if !status.success() {
        return Err(format!("{} is not a valid CycloneDX document", file.display()));
    }
    Ok(())
}
