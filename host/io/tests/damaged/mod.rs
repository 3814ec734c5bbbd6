//! Damaged files: the node returns correct data, or stops and reports that its data is corrupt.

use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
};

use archipel_host_io::{Handle, Running, StartMode, start};
use harness::Folder;
use kernel::{Bytes, FatalError, Rng};
use tokio::runtime::Runtime;

use super::{
    config, copy_folder,
    echo::{Echo, EchoMachine, Request, try_written},
    runtime, start_host, start_single, values, write,
};

const PAGE_BYTES: usize = 4096;

/// Overwrites a page of a file with zeros, random bytes or another page.
fn overwrite_page(file: &File, rng: &mut Rng) {
    let pages = file.metadata().unwrap().len().div_ceil(PAGE_BYTES as u64).max(1);
    let mut page = vec![0; PAGE_BYTES];
    match rng.below(3) {
        0 => {}
        1 => page.fill_with(|| rng.below(256).to_le_bytes()[0]),
        _ => {
            let length = file.read_at(&mut page, rng.below(pages) * PAGE_BYTES as u64).unwrap();
            page.truncate(length);
        }
    }
    file.write_all_at(&page, rng.below(pages) * PAGE_BYTES as u64).unwrap();
}

/// Damages a file: one page, its end, or all of it.
fn damage_file(path: &Path, rng: &mut Rng) {
    match rng.below(8) {
        0 => fs::remove_file(path).unwrap(),
        1 => {
            let file = File::options().write(true).open(path).unwrap();
            file.set_len(rng.below(file.metadata().unwrap().len().max(1))).unwrap();
        }
        _ => overwrite_page(&File::options().read(true).write(true).open(path).unwrap(), rng),
    }
}

fn all_files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(all_files(&path)) } else { found.push(path) }
    }
    found.sort();
    found
}

/// Reads all values from a node; `None` if it refuses.
fn read_values(runtime: &Runtime, handle: &Handle<Echo>) -> Option<Vec<String>> {
    let view = runtime.block_on(handle.read(Request::Read)).ok()?;
    let written = try_written(&view).ok()?;
    let mut values: Vec<String> =
        written.into_iter().map(|value| String::from_utf8_lossy(&value).into_owned()).collect();
    values.sort();
    Some(values)
}

/// Uses a node and stops it; true if it has detected the damage.
fn check_until_end(runtime: &Runtime, running: Running<Echo>, count: usize, context: &str) -> bool {
    let handle = running.handle();
    if let Some(found) = read_values(runtime, &handle) {
        assert!(found == values(count), "{context}: {} values of {count}", found.len());
    }
    let data = Bytes::from(format!("value {count:06}"));
    if runtime.block_on(handle.request(Request::Write(data))).is_ok()
        && let Some(found) = read_values(runtime, &handle)
    {
        assert!(found == values(count + 1), "{context}: {} values, then one more", found.len());
    }
    match running.stop() {
        None => false,
        Some(FatalError::Corrupt(_)) => true,
        Some(other) => panic!("{context}: {other}"),
    }
}

#[test]
fn files_damaged_while_a_node_is_down_never_cause_wrong_responses() {
    const COUNT: usize = 4000;
    let runtime = runtime();
    let original = Folder::new("damaged-down");
    let running = start_single(&original);
    write(&runtime, &running.handle(), 0, COUNT - 300);
    assert_eq!(running.stop(), None);
    // These values are only in the log.
    let running = start_single(&original);
    write(&runtime, &running.handle(), COUNT - 300, 300);
    let copy_source = Folder::new("damaged-down-whole");

    copy_folder(&original, &copy_source);
    assert_eq!(running.stop(), None);

    let mut refused_starts = 0;
    let mut found = 0;
    for seed in 0..100 {
        let copy = Folder::new("damaged-down-copy");
        copy_folder(&copy_source, &copy);
        let mut rng = Rng::new(seed);
        let paths = all_files(&copy);
        let path = rng.pick(&paths).unwrap();
        damage_file(path, &mut rng);
        let context = format!("seed {seed}, {}", path.display());
        let mut config = config(&copy, 1, &[String::from("127.0.0.1:0")]);
        config.start_mode = StartMode::Resume;
        match start(config, |boot| (Echo::new(boot), EchoMachine)) {
            Ok(running) => found += i32::from(check_until_end(&runtime, running, COUNT, &context)),
            Err(error) => {
                assert!(error.is_damage(), "{context}: {error}");
                refused_starts += 1;
            }
        }
    }
    assert!(refused_starts > 20, "{refused_starts} starts refused, {found} nodes ended");
}

#[test]
fn files_damaged_under_a_running_node_never_cause_wrong_responses() {
    const COUNT: usize = 6000;
    let runtime = runtime();
    let mut found = 0;
    for seed in 0..8 {
        let folder = Folder::new("damaged-running");
        let mut config = config(&folder, 1, &[String::from("127.0.0.1:0")]);
        // With so small a cache, nearly every read goes to the disk.
        config.limits.tables_cache_bytes = 1 << 14;
        let tables = config.folder.join("tables/0.redb");
        let running = start_host(config.clone());
        write(&runtime, &running.handle(), 0, COUNT);
        assert_eq!(running.stop(), None, "the tables contain everything");
        let running = start_host(config);
        let mut rng = Rng::new(seed);
        // The file stays open, because a node that detects damage renames it.
        let file = File::options().read(true).write(true).open(&tables).unwrap();
        for _ in 0..20 {
            overwrite_page(&file, &mut rng);
        }
        let has_ended = check_until_end(&runtime, running, COUNT, &format!("seed {seed}"));
        found += i32::from(has_ended);
        assert_eq!(tables.exists(), !has_ended, "no start uses a damaged file");
    }
    assert!(found > 4, "{found} nodes ended");
}
