//! Runs that a page watches through a `PlayResponder`.

mod captions;
mod mutants;
mod repeatable_runs;
mod split_votes;
mod stories;
