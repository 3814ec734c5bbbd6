//! Cross builds: the systems for which the program is released, and the compilers for each of them.
//!
//! | target | C compiler and linker |
//! |---|---|
//! | Linux, static with musl | zig, which has musl's headers |
//! | macOS | zig, which needs no SDK; on a Mac, Apple's |
//! | Windows | MinGW |
//!
//! The standard library comes from rustup. If rustup cannot add a target, the Rust of conda-forge compiles it.

pub(crate) mod steps;

use std::{env, path::Path, process::Command};

use crate::{conda, debian, python, rustup};

/// cargo-zigbuild translates the options of rustc and of build scripts for zig.
const ZIG: [&str; 2] = ["ziglang==0.15.2", "cargo-zigbuild==0.24.0"];

/// The oldest Rust of which conda-forge has the standard library for a Mac. The others are built from its sources.
const RUST_FROM_CONDA_FORGE: [&str; 3] =
    ["rust=1.96.0", "rust-src=1.96.0", "rust-std-aarch64-apple-darwin=1.96.0"];

/// Headers of macOS that zig lacks.
const MACOS_HEADERS: &str = "xtask/src/cross/include";

/// A system for which the program is released.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    LinuxX86,
    LinuxArm,
    MacArm,
    MacX86,
    Windows,
}

impl Target {
    pub(crate) const ALL: [Self; 5] =
        [Self::LinuxX86, Self::LinuxArm, Self::MacArm, Self::MacX86, Self::Windows];

    /// The target whose program runs on this machine.
    pub(crate) fn this_machine() -> Self {
        match (env::consts::OS, env::consts::ARCH) {
            ("macos", "aarch64") => Self::MacArm,
            ("macos", _) => Self::MacX86,
            ("windows", _) => Self::Windows,
            _ => Self::linux_of_this_machine(),
        }
    }

    /// The target whose program runs in this machine's containers.
    pub(crate) fn linux_of_this_machine() -> Self {
        if env::consts::ARCH == "aarch64" { Self::LinuxArm } else { Self::LinuxX86 }
    }

    pub(crate) fn from_triple(triple: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|target| target.triple() == triple)
    }

    /// Its name for rustc.
    pub(crate) const fn triple(self) -> &'static str {
        match self {
            Self::LinuxX86 => "x86_64-unknown-linux-musl",
            Self::LinuxArm => "aarch64-unknown-linux-musl",
            Self::MacArm => "aarch64-apple-darwin",
            Self::MacX86 => "x86_64-apple-darwin",
            Self::Windows => "x86_64-pc-windows-gnu",
        }
    }

    /// The name of the program's file.
    pub(crate) const fn program_name(self) -> &'static str {
        if matches!(self, Self::Windows) { "archipel.exe" } else { "archipel" }
    }

    /// The options for rustc.
    pub(crate) const fn flags(self) -> &'static [&'static str] {
        match self {
            // zig links its own musl. The other two are the flags for direct calls in `.cargo/config.toml`.
            Self::LinuxX86 => {
                &["-Clink-self-contained=no", "-Crelro-level=partial", "-Clink-arg=-Wl,-z,now"]
            }
            Self::LinuxArm => &["-Clink-self-contained=no"],
            Self::MacArm | Self::MacX86 | Self::Windows => &[],
        }
    }

    const fn is_mac(self) -> bool {
        matches!(self, Self::MacArm | Self::MacX86)
    }

    /// The name of a variable that build scripts read for this target, such as `CC`.
    fn variable(self, name: &str) -> String {
        format!("{name}_{}", self.triple().replace('-', "_"))
    }
}

/// Installs the compilers for a target, and returns `cargo ACTION --target TARGET` with them.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn cargo(root: &Path, action: &str, target: Target) -> Result<Command, String> {
    let Err(reason) = rustup::require_target(root, target.triple()) else {
        return with_c_compiler(root, &crate::cargo(), action, target);
    };
    conda::install(root, "rust-cross", &RUST_FROM_CONDA_FORGE)
        .map_err(|error| format!("{reason}\n{error}"))?;
    let programs = python::folder(root, "rust-cross/bin");
    let mut cargo = with_c_compiler(root, &Command::new(programs.join("cargo")), action, target)?;
    cargo.env("RUSTC", programs.join("rustc"));
    if target != Target::MacArm {
        cargo.arg("-Zbuild-std").env("RUSTC_BOOTSTRAP", "1");
    }
    Ok(cargo)
}

/// A call of this Cargo with a C compiler and a linker for the target.
fn with_c_compiler(
    root: &Path,
    cargo: &Command,
    action: &str,
    target: Target,
) -> Result<Command, String> {
    let mut command = Command::new(cargo.get_program());
    if target == Target::Windows {
        debian::install(&["gcc-mingw-w64-x86-64-win32"])?;
    } else if !(target.is_mac() && Target::this_machine().is_mac()) {
        let programs = python::install(root, "zig", &ZIG)?.join("bin");
        command = Command::new(programs.join("cargo-zigbuild"));
        command.env("CARGO", cargo.get_program());
        command.env("CARGO_ZIGBUILD_PYTHON_PATH", programs.join("python"));
        // `.cargo/config.toml` names the machine's own compiler, which cargo-zigbuild would not replace.
        command.env_remove(target.variable("CC"));
        if target.is_mac() {
            let headers = format!("-I{}", root.join(MACOS_HEADERS).display());
            command.env(target.variable("CFLAGS"), headers);
        }
    }
    crate::without_package_variables(&mut command);
    command.args([action, "--target", target.triple()]).current_dir(root);
    Ok(command)
}
