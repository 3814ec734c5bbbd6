//! Checks dependencies between our crates, and on third-party packages.
//!
//! ARCHITECTURE.md lists the dependencies between crates, which must match the manifests. docs/packages.md gives the
//! reasons for each third-party package. Dependencies must also point to a lower layer; the layers are defined here, so
//! that a change of the document cannot alter them.

use std::collections::BTreeSet;

use crate::tidy::{
    finding::Finding,
    manifest::{Crate, Dependency, Workspace},
    markdown::{quoted, table},
    repository::{Repository, is_core_crate},
};

const MAP: &str = "ARCHITECTURE.md";
const PACKAGES: &str = "docs/packages.md";
/// Packages that the shipped code of core crates may use: small, `no_std`, and with few dependencies.
const CORE_PACKAGES: &[&str] = &["bytes", "xxhash-rust"];
/// Packages that only one core crate may use, because its protocol needs them.
const CORE_PACKAGES_OF_ONE: &[(&str, &str)] = &[
    ("systems/dht", "ed25519-dalek"),
    ("systems/dht", "sha1"),
    ("systems/dht", "sha2"),
    ("core/replica", "sha2"),
    ("systems/store", "sha1"),
    ("systems/store", "libm"),
    ("systems/store/lua", "libm"),
];

/// The violations in the workspace.
pub(super) fn check(repository: &Repository, workspace: &Workspace) -> Vec<Finding> {
    let map = repository.text(MAP).unwrap_or_default();
    let mut findings = Vec::new();
    for member in &workspace.crates {
        findings.extend(downward(member));
        findings.extend(core_packages(member));
        findings.extend(lints(repository, member));
    }
    findings.extend(drawn_edges(map, workspace));
    findings.extend(explained_packages(repository.text(PACKAGES).unwrap_or_default(), workspace));
    findings
}

/// The layer of a crate. Dependencies go from a higher to a lower layer, so crates of the same layer never depend on
/// each other.
fn height(folder: &str) -> u8 {
    match folder {
        "core/kernel" | "lab/check" | "systems/store/lua" | "systems/store/rdb" => 0,
        "fronts/etcd/bbolt" | "fronts/etcd/messages" | "host/tls" | "program/links" => 0,
        "client/api" | "client/resp" | "program/closed-loop" => 0,
        "core/log" | "client" | "lab/single" | "lab/maelstrom" => 1,
        // The market puts shop and bank into one log.
        "core/replica" | "host/base" | "systems/shop" | "systems/bank" => 2,
        "core/raft" | "lab/sim" | "host/host" | "host/programs" => 3,
        system if system.starts_with("systems/") => 3,
        // It copies the sources of Raft, and shares its messages.
        "lab/mutants" => 4,
        "services/service" | "host/event-loop" | "lab/course" => 4,
        service if service.starts_with("services/") => 5,
        "host/runtime" => 5,
        "fronts/front" => 6,
        "fronts/bindings" | "lab/worlds" | "program/command" => 7,
        front if front.starts_with("fronts/") => 8,
        "lab/play" | "lab/fuzz" => 8,
        "program/import" | "program/torrent" | "program/node" | "book" => 9,
        "program/supervisor" => 10,
        "program/shop-demo" => 11,
        "cli" => 12,
        "tests" | "lab/versus" => 13,
        _ => 0,
    }
}

fn downward(member: &Crate) -> Vec<Finding> {
    // The harness depends on none of our crates, and the tests of any crate may use it.
    let is_layered =
        |dependency: &&Dependency| dependency.is_ours && dependency.name != "tests/harness";
    let ours = member.dependencies.iter().filter(is_layered);
    let upward = ours.filter(|dependency| height(&dependency.name) >= height(&member.folder));
    upward
        .map(|dependency| {
            let message = format!(
                "`{}` must not depend on `{}`, which is not in a lower layer: use both from a higher crate",
                member.folder, dependency.name
            );
            Finding::new(&manifest_of(member), 1, message)
        })
        .collect()
}

fn core_packages(member: &Crate) -> Vec<Finding> {
    if !is_core_crate(&member.folder) {
        return Vec::new();
    }
    let shipped = member.dependencies.iter().filter(|line| !line.is_ours && !line.is_for_tests);
    shipped
        .filter(|dependency| !may_use(&member.folder, &dependency.name))
        .map(|dependency| {
            let message = format!(
                "a core crate may not use `{}`: write the needed part here, or use the package in host",
                dependency.name
            );
            Finding::new(&manifest_of(member), 1, message)
        })
        .collect()
}

