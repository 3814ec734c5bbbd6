//! Tests with a disk that is really full: a small file system in memory or in a file. They need permission to mount
//! one.

use std::{
    fs::{self, File},
    io::Write,
    path::PathBuf,
    time::{Duration, Instant},
};

use harness::{
    Cluster, LONG_ELECTION_TIMEOUT, SHORT_REQUEST_TIMEOUT, command, http::Response, wait_for,
    wait_until,
};

use crate::support::{report::report, steady::run};

/// More pieces than fit on a small disk, and few enough not to fill a normal one.
const PIECES_MAX: u32 = 16_384;

/// A small mounted file system. It is unmounted when this value is dropped.
pub(crate) struct SmallDisk {
    pub(crate) path: PathBuf,
    /// The file that contains the file system, unless it is in memory.
    image: Option<PathBuf>,
}

impl SmallDisk {
    /// Mounts a disk of `mib` MiB in memory, and puts the data folder of the first node on it.
    pub(crate) fn mount(cluster: &mut Cluster, mib: u64) -> Self {
        Self::mount_for(cluster, 0, mib)
    }

    /// Like `mount`, but for the node with this index.
    pub(crate) fn mount_for(cluster: &mut Cluster, index: usize, mib: u64) -> Self {
        let disk = Self::create(cluster, index, None);
        let size = format!("size={mib}m");
        harness::run(
            command("mount").args(["-t", "tmpfs", "-o", &size, "archipel-test"]).arg(&disk.path),
        )
        .success();
        disk
    }

    /// Like [`SmallDisk::mount`], with this kind of file system in a file.
    pub(crate) fn format(cluster: &mut Cluster, kind: &str, mib: u64) -> Self {
        let image = cluster.folder.join("disk.image");
        File::create(&image).unwrap().set_len(mib << 20).unwrap();
        let disk = Self::create(cluster, 0, Some(image.clone()));
        harness::run(command(format!("mkfs.{kind}")).arg("-q").arg(&image)).success();
        harness::run(command("mount").args(["-o", "loop"]).arg(&image).arg(&disk.path)).success();
        disk
    }

    fn create(cluster: &mut Cluster, index: usize, image: Option<PathBuf>) -> Self {
        let path = cluster.folder.join(format!("disk{index}"));
        fs::create_dir(&path).unwrap();
        cluster.nodes[index].folder = path.join(format!("node{}", index + 1));
        Self { path, image }
    }

    /// Uses up all free space.
    pub(crate) fn fill(&self) {
        let mut file = File::options().create(true).append(true).open(self.filler()).unwrap();
        let piece = vec![1; 64 << 10];
        // Filling takes several attempts: some file systems determine only at a flush what fits, and free the rest. A
        // node also frees its ballast meanwhile.
        let is_still_full = |_| {
            let is_full = (0..PIECES_MAX).any(|_| file.write_all(&piece).is_err());
            assert!(is_full, "this is not the small disk");
            file.sync_all().is_ok() && file.write_all(&piece).is_err()
        };
        assert!((0..20).any(is_still_full), "the disk gets no fuller");
    }

    /// Uses up all free space except this many MiB.
    pub(crate) fn fill_except(&self, mib: u64) {
        self.fill();
        let file = File::options().write(true).open(self.filler()).unwrap();
        let length = file.metadata().unwrap().len();
        file.set_len(length.saturating_sub(mib << 20)).unwrap();
        self.release_deleted_blocks();
    }

    /// Some file systems release deleted blocks only after they have committed the deletion.
    pub(crate) fn release_deleted_blocks(&self) {
        harness::run(command("sync").arg("--file-system").arg(&self.path)).success();
    }

    /// Frees the space again.
    pub(crate) fn make_room(&self) {
        fs::remove_file(self.filler()).unwrap();
        self.release_deleted_blocks();
    }

    fn filler(&self) -> PathBuf {
        self.path.join("filler")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        harness::run(command("umount").arg("--lazy").arg(&self.path));
        if let Some(image) = &self.image {
            let _ = fs::remove_file(image);
        }
    }
}

pub(crate) const OPTIONS: [&str; 2] = ["--segment-mib", "8"];
pub(crate) const VALUE_BYTES: usize = 1_000_000;
/// The exit code of a node that may be started again later.
pub(crate) const RETRY_LATER: i32 = 75;

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_full_disk_refuses_writes_and_serves_reads_and_loses_nothing() {
    fill_the_disk_of_one_node();
}

/// A node that cannot flush its tables still stops before a service manager kills it.
#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_a_node_with_a_full_disk_stops_in_time() {
    let took = fill_the_disk_of_one_node();
    assert!(took < Duration::from_secs(5), "{took:?}");
}

