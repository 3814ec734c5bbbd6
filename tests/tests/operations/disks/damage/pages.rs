//! Random damage to each file of a node: reads return correct data, or the node stops with exit code 6 and explains how
//! to replace it.

use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use harness::{Cluster, Node, http::Client, wait_until};
use kernel::Rng;

use super::data_folder::copy;
use crate::support::{report::report, steady::run};

const DAMAGED: i32 = 6;
const ADVICE: &str = "To replace this node, put its data folder aside";
const PAGE_BYTES: u64 = 4096;
const KEYS: usize = 200;
const OPTIONS: [&str; 4] = ["--segment-mib", "8", "--cache-mib", "1"];

fn value(number: usize) -> String {
    format!("value {number} {}", "x".repeat(30_000))
}

fn overwrite_pages(path: &Path, count: u64, rng: &mut Rng) {
    let file = File::options().write(true).open(path).unwrap();
    let pages = file.metadata().unwrap().len().div_ceil(PAGE_BYTES).max(1);
    for _ in 0..count {
        let mut page = [0; PAGE_BYTES as usize];
        page.fill_with(|| rng.below(256).to_le_bytes()[0]);
        file.write_all_at(&page, rng.below(pages) * PAGE_BYTES).unwrap();
    }
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let listed = |folder: PathBuf| {
        let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        entries.filter(|path| path.is_file()).collect::<Vec<_>>()
    };
    let folders = [folder.to_path_buf(), folder.join("log"), folder.join("tables")];
    let mut found: Vec<PathBuf> = folders.into_iter().flat_map(listed).collect();
    found.sort();
    found
}

/// Reads all keys from a node until the last one; true if the node has stopped by itself.
#[track_caller]
fn read_all(node: &mut Node, what: &str) -> bool {
    wait_until("the node to be ready or to end", || {
        node.exit_status().is_some() || harness::is_ready(node.client_port)
    });
    for number in 0..KEYS {
        if let Ok(response) = Client::new(node.client_port).get(&format!("/kv/key{number}"))
            && response.status == 200
        {
            assert_eq!(response.json()["value"], value(number), "{what}: key{number}");
        }
    }
    let status = node.stop();
    let lines = node.lines();
    assert!(!lines.contains("panicked"), "{what}: {}", node.last_lines());
    if status.code() != Some(0) {
        assert_eq!(status.code(), Some(DAMAGED), "{what}: {}", node.last_lines());
        assert!(lines.contains(ADVICE), "{what}: {}", node.last_lines());
    }
    !status.success()
}

fn node_with_segments(test: &str) -> Cluster {
    let mut cluster = Cluster::start_steady(test, 1, &OPTIONS);
    let mut client = cluster.client(0);
    for number in 0..KEYS {
        assert_eq!(client.put(&format!("key{number}"), &value(number)).unwrap().status, 200);
    }
    assert!(cluster.nodes[0].stop().success(), "a clean stop flushes the tables");
    cluster
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn pages_overwritten_while_a_node_is_stopped_are_never_served() {
    let mut cluster = node_with_segments("pages-stopped");
    let whole = cluster.nodes[0].folder.clone();
    let mut refused = 0;
    for (seed, path) in (0..3).flat_map(|_| files(&whole)).enumerate() {
        let name = path.strip_prefix(&whole).unwrap();
        let node = &mut cluster.nodes[0];
        node.folder = whole.with_extension("damaged");
        copy(&whole, &node.folder);
        overwrite_pages(&node.folder.join(name), 5, &mut Rng::new(seed as u64));
        node.start();
        refused += i32::from(read_all(node, &format!("seed {seed}, {}", name.display())));
        fs::remove_dir_all(&node.folder).unwrap();
        fs::remove_file(&node.log).unwrap();
    }
    assert!(refused > 5, "{refused} nodes have found damage");
    report(&format!("overwritten pages: {refused} nodes refused them"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn pages_overwritten_while_a_node_runs_are_never_served() {
    let mut cluster = node_with_segments("pages-running");
    let node = &mut cluster.nodes[0];
    node.start();
    wait_until("an answer", || {
        Client::new(node.client_port).get("/kv/key0").is_ok_and(|response| response.status == 200)
    });
    let mut rng = Rng::new(1);
    for path in files(&node.folder) {
        overwrite_pages(&path, 300, &mut rng);
    }
    assert!(read_all(node, "running"), "most pages were overwritten");
    harness::run(&mut node.command()).expect(DAMAGED, ADVICE);
}

#[test]
fn commands_that_read_a_damaged_folder_report_the_damage() {
    let cluster = node_with_segments("pages-commands");
    let folder = &cluster.nodes[0].folder;
    overwrite_pages(&folder.join("tables/0.redb"), 300, &mut Rng::new(2));
    let dir = folder.to_str().expect("the path is text");
    let backup = format!("{dir}.backup");
    let ended = run(&["backup", &backup, "--dir", dir]);
    ended.expect(DAMAGED, ADVICE);
    assert!(!ended.stderr.contains("panicked"), "{ended:?}");
    assert!(!Path::new(&backup).exists(), "nothing is kept of what is not whole");
    let address = cluster.nodes[0].address();
    let ended = run(&["doctor", "--dir", dir, "--cluster", &address]);
    assert!(ended.stdout.contains("damaged-data") && ended.stdout.contains(ADVICE), "{ended:?}");
    assert!(!ended.stderr.contains("panicked"), "{ended:?}");
    harness::run(&mut cluster.nodes[0].command()).expect(DAMAGED, ADVICE);
}
