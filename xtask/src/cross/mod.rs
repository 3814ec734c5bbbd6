//! Cross builds: the systems for which the program is released, and the compilers for each of them.
//!
//! | target | C compiler and linker |
//! |---|---|
//! | Linux, static with musl | zig, which has musl's headers; Rust's own linker |
//! | macOS | zig, which needs no SDK; on a Mac, Apple's |
//! | Windows | MinGW |
//!
//! The standard library comes from rustup.

pub(crate) mod steps;

use std::{env, path::Path, process::Command};

use crate::{debian, python, rustup};

/// cargo-zigbuild translates the options of rustc and of build scripts for zig.
const ZIG: [&str; 2] = ["ziglang==0.15.2", "cargo-zigbuild==0.24.0"];

/// The flags for direct calls between crates, which `.cargo/config.toml` explains.
const DIRECT_CALLS: &[&str] = &["-Crelro-level=partial", "-Clink-arg=-znow"];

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

    const fn is_linux(self) -> bool {
        matches!(self, Self::LinuxX86 | Self::LinuxArm)
    }

    const fn is_mac(self) -> bool {
        matches!(self, Self::MacArm | Self::MacX86)
    }

    /// The name of a variable that build scripts read for this target, such as `CC`.
    fn variable(self, name: &str) -> String {
        format!("{name}_{}", self.triple().replace('-', "_"))
    }
}

impl clap::ValueEnum for Target {
    fn value_variants<'a>() -> &'a [Self] {
        &Self::ALL
    }

    fn to_possible_value(&self) -> Option<clap::builder::PossibleValue> {
        Some(self.triple().into())
    }
}

/// Installs the compilers for a target, and returns `cargo ACTION --target TARGET`. `flags` are for rustc.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn cargo(
    root: &Path,
    action: &str,
    target: Target,
    flags: &[String],
) -> Result<Command, String> {
    rustup::require_target(root, target.triple())?;
    let mut cargo = with_c_compiler(root, action, target)?;
    if target.is_linux() {
        // Rust ships its own musl, so zig only compiles and `rust-lld` links.
        let triple = target.triple().replace('-', "_").to_uppercase();
        cargo.env(format!("CARGO_TARGET_{triple}_LINKER"), "rust-lld");
    }
    let own_flags = if target == Target::LinuxX86 { DIRECT_CALLS } else { &[] };
    // This variable replaces the flags in `.cargo/config.toml`, so it must contain all flags.
    let flags: Vec<&str> = flags.iter().map(String::as_str).chain(own_flags.to_vec()).collect();
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    Ok(cargo)
}

/// A call of Cargo with a C compiler and a linker for the target.
fn with_c_compiler(root: &Path, action: &str, target: Target) -> Result<Command, String> {
    let cargo = crate::cargo().get_program().to_owned();
    let mut command = Command::new(&cargo);
    if target == Target::Windows {
        debian::install(&["gcc-mingw-w64-x86-64-win32"])?;
    } else if !(target.is_mac() && Target::this_machine().is_mac()) {
        let programs = python::install(root, "zig", &ZIG)?.join("bin");
        command = Command::new(programs.join("cargo-zigbuild"));
        command.env("CARGO", cargo);
        command.env("CARGO_ZIGBUILD_PYTHON_PATH", programs.join("python"));
        // The variable is removed because `.cargo/config.toml` sets it to the machine's own compiler, which
        // cargo-zigbuild would not replace.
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
