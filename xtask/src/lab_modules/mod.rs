//! Builds the third-party modules that the labs need in the book's page: CPython as WebAssembly, the TypeScript type
//! stripper Amaro, and the parser Acorn. Each has a pinned version and a verified hash, and `licences.txt` contains
//! their licences. The results are kept below `target/foreign`.

mod cpython;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use crate::{bom, conda, debian, files, output_of, play::pack, python};

/// A package of Debian 12 with its version, and the SHA-256 hash of its file.
type Pinned = (&'static str, &'static str);

/// Node bundles Amaro as one script and uses it to strip types. Taking Amaro from Node makes the page accept the same
/// TypeScript as Node.
const NODE: &str = "nodejs=24.16.0";
const AMARO_HASH: &str = "b878f771a6e0aa2a134c000f4b139fc629f35fa6190d66eb0fc599ca1c9d6ce3";
const ACORN_HASH: &str = "2261c5f0e4abe860e889dfc67081683a4ba4d27deb7f4cbc8ad06a1b7fdd510c";
/// The scripts that are taken from Node, each with its file, its name inside Node and its hash.
const NODE_SCRIPTS: [(&str, &str, &str); 2] = [
    ("amaro.js", "internal/deps/amaro/dist/index", AMARO_HASH),
    ("acorn.js", "internal/deps/acorn/acorn/dist/acorn", ACORN_HASH),
];

/// The file with the licences, among the modules.
pub(crate) const LICENCES: &str = "licences.txt";

/// A third-party program in the modules, as the bill of materials lists it.
pub(crate) struct Component {
    /// Its package URL, which ends with `/NAME@VERSION`.
    pub(crate) url: &'static str,
    /// An SPDX expression.
    pub(crate) licence: &'static str,
    /// The SHA-256 hash of the file that the build takes it from.
    pub(crate) hash: &'static str,
}

/// All third-party components of the modules. Rust packages are not listed, because the program itself also contains
/// them.
pub(crate) const COMPONENTS: [Component; 5] = [
    Component {
        url: "pkg:generic/cpython@3.11.2",
        licence: "Python-2.0",
        hash: cpython::SOURCES.1,
    },
    Component {
        url: "pkg:deb/debian/wasi-libc@0.0~git20220510.9886d3d-2",
        licence: "MIT AND BSD-2-Clause AND CC0-1.0",
        hash: cpython::LIBRARIES[0].1,
    },
    Component {
        url: "pkg:generic/compiler-rt@14.0.6",
        licence: "Apache-2.0 WITH LLVM-exception",
        hash: cpython::LIBRARIES[1].1,
    },
    Component { url: "pkg:npm/amaro@1.1.9", licence: "MIT AND Apache-2.0", hash: AMARO_HASH },
    Component { url: "pkg:npm/acorn@8.16.0", licence: "MIT", hash: ACORN_HASH },
];

impl Component {
    /// Its name and its version.
    pub(crate) fn name_and_version(&self) -> (&'static str, &'static str) {
        let last = self.url.rsplit('/').next().and_then(|last| last.split_once('@'));
        last.expect("a package URL ends with a name and a version")
    }
}

/// Returns the names and contents of the files that `cli/build.rs` puts into the program.
///
/// # Errors
/// If a package cannot be installed or has the wrong hash, or CPython cannot be built.
pub(crate) fn build(root: &Path) -> Result<Vec<(&'static str, Vec<u8>)>, String> {
    let python = cpython::build(root)?;
    let scripts = node_scripts(root)?;
    let licences = [
        ("CPython", read(&python.licence)?),
        ("wasi-libc", read(&python.folder.join("usr/share/doc/wasi-libc/copyright"))?),
        (
            "compiler-rt",
            read(&python.folder.join("usr/share/doc/libclang-rt-14-dev-wasm32/copyright"))?,
        ),
        ("Acorn, Amaro and SWC", read(&scripts.join(LICENCES))?),
    ];
    let licences =
        licences.map(|(name, text)| format!("\n{}\n\n{name}\n\n{}\n", "=".repeat(80), text.trim()));
    let licences = licences.concat();
    let of_rust = bom::licences_of_modules(root)?;
    Ok(vec![
        ("python.wasm.gz", pack(&python.module)?),
        ("python-library.bin.gz", pack(&python.library)?),
        ("amaro.js.gz", pack(&scripts.join("amaro.js"))?),
        ("acorn.js.gz", pack(&scripts.join("acorn.js"))?),
        (
            LICENCES,
            format!("The book's figures and labs use the programs below.\n{licences}{of_rust}")
                .into(),
        ),
    ])
}

