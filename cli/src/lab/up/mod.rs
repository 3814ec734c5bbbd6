//! `archipel lab up`: runs the whole system of a lab or a project. `docs/learn/lab-up.md` is the manual.
//!
//! ```text
//!   page, `archipel fault` ─▶ server ─▶ running ─▶ chaos::Cluster ─▶ the processes, and the proxies between them
//!                               │          │
//!                            requests     plan       the manifest's `system` as commands and variables
//!
//!   nodes, proxies, running, watchdog ─▶ collector ─▶ message_history::History ─▶ server ─▶ the page's diagram
//! ```
//! The page's client sends its requests straight to the nodes, so cuts do not affect them. If the folder's system is
//! already running, `second_start` handles the command instead.

mod collector;
mod plan;
mod process_change;
mod project_store;
mod requests;
mod running;
mod second_start;
mod sentences;
mod server;
mod watchdog;

use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use clap::{Args, value_parser};
use command::{
    desktop,
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use controls::{Access, AccessFile, LOCK_FILE};
use folder::{CourseError, LearnerFolder};
use framework::server::{listen, wait_for_stop};
use node_tester::translate;
use process_runner::OWN_FOLDER;
use serde_json::json;
use tokio::{sync::watch, task::JoinSet, time::sleep};

use self::{
    plan::{NODES_MAX, Plan},
    running::RunningSystem,
    second_start::FoundSystem,
    server::Server,
};
use super::{
    course::LanguageOption,
    terminal::{command_error, say},
};

/// The default port of the page. Only the system that holds this port uses the nodes' default ports, so no other system
/// takes them while those nodes are down. It leaves 7600 and the ports after it to a teacher's classes.
const PAGE_PORT: u16 = 7650;
/// How often the processes are examined.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);
/// How long a second command waits for the system of its folder to finish starting or stopping.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const ALREADY_RUNNING: [&str; 2] =
    ["The system in this folder is already running.", "Le système de ce dossier tourne déjà."];

/// Run your whole system on this machine, and inject faults from a web page.
///
/// This starts the nodes of a lab or a project, with the producer, workers, bank or store that belong to it. The page
/// shows the messages between the nodes, sends requests to any node, kills and pauses processes, cuts links, and
/// restarts the nodes with your saved program. `archipel fault` works in the same folder. Ctrl-C ends all processes and
/// removes their data. See `archipel docs lab-up`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab up
  archipel lab up failover --no-open
  archipel lab up raft-log --nodes 5

In another terminal:
  archipel fault isolate n0")]
pub(crate) struct UpOptions {
    /// The folder of a lab or a project, or the program in it.
    #[arg(value_name = "FOLDER", default_value = ".")]
    folder: PathBuf,

    /// The port of the first node; the other nodes use the following ports. With 0, or if a port is taken, free ports
    /// are chosen. Default: 3001 for a lab, and the port named in the instructions for a project.
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(..=64_000))]
    port: Option<u16>,

    /// The number of nodes, if all of them run the same program. Default: the number set by the lab or the project,
    /// usually 3.
    #[arg(
        long,
        alias = "node-count",
        value_name = "COUNT",
        value_parser = value_parser!(u16).range(1..=i64::from(NODES_MAX))
    )]
    nodes: Option<u16>,

    /// Only print the address of the page.
    #[arg(long)]
    no_open: bool,

    /// For `archipel learn`: print one line of JSON, and stop when standard input closes.
    #[arg(long, hide = true)]
    attached: bool,

    #[command(flatten)]
    language: LanguageOption,
}

/// Runs the system until it is stopped.
pub(crate) fn run(options: &UpOptions) -> CommandResult {
    match command::block_on(serve(options)) {
        Err(error) if options.attached => {
            println!("{}", json!({ "error": error.message }));
            Ok(error.exit)
        }
        result => result,
    }
}

