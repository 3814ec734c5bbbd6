//! Reads the workspace's crates and their dependencies from `cargo metadata`.

use std::path::Path;

use serde_json::Value;

/// The crates of the workspace.
#[derive(Debug, Default)]
pub(crate) struct Workspace {
    /// The crates, in Cargo's order.
    pub(crate) crates: Vec<Crate>,
}

/// One crate of the workspace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Crate {
    /// Its package name.
    pub(crate) package: String,
    /// Its folder, from the root of the repository.
    pub(crate) folder: String,
    /// Whether the workspace excludes it, so that it has its own lock file and lints.
    pub(crate) is_excluded: bool,
    /// Its dependencies.
    pub(crate) dependencies: Vec<Dependency>,
}

/// One dependency in a manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Dependency {
    /// The folder of a crate in this workspace, or the name of a third-party package.
    pub(crate) name: String,
    /// Whether it is a crate of this workspace.
    pub(crate) is_ours: bool,
    /// Whether only tests and examples use it.
    pub(crate) is_for_tests: bool,
}

impl Workspace {
    /// Runs `cargo metadata`.
    ///
    /// # Errors
    /// If Cargo fails, or a manifest is invalid.
    pub(crate) fn read(root: &Path) -> Result<Self, String> {
        Self::read_in(root, root)
    }

    /// Also reads the packages among `files` that the workspace excludes. Each is a workspace of its own.
    ///
    /// # Errors
    /// As for [`Self::read`].
    pub(crate) fn read_with_excluded<'a>(
        root: &Path,
        files: impl Iterator<Item = &'a str>,
    ) -> Result<Self, String> {
        let mut workspace = Self::read(root)?;
        for folder in files.filter_map(|path| path.strip_suffix("/Cargo.toml")) {
            if workspace.crates.iter().all(|member| member.folder != folder) {
                let excluded = Self::read_in(&root.join(folder), root)?.crates.into_iter();
                workspace
                    .crates
                    .extend(excluded.map(|package| Crate { is_excluded: true, ..package }));
            }
        }
        Ok(workspace)
    }

    fn read_in(folder: &Path, root: &Path) -> Result<Self, String> {
        let mut cargo = crate::cargo();
        cargo
            .args(["metadata", "--format-version", "1", "--no-deps", "--offline"])
            .current_dir(folder);
        Self::of_metadata(crate::output_of(&mut cargo)?.as_bytes(), &root.to_string_lossy())
            .ok_or_else(|| "the output of `cargo metadata` has an unknown format".to_owned())
    }

    /// Parses the output of `cargo metadata --no-deps` for the workspace at `root`.
    fn of_metadata(response: &[u8], root: &str) -> Option<Self> {
        let metadata: Value = serde_json::from_slice(response).ok()?;
        let packages = metadata["packages"].as_array()?;
        let crates =
            packages.iter().map(|package| read_crate(package, root)).collect::<Option<_>>()?;
        Some(Self { crates })
    }
}

fn read_crate(package: &Value, root: &str) -> Option<Crate> {
    let name = package["name"].as_str()?.to_owned();
    let manifest = relative(package["manifest_path"].as_str()?, root);
    let folder = manifest.strip_suffix("/Cargo.toml")?.to_owned();
    let dependencies = package["dependencies"].as_array()?;
    let dependencies =
        dependencies.iter().map(|line| read_dependency(line, root)).collect::<Option<_>>()?;
    Some(Crate { package: name, folder, is_excluded: false, dependencies })
}

fn read_dependency(line: &Value, root: &str) -> Option<Dependency> {
    let path = line["path"].as_str();
    let name = path.map_or_else(
        || line["name"].as_str().map(str::to_owned),
        |path| Some(relative(path, root)),
    )?;
    let is_for_tests = line["kind"].as_str() == Some("dev");
    Some(Dependency { name, is_ours: path.is_some(), is_for_tests })
}

/// The path from the root, with `/` also on Windows.
fn relative(path: &str, root: &str) -> String {
    path.strip_prefix(root).unwrap_or(path).replace('\\', "/").trim_start_matches('/').to_owned()
}

#[cfg(test)]
mod tests {
    use super::{Dependency, Workspace};

    #[test]
    fn paths_of_windows_get_slashes() {
        assert_eq!(super::relative(r"C:\here\core\raft", r"C:\here"), "core/raft");
    }

    #[test]
    fn folders_and_kinds_are_read_from_cargo_metadata() {
        let response = br#"{"packages": [{"name": "archipel-kv", "manifest_path": "/here/systems/kv/Cargo.toml",
            "dependencies": [
                {"name": "archipel-kernel", "path": "/here/kernel", "kind": null},
                {"name": "goldenscript", "path": null, "kind": "dev"}
            ]}]}"#;
        let workspace =
            Workspace::of_metadata(response, "/here").expect("the answer is well formed");
        assert_eq!(workspace.crates[0].package, "archipel-kv");
        assert_eq!(workspace.crates[0].folder, "systems/kv");
        let dependency = |name: &str, is_ours, is_for_tests| Dependency {
            name: name.to_owned(),
            is_ours,
            is_for_tests,
        };
        assert_eq!(
            workspace.crates[0].dependencies,
            [dependency("kernel", true, false), dependency("goldenscript", false, true)]
        );
    }
}
