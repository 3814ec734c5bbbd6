//! Feature unification for `cargo test-crate`. This crate has no code.
//!
//! Cargo enables only the features that the selected packages ask for. With `cargo test -p archipel-raft`, `bytes`
//! lacks `std`, so the kernel and all crates above it are built a second time. `cargo test-crate` also selects this
//! package, whose dependencies ask for all features that `cargo test` enables. It has no tests, so Cargo builds none of
//! those dependencies for it. A test in `xtask/src/ci/workspace.rs` names a feature that is missing here.
//!
//! Cargo's `resolver.feature-unification` can replace this package once it is stable.