async fn serve(options: &UpOptions) -> CommandResult {
    let language = options.language.get();
    let own_folder = LearnerFolder::at(&options.folder).file(OWN_FOLDER);
    let unwritable = |error| command_error(CourseError::of_file(&error, &own_folder));
    let deadline = Instant::now() + BUSY_TIMEOUT;
    // Each attempt tries the default port again, because a system that is stopping is about to release it.
    let (listener, access, plan, _lock) = loop {
        let usual = options.port.is_none().then(|| listen(&format!("127.0.0.1:{PAGE_PORT}")).ok());
        let listener =
            usual.flatten().map_or_else(|| listen("127.0.0.1:0"), Ok).map_err(cannot_start)?;
        let access = Access::new(listener.local_addr().map_err(cannot_start)?.port());
        let folder = LearnerFolder::at(&options.folder);
        let plan =
            Plan::new(folder, access.port, options.nodes, language).map_err(command_error)?;
        if let Some(lock) = lock(&own_folder).map_err(unwritable)? {
            break (listener, access, plan, lock);
        }
        if let Some(found) = second_start::update(&own_folder, options.nodes, language).await? {
            open_running(options, &found);
            return Ok(Exit::Success);
        }
        if Instant::now() >= deadline {
            return Err(CommandError::new(
                Exit::TemporaryFailure,
                language.choose(ALREADY_RUNNING),
            ));
        }
        sleep(WATCH_INTERVAL).await;
    };
    let connections_max = framework::raise_open_files(server::CONNECTIONS_MAX);
    let first_port =
        options.port.or_else(|| (access.port == PAGE_PORT).then_some(plan.system.port));
    let report: fn(&str) = if options.attached { |_| {} } else { say };
    if let Some(warning) = plan.library_warning() {
        report(warning);
    }
    let system = RunningSystem::start(Arc::new(plan), first_port.filter(|port| *port > 0), report)?;
    let mut signals = StopSignals::listen()?;
    let _file = AccessFile::create(&own_folder, &access).map_err(unwritable)?;
    report(&sentences::addresses(&system, options.port));
    announce(options, &access);
    report(language.choose([
        "Stop with Ctrl-C, which also removes the data.",
        "Ctrl-C arrête tout, et supprime les données.",
    ]));

    let (stop, mut stopped) = watch::channel(false);
    if options.attached {
        let stop = stop.clone();
        thread::spawn(move || {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            stop.send_replace(true);
        });
    }
    let server = Arc::new(Server::new(system, access, stop.clone()));
    let http = Arc::clone(&server).http(connections_max).serve(listener, stopped.clone());
    let supervise = async {
        let mut watchdogs = JoinSet::new();
        for node in 0..NODES_MAX.into() {
            watchdogs.spawn(watchdog::watch(Arc::clone(&server), node));
        }
        loop {
            tokio::select! {
                _ = signals.next() => break,
                () = wait_for_stop(&mut stopped) => break,
                () = sleep(WATCH_INTERVAL) => server.with_system(RunningSystem::watch).await,
            }
        }
        stop.send_replace(true);
        watchdogs.shutdown().await;
        server.with_system(RunningSystem::kill_all).await;
    };
    tokio::join!(http, supervise);
    report(language.choose(["The system has stopped.", "Le système est arrêté."]));
    Ok(Exit::Success)
}

fn cannot_start(error: io::Error) -> CommandError {
    CommandError::from_io_error(&error, format!("The system cannot be started: {error}."))
}

/// Locks out a second system in the same folder. `None` if one runs already.
fn lock(own_folder: &Path) -> io::Result<Option<File>> {
    fs::create_dir_all(own_folder)?;
    fs::write(own_folder.join(".gitignore"), "*\n")?;
    let file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(own_folder.join(LOCK_FILE))?;
    // Some network drives do not support locks, so only `WouldBlock` counts as another running system.
    Ok((!matches!(file.try_lock(), Err(TryLockError::WouldBlock))).then_some(file))
}

fn open_running(options: &UpOptions, found: &FoundSystem) {
    if !options.attached {
        let language = options.language.get();
        say(language.choose(ALREADY_RUNNING));
        if found.is_restarted {
            say(language.choose(sentences::RESTARTED));
        }
    }
    announce(options, &found.access);
}

/// Prints the address of the page, and opens it.
fn announce(options: &UpOptions, access: &Access) {
    // A browser never sends the URL fragment to a server.
    let address = format!("http://127.0.0.1:{}/page/#up={access}", access.port);
    if options.attached {
        println!("{}", json!({ "address": address }));
        return;
    }
    say(&translate!(
        options.language.get(),
        "The page is at {address}",
        "La page est à l'adresse {address}"
    ));
    if !options.no_open {
        desktop::open_in_browser(&address);
    }
}
