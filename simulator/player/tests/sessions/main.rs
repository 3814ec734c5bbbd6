//! Runs that a page watches through a `PlaySession`.

mod captions;
mod mutants;
mod repeatable_runs;
mod split_votes;
mod stories;
