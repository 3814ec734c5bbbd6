//! `archipel dht share` and `fetch`: files between real processes, some of which are killed or send corrupt data.

use std::{
    fs,
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, Process, archipel, free_port, free_ports, program, wait_until};
use kernel::Rng;
use serde_json::Value;

use crate::{dht::commands::Nodes, support::steady::run};

const MIB: usize = 1 << 20;

/// A process that shares files.
struct Sharer {
    process: Process,
    ids: Vec<String>,
    node: String,
}

impl Sharer {
    fn start(files: &[&Path], arguments: &[&str]) -> Self {
        let mut command = archipel();
        let process = Process::watch(command.args(["dht", "share"]).args(files).args(arguments));
        let link = "magnet:?xt=urn:btmh:1220";
        let id = |line: String| line.split(link).last().expect("there is a link").to_owned();
        let ids = files.iter().map(|_| id(process.wait_for_line(link))).collect();
        let hint = process.wait_for_line("--node");
        let node = hint.split("--node ").last().and_then(|rest| rest.split('`').next());
        let node = node.expect("it says where its node is").to_owned();
        Self { process, ids, node }
    }

    /// Starts another process with the same file, which joins the network through this one.
    fn joined_by(&self, file: &Path, args: &[&str]) -> Self {
        let other = Self::start(&[file], &[&["--node", &self.node], args].concat());
        assert_eq!(other.ids, self.ids, "the same bytes and name have the same id");
        other
    }

    fn start_fetching(&self, output: &Path) -> Process {
        let mut command = archipel();
        command.args(["dht", "fetch", &self.ids[0], "--node", &self.node]).arg(output);
        Process::watch(&mut command)
    }

    fn fetch(&self, output: &Path) -> (Option<i32>, String) {
        let output = output.to_str().expect("a path of ours is text");
        let ended = run(&["dht", "fetch", &self.ids[0], output, "--json", "--node", &self.node]);
        let text = if ended.status.success() { ended.stdout } else { ended.stderr };
        (ended.code, text)
    }
}

/// Writes a file of random bytes.
fn file(folder: &Folder, name: &str, length: usize) -> PathBuf {
    let mut rng = Rng::new(length as u64);
    let bytes = std::iter::repeat_with(|| rng.next().to_le_bytes()).flatten().take(length);
    let path = folder.join(name);
    fs::write(&path, bytes.collect::<Vec<u8>>()).expect("there is room");
    path
}

fn is_same(one: &Path, other: &Path) -> bool {
    fs::read(one).expect("it is there") == fs::read(other).expect("it is there")
}

/// Waits until some pieces of the output exist.
fn wait_for_a_part(output: &Path) {
    let part = output.with_added_extension("part");
    wait_until("a part is there", || {
        let written = fs::metadata(&part).map_or(0, |part| part.blocks() * 512);
        written > 256 << 10 || output.exists()
    });
}

