//! Installs Python packages, each set in its own virtual environment below `target/foreign`. Some programs that Debian
//! lacks are also installed as Python packages.

use std::{
    env, fs, io,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{debian, files, output_of, succeed::succeed};

/// uv creates an environment in a tenth of pip's time.
const UV: &str = "uv==0.13.15";

/// The folder of an environment, or of anything else that is installed for tests.
pub(crate) fn folder(root: &Path, name: &str) -> PathBuf {
    crate::target_folder(root).join("foreign").join(name)
}

/// A search path on which `python3` is the system's Python, if there is one. The tests of the labs start Python
/// thousands of times, and a version manager's build can take twice as long to start.
///
/// # Errors
/// If the link to the system's Python cannot be created.
pub(crate) fn path_with_system_python(root: &Path) -> Result<String, String> {
    let links = folder(root, "system-python");
    match fs::create_dir_all(&links)
        .and_then(|()| symlink("/usr/bin/python3", links.join("python3")))
    {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            Err(format!("{}: {error}", links.display()))
        }
        _ => Ok(format!("{}:{}", links.display(), env::var("PATH").unwrap_or_default())),
    }
}

/// Creates the environment `name` with these packages, unless they are already installed there, and returns its folder.
///
/// # Errors
/// If a package cannot be installed.
pub(crate) fn install(root: &Path, name: &str, packages: &[&str]) -> Result<PathBuf, String> {
    let environment = folder(root, name);
    create_once(&environment, packages, || {
        let uv = installers(root)?.join("uv");
        let mut create = Command::new(&uv);
        succeed(
            create.args(["venv", "--quiet", "--clear", "--python", "python3"]).arg(&environment),
        )?;
        let mut install = Command::new(&uv);
        succeed(
            install
                .args(["pip", "install", "--quiet", "--python"])
                .arg(&environment)
                .args(packages),
        )
    })?;
    Ok(environment)
}

/// Unpacks the source distribution of a package, which contains its tests: `redis==5.2.1` in `redis-5.2.1`.
///
/// # Errors
/// If it cannot be downloaded.
pub(crate) fn unpack_sources(root: &Path, package: &str) -> Result<(), String> {
    let name = package.replace("==", "-");
    let downloads = folder(root, "");
    create_once(&downloads.join(&name), &[package], || {
        let mut pip = Command::new(installers(root)?.join("pip"));
        pip.args([
            "download",
            "--quiet",
            "--disable-pip-version-check",
            "--no-deps",
            "--no-binary",
        ]);
        let only_name = package.split("==").next().unwrap_or(package);
        succeed(pip.args([only_name, "--dest"]).arg(&downloads).arg(package))?;
        succeed(
            Command::new("tar").args(["-xf", &format!("{name}.tar.gz")]).current_dir(&downloads),
        )
    })
}

/// Installs uv, and returns the folder that contains uv and pip.
///
/// # Errors
/// If it cannot be installed.
pub(crate) fn installers(root: &Path) -> Result<PathBuf, String> {
    let environment = folder(root, "uv");
    create_once(&environment, &[UV], || {
        // Debian has Python's module for virtual environments in a separate package.
        if output_of(Command::new("python3").args(["-c", "import ensurepip, venv"])).is_err() {
            debian::install(&["python3-venv"])?;
        }
        succeed(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&environment))?;
        let mut pip = Command::new(environment.join("bin/pip"));
        succeed(pip.args(["install", "--quiet", "--disable-pip-version-check", UV]))
    })?;
    Ok(environment.join("bin"))
}

/// Calls `create`, unless an earlier call has completely filled the folder with the same packages.
///
/// # Errors
/// The error of `create`.
pub(crate) fn create_once(
    folder: &Path,
    packages: &[&str],
    create: impl FnOnce() -> Result<(), String>,
) -> Result<(), String> {
    let marker = folder.join("complete");
    let expected = packages.join("\n");
    if fs::read_to_string(&marker).is_ok_and(|present| present == expected) {
        return Ok(());
    }
    println!("Installing {} below target.", packages.join(", "));
    create()?;
    files::write_if_changed(&marker, expected.as_bytes())
}
