//! Tests with libtorrent, from Debian's package python3-libtorrent.

use std::{
    fmt::Write as _,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use harness::{Folder, Process, archipel, command, run, run_with_input, wait_until};

use crate::dht::network::{Network, output};

const SECRET: &str = "0101010101010101010101010101010101010101010101010101010101010101";
const PUBLIC: &str = "8a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c";

/// Returns a command for Debian's Python, which can load Debian's packages.
fn python(script: &str, port: u16) -> Command {
    let mut python = command("/usr/bin/python3");
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("foreign/python");
    python.arg("-B").arg(folder.join(script)).arg(port.to_string());
    python
}

/// Writes a file of 40 MB with varying bytes.
fn write_file(folder: &Folder, name: &str) -> PathBuf {
    let path = folder.join(name);
    let bytes = (0..40_000_000_u32).map(|index| (index.wrapping_mul(2_654_435_761) >> 24) as u8);
    fs::write(&path, bytes.collect::<Vec<u8>>()).unwrap();
    path
}

#[test]
#[ignore = "needs python3-libtorrent: `cargo xtask ci --only foreign` runs it"]
fn libtorrent_and_our_nodes_find_each_others_values_and_refuse_the_same_requests() {
    let network = Network::up(10);
    let mut python = python("dht_libtorrent.py", network.port(3));
    let target = network.run_dht(0, &["put", "hello"]);
    let key = network.run_dht(0, &["put", "signed", "--sign", SECRET]);
    let mut script = String::new();
    writeln!(script, "find {target} hello\nfind-key {PUBLIC} signed").unwrap();
    writeln!(script, "sign {SECRET} {PUBLIC} from-libtorrent\nend").unwrap();
    let printed = run_with_input(&mut python, script).success();
    assert!(printed.matches("held: ").count() == 16, "{printed}");
    let mainline_client = printed.lines().find_map(|line| line.strip_prefix("target: ")).unwrap();
    assert_eq!(network.run_dht(5, &["get", mainline_client]), "from libtorrent");
    assert_eq!(network.run_dht(6, &["get", &key]), "from-libtorrent");
}

#[test]
#[ignore = "needs python3-libtorrent: `cargo xtask ci --only foreign` runs it"]
fn libtorrent_fetches_our_shared_file() {
    let network = Network::up(10);
    let port = network.port(3);
    let mut fetch = python("dht_files_libtorrent.py", port);
    let folder = Folder::new("libtorrent");
    let file = write_file(&folder, "shared");
    let node = format!("127.0.0.1:{port}");
    let sharing = Process::watch(archipel().args(["dht", "share", "--node", &node]).arg(&file));
    let line = sharing.wait_for_line(&format!("  {}", file.display()));
    let id = line.split(' ').next().unwrap();

    let mut peers = python("dht_files_libtorrent.py", port);
    let found = output(peers.args(["peers", &id[..40]]));
    assert_eq!(found, network.run_dht(7, &["peers", &id[..40]]), "both find the same sharer");

    let output = folder.join("output");
    fs::create_dir(&output).unwrap();
    run(fetch.args(["fetch", id]).arg(&output)).success();
    assert!(fs::read(output.join("shared")).unwrap() == fs::read(&file).unwrap());
}

#[test]
#[ignore = "needs python3-libtorrent: `cargo xtask ci --only foreign` runs it"]
fn we_fetch_a_file_from_libtorrent() {
    let network = Network::up(10);
    let mut share = python("dht_files_libtorrent.py", network.port(3));
    let folder = Folder::new("libtorrent");
    let file = write_file(&folder, "theirs");
    // The process shares the file until its standard input is closed.
    let sharing = Process::watch(share.arg("share").arg(&file).stdin(Stdio::piped()));
    let line = sharing.wait_for_line("id: ");
    let id = line.strip_prefix("id: ").unwrap();
    let node = format!("127.0.0.1:{}", network.port(8));
    wait_until("libtorrent's announcement is found", || {
        run(archipel().args(["dht", "peers", &id[..40], "--node", &node])).status.success()
    });
    let output = folder.join("output");
    network.run_dht(8, &["fetch", id, output.to_str().unwrap()]);
    assert!(fs::read(&output).unwrap() == fs::read(&file).unwrap());
}
