//! `archipel docs`: the pages for learners, users and operators, which the program contains. They describe its own
//! version, and are there without a network.

use clap::{Args, builder::PossibleValuesParser};
use command::{
    exit::{CommandResult, Exit},
    table::Table,
};

const INDEX: &str = include_str!("../../docs/README.md");

/// The pages by name.
const PAGES: &[(&str, &str)] = &[
    ("index", INDEX),
    ("changelog", include_str!("../../CHANGELOG.md")),
    ("install", include_str!("../../docs/install.md")),
    ("learn", include_str!("../../docs/learn.md")),
    ("course-labs", include_str!("../../docs/course-labs.md")),
    ("projects", include_str!("../../docs/projects.md")),
    ("labs-in-the-page", include_str!("../../docs/labs-in-the-page.md")),
    ("labs-in-go", include_str!("../../docs/labs-in-go.md")),
    ("lab-debug", include_str!("../../docs/lab-debug.md")),
    ("lab", include_str!("../../docs/lab.md")),
    ("lab-up", include_str!("../../docs/lab-up.md")),
    ("lab-serve", include_str!("../../docs/lab-serve.md")),
    ("class", include_str!("../../docs/class.md")),
    ("grading", include_str!("../../docs/grading.md")),
    ("write-a-lab", include_str!("../../course/labs/README.md")),
    ("play", include_str!("../../docs/play.md")),
    ("faults", include_str!("../../docs/faults.md")),
    ("chaos", include_str!("../../docs/chaos.md")),
    ("chaos-network", include_str!("../../docs/chaos-network.md")),
    ("power-cuts", include_str!("../../docs/power-cuts.md")),
    ("histories", include_str!("../../docs/histories.md")),
    ("operation", include_str!("../../docs/deploy/README.md")),
    ("hosts", include_str!("../../docs/deploy/hosts.md")),
    ("containers", include_str!("../../docs/deploy/containers.md")),
    ("kubernetes", include_str!("../../docs/deploy/kubernetes.md")),
    ("security", include_str!("../../docs/deploy/security.md")),
    ("replace-node", include_str!("../../docs/deploy/replace-node.md")),
    ("replace-disk", include_str!("../../docs/deploy/replace-disk.md")),
    ("grow", include_str!("../../docs/deploy/grow.md")),
    ("rolling-restart", include_str!("../../docs/deploy/rolling-restart.md")),
    ("upgrade", include_str!("../../docs/deploy/upgrade.md")),
    ("compatibility", include_str!("../../docs/compatibility.md")),
    ("disks", include_str!("../../docs/deploy/disks.md")),
    ("overhead", include_str!("../../docs/deploy/overhead.md")),
    ("time", include_str!("../../docs/time.md")),
    ("watch", include_str!("../../docs/deploy/watch.md")),
    ("page", include_str!("../../docs/page.md")),
    ("backups", include_str!("../../docs/deploy/backups.md")),
    ("disaster", include_str!("../../docs/deploy/disaster.md")),
    ("kv", include_str!("../../docs/kv.md")),
    ("store", include_str!("../../docs/store.md")),
    ("redis-migration", include_str!("../../docs/redis-migration.md")),
    ("queue", include_str!("../../docs/queue.md")),
    ("chat", include_str!("../../docs/chat.md")),
    ("dht", include_str!("../../docs/dht.md")),
    ("shop", include_str!("../../docs/shop.md")),
    ("dynamo", include_str!("../../docs/dynamo.md")),
    ("reference", include_str!("../../docs/reference/README.md")),
    ("node-options", include_str!("../../docs/reference/node-options.md")),
    ("metrics", include_str!("../../docs/reference/metrics.md")),
    ("errors", include_str!("../../docs/reference/errors.md")),
    ("http", include_str!("../../docs/reference/http.md")),
    ("http-kv", include_str!("../../docs/reference/http-kv.md")),
    ("http-queue", include_str!("../../docs/reference/http-queue.md")),
    ("http-store", include_str!("../../docs/reference/http-store.md")),
    ("http-chat", include_str!("../../docs/reference/http-chat.md")),
    ("http-shop", include_str!("../../docs/reference/http-shop.md")),
    ("http-bank", include_str!("../../docs/reference/http-bank.md")),
    ("http-dynamo", include_str!("../../docs/reference/http-dynamo.md")),
    ("websocket", include_str!("../../docs/reference/websocket.md")),
    ("glossary", include_str!("../../docs/glossary.md")),
    ("speed", include_str!("../../docs/speed.md")),
    ("dht-simulated", include_str!("../../docs/dht-simulated.md")),
    ("mistakes", include_str!("../../docs/mistakes.md")),
    ("contract", include_str!("../../docs/contract.md")),
    ("proofs", include_str!("../../docs/proofs.md")),
];

