//! Builds CPython for WASI from Debian's sources, without a patch. This takes three minutes, once.

use std::{
    env,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use super::{Pinned, check_hash, unpack};
use crate::{debian, files, python, succeed::succeed};

/// All revisions of Debian 12's package have the same original archive.
pub(super) const SOURCES: Pinned =
    ("python3.11", "2411c74bda5bbcfcddaf4531f66d1adc73f247f529aee981b029513aefdbf849");
pub(super) const SOURCE_FOLDER: &str = "Python-3.11.2";
pub(super) const LIBRARIES: [Pinned; 2] = [
    (
        "wasi-libc=0.0~git20220510.9886d3d-2",
        "513e25eeca77f7e31adf928b684714dd656cc6bc70c2970abfe3b4117e3b736f",
    ),
    (
        "libclang-rt-14-dev-wasm32=1:14.0.6-12",
        "d997240904fa3b0ed62f759fb374082004d15bb1fb27c990fe98657e3287c9c4",
    ),
];

/// The build needs a Python of the same minor version.
const BUILD_PYTHON: &str = "/usr/bin/python3.11";
const COMPILER: &str = "clang-14 --target=wasm32-wasi -nostdinc -isystem /usr/lib/llvm-14/lib/clang/14.0.6/include \
                        -isystem ../usr/include/wasm32-wasi";
const LINKER_OPTIONS: &str = "-B../usr/lib/wasm32-wasi -L../usr/lib/wasm32-wasi \
                              -resource-dir=../usr/lib/llvm-14/lib/clang/14.0.6";
const CONFIGURE_OPTIONS: &str = "--quiet --host=wasm32-unknown-wasi --disable-test-modules --without-doc-strings \
                                 --disable-ipv6 --with-pkg-config=no AR=llvm-ar-14 READELF=true";
const MODULE_OPTIONS: &str = "-Os -mexec-model=reactor -D_WASI_EMULATED_SIGNAL -I. -IInclude libpython3.11.a \
                              -lwasi-emulated-signal -lwasi-emulated-getpid -lwasi-emulated-process-clocks \
                              -Wl,-z,stack-size=2097152,--stack-first,--strip-all,--max-memory=1073741824";
/// Modules in C that are large, or cannot work in a page.
const DISABLED: &str = "*disabled*\n_decimal pyexpat _elementtree _codecs_cn _codecs_hk _codecs_iso2022 _codecs_jp \
                        _codecs_kr _codecs_tw _multibytecodec audioop _socket _asyncio _pickle _lsprof _zoneinfo cmath \
                        _csv _crypt select\n";

/// The results of the build.
pub(super) struct Python {
    /// The folder that contains the unpacked libraries.
    pub(super) folder: PathBuf,
    pub(super) module: PathBuf,
    pub(super) library: PathBuf,
    pub(super) licence: PathBuf,
}

pub(super) fn build(root: &Path) -> Result<Python, String> {
    debian::install(&["clang-14", "lld-14", "llvm-14", "make", "python3.11"]).map_err(|error| {
        format!(
            "{error}. CPython for the page is built on Debian 12: see docs/learn/browser-editor.md"
        )
    })?;
    let folder = python::folder(root, "cpython-wasi");
    let sources = folder.join(SOURCE_FOLDER);
    python::create_once(&folder, &[SOURCE_FOLDER, LIBRARIES[0].0, LIBRARIES[1].0], || {
        compile(&folder, &sources)
    })?;

    let module = folder.join("python.wasm");
    let library = folder.join("python-library.bin");
    let ours = root.join("xtask/src/lab_modules");
    let mut words = COMPILER.split_whitespace();
    let mut link = Command::new(words.next().unwrap_or_default());
    link.args(words).args(LINKER_OPTIONS.split_whitespace()).arg(ours.join("python.c"));
    succeed(
        link.args(MODULE_OPTIONS.split_whitespace()).arg("-o").arg(&module).current_dir(&sources),
    )?;
    let mut pack = Command::new(BUILD_PYTHON);
    // A fixed seed makes the build reproducible: the order of a set in compiled code depends on the hashes of its
    // strings.
    pack.env("PYTHONHASHSEED", "0");
    succeed(pack.arg(ours.join("pack_library.py")).arg(sources.join("Lib")).arg(&library))?;
    Ok(Python { folder, module, library, licence: sources.join("Doc/license.rst") })
}

fn compile(folder: &Path, sources: &Path) -> Result<(), String> {
    LIBRARIES.into_iter().try_for_each(|(package, hash)| unpack(folder, package, hash))?;
    let archive = debian::source_from_bookworm(&folder.join("source-downloads"), SOURCES.0)?;
    check_hash(&archive, SOURCES.1)?;
    succeed(Command::new("tar").arg("-xf").arg(archive).current_dir(folder))?;
    files::write_if_changed(&sources.join("Modules/Setup.local"), DISABLED.as_bytes())?;

    let mut configure = Command::new("sh");
    configure.arg("configure").args(CONFIGURE_OPTIONS.split_whitespace()).args([
        format!("--build={}-linux-gnu", env::consts::ARCH),
        format!("--with-build-python={BUILD_PYTHON}"),
        format!("CC={COMPILER}"),
        format!("LDFLAGS={LINKER_OPTIONS}"),
        "OPT=-DNDEBUG -fwrapv -Os -w".to_owned(),
    ]);
    configure.env("CONFIG_SITE", sources.join("Tools/wasm/config.site-wasm32-wasi"));
    succeed(configure.current_dir(sources).stdout(Stdio::null()))?;
    let jobs = thread::available_parallelism().map_or(1, usize::from);
    let mut make = Command::new("make");
    // A fixed date makes the build reproducible: the interpreter contains the time of its build.
    make.env("SOURCE_DATE_EPOCH", "0");
    succeed(
        make.args(["--silent", &format!("--jobs={jobs}"), "libpython3.11.a"]).current_dir(sources),
    )
}
