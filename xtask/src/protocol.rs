//! `cargo xtask protocol`: generates the Rust types of etcd's messages from the proto files.

use std::{fs, path::Path};

use crate::{foreign, succeed::succeed};

/// The crate for the generated messages.
const MESSAGES: &str = "servers/etcd/messages";

/// Generates the files.
///
/// # Errors
/// If the generator cannot be built, or rejects the proto files.
pub(crate) fn write(root: &Path) -> Result<(), String> {
    generate(root, &root.join(MESSAGES).join("src/generated"))
}

/// Checks that the files are up to date.
///
/// # Errors
/// As for [`write()`], or the name of an outdated file.
pub(crate) fn check(root: &Path) -> Result<(), String> {
    let fresh = crate::target_folder(root).join("protocol/made");
    let _ = fs::remove_dir_all(&fresh);
    fs::create_dir_all(&fresh).map_err(|error| format!("{}: {error}", fresh.display()))?;
    generate(root, &fresh)?;
    let present = root.join(MESSAGES).join("src/generated");
    for file in folder_listing::read_dir(&fresh).map_err(|error| error.to_string())? {
        let name = file.map_err(|error| error.to_string())?.file_name();
        let read = |folder: &Path| fs::read_to_string(folder.join(&name)).unwrap_or_default();
        if read(&fresh) != read(&present) {
            return Err(format!(
                "{MESSAGES}/src/generated/{} is out of date: run `cargo xtask protocol`",
                name.display()
            ));
        }
    }
    Ok(())
}

fn generate(root: &Path, out: &Path) -> Result<(), String> {
    let messages = root.join(MESSAGES);
    let mut cargo = foreign::cargo_outside(root, "run", &messages.join("generate"));
    succeed(cargo.arg("--").arg(messages.join("proto")).arg(out))
}
