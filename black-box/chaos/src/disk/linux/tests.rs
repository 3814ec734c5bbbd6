//! Tests simulated power cuts on files that real processes have written.

use std::{
    fs,
    io::{self, Read},
    path::PathBuf,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};

use process_runner::ScratchFolder;

use super::{Disk, DiskFault, PowerCut};
use crate::intercept::Supervisor;

/// Python code that runs before each test script. It opens the file `a` as `f`.
const PRELUDE: &str = "\
import ctypes, mmap, random
from os import *
libc = ctypes.CDLL(None)
def create(name, flags=0): return open(name, O_RDWR | O_CREAT | flags, 0o600)
f = create('a')
";

struct Machine {
    disk: Arc<Disk>,
    supervisor: Supervisor,
    scratch: ScratchFolder,
}

impl Machine {
    /// Creates a machine on which the file `a` durably contains "old".
    fn new() -> Self {
        Self::with(&[])
    }

    fn with(faults: &[DiskFault]) -> Self {
        let scratch = ScratchFolder::new().unwrap();
        let folder = scratch.path().join("n1");
        fs::create_dir(&folder).unwrap();
        fs::write(folder.join("a"), "old").unwrap();
        let disk = Arc::new(Disk::new(&folder, faults, Instant::now()).unwrap());
        let supervisor = Supervisor::new(0, None, Some(Arc::clone(&disk))).unwrap();
        Self { disk, supervisor, scratch }
    }

    fn folder(&self) -> PathBuf {
        self.scratch.path().join("n1")
    }

    fn run(&self, script: &str) -> &Self {
        let (mut errors, writer) = io::pipe().unwrap();
        let mut python = Command::new("python3");
        python
            .args(["-c", &format!("{PRELUDE}{script}")])
            .current_dir(self.folder())
            .stderr(writer);
        let _process = self.supervisor.start(python).unwrap();
        let mut printed = String::new();
        errors.read_to_string(&mut printed).unwrap();
        assert_eq!(printed, "", "{script}");
        self
    }

