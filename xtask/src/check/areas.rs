//! The end-to-end tests that belong to each folder of the product. A folder without a row is specified by the tests of
//! its own crate, as `core/` and the labs are.

/// Stands for all end-to-end tests.
pub(super) const ALL: &str = "all";

/// The folder of the end-to-end tests, whose modules the rows name.
const TESTS: &str = "tests/tests/";

/// These tests notice a route, a command or a stored byte that is changed, or new and not yet listed.
const INTERFACES: &[&str] = &["operations::access::rights", "promises", "reference"];

/// Folders that are tested together.
struct Area {
    folders: &'static [&'static str],
    /// Whether the folders are the layers of one server, from the bottom up.
    is_server: bool,
    /// Modules of the end-to-end tests.
    modules: &'static [&'static str],
}

const fn server(folders: &'static [&'static str], modules: &'static [&'static str]) -> Area {
    Area { folders, is_server: true, modules }
}

const fn area(folders: &'static [&'static str], modules: &'static [&'static str]) -> Area {
    Area { folders, is_server: false, modules }
}

/// The first row that contains a file applies.
#[rustfmt::skip]
const AREAS: &[Area] = &[
    server(&["systems/kv", "services/kv", "servers/http-kv", "servers/etcd"], &["kv", "etcd"]),
    server(&["systems/queue", "services/queue", "servers/http-queue", "servers/beanstalkd"], &["queue", "beanstalkd"]),
    server(&["systems/store", "services/store", "servers/http-store", "servers/redis"], &["store", "redis"]),
    server(&["systems/chat", "services/chat", "servers/http-chat", "servers/irc"], &["chat"]),
    server(&["systems/shop", "systems/bank", "systems/market", "servers/http-shop", "servers/http-bank"], &["shop"]),
    server(&["systems/dynamo", "servers/http-dynamo"], &["dynamo"]),
    area(&["systems/dht", "cli/torrent", "cli/src/dht"], &["dht"]),
    area(&["cli/src/kv"], &["kv", "commands", "promises"]),
    area(&["cli/src/queue"], &["queue", "promises"]),
    area(&["cli/src/chat"], &["chat", "promises"]),
    area(&["cli/src/dynamo"], &["dynamo", "promises"]),
    area(&["cli/import", "client/resp"], &["redis"]),
    area(&["cli/shop-demo"], &["shop", "operations::limits::open_files"]),
    area(&["cli/src/lab", "cli/src/learn", "cli/src/play", "cli/src/class.rs"], &["course", "browser", "promises"]),
    area(&["course/folder", "course/lab-check", "course/grading", "course/editor-server"], &["course"]),
    area(&["course/serve", "course/classroom", "course/message-history", "course/library"], &["course"]),
    area(&["black-box/chaos", "simulator/fault-proxy", "cli/src/chaos"], &["chaos", "commands"]),
    area(&["simulator/engine", "simulator/clusters", "simulator/history-checker", "simulator/mutants"], &["simulator"]),
    area(&["cli/src/sim", "cli/src/check"], &["simulator", "promises"]),
    area(&["deploy"], &["deploy"]),
    area(&["tests/promises"], &["promises"]),
    // What all servers or all tests share
    area(&["services", "host", "client", "servers", "cli"], &[ALL]),
    area(&["tests/harness", "tests/Cargo.toml"], &[ALL]),
];

/// Whether `path` is `folder` or lies in it.
pub(super) fn is_within(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

fn area_of(path: &str) -> Option<&'static Area> {
    AREAS.iter().find(|area| area.folders.iter().any(|folder| is_within(path, folder)))
}

/// The top module that contains a file of the end-to-end tests.
pub(super) fn module_of(path: &str) -> Option<&str> {
    match path.strip_prefix(TESTS)?.split_once('/') {
        None | Some(("support", _)) => Some(ALL),
        Some((module, _)) => Some(module),
    }
}

/// The modules of the end-to-end tests that test a file of the product.
pub(super) fn modules_for(path: &str) -> Vec<&'static str> {
    match area_of(path) {
        Some(area) if area.is_server => [area.modules, INTERFACES].concat(),
        Some(area) => area.modules.to_vec(),
        None => Vec::new(),
    }
}

/// The layer of a server that contains a file, and the layers above it.
pub(super) fn layers_from(path: &str) -> impl Iterator<Item = &'static str> {
    let layers = area_of(path).filter(|area| area.is_server).map_or(&[][..], |area| area.folders);
    layers.iter().copied().skip_while(move |folder| !is_within(path, folder))
}

#[cfg(test)]
mod tests {
    use super::{ALL, AREAS, INTERFACES, TESTS};

    #[test]
    fn every_folder_and_module_in_the_table_exists() {
        let root = crate::workspace_root();
        for folder in AREAS.iter().flat_map(|area| area.folders) {
            assert!(root.join(folder).exists(), "{folder}");
        }
        let modules = AREAS.iter().flat_map(|area| area.modules).chain(INTERFACES);
        for module in modules.filter(|module| **module != ALL) {
            let path = root.join(TESTS).join(module.replace("::", "/"));
            assert!(path.exists() || path.with_extension("rs").exists(), "{module}");
        }
    }
}
