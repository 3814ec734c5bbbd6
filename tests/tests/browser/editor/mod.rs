//! The editor in a lab's page, both with `archipel learn` and on the static site.

mod busy_machine;
mod check_results;
mod completion_and_search;
mod drafts;
mod keys_and_colours;
pub(crate) mod labs_on_disk;
mod long_lines;
mod random_walk;
pub(crate) mod static_site;
mod typescript_sandbox;
mod typing;
mod watch_the_run;
