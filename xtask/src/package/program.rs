//! Reads a program's platform from its header, so that the platform tags of its packages are correct.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use super::{output_of, succeed};
use crate::cross::Target;

/// A built program.
pub(super) struct Program {
    pub(super) path: PathBuf,
    pub(super) target: Target,
    /// The platform tags of its wheel, separated by dots.
    pub(super) wheel_tags: String,
}

impl Program {
    /// Copies a program into `folder`, without its debug information. Function names are kept for crash reports.
    pub(super) fn strip(built: &Path, folder: &Path) -> Result<Self, String> {
        let wrong = |error| format!("{}: {error}", built.display());
        let (target, wheel_tags) = platform(&fs::read(built).map_err(wrong)?).ok_or_else(|| {
            format!("{} is not a program for a system of `--target all`", built.display())
        })?;
        let path = folder.join(target.triple()).join(target.program_name());
        if path.exists() {
            return Err(format!("two programs are for {}", target.triple()));
        }
        fs::create_dir(path.with_file_name("")).map_err(wrong)?;
        if matches!(target, Target::MacArm | Target::MacX86) {
            // A macOS program is not stripped: its debug information is in separate files, and it is signed.
            fs::copy(built, &path).map_err(wrong)?;
        } else {
            succeed(objcopy()?.arg("--strip-debug").args([built, &path]))?;
        }
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).map_err(wrong)?;
        Ok(Self { path, target, wheel_tags })
    }
}

/// Rust's `objcopy`. Unlike the system's `strip`, it can read programs for other processors and systems.
fn objcopy() -> Result<Command, String> {
    let folder = |name| output_of(Command::new("rustc").args(["--print", name]));
    let libraries = PathBuf::from(folder("target-libdir")?.trim());
    let mut objcopy = Command::new(libraries.with_file_name("bin/rust-objcopy"));
    objcopy.env("LD_LIBRARY_PATH", Path::new(folder("sysroot")?.trim()).join("lib"));
    Ok(objcopy)
}

fn platform(bytes: &[u8]) -> Option<(Target, String)> {
    match bytes {
        [0x7f, b'E', b'L', b'F', 2, 1, ..] => elf(bytes),
        [0xcf, 0xfa, 0xed, 0xfe, ..] => mach_o(bytes),
        [b'M', b'Z', ..] => {
            let header = bytes.get(number(bytes, 0x3c, 4)?..)?;
            header.starts_with(b"PE\0\0\x64\x86").then(|| (Target::Windows, "win_amd64".to_owned()))
        }
        _ => None,
    }
}

/// A static program runs on any Linux. For a dynamically linked program, the tag promises nothing about the C library.
fn elf(bytes: &[u8]) -> Option<(Target, String)> {
    const PT_INTERP: usize = 3;
    let (target, processor) = match number(bytes, 0x12, 2)? {
        62 => (Target::LinuxX86, "x86_64"),
        183 => (Target::LinuxArm, "aarch64"),
        _ => return None,
    };
    let size = number(bytes, 0x36, 2)?;
    let count = number(bytes, 0x38, 2)?;
    let table = bytes.get(number(bytes, 0x20, 8)?..)?;
    let kinds: Option<Vec<usize>> =
        (0..count).map(|index| number(table, index * size, 4)).collect();
    let tags = if kinds?.contains(&PT_INTERP) {
        format!("linux_{processor}")
    } else {
        format!("manylinux_2_17_{processor}.musllinux_1_1_{processor}")
    };
    Some((target, tags))
}

/// The tag contains the minimum macOS version from the program's load commands.
fn mach_o(bytes: &[u8]) -> Option<(Target, String)> {
    const LC_VERSION_MIN_MACOSX: usize = 0x24;
    const LC_BUILD_VERSION: usize = 0x32;
    let (target, processor) = match number(bytes, 4, 4)? {
        0x0100_000c => (Target::MacArm, "arm64"),
        0x0100_0007 => (Target::MacX86, "x86_64"),
        _ => return None,
    };
    let mut command = bytes.get(32..)?;
    for _ in 0..number(bytes, 16, 4)? {
        let offset = match number(command, 0, 4)? {
            LC_VERSION_MIN_MACOSX => 8,
            LC_BUILD_VERSION => 12,
            _ => {
                command = command.get(number(command, 4, 4)?..)?;
                continue;
            }
        };
        let major = number(command, offset + 2, 2)?;
        let minor = number(command, offset + 1, 1)?;
        // From macOS 11 on, installers know only tags with the minor version 0.
        let (major, minor) = if major > 10 && minor > 0 { (major + 1, 0) } else { (major, minor) };
        return Some((target, format!("macosx_{major}_{minor}_{processor}")));
    }
    None
}

/// A little-endian number.
fn number(bytes: &[u8], offset: usize, length: usize) -> Option<usize> {
    let digits = bytes.get(offset..)?.get(..length)?;
    Some(digits.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::{Target, platform};

    fn file(parts: &[(usize, &[u8])]) -> Vec<u8> {
        let mut bytes = vec![0; 256];
        for (offset, part) in parts {
            bytes[*offset..offset + part.len()].copy_from_slice(part);
        }
        bytes
    }

    #[test]
    fn only_a_static_program_is_tagged_for_any_linux() {
        let (_, tags) = platform(&fs::read(env::current_exe().unwrap()).unwrap()).unwrap();
        assert_eq!(tags, format!("linux_{}", env::consts::ARCH));
        let head =
            [(0, &b"\x7fELF\x02\x01"[..]), (0x12, &[183]), (0x20, &[64]), (0x36, &[56, 0, 2])];
        let tags = "manylinux_2_17_aarch64.musllinux_1_1_aarch64".to_owned();
        assert_eq!(platform(&file(&head)), Some((Target::LinuxArm, tags)));
        assert_eq!(platform(&file(&head)[..100]), None);
    }

    #[test]
    fn a_wheel_never_claims_an_older_macos_than_its_program_supports() {
        for (version, tag) in [([0, 13], "13_0"), ([3, 13], "14_0"), ([12, 10], "10_12")] {
            let head = b"\xcf\xfa\xed\xfe\x0c\0\0\x01";
            let commands = [(32, &[0x19, 0, 0, 0, 16][..]), (48, &[0x32]), (61, &version)];
            let bytes = file(&[&[(0, &head[..]), (16, &[2])], &commands[..]].concat());
            assert_eq!(platform(&bytes), Some((Target::MacArm, format!("macosx_{tag}_arm64"))));
        }
    }

    #[test]
    fn a_program_for_windows_must_be_for_x86_64() {
        let for_machine =
            |header: &[u8]| platform(&file(&[(0, b"MZ"), (0x3c, &[128]), (128, header)]));
        assert_eq!(for_machine(b"PE\0\0\x64\x86"), Some((Target::Windows, "win_amd64".to_owned())));
        assert_eq!(for_machine(b"PE\0\0\x64\xaa"), None);
        assert_eq!(platform(b"#!/bin/sh\n"), None);
    }
}
