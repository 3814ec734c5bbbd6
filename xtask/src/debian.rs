//! Installs third-party programs from Debian.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::succeed::succeed;

/// Packages that start a service, each with the name of the service.
const SERVICES: [(&str, &str); 6] = [
    ("etcd-server", "etcd"),
    ("beanstalkd", "beanstalkd"),
    ("redis-server", "redis-server"),
    ("ngircd", "ngircd"),
    ("prometheus", "prometheus"),
    ("postgresql", "postgresql"),
];

/// Installs missing packages and prints their names.
///
/// # Errors
/// If they cannot be installed.
pub(crate) fn install(packages: &[&str]) -> Result<(), String> {
    let missing: Vec<&str> = packages.iter().copied().filter(|one| !is_installed(one)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let names = missing.join(" ");
    println!("Installing Debian's {names}, which needs root.");
    let by_hand = format!("install {names} by hand, on Debian with `apt-get install {names}`");
    apt(&["update"]).map_err(|error| format!("{error}; {by_hand}"))?;
    let args = [&["install", "--yes", "--no-install-recommends"], missing.as_slice()].concat();
    apt(&args).map_err(|error| format!("{error}; {by_hand}"))?;
    for (package, service) in SERVICES {
        if missing.contains(&package) {
            stop_service(service);
        }
    }
    Ok(())
}

/// Downloads the original sources of a package and returns their archive. The system's own list of sources stays as it
/// is.
///
/// # Errors
/// If they cannot be downloaded.
pub(crate) fn source(folder: &Path, package: &str) -> Result<PathBuf, String> {
    let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
    let codename = release.lines().find_map(|line| line.strip_prefix("VERSION_CODENAME="));
    let codename = codename.ok_or("only Debian has sources of its packages")?;
    let action = ["source", "--download-only", package];
    download(folder, "deb-src", codename, &action, ".orig.tar")
}

/// Like [`source`], from Debian 12.
///
/// # Errors
/// If they cannot be downloaded.
pub(crate) fn source_from_bookworm(folder: &Path, package: &str) -> Result<PathBuf, String> {
    let archive = download(
        folder,
        "deb-src",
        "bookworm",
        &["source", "--download-only", package],
        ".orig.tar",
    )?;
    // The file that was found may be the archive's signature, `ARCHIVE.asc`.
    Ok(if archive.extension().is_some_and(|end| end == "asc") {
        archive.with_extension("")
    } else {
        archive
    })
}

/// Downloads `NAME=VERSION` of Debian 12, and returns its file. Nothing is installed.
///
/// # Errors
/// If it cannot be downloaded.
pub(crate) fn download_from_bookworm(folder: &Path, package: &str) -> Result<PathBuf, String> {
    let name = package.split('=').next().unwrap_or(package);
    download(folder, "deb", "bookworm", &["download", package], &format!("{name}_"))
}

/// Unpacks the newest version of a package, that of Debian's unstable suite, into `folder`. Nothing is installed.
///
/// # Errors
/// If it cannot be downloaded.
pub(crate) fn unpack_newest(folder: &Path, package: &str) -> Result<(), String> {
    let file = download(folder, "deb", "sid", &["download", package], ".deb")?;
    succeed(Command::new("dpkg-deb").arg("--extract").arg(file).arg(folder))
}

/// Like `unpack_newest`, but unpacks the version from Debian 13.
///
/// # Errors
/// If it cannot be downloaded.
pub(crate) fn unpack_from_trixie(folder: &Path, package: &str) -> Result<(), String> {
    // Without the suite, apt would choose a newer version that is installed.
    let action = ["download", &format!("{package}/trixie")];
    let file = download(folder, "deb", "trixie", &action, &format!("{package}_"))?;
    succeed(Command::new("dpkg-deb").arg("--extract").arg(file).arg(folder))
}

/// Runs `apt-get` in `folder` with only one source, and returns the file whose name contains `name_part`.
fn download(
    folder: &Path,
    kind: &str,
    suite: &str,
    action: &[&str],
    name_part: &str,
) -> Result<PathBuf, String> {
    let failed = |error: std::io::Error| format!("{}: {error}", folder.display());
    fs::create_dir_all(folder.join("lists/partial")).map_err(failed)?;
    let line = format!("{kind} http://deb.debian.org/debian {suite} main\n");
    fs::write(folder.join("sources.list"), line).map_err(failed)?;
    let folder = folder.canonicalize().map_err(failed)?;
    let option = |name: &str, path: &str| format!("-oDir::{name}={}", folder.join(path).display());
    let options = [
        option("Etc::sourcelist", "sources.list"),
        "-oDir::Etc::sourceparts=-".to_owned(),
        option("State::lists", "lists"),
    ];
    for action in [&["update"], action] {
        let mut command = Command::new("apt-get");
        command.args(&options).args(action).current_dir(&folder);
        succeed(command.stdout(Stdio::null()).stderr(Stdio::null()))?;
    }
    let mut files = folder_listing::read_dir(&folder).map_err(failed)?.filter_map(Result::ok);
    let is_wanted = |file: &fs::DirEntry| file.file_name().to_string_lossy().contains(name_part);
    let file = files.find(is_wanted).map(|file| file.path());
    file.ok_or_else(|| format!("`apt-get {}` has found no {name_part} file", action.join(" ")))
}

/// Stops the server that a package starts on systems with systemd. Tests start their own.
fn stop_service(service: &str) {
    let mut command = Command::new("systemctl");
    command.args(["disable", "--now", service]).stdout(Stdio::null()).stderr(Stdio::null());
    // Without systemd the package has started nothing.
    if command.status().is_ok_and(|status| status.success()) {
        println!(
            "Stopping the service {service}, which its package has started: tests start their own."
        );
    }
}

fn is_installed(package: &str) -> bool {
    let mut command = Command::new("dpkg-query");
    command.args(["--show", "--showformat=${Status}", package]);
    command.output().is_ok_and(|printed| printed.stdout.ends_with(b"ok installed"))
}

fn apt(arguments: &[&str]) -> Result<(), String> {
    let text = format!("apt-get {}", arguments.join(" "));
    let mut command = Command::new("apt-get");
    command.args(arguments).env("DEBIAN_FRONTEND", "noninteractive").stdout(Stdio::null());
    let status = command.status().map_err(|error| format!("`{text}` did not start ({error})"))?;
    if status.success() { Ok(()) } else { Err(format!("`{text}` ended with {status}")) }
}
