//! Parses the steps of a page: blocks of commands, and failures of hosts, which are written as comments.

use std::{fs, path::PathBuf};

/// One step.
#[derive(Debug)]
pub(crate) enum Step {
    /// Commands on a host.
    Commands { host: String, text: String },
    /// A host fails without notice.
    Death { host: String },
}

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../docs/deploy")
}

/// The names and texts of all pages.
pub(crate) fn all() -> Vec<(String, String)> {
    let entries = folder_listing::read_dir(folder())
        .expect("there are pages")
        .map(|page| page.expect("it can be read"));
    let page = |entry: fs::DirEntry| {
        (
            entry.file_name().into_string().expect("a name is text"),
            fs::read_to_string(entry.path()).expect("a page is text"),
        )
    };
    entries.map(page).collect()
}

fn read(page: &str) -> String {
    fs::read_to_string(folder().join(page)).expect("there is such a page")
}

/// The first block of commands on a page that contains `text`, whether or not the block names its hosts.
pub(crate) fn block_with(page: &str, text: &str) -> String {
    let content = read(page);
    let mut blocks = content.split("```").skip(1).step_by(2);
    let block = blocks.find(|block| block.contains(text)).expect("the page has such a block");
    block.split_once('\n').expect("the commands begin on the next line").1.to_owned()
}

/// The steps of a page, in order.
pub(crate) fn steps(page: &str) -> Vec<Step> {
    let text = read(page);
    let mut steps = Vec::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if let Some(hosts) = line.strip_prefix("```sh ") {
            let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            steps.extend(
                hosts
                    .split(' ')
                    .map(|host| Step::Commands { host: host.to_owned(), text: block.join("\n") }),
            );
        }
        let death = line.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" dies -->"));
        steps.extend(death.map(|host| Step::Death { host: host.to_owned() }));
    }
    assert!(!steps.is_empty(), "{page} says nothing to do");
    steps
}
