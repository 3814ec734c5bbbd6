//! CI steps that test the programs for other platforms, as far as that is possible on this machine.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, Process, Signal, free_ports, is_ready, run, wait_until};

use super::Target;
use crate::{debian, release, succeed::succeed};

/// The start of a Mach-O file for 64-bit ARM: its magic number and its processor type (`mach-o/loader.h`).
const MACH_O_FOR_ARM: [u8; 8] = [0xcf, 0xfa, 0xed, 0xfe, 0x0c, 0, 0, 1];
/// The offsets of the load command count and of the first load command.
const COUNT_OFFSET: usize = 16;
const COMMANDS_OFFSET: usize = 32;
const LC_LOAD_DYLIB: usize = 0xc;
const LC_CODE_SIGNATURE: usize = 0x1d;

/// Installs the compilers for a Mac.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs_macos(root: &Path) -> Result<(), String> {
    release::needs_for(root, Target::MacArm)
}

/// Compiles the tests and builds the program for a Mac. Neither can run here, so only the program's file is checked.
///
/// # Errors
/// If the compiler fails, or macOS would not load the file.
pub(crate) fn macos(root: &Path) -> Result<(), String> {
    let mut check = super::cargo(root, "check", Target::MacArm, &[])?;
    succeed(check.args([
        "--locked",
        "--keep-going",
        "--tests",
        "--examples",
        "--profile",
        release::UNOPTIMIZED,
    ]))?;
    let program = release::program_for(root, Target::MacArm, release::UNOPTIMIZED)?;
    let checked =
        fs::read(&program).map_err(|error| error.to_string()).and_then(|file| check_mach_o(&file));
    checked.map_err(|reason| format!("{}: {reason}", program.display()))
}

/// Checks that a program has a signature, without which macOS kills it on ARM, and needs only the system's libraries.
fn check_mach_o(file: &[u8]) -> Result<(), String> {
    let commands = load_commands(file).ok_or("it is not a Mach-O file for ARM")?;
    let of_kind = |kind| commands.iter().filter(move |command| number_at(command, 0) == Some(kind));
    if of_kind(LC_CODE_SIGNATURE).next().is_none() {
        return Err("it has no signature".to_owned());
    }
    for command in of_kind(LC_LOAD_DYLIB) {
        let name = number_at(command, 8).and_then(|start| command.get(start..)).unwrap_or_default();
        let name = String::from_utf8_lossy(name);
        if !name.starts_with("/usr/lib/") {
            return Err(format!("it needs {}, which a Mac may lack", name.trim_end_matches('\0')));
        }
    }
    Ok(())
}

/// The load commands of a Mach-O file. Each begins with its kind and its length.
fn load_commands(file: &[u8]) -> Option<Vec<&[u8]>> {
    if !file.starts_with(&MACH_O_FOR_ARM) {
        return None;
    }
    let mut rest = file.get(COMMANDS_OFFSET..)?;
    let mut commands = Vec::new();
    for _ in 0..number_at(file, COUNT_OFFSET)? {
        let (command, after) = rest.split_at_checked(number_at(rest, 4)?)?;
        commands.push(command);
        rest = after;
    }
    Some(commands)
}

fn number_at(bytes: &[u8], offset: usize) -> Option<usize> {
    u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?).try_into().ok()
}

/// Installs the compilers for Linux on ARM, and an emulator.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs_arm(root: &Path) -> Result<(), String> {
    debian::install(&["qemu-user"])?;
    release::needs_for(root, Target::LinuxArm)
}

/// Builds the program for Linux on ARM, and runs a lab and a cluster under qemu. No ARM libraries are available there,
/// so the program must be static.
///
/// # Errors
/// If the build fails.
///
/// # Panics
/// If the program does not work.
pub(crate) fn arm(root: &Path) -> Result<(), String> {
    let program = release::program_for(root, Target::LinuxArm, release::UNOPTIMIZED)?;
    let emulated = Emulated { program, folder: Folder::new("arm") };
    emulated.check_lab(root);
    emulated.check_cluster();
    Ok(())
}

/// The program for ARM, in an empty folder.
struct Emulated {
    program: PathBuf,
    folder: Folder,
}

impl Emulated {
    fn command(&self, args: &[&str]) -> Command {
        let mut qemu = harness::command("qemu-aarch64");
        qemu.arg(&self.program).args(args).current_dir(self.folder.path());
        qemu.env("XDG_STATE_HOME", self.folder.path());
        qemu
    }

    /// The starter of the first lab fails, and its solution passes.
    fn check_lab(&self, root: &Path) {
        run(&mut self.command(&["lab", "new", "echo", "--python"])).success();
        let lab = self.folder.join("echo");
        let check = || run(self.command(&["lab", "check"]).current_dir(&lab));
        assert_eq!(check().code, Some(1), "the starter fails");
        fs::copy(root.join("course/labs/echo/solution.py"), lab.join("main.py"))
            .expect("the lab has a solution");
        check().success();
    }

    /// Three nodes keep a write when all of them are killed. `archipel up` cannot start them, because the child of an
    /// emulated program is not emulated.
    fn check_cluster(&self) {
        let first = free_ports(3);
        let ports = [first, first + 1, first + 2];
        let peers = ports.map(|port| format!("node{port}=127.0.0.1:{port}")).join(",");
        let cluster = ports.map(|port| port.to_string()).join(",");
        let with_nodes = |request: &[&str]| {
            let nodes = ports.map(|port| {
                let name = format!("node{port}");
                let port = port.to_string();
                let mut node = self.command(&["node", "--name", &name, "--port", &port]);
                // An emulated node is slow.
                node.args(["--min-election-timeout=2s", "--max-election-timeout=4s"]);
                Process::watch(node.args(["--request-timeout=30s", "--peers", &peers]))
            });
            wait_until("all nodes are ready", || ports.into_iter().all(is_ready));
            let output = run(self.command(request).args(["--cluster", &cluster])).success();
            for mut node in nodes {
                node.signal(Signal::KILL);
                node.wait();
            }
            output
        };
        with_nodes(&["kv", "put", "greeting", "hello"]);
        assert_eq!(with_nodes(&["kv", "get", "greeting"]), "hello\n");
    }
}

#[cfg(test)]
mod tests {
    use super::{MACH_O_FOR_ARM, check_mach_o};

    const SIGNATURE: &[u8] = b"\x1d\0\0\0\x08\0\0\0";

    fn library(name: &str) -> Vec<u8> {
        let length = u8::try_from(12 + name.len()).unwrap();
        [&[0xc, 0, 0, 0, length, 0, 0, 0, 12, 0, 0, 0], name.as_bytes()].concat()
    }

    fn check(commands: &[&[u8]]) -> Result<(), String> {
        let mut file = MACH_O_FOR_ARM.to_vec();
        file.resize(32, 0);
        file[16] = u8::try_from(commands.len()).unwrap();
        file.extend(commands.concat());
        check_mach_o(&file)
    }

    #[test]
    fn a_program_for_a_mac_is_signed_and_needs_only_libraries_of_the_system() {
        let system = library("/usr/lib/libSystem.B.dylib");
        let other = library("/opt/libz.dylib");
        assert_eq!(check(&[&system, SIGNATURE]), Ok(()));
        assert!(check(&[&system]).unwrap_err().contains("no signature"));
        assert!(check(&[&system, &other, SIGNATURE]).unwrap_err().contains("/opt/libz.dylib"));
        assert!(check_mach_o(&[0x7f; 64]).unwrap_err().contains("not a Mach-O"));
    }
}
