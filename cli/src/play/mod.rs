//! `archipel play`: a page with a simulated cluster that runs the production code. The page is part of the program, so
//! no network is needed.
//!
//! ```text
//!   files     the page, and the simulated cluster as WebAssembly if it was built; nodes serve them too
//!   editor    the files of the book's editor, which are beside them
//!   runs      the clusters of tabs without WebAssembly, which run in this program
//!   serve     an HTTP server for both, for this machine only
//! ```

mod editor;
mod files;
mod runs;
mod serve;

use std::{
    fs, io,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
};

use clap::Args;
use command::{
    cluster::EntryOptions,
    desktop::open_in_browser,
    exit::{CommandError, CommandResult, Exit},
};
pub(crate) use editor::EDITOR_FILES;
use framework::PageFile;
use player::address_hash;

use crate::{
    server_commands::load_recording,
    sim::{ScenarioOptions, print_mutants},
};

#[cfg(unix)]
pub(crate) use files::{CLUSTER_PAGE, WITHOUT_MODULES};
pub(crate) use files::{SYSTEM_PAGE, file_with_modules, file_without_modules, pages};
pub(crate) use runs::Runs;
pub(crate) use serve::{EditorBackend, ServedFile, Site, is_same_origin, serve};

/// Simulate a cluster in the browser, and inject faults.
///
/// Cut a node's power, partition the network or damage a disk, and watch how the servers' code reacts, one event at a
/// time, forwards and backwards.
///
/// All options of a scenario in `archipel sim --help` work here too, so the options that `archipel sim` prints for a
/// failure open that run. What you do in the page becomes part of its address, and `archipel sim` repeats the run from
/// the options in that address.
///
/// With --cluster, the page shows what just happened in a running cluster: the last inputs of its nodes, one event at a
/// time. Viewing the inputs does not affect the cluster.
#[derive(Args, Debug)]
#[command(
    mut_args(ScenarioOptions::hide_advanced),
    after_help = "\
Examples:
  archipel play
  archipel play --seed 7 --no-faults --nodes 5 --actions 2500:power-cut:1
  archipel play --mutant b16 --nodes 5
  archipel play --cluster 127.0.0.1:3001
  archipel play --cluster 127.0.0.1:3001 --save recording
  archipel play --recording recording
  archipel play --out page"
)]
pub(crate) struct PlayOptions {
    /// The port on this machine; 0 chooses a free port.
    #[arg(long, value_name = "PORT", default_value_t = 7400)]
    port: u16,
    /// Only print the address of the page.
    #[arg(long)]
    no_open: bool,
    /// Run the simulation in this process instead of in the browser, for browsers without WebAssembly.
    #[arg(long)]
    native: bool,
    /// Write the page to this folder as a static website.
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["port", "no_open", "native"])]
    out: Option<PathBuf>,
    #[command(flatten)]
    recordings: RecordingOptions,
    /// The scenario to open.
    #[command(flatten)]
    scenario: ScenarioOptions,
}

// The options for the recordings of a real cluster.
#[derive(Args, Debug)]
pub(crate) struct RecordingOptions {
    /// Show the last inputs of a running cluster, given the address of a node. If the cluster has users, only users
    /// with the role root may see them.
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        help_heading = "Recordings",
        conflicts_with_all = ["out", "recording"]
    )]
    pub(crate) cluster: Vec<String>,
    /// Save the last inputs to this folder instead of showing them. The files contain data of all users.
    #[arg(long, value_name = "FOLDER", help_heading = "Recordings", requires = "cluster")]
    pub(crate) save: Option<PathBuf>,
    /// Show saved inputs: files, or a folder that contains them. A node that stops because of a violated invariant also
    /// leaves such a file in its data folder.
    #[arg(
        long,
        value_name = "PATH",
        num_args = 1..,
        help_heading = "Recordings",
        conflicts_with = "out"
    )]
    pub(crate) recording: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) entry: EntryOptions,
}