/// Returns how long the node took to stop at the end.
fn fill_the_disk_of_one_node() -> Duration {
    let mut cluster = Cluster::new("full", 1);
    let disk = SmallDisk::mount(&mut cluster, 100);
    cluster.add_options(&OPTIONS);
    cluster.start_all();
    wait_until("a write", || put(&cluster, 0, "before").status == 200);
    disk.fill();
    let mut written = 0;
    let refused = wait_for("a refusal, since the disk is full", || {
        let response = put(&cluster, 0, &format!("key{written}"));
        written += i32::from(response.status == 200);
        // On a busy machine such a large write may time out.
        (![200, 503, 504].contains(&response.status)).then_some(response)
    });
    assert_eq!(refused.error(), (507, "disk_full".to_owned()));
    assert!(written < 20, "{written} values found room on a full disk");
    assert_eq!(cluster.client(0).get("/kv/before").unwrap().status, 200, "reads go on");
    wait_until("the status to say so", || {
        cluster.status(0).is_some_and(|status| status["diskFull"] == true)
    });

    // The node is killed while the disk is full. It restarts or explains why it cannot, and loses nothing in either
    // case.
    cluster.kill_all();
    let is_refused = start_on_a_full_disk(&mut cluster);
    disk.make_room();
    if is_refused {
        cluster.start_all();
    }
    wait_until("writes, now that there is room", || put(&cluster, 0, "after").status == 200);
    let pairs = cluster.wait_until_replicas_agree();
    assert!((0..written).all(|number| pairs.contains_key(&format!("key{number}"))), "{written}");
    // A node that cannot flush its tables still stops.
    let folder = cluster.nodes[0].folder.display().to_string();
    // The node may still be freeing space in the background, so one filling is not always enough.
    wait_until("doctor says that the disk is full", || {
        disk.fill();
        put(&cluster, 0, "last");
        let doctor = run(&["doctor", "--dir", &folder, "--cluster", &cluster.addresses()]);
        doctor.stdout.contains(&format!("The disk of {folder} is full."))
    });
    let start = Instant::now();
    assert!(cluster.nodes[0].stop().success(), "{}", cluster.nodes[0].last_lines());
    start.elapsed()
}

/// Starts the node. Returns true if it failed to start and reported that the disk is full.
pub(crate) fn start_on_a_full_disk(cluster: &mut Cluster) -> bool {
    cluster.nodes[0].start();
    let is_refused = wait_for("the node to start or to say why not", || {
        if cluster.nodes[0].exit_status().is_some() {
            return Some(true);
        }
        let read = cluster.client_without_retries(0).get("/kv/before").ok()?;
        (read.status == 200).then_some(false)
    });
    if is_refused {
        // Another start may succeed, because file systems free blocks in the background.
        let node = &mut cluster.nodes[0];
        let status = node.wait_for_end();
        let lines = node.lines();
        assert_eq!(status.code(), Some(RETRY_LATER), "{}", node.last_lines());
        let last_line = lines.lines().last().unwrap_or_default();
        assert!(last_line.contains("no free disk space"), "{}", node.last_lines());
    }
    is_refused
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn one_of_three_nodes_keeps_voting_with_a_full_disk_and_nothing_is_lost() {
    let mut cluster = Cluster::new("full-one-of-three", 3);
    let disk = SmallDisk::mount(&mut cluster, 100);
    cluster.add_options(&[OPTIONS, SHORT_REQUEST_TIMEOUT].concat());
    cluster.start_all();
    disk.fill();
    let mut written = Vec::new();
    let is_full = |cluster: &Cluster| cluster.status(0)?["diskFull"].as_bool();
    // The disk counts as full once the preallocated segment is in use and there is no space for the next one.
    wait_until("the disk is full", || {
        assert!(written.len() < 30, "{} values found room on a full disk", written.len());
        let key = format!("key{}", written.len());
        if put(&cluster, 1, &key).status == 200 {
            written.push(key);
        }
        is_full(&cluster) == Some(true)
    });
    for number in 0..12 {
        let key = format!("more{number}");
        // The full node refuses writes, and so do the others for as long as it leads.
        let response = put(&cluster, number % 3, &key);
        assert!([200, 503, 504, 507].contains(&response.status), "{}", response.text);
        if response.status == 200 {
            written.push(key);
        }
    }
    // The node reserves space for terms and votes, so it can elect a leader together with one of the others.
    let other = if cluster.wait_for_leader() == 2 { 2 } else { 1 };
    cluster.nodes[other].kill();
    cluster.wait_for_leader_among(&[0, 3 - other]);
    disk.make_room();
    cluster.start_all();
    wait_until("a write through the node that had no room", || {
        put(&cluster, 0, "after").status == 200
    });
    let pairs = cluster.wait_until_replicas_agree();
    assert!(written.iter().all(|key| pairs.contains_key(key)), "{written:?}");
    report(&format!("one full disk of three: {} writes were taken", written.len()));
    cluster.kill_all();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_leader_with_a_full_disk_transfers_leadership() {
    let mut cluster = Cluster::new("full-leader", 3);
    let disk = SmallDisk::mount(&mut cluster, 100);
    cluster.add_options(&OPTIONS);
    // The first node is elected, because it has the shortest timeout.
    for node in &mut cluster.nodes[1..] {
        node.add_options(&LONG_ELECTION_TIMEOUT);
    }
    cluster.start_all();
    wait_until("the disk is full", || {
        disk.fill();
        put(&cluster, 0, "filling").status == 507
    });
    wait_until("another leader", || cluster.wait_for_leader() != 0);
    for index in [1, 2] {
        assert_eq!(cluster.client(index).put("after", "accepted").unwrap().status, 200);
    }
    cluster.kill_all();
}

fn put(cluster: &Cluster, index: usize, key: &str) -> Response {
    cluster.client_without_retries(index).put(key, &"x".repeat(VALUE_BYTES)).unwrap()
}
