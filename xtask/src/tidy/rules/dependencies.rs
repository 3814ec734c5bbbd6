//! Checks dependencies between our crates, and on third-party packages.
//!
//! Dependencies point down: to an earlier group in [`GROUPS`], and within a group to a lower layer. The order is
//! defined here, so that a change of ARCHITECTURE.md cannot alter it. docs/contribute/packages.md gives the reasons for
//! each third-party package.

use std::collections::BTreeSet;

use crate::tidy::{
    finding::Finding,
    manifest::{Crate, Workspace},
    markdown::{quoted, table},
    repository::{Repository, is_core_crate},
};

const MAP: &str = "ARCHITECTURE.md";
/// The top folders. A crate may depend on the groups that come before its own.
const GROUPS: [&str; 13] = [
    "core",
    "systems",
    "services",
    "host",
    "client",
    "servers",
    "simulator",
    "black-box",
    "course",
    "bench",
    "cli",
    "tests",
    "xtask",
];
const PACKAGES: &str = "docs/contribute/packages.md";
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
    let mut findings = Vec::new();
    for member in &workspace.crates {
        findings.extend(downward(member));
        findings.extend(portable_course(member, workspace));
        findings.extend(core_packages(member));
        findings.extend(lints(repository, member));
    }
    findings.extend(drawn_order(repository.text(MAP).unwrap_or_default()));
    findings.extend(explained_packages(repository.text(PACKAGES).unwrap_or_default(), workspace));
    findings
}

fn group(folder: &str) -> &str {
    folder.split('/').next().unwrap_or(folder)
}

/// The layer of a crate within its group. Crates of the same layer never depend on each other: no system on another, no
/// protocol on another.
fn layer(folder: &str) -> u8 {
    match folder {
        "core/kernel" | "systems/store/lua" | "systems/store/rdb" | "systems/shop"
        | "systems/bank" => 0,
        "services/service" | "host/tls" | "host/storage" | "client/api" | "client/resp" => 0,
        "host/folder-listing" | "host/notation" | "host/process-table" => 0,
        "servers/etcd/bbolt" | "servers/etcd/messages" | "simulator/player/excerpt" => 0,
        "simulator/history-checker"
        | "black-box/node-tester"
        | "course/message-history"
        | "bench/load"
        | "cli/command"
        | "simulator/fault-proxy" => 0,
        "core/log"
        | "host/io"
        | "servers/framework"
        | "black-box/process-runner"
        | "tests/harness" => 1,
        "servers/system-access" | "host/event-loop" | "simulator/engine" | "simulator/mutants" => 2,
        "course/labs" | "black-box/chaos" | "cli/responder-thread" => 2,
        "simulator/player" | "course/book" | "cli/supervisor" => 4,
        "course/folder" | "cli/shop-demo" => 5,
        "course/browser-module" | "tests/fuzz/libfuzzer" => 5,
        "course/lab-check" => 6,
        "course/grading" | "course/editor-server" | "cli" => 7,
        "course/classroom" => 8,
        _ => 3,
    }
}

/// The non-test dependencies of `member` among our crates. Its tests may use any crate, such as the checker for a
/// system's histories.
fn built_from(member: &Crate) -> impl Iterator<Item = &str> {
    let shipped = member.dependencies.iter().filter(|line| line.is_ours && !line.is_for_tests);
    shipped.map(|line| line.name.as_str())
}

fn downward(member: &Crate) -> Vec<Finding> {
    let place = |folder| (GROUPS.iter().position(|name| *name == group(folder)), layer(folder));
    let folder = member.folder.as_str();
    let finding = |message| Finding::new(&manifest_of(member), 1, message);
    if !GROUPS.contains(&group(folder)) {
        return vec![finding(format!("`{folder}` is in no group: move it into one of {GROUPS:?}"))];
    }
    let is_system_on_raft =
        |name| group(folder) == "systems" && group(name) == "core" && name != "core/kernel";
    let upward =
        built_from(member).filter(|name| place(name) >= place(folder) || is_system_on_raft(name));
    upward
        .map(|name| {
            finding(format!(
                "`{folder}` must not depend on `{name}`, which is not below it: use both from a higher crate"
            ))
        })
        .collect()
}