/// Runs the command.
pub(crate) fn run(options: &PlayOptions) -> CommandResult {
    if let Some(folder) = &options.out {
        let files = files_for_web_servers()?;
        write_files(folder, files.map(|file| (file.name, file.bytes)))?;
        println!(
            "The page was written to {}. Any web server can serve this folder.",
            folder.join("index.html").display()
        );
        return Ok(Exit::Success);
    }
    if options.scenario.lists_mutants() {
        print_mutants();
        return Ok(Exit::Success);
    }
    if !options.recordings.cluster.is_empty() || !options.recordings.recording.is_empty() {
        return show_recording(options);
    }
    let address = address(&options.scenario)?;
    let has_modules = pages().is_some() && !options.native;
    let site = if has_modules {
        Site { find: file_with_modules, runs: None }
    } else {
        Site { find: file_without_modules, runs: Some(Runs::new()) }
    };
    serve_and_open(site, options.port, !options.no_open, |port| {
        let page = format!("http://127.0.0.1:{port}/{address}");
        println!("The cluster is at {page}\nStop with Ctrl-C.");
        page
    })
}

/// Shows or saves the last inputs of a running cluster, or shows those in files.
fn show_recording(options: &PlayOptions) -> CommandResult {
    if !options.scenario.is_empty() {
        return Err(CommandError::usage(
            "A recording is not a simulation, so it has no scenario. Leave out the scenario options.",
        ));
    }
    let Some(runs) = load_recording(&options.recordings)? else { return Ok(Exit::Success) };
    let site = Site { find: file_without_modules, runs: Some(runs) };
    serve_and_open(site, options.port, !options.no_open, |port| {
        let page = format!("http://127.0.0.1:{port}/#recording");
        println!("The recording is at {page}\nStop with Ctrl-C.");
        page
    })
}

/// The fragment of the page's URL. Without options it is empty, and the page chooses a cluster.
fn address(options: &ScenarioOptions) -> CommandResult<String> {
    if options.is_empty() {
        return Ok(String::new());
    }
    let mut scenario = options.scenario()?;
    if !options.has("seed") {
        // Without a seed, no random faults are injected: the reader causes all faults.
        scenario.seed = 7;
        scenario.is_fault_free = true;
        scenario
            .check_action_targets()
            .map_err(|error| CommandError::usage(format!("{error}.")))?;
    }
    Ok(format!("#{}", address_hash(&scenario.to_string())))
}

/// Serves a site on this machine until the program is stopped. `announce` prints its address and returns it.
pub(crate) fn serve_and_open(
    site: Site,
    port: u16,
    opens_browser: bool,
    announce: impl FnOnce(u16) -> String,
) -> CommandResult {
    let listener = listen((Ipv4Addr::LOCALHOST, port).into())?;
    let page = announce(listener.local_addr().map_or(port, |address| address.port()));
    if opens_browser {
        open_in_browser(&page);
    }
    serve(listener, site, None)
}

pub(crate) fn listen(address: SocketAddr) -> CommandResult<TcpListener> {
    TcpListener::bind(address).map_err(|error| {
        CommandError::usage(format!(
            "Port {}, set by --port, cannot be used: {error}. {}",
            address.port(),
            host_io::listen_advice(&error)
        ))
    })
}

/// Writes files with their names to a folder, for any web server.
pub(crate) fn write_files<'a>(
    folder: &Path,
    files: impl IntoIterator<Item = (&'a str, &'a [u8])>,
) -> CommandResult<()> {
    let write = |(name, bytes): (&str, &[u8])| {
        let path = folder.join(name);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, bytes)
    };
    files.into_iter().try_for_each(write).map_err(|error: io::Error| {
        CommandError::usage(format!("{} cannot be written: {error}.", folder.display()))
    })
}

/// The files of the page, including the WebAssembly cluster, for hosting on another web server.
pub(crate) fn files_for_web_servers() -> CommandResult<impl Iterator<Item = &'static PageFile>> {
    pages().map(|pages| pages.iter().chain(&*EDITOR_FILES)).ok_or_else(|| {
        CommandError::usage(
            "--out needs the simulated cluster as WebAssembly, but this program was built without it. Use a released \
             package, or run `cargo xtask play` in the source folder and rebuild the program. To export the whole \
             course from source, run `cargo xtask site`. To view the page locally, leave out --out.",
        )
    })
}
