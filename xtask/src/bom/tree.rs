//! Reads the packages of the released program and their dependencies from `cargo tree`.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use crate::{cross::Target, output_of};

/// Depth, name with version and location, licence, repository.
const FORMAT: &str = "\t{p}\t{l}\t{r}";

/// The packages by name and version, including the program itself.
pub(super) type Packages = BTreeMap<String, Package>;

/// One package.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) licence: String,
    pub(super) repository: String,
    /// Its dependencies, by name and version.
    pub(super) needs: BTreeSet<String>,
}

/// Reads the packages that are reached through these kinds of dependencies.
///
/// # Errors
/// If Cargo fails.
pub(super) fn read(root: &Path, targets: &[Target], edges: &str) -> Result<Packages, String> {
    let mut options = vec!["--package", "archipel", "--edges", edges];
    options.extend(targets.iter().flat_map(|target| ["--target", target.triple()]));
    read_with(root, &options)
}

/// Reads the packages that these options of `cargo tree` choose in a workspace.
///
/// # Errors
/// If Cargo fails.
pub(super) fn read_with(workspace: &Path, options: &[&str]) -> Result<Packages, String> {
    let mut cargo = crate::cargo();
    cargo.args(["tree", "--locked", "--prefix", "depth", "--format", FORMAT]).args(options);
    cargo.current_dir(workspace);
    of_lines(&output_of(&mut cargo)?)
        .ok_or_else(|| "the output of `cargo tree` has an unknown format".to_owned())
}

/// Each line is a dependency of the nearest preceding line that is one level shallower. The dependencies of a package
/// are listed only at its first occurrence; later occurrences end with `(*)`.
fn of_lines(text: &str) -> Option<Packages> {
    let mut packages = Packages::new();
    let mut above: Vec<String> = Vec::new();
    // An empty line separates the trees of two targets.
    for line in text.lines().filter(|line| !line.is_empty()) {
        let mut fields = line.split('\t');
        let depth: usize = fields.next()?.parse().ok()?;
        let mut words = fields.next()?.split(' ');
        let name = words.next()?;
        let version = words.next()?.strip_prefix('v')?;
        let licence = fields.next()?;
        let repository = fields.next()?.trim_end_matches(" (*)");
        let id = format!("{name}@{version}");
        above.truncate(depth);
        if let Some(user) = above.last().and_then(|user| packages.get_mut(user)) {
            user.needs.insert(id.clone());
        }
        packages.entry(id.clone()).or_insert_with(|| Package {
            name: name.to_owned(),
            version: version.to_owned(),
            licence: licence.to_owned(),
            repository: repository.to_owned(),
            needs: BTreeSet::new(),
        });
        above.push(id);
    }
    Some(packages)
}

#[cfg(test)]
mod tests {
    use super::{BTreeSet, of_lines};

    #[test]
    fn dependencies_are_derived_from_the_depths_in_cargo_tree_output() {
        let text = "0\tarchipel v0.1.0 (/here/cli)\tMIT\t\n\
                    1\tbytes v1.12.1\tMIT\thttps://example.org/bytes\n\
                    1\thttp v1.5.0\tMIT OR Apache-2.0\t\n\
                    2\tbytes v1.12.1\tMIT\thttps://example.org/bytes (*)\n";
        let ids = |ids: &[&str]| ids.iter().map(|id| (*id).to_owned()).collect::<BTreeSet<_>>();
        let packages = of_lines(text).expect("the lines are well formed");
        assert_eq!(packages["archipel@0.1.0"].needs, ids(&["bytes@1.12.1", "http@1.5.0"]));
        assert_eq!(packages["http@1.5.0"].needs, ids(&["bytes@1.12.1"]));
        assert_eq!(packages["bytes@1.12.1"].repository, "https://example.org/bytes");
        assert!(of_lines("warning: something else").is_none());
    }
}
