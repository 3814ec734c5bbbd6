//! Assembles a node from a [`system`], its servers and the host, and runs it: `archipel node`.
//!
//! ```text
//!   options ─▶ config_file ─▶ plan ─▶ run ─▶ status_log, stop
//!                               ├ join                └ addresses_file ─▶ `archipel doctor --dir`
//!                               └ restore
//! ```

pub mod addresses_file;
pub mod backup;
pub mod config_file;
mod config_values;
pub mod fuzzing;
mod join;
mod leaderless;
mod memory;
mod options;
pub mod plan;
pub mod recording;
mod removal;
pub mod restore;
mod root;
mod run;
mod security;
mod status_log;
mod stop;
pub mod system;
mod traces;

use std::path::Path;

use clap::ArgMatches;
use command::exit::{CommandError, CommandResult, Exit};
pub use command::{
    origin_options::OriginOptions,
    peer::{PEER_PORT_OFFSET, Peer},
};
use host_io::{FolderIdentity, HostConfig, StartError, StartMode};

pub use config_values::check_unit;
use options::{CLUSTER_TOKEN, LogFormat};
pub use options::{NodeOptions, node_command, replicas_parser};
use plan::Addresses;
pub use root::root_password;
use run::start_error;
pub use run::{Pages, folder_error};
use security::Security;
use traces::SampleRate;

/// Checks a node's data in the same way as at startup. A running node has already checked its data.
pub fn check_folder(folder: &Path, identity: &FolderIdentity) -> Result<(), StartError> {
    match host_io::check_folder(&HostConfig::new(
        folder.to_owned(),
        identity.node,
        StartMode::Resume,
    )) {
        Err(StartError::AlreadyRunning { .. }) => Ok(()),
        result => result,
    }
}

/// Runs a node, or only checks or prints its configuration.
pub fn run(options: &NodeOptions, matches: &ArgMatches, pages: Pages) -> CommandResult {
    let addresses = plan::addresses(options)?;
    plan::check(options)?;
    security::check(options, &addresses)?;
    if options.print_config {
        let matches = matches.subcommand_matches("node").expect("the command is node");
        config_file::check_printable(&node_command(), matches)?;
        print!("{}", config_file::print(&node_command(), matches));
        return Ok(Exit::Success);
    }
    let folder = plan::folder(options);
    let read_identity = || host_io::read_identity(&folder).map_err(|error| start_error(&error));
    let mut identity = read_identity()?;
    if identity.is_none() {
        restore::check_finished(options)?;
        plan::check_bootstrap(options)?;
    }
    if options.check && identity.is_none() {
        check_spaces(options)?;
    }
    if options.check {
        return check(options, &addresses, identity.as_ref());
    }
    command::log_lines::init(options.log_level.into(), options.log == LogFormat::Json);
    if identity.is_none() {
        restore::before_start(options)?;
        identity = read_identity()?;
    } else if let Some(file) = options.restore.as_ref().or(options.import.as_ref()) {
        tracing::info!("{} is not loaded, because this node already has data.", file.display());
    }
    if framework::process_usage::resident_bytes().is_none() {
        tracing::warn!(
            "/proc cannot be read, so this node does not report its memory and CPU usage."
        );
    }
    // The first use of a transparent huge page stops its thread for milliseconds. A node also works if this fails.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    let threads = usize::try_from(options.client_threads).expect("checked to be at most 256");
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(threads)
        .enable_all()
        .build()
        .map_err(|error| {
            CommandError::new(
                Exit::InternalError,
                format!("The client threads cannot be started: {error}."),
            )
        })?;
    let result = runtime.block_on(run::run(options, addresses, identity, pages));
    runtime.shutdown_background();
    result
}

/// `--check` refuses a name or host with leading or trailing spaces, which are invisible. A node that already has data
/// keeps its name.
fn check_spaces(options: &NodeOptions) -> CommandResult<()> {
    for (key, value) in [("name", Some(&options.name)), ("host", options.host.as_ref())] {
        let Some(value) = value.filter(|value| value.trim() != value.as_str()) else { continue };
        let place =
            options.config.as_deref().and_then(|path| config_file::place_of(path, key, value));
        let place = place.map_or_else(String::new, |place| format!("{place}: "));
        return Err(CommandError::usage(format!(
            "{place}The {key} {value:?} begins or ends with a space. Write {:?}.",
            value.trim()
        )));
    }
    Ok(())
}

/// `--check`: reads everything that a start would read, but opens no port and changes no file.
fn check(
    options: &NodeOptions,
    addresses: &Addresses,
    identity: Option<&FolderIdentity>,
) -> CommandResult {
    for warning in Security::open(&options.security)?.warnings() {
        eprintln!("archipel: {warning}");
    }
    options.traces.as_deref().map(traces::address).transpose()?;
    if options.join.is_empty() || identity.is_some() {
        plan::first_member(options, addresses, identity)?;
    }
    let folder = plan::folder(options);
    let path = folder.display();
    if let Some(identity) = identity {
        check_folder(&folder, identity).map_err(|error| start_error(&error))?;
        println!("The configuration is valid. The data of {} is in {path}.", identity.name);
    } else {
        restore::check_file(options)?;
        println!("The configuration is valid. The data folder {path} is still empty.");
    }
    Ok(Exit::Success)
}