    fn cut_power(&self) -> PowerCut {
        self.disk.cut_power().unwrap()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder().join(name)).unwrap()
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` or `--only faults` runs it"]
fn a_power_cut_keeps_whatever_may_be_durable() {
    for (script, note) in [
        ("write(f, b'new'); fsync(f)", ""),
        ("write(f, b'new'); fdatasync(open('a', O_RDONLY))", ""),
        ("write(f, b'new'); libc.syncfs(open('/proc', O_RDONLY))", ""),
        ("write(f, b'new'); link('a', '../b'); fsync(create('../b'))", ""),
        ("write(f, b'new')\nif fork(): wait()\nelse: setsid(); fsync(f)", ""),
        ("g = create('b'); write(g, b'new'); fsync(g); rename('b', 'a')", ""),
        ("g = create('b'); write(g, b'new'); rename('b', 'a'); fsync(g)", ""),
        (
            "write(f, b'xxxx'); close(f); unlink('a'); f = create('a'); write(f, b'new'); fsync(f)",
            "",
        ),
        ("m = mmap.mmap(f, 3, prot=mmap.PROT_READ); write(f, b'new'); libc.msync(None, 0, 4)", ""),
        ("write(f, b'x'); write(create('a', O_SYNC), b'new')", "O_SYNC"),
        ("write(f, b'x'); write(create('a', O_DSYNC), b'new')", "O_SYNC"),
        ("write(f, b'x'); pwritev(f, [b'new'], 0, RWF_DSYNC)", "O_SYNC"),
        ("write(create('a', O_DSYNC), b'x'); write(f, b'new')", "cannot be undone"),
        ("write(create('a', O_DSYNC), b'x'); write(f, b'new'); fsync(f)", "need no flush"),
        ("write(f, b'x'); m = mmap.mmap(f, 3); m[:] = b'new'; m.flush()", "mmap"),
        ("write(f, b'new'); libc.syscall(425, 0, None)", "io_uring"),
    ] {
        let machine = Machine::new();
        let PowerCut { losses, notes, .. } = machine.run(script).cut_power();
        assert_eq!((machine.read("a").as_str(), losses), ("new", Vec::new()), "{script}");
        assert!(
            notes.is_empty() == note.is_empty() && notes.iter().all(|text| text.contains(note)),
            "{script}: {notes:?}"
        );
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` or `--only faults` runs it"]
fn a_power_cut_undoes_each_kind_of_unflushed_write() {
    for (script, left, bytes) in [
        ("write(f, b'newer')", "old", 5),
        ("write(f, b'O'); fsync(f); write(f, b'L')", "Old", 1),
        (
            "write(create('a', O_APPEND), b'er'); fsync(create('b')); fsync(open('.', O_RDONLY))",
            "old",
            2,
        ),
        ("libc.mmap(None, 3, 3, 0x80003, f, None); write(f, b'new')", "old", 3),
        ("writev(f, [b'n', b'ew'])", "old", 3),
        ("sendfile(f, create('a'), 2, 1)", "old", 1),
        ("write(create('a', O_TRUNC), b'new')", "", 3),
        (
            "write(f, b'x')\nfor _ in range(3): write(create('b'), b'newer'); rename('b', 'a')",
            "old",
            5,
        ),
        ("write(create('b'), b'new'); rename('b', 'a'); fsync(open('.', O_RDONLY))", "", 3),
        (
            "g = create('b'); write(g, b'new'); fsync(g); write(g, b'er'); rename('b', 'a')",
            "new",
            2,
        ),
    ] {
        let machine = Machine::new();
        let losses = machine.run(script).cut_power().losses;
        let lost: Vec<_> =
            losses.iter().map(|loss| (loss.file.to_str().unwrap(), loss.bytes)).collect();
        assert_eq!((machine.read("a").as_str(), lost), (left, vec![("a", bytes)]), "{script}");
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` or `--only faults` runs it"]
fn a_power_cut_changes_nothing_outside_the_folder() {
    let machine = Machine::new();
    machine.run(
        "symlink('..', 'up'); symlink('../c', 'c'); link('a', '../a')\n\
         for name in ['a', 'up/b', 'c', 'd']: write(create(name), b'new')\n\
         rename('d', '../d')",
    );
    assert_eq!(machine.cut_power().losses, []);
    machine
        .run("write(create('e'), b'new'); rename('../n1', '../moved'); symlink('moved', '../n1')")
        .cut_power();
    assert_eq!(["../a", "../b", "../c", "../d", "e"].map(|name| machine.read(name)), ["new"; 5]);
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn old_writes_and_very_large_overwrites_survive_a_power_cut() {
    let machine = Machine::new();
    machine.run("write(f, b'new')");
    machine.disk.log().advance(Duration::from_hours(1));
    let cut = machine
        .run("g = create('b'); ftruncate(g, 65 << 20); write(g, b'x' * (65 << 20))")
        .cut_power();
    assert!(cut.losses.is_empty() && cut.notes.first().unwrap().contains("64 MiB"), "{cut:?}");
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn a_new_file_name_survives_a_power_cut_only_if_its_folder_was_flushed() {
    let prelude = "def flush(folder): fsync(open(folder, O_RDONLY))
mkdir('d'); g = create('b'); write(g, b'new'); fsync(g)";
    for (script, expected) in [
        ("", "a=old"),
        ("flush('d')", "a=old"),
        ("flush('.')", "a=old b=new"),
        ("libc.syncfs(open('/proc', O_RDONLY))", "a=old b=new"),
        ("rename('b', 'a')", "a=old"),
        ("rename('b', 'a'); flush('d/..')", "a=new"),
        ("flush('.'); rename('b', 'a')", "a=old b=new"),
        ("rename('a', 'd/a'); rename('b', 'a')", "a=old"),
        ("rename('b', 'd/a'); flush('d')", "a=old d/a=new"),
        ("rename('a', 'd/a'); flush('.')", "b=new d/a=old"),
        ("rename('a', 'd/a'); rename('d', 'e')", "b=new e/a=old"),
        ("rename('b', '../a')", "a=old ../a=new"),
        (
            "create('d/a'); unlink('d/a'); rmdir('d'); symlink('..', 'd'); create('../a')",
            "a=old d/a= ../a=",
        ),
    ] {
        let machine = Machine::with(&[DiskFault::UnflushedFolder]);
        machine.run(&format!("{prelude}\n{script}")).cut_power();
        let names = ["a", "b", "d/a", "e/a", "../a"]
            .into_iter()
            .filter(|name| machine.folder().join(name).exists());
        let files: Vec<String> =
            names.map(|name| format!("{name}={}", machine.read(name))).collect();
        assert_eq!(files.join(" "), expected, "{script}");
    }
}

#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn an_append_can_tear_anywhere_but_an_overwrite_only_at_a_sector_boundary() {
    let torn = "y".repeat(512) + &"x".repeat(688);
    for (script, left, lost) in [
        ("pwrite(f, b'1234', 3); pwrite(f, b'5', 7)", "old12", 3),
        ("pwrite(f, b'1234', 3); fsync(f)", "old1234", 0),
        ("write(f, b'new')", "old", 3),
        ("write(f, b'x' * 1200); fsync(f); pwrite(f, b'y' * 1200, 0)", &torn, 688),
    ] {
        let machine = Machine::with(&[DiskFault::TornWrite]);
        let losses = machine.run(script).cut_power().losses;
        assert_eq!(machine.read("a"), left, "{script}");
        assert_eq!(losses.iter().map(|loss| loss.bytes).sum::<u64>(), lost, "{script}");
    }
}

/// At each flush, the script copies the file to a place that the power cut does not reach.
#[test]
#[ignore = "needs seccomp: `cargo xtask ci --only models` runs it"]
fn a_power_cut_after_random_writes_restores_the_last_flushed_content() {
    let machine = Machine::new();
    for seed in 0..10 {
        let cut = machine.run(&format!(
            "random.seed({seed})
for step in range(200):
    if step == 0 or (step < 190 and random.random() < 0.05):
        fsync(f); write(create('../flushed', O_TRUNC), pread(f, 1 << 30, 0))
    at, data = random.randrange(fstat(f).st_size + 5000), bytes([65 + step % 26]) * random.randrange(1, 13000)
    lseek(f, at if step % 2 else 0, 0)
    [lambda: pwrite(f, data, at), lambda: write(f, data),
     lambda: pwritev(f, [data, data], at), lambda: writev(f, [data, data])][step % 4]()"
        )).cut_power();
        assert!(
            cut.losses[0].flushed.is_some() && machine.read("a") == machine.read("../flushed"),
            "{seed}"
        );
    }
}
