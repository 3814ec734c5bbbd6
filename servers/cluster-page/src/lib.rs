//! The page for the running cluster. Every node serves it at `/cluster/`.
//!
//! ```text
//!   main.js ── context.js ─▶ the node: requests, login, confirmation, the latest report
//!      ├─ route.js       the view and the selection, in the fragment of the URL
//!      ├─ tiles.js       the main figures
//!      ├─ findings.js    what is wrong, and what to do
//!      ├─ nodes.js       the nodes, their connections and their logs; picture.js draws them
//!      ├─ charts.js      the metrics of the last quarter of an hour; chart.js draws one
//!      ├─ panels.js      what the system has stored; ring.js draws where the leaderless store has it
//!      ├─ controls.js    faults, on a cluster of `archipel up`: they are chosen in the same picture
//!      └─ recording.js   the last inputs of all nodes
//! ```
//! The page has no framework. `elements.js` and `base.css` are those of `archipel play`; the program adds them.

use framework::PageFile;

macro_rules! files {
    ($($name:literal: $content_type:expr;)*) => {
        &[$(PageFile {
            name: $name,
            content_type: $content_type,
            bytes: include_bytes!(concat!("../page/", $name)),
        }),*]
    };
}

const HTML: &str = "text/html; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";

/// The files of the page.
pub const FILES: &[PageFile] = files! {
    "index.html": HTML;
    "clients.js": SCRIPT;
    "cluster.css": CSS;
    "chart.js": SCRIPT;
    "charts.js": SCRIPT;
    "consumers.js": SCRIPT;
    "context.js": SCRIPT;
    "controls.js": SCRIPT;
    "findings.js": SCRIPT;
    "main.js": SCRIPT;
    "marks.js": SCRIPT;
    "nodes.js": SCRIPT;
    "panel-chat.js": SCRIPT;
    "panel-dynamo.js": SCRIPT;
    "panel-kv.js": SCRIPT;
    "panel-parts.js": SCRIPT;
    "panel-queue.js": SCRIPT;
    "panel-shop.js": SCRIPT;
    "panel-store.js": SCRIPT;
    "panels.css": CSS;
    "panels.js": SCRIPT;
    "picture.js": SCRIPT;
    "prefixes.js": SCRIPT;
    "recording.js": SCRIPT;
    "ring.js": SCRIPT;
    "route.js": SCRIPT;
    "store-editor.js": SCRIPT;
    "tiles.js": SCRIPT;
    "units.js": SCRIPT;
};

#[cfg(test)]
mod tests {
    use super::FILES;

    /// Files that the program adds.
    const ADDED: [&str; 2] = ["elements.js", "base.css"];

    #[test]
    fn every_file_to_which_the_page_refers_exists() {
        let mut references = 0;
        for file in FILES {
            let text = str::from_utf8(file.bytes).expect("it is text");
            assert!(!text.contains("https://"), "{} needs another server", file.name);
            for name in text.split('"').map(|text| text.strip_prefix("./").unwrap_or(text)) {
                let is_file = [".js", ".css"].iter().any(|end| name.ends_with(end));
                if is_file && !name.contains([' ', '\n']) {
                    let exists =
                        ADDED.contains(&name) || FILES.iter().any(|file| file.name == name);
                    assert!(exists, "{} refers to {name}, which does not exist", file.name);
                    references += 1;
                }
            }
        }
        assert!(references > 10);
    }
}