#[test]
fn a_file_is_fetched_from_all_peers_and_one_peer_shares_several_files() {
    let folder = Folder::new("files-several");
    let large = file(&folder, "large", 24 * MIB + 5);
    let small = file(&folder, "small", 77);
    let empty = file(&folder, "empty", 0);
    let limit = ["--kib-per-second", "8000"];
    let first = Sharer::start(&[&large, &small, &empty], &limit);
    let ids = first.ids.clone();
    let first = Sharer { ids: ids[..1].to_vec(), ..first };
    let _others = [first.joined_by(&large, &limit), first.joined_by(&large, &limit)];
    let output = folder.join("output");
    let (code, printed) = first.fetch(&output);
    assert_eq!(code, Some(0), "{printed}");
    assert!(is_same(&output, &large));
    let printed: Value = serde_json::from_str(&printed).expect("it is JSON");
    assert_eq!(printed["sharers"].as_array().map(Vec::len), Some(3), "{printed}");
    assert_eq!(printed["bytes"], 24 * MIB + 5, "nothing comes twice");
    for (id, whole) in ids.iter().zip([&large, &small, &empty]).skip(1) {
        let output = folder.join(id);
        let ended = run(&["dht", "fetch", id, output.to_str().unwrap(), "--node", &first.node]);
        assert!(ended.status.success() && is_same(&output, whole), "{ended:?}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_fetch_continues_when_a_peer_dies() {
    let folder = Folder::new("files-killed");
    let whole = file(&folder, "whole", 16 * MIB);
    let limit = ["--kib-per-second", "4000"];
    let lasting = Sharer::start(&[&whole], &limit);
    let mut dying = lasting.joined_by(&whole, &limit);
    let output = folder.join("output");
    let mut fetching = lasting.start_fetching(&output);
    wait_for_a_part(&output);
    dying.process.kill();
    assert!(fetching.wait().success() && is_same(&output, &whole));
}

#[test]
fn a_killed_fetch_resumes_from_its_partial_file() {
    let folder = Folder::new("files-interrupted");
    let whole = file(&folder, "whole", 16 * MIB);
    // At this rate, the fetch does not end before it is killed.
    let slow = Sharer::start(&[&whole], &["--kib-per-second", "200"]);
    let output = folder.join("output");
    let mut fetching = slow.start_fetching(&output);
    wait_for_a_part(&output);
    fetching.kill();
    let (code, printed) = Sharer::start(&[&whole], &[]).fetch(&output);
    assert!(code == Some(0) && is_same(&output, &whole), "{printed}");
    let printed: Value = serde_json::from_str(&printed).expect("it is JSON");
    let remaining = printed["piecesKept"].as_u64().expect("a number");
    // A piece has 64 KiB.
    assert!(remaining > 0 && printed["bytes"] == 16 * MIB as u64 - remaining * 65_536, "{printed}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_corrupt_piece_is_refused_and_its_peer_is_named() {
    let folder = Folder::new("files-tampered");
    let whole = file(&folder, "whole", 3 * MIB);
    let copies = folder.join("copies");
    fs::create_dir(&copies).expect("there is room");
    let copy = copies.join("whole");
    fs::copy(&whole, &copy).expect("there is room");
    let liar = Sharer::start(&[&copy], &[]);
    // The process reads the file when it sends a piece, so it sends the changed bytes. Pieces have 64 KiB.
    let tampered = fs::File::options().write(true).open(&copy).expect("it is there");
    tampered.write_all_at(b"!", 20 * 65_536 + 7).expect("there is room");

    let output = folder.join("output");
    let (code, printed) = liar.fetch(&output);
    assert_eq!(code, Some(5), "{printed}");
    assert!(printed.contains("Piece 20 from 127.0.0.1:"), "{printed}");
    assert!(printed.contains("does not match its hash"), "{printed}");
    assert!(!output.exists());

    let _honest = liar.joined_by(&whole, &[]);
    let (code, printed) = liar.fetch(&output);
    assert!(code == Some(0) && is_same(&output, &whole), "{printed}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_file_without_peers_is_not_found() {
    let folder = Folder::new("files-none");
    let sharer = Sharer::start(&[&file(&folder, "some", 5)], &[]);
    let output = folder.join("output");
    let other = Sharer { ids: vec!["0a".repeat(32)], ..sharer };
    let (code, printed) = other.fetch(&output);
    assert!(code == Some(1) && printed.contains("No peer shares"), "{printed}");
    fs::write(&output, "mine").expect("there is room");
    assert_eq!(other.fetch(&output).0, Some(2), "what is there is not written over");
}

#[test]
fn fetch_does_not_overwrite_other_files() {
    let folder = Folder::new("files-foreign");
    let one = file(&folder, "one", 8 * MIB);
    let other = file(&folder, "other", 8 * MIB);
    let port = free_port().to_string();
    // At this rate, a fetch does not end by itself.
    let sharer = Sharer::start(&[&one, &other], &["--port", &port, "--kib-per-second", "100"]);
    let output = folder.join("output");
    let part = output.with_added_extension("part");
    // A text, an empty file, a file of the same length, and one that differs in one byte.
    let mut similar = fs::read(&one).unwrap();
    similar[8 * MIB - 1] ^= 1;
    for foreign in [b"mine".to_vec(), Vec::new(), vec![7; 8 * MIB], similar] {
        fs::write(&part, &foreign).unwrap();
        let (code, printed) = sharer.fetch(&output);
        assert!(code == Some(2) && printed.contains("already exists"), "{printed}");
        assert!(fs::read(&part).unwrap() == foreign && !output.exists());
    }
    fs::remove_file(&part).unwrap();

    // Half of another file.
    let mut fetching = sharer.start_fetching(&output);
    wait_until("a part is there", || part.exists());
    fetching.kill();
    let half = fs::read(&part).unwrap();
    let id = &sharer.ids[1];
    let node = &sharer.node;
    let ended = run(&["dht", "fetch", id, output.to_str().unwrap(), "--node", node]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(fs::read(&part).unwrap() == half);

    // Another program creates the file first.
    let mut fetching = sharer.start_fetching(&output);
    wait_until("it goes on", || fs::read(&part).unwrap() != half);
    fs::write(&output, "mine").unwrap();
    // Pause the fetch while the sharer restarts. A fetch gives up after a few seconds without a peer, and a restart can
    // take longer on a busy machine.
    fetching.pause();
    drop(sharer);
    let sharer = Sharer::start(&[&one], &["--port", &port]);
    fetching.resume();
    assert_eq!(fetching.wait().code(), Some(2));
    assert_eq!(fs::read(&output).unwrap(), b"mine");
    assert!(is_same(&part, &one), "what was fetched is not lost");
    // A complete partial file only needs to be renamed.
    fs::remove_file(&output).unwrap();
    assert_eq!(sharer.fetch(&output).0, Some(0));
    assert!(is_same(&output, &one) && !part.exists());
}

#[test]
fn a_fetch_that_cannot_create_its_partial_file_leaves_nothing_behind() {
    let folder = Folder::new("files-too-large");
    let original = file(&folder, "original", MIB);
    let sharer = Sharer::start(&[&original], &["--port", &free_port().to_string()]);
    let output = folder.join("output");
    // The limit on a file's size makes the first write fail, as a full disk would.
    let mut limited = Command::new("sh");
    limited.args(["-c", "trap '' XFSZ; ulimit -f 100; exec \"$@\"", "sh"]);
    limited.arg(program());
    limited.args(["dht", "fetch", &sharer.ids[0], "--node", &sharer.node]).arg(&output);
    let mut fetching = Process::watch(&mut limited);
    fetching.wait_for_line("output.part cannot be written");
    assert_eq!(fetching.wait().code(), Some(2));
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "only the original is there");

    assert_eq!(sharer.fetch(&output).0, Some(0));
    assert!(is_same(&output, &original));
    assert_eq!(output.metadata().unwrap().mode(), original.metadata().unwrap().mode());
}

#[test]
fn a_fetch_into_a_missing_folder_names_no_hidden_file() {
    let folder = Folder::new("files-missing-folder");
    let original = file(&folder, "original", MIB);
    let sharer = Sharer::start(&[&original], &["--port", &free_port().to_string()]);
    let (code, message) = sharer.fetch(&folder.join("missing/output"));
    assert_eq!(code, Some(2), "{message}");
    assert!(message.contains("missing/output.part cannot be written"), "{message}");
    assert!(!message.contains(".archipel-fetch-"), "{message}");
}

#[test]
fn a_source_without_a_length_cannot_be_shared() {
    let generated = cfg!(target_os = "linux").then_some("/proc/self/status");
    for path in generated.into_iter().chain(["/dev/null"]) {
        let ended = run(&["dht", "share", path]);
        let output = ended.stderr;
        assert!(ended.code == Some(2) && output.contains("cannot be shared"), "{output}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_file_shared_before_the_network_exists_is_found_later() {
    let folder = Folder::new("files-early");
    let whole = file(&folder, "whole", 5);
    let port = free_ports(12);
    let sharer = Sharer::start(&[&whole], &["--node", &format!("127.0.0.1:{port}")]);
    let nodes = Nodes::up_at(port, 12);
    let output = folder.join("output");
    let last = Sharer { node: nodes.address(11), ..sharer };
    wait_until("the file is found", || last.fetch(&output).0 == Some(0));
    assert!(is_same(&output, &whole));
}

#[test]
fn a_link_with_a_peer_address_needs_no_hash_table() {
    let folder = Folder::new("files-named");
    let whole = file(&folder, "whole", MIB);
    let port = free_port().to_string();
    let sharer = Sharer::start(&[&whole], &["--port", &port]);
    let link =
        format!("magnet:?dn=a&xt=urn%3Abtmh%3A1220{}&x.pe=127.0.0.1%3A{port}", sharer.ids[0]);
    let output = folder.join("output");
    let nobody = free_port();
    let node = format!("127.0.0.1:{nobody}");
    let ended = run(&["dht", "fetch", &link, output.to_str().unwrap(), "--node", &node]);
    assert!(ended.status.success() && is_same(&output, &whole), "{ended:?}");
}