/// Returns the folder that contains [`NODE_SCRIPTS`] and their licences.
fn node_scripts(root: &Path) -> Result<PathBuf, String> {
    let folder = python::folder(root, "amaro");
    let environment = python::folder(root, "amaro-node");
    python::create_once(&folder, &[NODE, AMARO_HASH, ACORN_HASH], || {
        conda::install(root, "amaro-node", &[NODE])?;
        for (file, name, hash) in NODE_SCRIPTS {
            let print = format!("process.stdout.write(process.binding('natives')['{name}'])");
            let text =
                output_of(Command::new(environment.join("bin/node")).args(["--eval", &print]))?;
            files::write_if_changed(&folder.join(file), text.as_bytes())?;
            check_hash(&folder.join(file), hash)?;
        }
        // Node's licence has a section for each of its parts.
        let text = read(&package_of_node(&environment)?.join("info/licenses/LICENSE"))?;
        let section = |part: &str| {
            let found = text.split("\n- ").find(|item| item.starts_with(&format!("{part},")));
            found.ok_or_else(|| format!("Node's licence has no section for {part}"))
        };
        let sections = [section("Acorn")?, section("amaro")?, section("swc")?];
        files::write_if_changed(&folder.join(LICENCES), sections.join("\n").as_bytes())
    })?;
    Ok(folder)
}

/// The folder in which micromamba has unpacked Node's package. The installed environment does not include Node's
/// licence.
fn package_of_node(environment: &Path) -> Result<PathBuf, String> {
    let records = fs::read_dir(environment.join("conda-meta")).into_iter().flatten().flatten();
    let mut records =
        records.filter(|record| record.file_name().to_string_lossy().starts_with("nodejs-"));
    let record = read(&records.next().ok_or("micromamba has no record of Node")?.path())?;
    let record: Value = serde_json::from_str(&record).map_err(|error| error.to_string())?;
    Ok(record["extracted_package_dir"]
        .as_str()
        .ok_or("micromamba has not kept Node's package")?
        .into())
}

/// Downloads a package, checks it, and unpacks it into `folder`.
fn unpack(folder: &Path, package: &str, hash: &str) -> Result<(), String> {
    let file = debian::download_from_bookworm(&folder.join("downloads"), package)?;
    check_hash(&file, hash)?;
    output_of(Command::new("dpkg-deb").arg("--extract").arg(file).arg(folder)).map(drop)
}

fn check_hash(file: &Path, expected: &str) -> Result<(), String> {
    let printed = output_of(Command::new("sha256sum").arg(file))?;
    match printed.split(' ').next() {
        Some(found) if found == expected => Ok(()),
        found => Err(format!(
            "{} has the hash {}, not {expected}",
            file.display(),
            found.unwrap_or_default()
        )),
    }
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use harness::Folder;

    use super::{COMPONENTS, Component, check_hash, cpython};

    #[test]
    fn the_bill_of_materials_has_the_pinned_versions() {
        let [python, libc, compiler_rt, ..] =
            COMPONENTS.each_ref().map(Component::name_and_version).map(|(_, version)| version);
        for (pinned, version) in [
            (cpython::SOURCE_FOLDER, python),
            (cpython::LIBRARIES[0].0, libc),
            (cpython::LIBRARIES[1].0, compiler_rt),
        ] {
            assert!(pinned.contains(version), "{pinned} is not version {version}");
        }
    }

    #[test]
    fn a_file_with_the_wrong_hash_is_refused() {
        let folder = Folder::new("hash");
        let file = folder.join("file");
        let empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        std::fs::write(&file, "").expect("there is room");
        assert_eq!(check_hash(&file, empty), Ok(()));
        std::fs::write(&file, "changed").expect("there is room");
        assert!(check_hash(&file, empty).is_err_and(|error| error.contains("has the hash")));
    }
}
