//! The chat's page.

pub(crate) mod keyboard_and_screen_reader;
mod messages;
