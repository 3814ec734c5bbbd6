//! Tests of the chat's state machine: golden scripts, random commands compared with the model, and encodings.
#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod describe;
mod encoding;
mod lapse;
mod lapse_properties;
mod modes;
mod old_lapse;
mod overhead;
mod random;
mod reopening;
mod scripts;
mod store;
mod wrong_clock;