fn may_use(folder: &str, package: &str) -> bool {
    CORE_PACKAGES.contains(&package) || CORE_PACKAGES_OF_ONE.contains(&(folder, package))
}

/// The workspace's lints, including `unsafe_code`, apply only to crates that enable them.
fn lints(repository: &Repository, member: &Crate) -> Option<Finding> {
    let manifest = repository.text(&manifest_of(member))?;
    let message = "the workspace's lints are off here: add `[lints]` with `workspace = true`";
    (!manifest.contains("[lints]\nworkspace = true"))
        .then(|| Finding::new(&manifest_of(member), 1, message))
}

/// Compares the table of crates in ARCHITECTURE.md with the manifests.
fn drawn_edges(map: &str, workspace: &Workspace) -> Vec<Finding> {
    let Some(rows) = table(map, "crate") else {
        return vec![Finding::new(
            MAP,
            1,
            "no table of crates: add one with the dependencies between them",
        )];
    };
    let mut findings = Vec::new();
    for member in &workspace.crates {
        let Some((line, cells)) =
            rows.iter().find(|(_, cells)| quoted(&cells[0]) == [&member.folder])
        else {
            let message = format!("`{}` has no row in the table of crates: add it", member.folder);
            findings.push(Finding::new(MAP, 1, message));
            continue;
        };
        let drawn = |column: usize| -> BTreeSet<&str> {
            cells.get(column).map(|cell| quoted(cell).into_iter().collect()).unwrap_or_default()
        };
        let shipped = edges(member, false);
        let for_tests: BTreeSet<&str> = edges(member, true).difference(&shipped).copied().collect();
        findings.extend(difference(*line, &member.folder, &drawn(1), &shipped));
        findings.extend(difference(*line, &member.folder, &drawn(2), &for_tests));
    }
    findings
}

fn edges(member: &Crate, for_tests: bool) -> BTreeSet<&str> {
    let lines = member.dependencies.iter();
    let chosen = lines.filter(|line| line.is_ours && line.is_for_tests == for_tests);
    chosen.map(|line| line.name.as_str()).collect()
}

fn difference(
    line: usize,
    folder: &str,
    drawn: &BTreeSet<&str>,
    real: &BTreeSet<&str>,
) -> Vec<Finding> {
    let added = real.difference(drawn).map(|name| {
        format!("`{folder}` depends on `{name}`, which is not in the table: add it or remove the dependency")
    });
    let missing = drawn.difference(real).map(|name| {
        format!(
            "the table says that `{folder}` depends on `{name}`, but the manifest does not: remove it there"
        )
    });
    added.chain(missing).map(|message| Finding::new(MAP, line, message)).collect()
}

/// Compares the table of third-party packages with the manifests.
fn explained_packages(text: &str, workspace: &Workspace) -> Vec<Finding> {
    let rows = table(text, "package").unwrap_or_default();
    let lines = workspace.crates.iter().flat_map(|member| &member.dependencies);
    let used: BTreeSet<&str> =
        lines.filter(|line| !line.is_ours).map(|line| line.name.as_str()).collect();
    let mut explained = BTreeSet::new();
    let mut findings = Vec::new();
    for (line, cells) in &rows {
        explained.extend(quoted(&cells[0]));
        if cells.len() < 4 || cells.iter().any(String::is_empty) {
            let message =
                "a row needs four cells: the package, what for, why this one, when to drop it";
            findings.push(Finding::new(PACKAGES, *line, message));
        }
        for name in quoted(&cells[0]).into_iter().filter(|name| !used.contains(name)) {
            findings.push(Finding::new(
                PACKAGES,
                *line,
                format!("nothing uses `{name}`: remove its row"),
            ));
        }
    }
    for name in used.difference(&explained) {
        let message = format!("`{name}` has no row in the table of packages: add its reasons");
        findings.push(Finding::new(PACKAGES, 1, message));
    }
    findings
}

fn manifest_of(member: &Crate) -> String {
    format!("{}/Cargo.toml", member.folder)
}

#[cfg(test)]
mod tests {
    use super::{Crate, Repository, Workspace, check};
    use crate::tidy::{manifest::Dependency, repository::File};

    const MAP: &str = "\
# Map

| crate | builds on | its tests also use |
|---|---|---|
| `core/kernel` | nothing | nothing |
| `core/raft` | `core/kernel` | `lab/check` |

| package | what for | why this one | drop it when |
|---|---|---|---|
| `bytes` | shared bytes | small | never |
";

