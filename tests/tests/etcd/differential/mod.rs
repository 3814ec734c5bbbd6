//! Runs the same operations on two servers and compares every response.
//!
//! ```text
//!   seed ── draw ──▶ operations ──▶ endpoint A ──▶ answers ─┐
//!                        │                                  ├─▶ run: same, or a difference that is known?
//!                        └────────▶ endpoint B ──▶ answers ─┘      │ neither
//!                                                                  ▼
//!                        shrink: fewer operations, on fresh servers, with the same kind of difference
//! ```

mod draw;
mod endpoint;
mod flaws;
mod known_differences;
mod operation;
mod report;
mod response;
mod run;
mod scenarios;
mod stream;
mod tests;
mod text;
