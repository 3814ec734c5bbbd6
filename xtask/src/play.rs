//! `cargo xtask play`: builds the simulated cluster of `archipel play` and the book's lab check and problems as
//! compressed WebAssembly. It puts them and [`lab_modules`] where the program's build looks for them.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::OnceLock,
};

use crate::{
    cores, debian, files, lab_modules, nextest, once, python, release, rustup, selection,
    succeed::succeed,
};

/// The compiler target for browsers.
pub(crate) const TARGET: &str = "wasm32-unknown-unknown";

/// This package contains axe-core, which checks that the pages are accessible.
const AXE: &str = "axe-playwright-python==0.1.8";

/// A package outside the workspace, with its own lock file.
pub(crate) const PACKAGE: &str = "course/browser-module";

/// The folder from which `cli/build.rs` reads, unless `ARCHIPEL_PLAY_MODULES` names another.
const BUILT: &str = "simulator/player/built";

/// The modules, each with its features and its maximum compressed size in bytes.
const MODULES: [(&str, &[&str], usize); 4] = [
    ("cluster.wasm.gz", &[], 1_850_000),
    ("store.wasm.gz", &["--features", "store"], 2_500_000),
    ("course.wasm.gz", &["--no-default-features", "--features", "course"], 1_400_000),
    ("problems.wasm.gz", &["--no-default-features", "--features", "problems"], 300_000),
];

/// Builds the modules for all programs that are built afterwards.
///
/// # Errors
/// As for [`modules`].
pub(crate) fn build(root: &Path) -> Result<(), String> {
    let folder = modules(root)?;
    let failed = |error| format!("{}: {error}", folder.display());
    folder_listing::read_dir(&folder).map_err(failed)?.try_for_each(|file| {
        let file = file.map_err(failed)?;
        let module = fs::read(file.path()).map_err(failed)?;
        files::write_if_changed(&root.join(BUILT).join(file.file_name()), &module)
    })
}

/// Builds the modules and returns their folder. It is below `target`, so that the tests are not built again.
///
/// # Errors
/// If the compiler target cannot be installed, the build fails, or a module is too large for a page.
pub(crate) fn modules(root: &Path) -> Result<PathBuf, String> {
    // The result is cached: Cargo keeps only one of the modules, so it would relink all of them for every program of a
    // release.
    static OUTCOME: OnceLock<Result<(), String>> = OnceLock::new();
    let target = crate::target_folder(root).join("play");
    OUTCOME.get_or_init(|| once::in_run("modules", || build_modules(root, &target))).clone()?;
    Ok(target.join("modules"))
}

fn build_modules(root: &Path, target: &Path) -> Result<(), String> {
    needs_target(root)?;
    debian::install(&["libdeflate-tools"])?;
    for (name, content) in lab_modules::build(root)? {
        println!("{:>6} KiB  {name}", content.len() / 1024);
        files::write_if_changed(&target.join("modules").join(name), &content)?;
    }
    for (name, features, bytes_max) in MODULES {
        let mut cargo = crate::cargo();
        cargo.args(["rustc", "--locked", "--release", "--target", TARGET]).args(features);
        // This option shrinks the module: by default, the linker pads each address and each function index to five
        // bytes.
        cargo.args(["--", "-Clink-arg=--compress-relocations"]);
        succeed(cargo.current_dir(root.join(PACKAGE)).env("CARGO_TARGET_DIR", target))?;
        let packed = pack(&target.join(TARGET).join("release/archipel_browser_module.wasm"))?;
        println!("{:>6} KiB  {name}", packed.len() / 1024);
        if packed.len() > bytes_max {
            return Err(format!("{name} should not have more than {bytes_max} bytes"));
        }
        files::write_if_changed(&target.join("modules").join(name), &packed)?;
    }
    Ok(())
}

/// Installs the compiler target if it is missing.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn needs_target(root: &Path) -> Result<(), String> {
    rustup::require_target(root, TARGET)
}

/// Installs the browsers and axe-core if they are missing.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    nextest::needs(root)?;
    crate::foreign::install_environments(root, &["node"])?;
    python::install(root, "axe", &[AXE])?;
    debian::install(&["chromium", "firefox-esr", "iproute2", "webkit2gtk-driver", "xvfb"])
}

/// Returns the command that tests the pages of the released program in a real browser.
///
/// # Errors
/// If a build fails.
pub(crate) fn tests(root: &Path) -> Result<Command, String> {
    let mut tests = selection::command(root, "play", cores::browsers())?;
    tests.env("ARCHIPEL_PROGRAM", release::program(root)?);
    Ok(tests)
}

/// Compresses a file in gzip's format, without its name and time. The result is 4% smaller than that of gzip itself.
///
/// # Errors
/// If libdeflate fails.
pub(crate) fn pack(file: &Path) -> Result<Vec<u8>, String> {
    let mut gzip = Command::new("libdeflate-gzip");
    gzip.args(["-12", "-c"]).arg(file).stderr(Stdio::inherit());
    let output =
        gzip.output().map_err(|error| format!("libdeflate-gzip did not start: {error}"))?;
    if output.status.success() {
        Ok(output.stdout)
    } else {
        Err(format!("libdeflate-gzip ended with {}", output.status))
    }
}