    fn member(folder: &str, lines: &[(&str, bool, bool)]) -> Crate {
        let read = |&(name, is_ours, is_for_tests): &(&str, bool, bool)| Dependency {
            name: name.to_owned(),
            is_ours,
            is_for_tests,
        };
        Crate {
            package: format!("archipel-{folder}"),
            folder: folder.to_owned(),
            dependencies: lines.iter().map(read).collect(),
        }
    }

    fn messages(map: &str, crates: Vec<Crate>) -> Vec<String> {
        let manifest = |folder: &str| {
            let text = b"[lints]\nworkspace = true\n".to_vec();
            File::new(&format!("{folder}/Cargo.toml"), text)
        };
        let mut files: Vec<File> = crates.iter().map(|member| manifest(&member.folder)).collect();
        files.push(File::new("ARCHITECTURE.md", map.as_bytes().to_vec()));
        files.push(File::new("docs/packages.md", map.as_bytes().to_vec()));
        let repository = Repository::of_files("", files);
        let findings = check(&repository, &Workspace { crates });
        findings.into_iter().map(|finding| finding.message).collect()
    }

    fn kernel() -> Crate {
        member("core/kernel", &[("bytes", false, false)])
    }

    fn raft() -> Crate {
        member("core/raft", &[("core/kernel", true, false), ("lab/check", true, true)])
    }

    #[test]
    fn a_workspace_that_matches_its_map_has_no_findings() {
        assert_eq!(messages(MAP, vec![kernel(), raft()]), [""; 0]);
    }

    #[test]
    fn missing_and_extra_edges_are_found() {
        let raft = member("core/raft", &[("core/log", true, false), ("lab/check", true, true)]);
        let found = messages(MAP, vec![kernel(), raft]);
        assert!(
            found[0].contains("`core/raft` depends on `core/log`, which is not in the table"),
            "{found:?}"
        );
        assert!(
            found[1].contains("`core/raft` depends on `core/kernel`, but the manifest"),
            "{found:?}"
        );
    }

    #[test]
    fn a_crate_missing_from_the_map_is_found() {
        let found = messages(MAP, vec![kernel(), raft(), member("systems/queue", &[])]);
        assert!(found[0].contains("`systems/queue` has no row"), "{found:?}");
    }

    #[test]
    fn an_upward_edge_is_refused_even_if_it_is_in_the_map() {
        let map =
            MAP.replace("`core/kernel` | `lab/check`", "`core/kernel` `host/host` | `lab/check`");
        let lines =
            [("core/kernel", true, false), ("host/host", true, false), ("lab/check", true, true)];
        let found = messages(&map, vec![kernel(), member("core/raft", &lines)]);
        assert!(found[0].contains("`core/raft` must not depend on `host/host`"), "{found:?}");
    }

    #[test]
    fn the_core_uses_only_listed_packages_outside_tests() {
        let map = format!("{MAP}| `rand` | dice | fair | never |\n");
        let found = messages(
            &map,
            vec![member("core/kernel", &[("bytes", false, false), ("rand", false, false)]), raft()],
        );
        assert!(found[0].contains("a core crate may not use `rand`"), "{found:?}");
        let signing = [("core/kernel", true, false), ("sha1", false, false)];
        let alone = messages(MAP, vec![kernel(), raft(), member("systems/dht", &signing)]);
        assert!(!alone.iter().any(|message| message.contains("may not use")), "{alone:?}");
        let tests = member("core/kernel", &[("bytes", false, false), ("rand", false, true)]);
        assert_eq!(messages(&map, vec![tests, raft()]), [""; 0]);
    }

    #[test]
    fn a_package_is_explained_exactly_while_it_is_used() {
        let found = messages(&MAP.replace("`bytes`", "`other`"), vec![kernel(), raft()]);
        assert!(found[0].contains("nothing uses `other`"), "{found:?}");
        assert!(found[1].contains("`bytes` has no row"), "{found:?}");
        let found = messages(&MAP.replace("| never |", "|"), vec![kernel(), raft()]);
        assert!(found[0].contains("four cells"), "{found:?}");
    }

    #[test]
    fn every_crate_asks_for_the_house_lints() {
        let files = vec![
            File::new("core/kernel/Cargo.toml", b"[package]\n".to_vec()),
            File::new("ARCHITECTURE.md", MAP.as_bytes().to_vec()),
        ];
        let workspace = Workspace { crates: vec![kernel()] };
        let found = check(&Repository::of_files("", files), &workspace);
        assert!(found[0].message.contains("lints are off"), "{found:?}");
    }
}
