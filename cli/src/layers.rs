//! Checks that each system has a row in every layer: in the simulator, the documentation, the tests and so on. "Adding
//! a system" in CONTRIBUTING.md lists the same places in the order in which they are written.

use std::{collections::BTreeSet, fs, path::Path};

use clap::CommandFactory;
use clusters::SystemKind;
use node::system::{ALL, System};

use crate::arguments::Arguments;

/// A place that lists the systems.
struct Layer {
    /// A name for what this layer provides to a listed system.
    name: &'static str,
    /// The file with the list, from the root of the repository.
    place: &'static str,
    /// Returns true if `text`, the contents of `place`, lists `system`.
    has_row: fn(system: &str, text: &str) -> bool,
    /// The systems that are not listed, and why.
    exceptions: &'static [(&'static str, &'static str)],
}

const SIMULATED_AS_MARKET: &[(&str, &str)] = &[
    ("shop", "`market` simulates both services with their messages"),
    ("bank", "`market` simulates both services with their messages"),
];

const WITHOUT_HTTP: &[(&str, &str)] = &[("dht", "its nodes have no HTTP interface")];

const LAYERS: &[Layer] = &[
    Layer {
        name: "node",
        place: "cli/node/src/system/mod.rs",
        has_row: |system, _| system.parse::<System>().is_ok(),
        exceptions: &[("dht", "it has no log, and `archipel dht` runs its nodes")],
    },
    Layer {
        name: "command",
        place: "cli/src/server_commands/present.rs",
        has_row: |system, _| Arguments::command().find_subcommand(system).is_some(),
        exceptions: &[
            ("bank", "`archipel shop` runs it"),
            ("market", "`archipel shop --mode single-log` runs it"),
        ],
    },
    Layer {
        name: "simulated cluster",
        place: "simulator/clusters/src/scenario/system_kind.rs",
        has_row: |system, _| system.parse::<SystemKind>().is_ok(),
        exceptions: &[],
    },
    Layer {
        name: "entry in `archipel play`",
        place: "simulator/player/src/player.rs",
        has_row: |system, _| player::SYSTEMS.contains(&system),
        exceptions: SIMULATED_AS_MARKET,
    },
    Layer {
        name: "name in each language of `archipel play`",
        place: "simulator/player/page/texts.js",
        has_row: |system, text| {
            let mut lists =
                text.split("systems: {").skip(1).filter_map(|rest| rest.split('}').next());
            lists.all(|names| names.contains(&format!("{system}: \"")))
        },
        exceptions: SIMULATED_AS_MARKET,
    },
    Layer {
        name: "test of its seeds",
        place: "tests/tests/simulator/seeds.rs",
        has_row: |system, text| {
            let kind = system.parse::<SystemKind>();
            kind.is_ok_and(|kind| text.contains(&format!("check_promises(SystemKind::{kind:?},")))
        },
        exceptions: &[],
    },
    Layer {
        name: "row for `cargo xtask`",
        place: "xtask/src/simulate.rs",
        has_row: |system, text| text.contains(&format!("system(\"{system}\", ")),
        exceptions: SIMULATED_AS_MARKET,
    },
    Layer {
        name: "row in the access table",
        place: "tests/tests/operations/access/rights/table.rs",
        has_row: |system, text| text.contains(&format!("(\"{system}\", &[")),
        exceptions: WITHOUT_HTTP,
    },
    Layer {
        name: "list of promised routes",
        place: "tests/tests/promises/http.rs",
        has_row: |system, _| path(&format!("tests/promises/lists/{system}.txt")).exists(),
        exceptions: WITHOUT_HTTP,
    },
    Layer {
        name: "stored data folder",
        place: "tests/tests/promises/stored.rs",
        has_row: |system, text| text.contains(&format!("system: \"{system}\"")),
        exceptions: &[("dht", "its nodes store nothing on disk")],
    },
    Layer {
        name: "page in `docs` with a link",
        place: "docs/README.md",
        has_row: |system, text| {
            ["(", "(servers/"].iter().any(|start| text.contains(&format!("{start}{system}.md)")))
        },
        exceptions: &[
            ("bank", "docs/servers/shop.md describes it"),
            ("market", "docs/servers/shop.md describes it"),
        ],
    },
];

fn path(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name)
}

#[test]
fn each_system_has_a_row_in_each_layer() {
    let simulated = SystemKind::ALL.map(SystemKind::name);
    let systems: BTreeSet<&str> = ALL.iter().map(|spec| spec.api.system).chain(simulated).collect();
    let mut findings = Vec::new();
    for Layer { name, place, has_row, exceptions } in LAYERS {
        let text =
            fs::read_to_string(path(place)).unwrap_or_else(|error| panic!("{place}: {error}"));
        for system in &systems {
            let exception = exceptions.iter().find(|(exception, _)| exception == system);
            match (has_row(system, &text), exception) {
                (false, None) => {
                    findings.push(format!("{system} has no {name}: add it in {place}"));
                }
                (true, Some((_, reason))) => findings.push(format!(
                    "{system} has a {name}: remove its exception ({reason}) in {}",
                    file!()
                )),
                _ => {}
            }
        }
    }
    assert!(findings.is_empty(), "\n{}", findings.join("\n"));
}