/// Read the documentation, which is part of this program.
///
/// Without a page, all pages are listed. The page `index` arranges them by reader and task.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel docs
  archipel docs index
  archipel docs replace-disk | less")]
pub(crate) struct DocsOptions {
    /// The name of a page. A link such as `hosts.md` leads to the page `hosts`, and `deploy/README.md` to `operation`.
    #[arg(value_parser = PossibleValuesParser::new(page_names()), hide_possible_values = true)]
    page: Option<String>,
}

/// The systems whose page has another name than the system has on the command line, with the name of that page.
const PAGES_OF_SYSTEMS: [(&str, &str); 4] =
    [("redis", "store"), ("http-redis", "http-store"), ("bank", "shop"), ("shop+bank", "shop")];

fn page_names() -> impl Iterator<Item = &'static str> {
    PAGES.iter().chain(&PAGES_OF_SYSTEMS).map(|&(name, _)| name)
}

/// Prints a page, or the list of pages.
pub(crate) fn run(options: &DocsOptions) -> CommandResult {
    let given = options.page.as_deref();
    let of_system = PAGES_OF_SYSTEMS.iter().find(|(system, _)| Some(*system) == given);
    let page = of_system.map(|(_, page)| *page).or(given);
    if let Some((_, text)) = PAGES.iter().find(|(name, _)| Some(*name) == page) {
        print!("{text}");
        return Ok(Exit::Success);
    }
    let mut table = Table::new(&["page", "topic"]);
    for &(name, text) in PAGES {
        let title = text.lines().next().unwrap_or_default().trim_start_matches("# ");
        table.add_row(vec![name.to_owned(), title.to_owned()]);
    }
    table.print();
    Ok(Exit::Success)
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use super::{INDEX, PAGES};

    /// Calls `check` with the text of each source file below a folder.
    fn for_each_source(folder: &Path, check: &mut impl FnMut(&Path, &str)) {
        for entry in folder_listing::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                for_each_source(&path, check);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                check(&path, &fs::read_to_string(&path).unwrap());
            }
        }
    }

    /// Installed programs have no folder `docs`, so messages must not name files in it.
    #[test]
    fn messages_name_only_pages_that_the_program_contains() {
        let mut references = 0;
        let mut check = |path: &Path, text: &str| {
            if path.ends_with("docs.rs") || path.ends_with("layers.rs") {
                return;
            }
            for line in text.lines() {
                let is_comment = line.trim_start().starts_with("//");
                assert!(is_comment || !line.contains("docs/"), "{}: {line}", path.display());
                // Comments become the texts of `--help`.
                for rest in line.split("`archipel docs ").skip(1) {
                    let name = rest.split('`').next().unwrap();
                    assert!(PAGES.iter().any(|(page, _)| *page == name), "there is no page {name}");
                    references += 1;
                }
            }
        };
        for folder in ["src", "../course/folder/src", "../simulator/clusters/src/scenario"] {
            for_each_source(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder), &mut check);
        }
        assert!(references > 5, "{references}");
    }

    #[test]
    fn the_index_links_to_every_page_beside_it() {
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        for entry in folder_listing::read_dir(docs).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            if name.ends_with(".md") && name != "README.md" {
                assert!(INDEX.contains(&format!("]({name})")), "add {name} to docs/README.md");
            }
        }
    }

    /// So each link between two of them leads to a page that `archipel docs` prints.
    #[test]
    fn all_pages_for_users_are_included() {
        const FOR_DEVELOPERS: [&str; 4] =
            ["checks.md", "fuzzing.md", "packages.md", "releasing.md"];
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        let entries = [".", "deploy", "reference"]
            .map(|folder| folder_listing::read_dir(docs.join(folder)).unwrap());
        for path in entries.into_iter().flatten().map(|entry| entry.unwrap().path()) {
            let is_page = path.extension().is_some_and(|extension| extension == "md");
            if is_page && !FOR_DEVELOPERS.iter().any(|name| path.ends_with(name)) {
                let text = fs::read_to_string(&path).unwrap();
                assert!(PAGES.iter().any(|(_, page)| *page == text), "{}", path.display());
            }
        }
    }
}
