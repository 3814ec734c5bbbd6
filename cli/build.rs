//! Puts the cluster of `archipel play` for browsers into the program, if `cargo xtask play` has built it. Without it
//! the program runs that cluster itself.

use std::{env, fs, path::Path};

/// Where it is built, from this folder. For a release, `ARCHIPEL_PLAY_MODULES` names another.
const BUILT: &str = "../simulator/player/built";

fn main() {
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
}

/// The hash that is part of a module's name, so that browsers may keep it for as long as they like (FNV-1a).
fn fnv1a(bytes: &[u8]) -> u64 {
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, mix)
}
