//! Embeds the browser module of `archipel play` in the executable, if `cargo xtask play` has built it. Without the
//! module, the executable runs the simulated cluster itself. The modules that run the labs in the book's page are
//! embedded in the same way.

use std::{env, fmt::Write, fs, path::Path};

/// The folder with the built modules, relative to this folder. For a release, `ARCHIPEL_PLAY_MODULES` overrides it.
const BUILT: &str = "../simulator/player/built";

/// The modules of the book's editor, and the generator of its problems.
const EDITOR_MODULES: [&str; 6] = [
    "python.wasm.gz",
    "python-library.bin.gz",
    "amaro.js.gz",
    "acorn.js.gz",
    "problems.wasm.gz",
    "licences.txt",
];

/// The stack of the main thread on Linux and macOS. Windows would give it only 1 MiB.
const STACK_BYTES: usize = 8 << 20;

fn main() {
    if env::var_os("CARGO_CFG_WINDOWS").is_some() {
        let is_msvc = env::var("CARGO_CFG_TARGET_ENV").is_ok_and(|name| name == "msvc");
        let option = if is_msvc { "/STACK:" } else { "-Wl,--stack," };
        println!("cargo::rustc-link-arg-bins={option}{STACK_BYTES}");
    }
    println!("cargo::rerun-if-env-changed=ARCHIPEL_PLAY_MODULES");
    let folder = env::var("ARCHIPEL_PLAY_MODULES").unwrap_or_else(|_| BUILT.to_owned());
    println!("cargo::rerun-if-changed={folder}");
    let out = env::var_os("OUT_DIR").expect("Cargo names a folder for what is made");
    for name in ["cluster", "store", "course"] {
        let file = format!("{name}.wasm.gz");
        let module = fs::read(Path::new(&folder).join(&file)).unwrap_or_default();
        let variable = format!("PLAY_{}", name.to_uppercase());
        println!("cargo::rustc-env={variable}={name}-{:016x}.wasm.gz", fnv1a(&module));
        fs::write(Path::new(&out).join(&file), module).expect("Cargo's folder can be written to");
    }
    let mut list = String::new();
    for file in EDITOR_MODULES {
        let Ok(module) = fs::read(Path::new(&folder).join(file)) else { continue };
        let (key, extension) = file.split_once('.').expect("each name has an extension");
        let hashed = format!("{key}-{:016x}.{extension}", fnv1a(&module));
        let name = if extension == "txt" { file } else { &hashed };
        let copy = Path::new(&out).join(file);
        fs::write(&copy, module).expect("Cargo's folder can be written to");
        let _ = writeln!(
            list,
            "({key:?}, {name:?}, include_bytes!({:?})),",
            copy.display().to_string()
        );
    }
    fs::write(Path::new(&out).join("editor_modules.rs"), format!("[{list}]"))
        .expect("Cargo's folder can be written to");
}

/// The hash (FNV-1a) in a module's file name, which lets browsers cache the module indefinitely.
fn fnv1a(bytes: &[u8]) -> u64 {
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, mix)
}
