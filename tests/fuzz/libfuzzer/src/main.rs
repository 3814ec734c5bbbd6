//! Runs the target that the environment variable `FUZZ_TARGET` names under libFuzzer, with a memory limit.
//!
//! `cargo xtask fuzz` builds and starts this program.
#![no_main]

use std::{alloc::System, env, sync::LazyLock};

use cap::Cap;
use fuzz::{TARGETS, Target};
use libfuzzer_sys::fuzz_target;

#[global_allocator]
static MEMORY: Cap<System> = Cap::new(System, usize::MAX);

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let name = env::var("FUZZ_TARGET").unwrap_or_default();
    let target = TARGETS.iter().find(|target| target.name == name);
    let target = target.expect("FUZZ_TARGET is the name of a folder in tests/fuzz/corpus");
    MEMORY.set_limit(target.memory_bytes_max).expect("no input has run yet");
    target
});

fuzz_target!(|data: &[u8]| (TARGET.run)(data));