/// The course is also built for systems on which the servers do not run, so only `course/serve` and
/// `course/classroom` may use them or the host.
/// The simulator's use of `host/storage` does no harm: that crate opens no file itself. Nor do
/// `host/folder-listing`, `host/notation` and `host/process-table`, which build on all systems.
fn portable_course(member: &Crate, workspace: &Workspace) -> Vec<Finding> {
    if !matches!(group(&member.folder), "black-box" | "course")
        || matches!(&*member.folder, "course/serve" | "course/classroom")
    {
        return Vec::new();
    }
    let mut used = BTreeSet::new();
    let mut unread = vec![member];
    while let Some(user) = unread.pop() {
        let is_harmless = |name: &&str| {
            matches!(*name, "host/folder-listing" | "host/notation" | "host/process-table")
                || (*name == "host/storage" && group(&user.folder) == "simulator")
        };
        for name in built_from(user).filter(|name| !is_harmless(name)) {
            if used.insert(name) {
                unread.extend(workspace.crates.iter().find(|other| other.folder == name));
            }
        }
    }
    used.into_iter()
        .filter(|name| matches!(group(name), "host" | "servers"))
        .map(|name| {
            let message = format!(
                "`{}` is built from `{name}`: only `course/serve`, `course/classroom` and the command line may \
                 tie the course to that",
                member.folder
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

/// The workspace's lints, including `unsafe_code`, apply only to crates that enable them. A crate that is excluded from
/// the workspace cannot enable them.
fn lints(repository: &Repository, member: &Crate) -> Option<Finding> {
    let manifest = repository.text(&manifest_of(member))?;
    let message = "the workspace's lints are off here: add `[lints]` with `workspace = true`";
    (!member.is_excluded && !manifest.contains("[lints]\nworkspace = true"))
        .then(|| Finding::new(&manifest_of(member), 1, message))
}

/// ARCHITECTURE.md states the order of the groups.
fn drawn_order(map: &str) -> Option<Finding> {
    let order = GROUPS.join(" < ");
    (!map.contains(&order))
        .then(|| Finding::new(MAP, 1, format!("the order of the groups is missing: add `{order}`")))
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

core < systems < services < host < client < servers < simulator < black-box < course < bench < cli < tests < xtask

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
            is_excluded: false,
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
        files.push(File::new("docs/contribute/packages.md", map.as_bytes().to_vec()));
        let repository = Repository::of_files("", files);
        let findings = check(&repository, &Workspace { crates });
        findings.into_iter().map(|finding| finding.message).collect()
    }

    fn kernel() -> Crate {
        member("core/kernel", &[("bytes", false, false)])
    }

    fn raft() -> Crate {
        member(
            "core/raft",
            &[("core/kernel", true, false), ("simulator/history-checker", true, true)],
        )
    }

    #[test]
    fn a_workspace_that_matches_its_map_has_no_findings() {
        assert_eq!(messages(MAP, vec![kernel(), raft()]), [""; 0]);
    }

    #[test]
    fn the_map_has_the_order_of_the_groups() {
        let found = messages(&MAP.replace("host < client", "client < host"), vec![kernel()]);
        assert!(found[0].contains("the order of the groups is missing"), "{found:?}");
    }

    #[test]
    fn a_crate_builds_only_on_earlier_groups_and_lower_layers() {
        for (user, used) in [
            ("core/raft", "host/io"),
            ("servers/redis", "simulator/history-checker"),
            ("servers/redis", "servers/irc"),
            ("systems/kv", "core/raft"),
        ] {
            let found = messages(MAP, vec![kernel(), member(user, &[(used, true, false)])]);
            assert!(
                found[0].contains(&format!("`{user}` must not depend on `{used}`")),
                "{found:?}"
            );
        }
        let found = messages(MAP, vec![kernel(), member("lab/sim", &[])]);
        assert!(found[0].contains("is in no group"), "{found:?}");
    }

    #[test]
    fn serve_is_the_only_course_crate_that_may_depend_on_host_io() {
        let found = |user, used| {
            let player = member("simulator/player", &[(used, true, false)]);
            messages(
                MAP,
                vec![kernel(), player, member(user, &[("simulator/player", true, false)])],
            )
        };
        assert!(
            found("course/book", "host/io")[0].contains("`course/book` is built from `host/io`")
        );
        assert_eq!(found("course/serve", "host/io"), [""; 0]);
        assert_eq!(found("course/book", "host/storage"), [""; 0]);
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
    fn a_package_is_documented_if_and_only_if_it_is_used() {
        let found = messages(&MAP.replace("`bytes`", "`other`"), vec![kernel(), raft()]);
        assert!(found[0].contains("nothing uses `other`"), "{found:?}");
        assert!(found[1].contains("`bytes` has no row"), "{found:?}");
        let found = messages(&MAP.replace("| never |", "|"), vec![kernel(), raft()]);
        assert!(found[0].contains("four cells"), "{found:?}");
    }

    #[test]
    fn every_crate_enables_the_workspace_lints() {
        let files = vec![
            File::new("core/kernel/Cargo.toml", b"[package]\n".to_vec()),
            File::new("ARCHITECTURE.md", MAP.as_bytes().to_vec()),
        ];
        let workspace = Workspace { crates: vec![kernel()] };
        let found = check(&Repository::of_files("", files), &workspace);
        assert!(found[0].message.contains("lints are off"), "{found:?}");
    }
}
