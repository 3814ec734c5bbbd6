//! [`SmallDisk`]: a file system in memory whose size a test changes. Mounting it needs root.

use std::{
    fs,
    path::{Path, PathBuf},
};

use harness::{command, run};

/// A size that no test fills.
const LARGE_BYTES: u64 = 4 << 30;

/// A disk of limited size, which is unmounted when this value is dropped.
pub(super) struct SmallDisk {
    pub(super) path: PathBuf,
}

impl SmallDisk {
    pub(super) fn mount(folder: &Path) -> Self {
        let disk = Self { path: folder.join("disk") };
        fs::create_dir(&disk.path).unwrap();
        run(command("mount").args(["-t", "tmpfs", "archipel-test"]).arg(&disk.path)).success();
        disk.make_room();
        disk
    }

    pub(super) fn used_bytes(&self) -> u64 {
        let table = run(command("df").args(["--output=used", "-B1"]).arg(&self.path)).success();
        table.split_whitespace().last().unwrap().parse().unwrap()
    }

    /// Resizes the disk so that it is full after about `bytes` more bytes. Nothing else may write to it meanwhile.
    pub(super) fn leave_free(&self, bytes: u64) {
        // A size of 0 would mean no limit.
        self.resize((self.used_bytes() + bytes).max(1));
    }

    pub(super) fn make_room(&self) {
        self.resize(LARGE_BYTES);
    }

    fn resize(&self, bytes: u64) {
        let options = format!("remount,size={bytes}");
        run(command("mount").args(["-o", &options]).arg(&self.path)).success();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        run(command("umount").arg("--lazy").arg(&self.path));
    }
}
