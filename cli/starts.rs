//! `cargo test` builds a package's program only if the package has an integration test. This is that test. Without it,
//! the end-to-end tests, which are all in `tests/tests`, would have to wait for a second build before they could begin.

use harness::{command, run};

#[test]
fn the_program_starts_and_prints_its_version() {
    let printed = run(command(env!("CARGO_BIN_EXE_archipel")).arg("--version")).success();
    assert_eq!(printed.split_whitespace().nth(1), Some(env!("CARGO_PKG_VERSION")));
}
