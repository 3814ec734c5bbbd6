//! The book's pages: lessons, figures, sessions, slides, practice, and what a teacher prints.

mod exam;
mod figures;
mod first_hour;
mod handouts;
mod instructions;
mod layout;
pub(crate) mod lessons;
mod practice;
mod progress;
pub(crate) mod session_steps;
mod sessions;
pub(crate) mod slides;
