//! `archipel export --rdb FILE`: fetches the data of a Redis-compatible store with `SYNC`, as `redis-cli --rdb` does.

use std::{
    io::{self, IsTerminal, Write},
    path::PathBuf,
    time::Instant,
};

use clap::Args;
use command::{
    cluster::EntryOptions,
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    stop_signals::StopSignals,
    table::{escape_line, print_json},
};
use import::{Connection, ErrorKind, Server, SnapshotEnd};
use rdb::snapshot::{HEADER_BYTES, Header};
use serde_json::json;

use crate::output_file::OutputFile;

/// Export the Redis-compatible store as a file that Redis or Valkey loads.
///
/// The file is a consistent snapshot of all databases, expiry times and functions. It includes every write that was
/// acknowledged before the export began. Clients can keep working during the export. If the store has users, the export
/// needs the role root.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel export --rdb dump.rdb
  archipel export --rdb dump.rdb --valkey --from node1:6379,node2:6379
  archipel export --rdb - | gzip > dump.rdb.gz")]
pub(crate) struct ExportOptions {
    /// The file to write, or - for standard output. An existing file is replaced once the new one is complete.
    #[arg(long, value_name = "FILE")]
    rdb: PathBuf,

    /// Write expiring hash fields in Valkey 9's format. If there are no such fields, Redis and Valkey load the same
    /// file.
    #[arg(long)]
    valkey: bool,

    /// Print the result as JSON. If the file goes to standard output, the result goes to standard error.
    #[arg(long)]
    json: bool,

    /// The addresses at which the store's nodes accept Redis clients.
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        default_value = Server::LOCAL_NODES,
        help_heading = "Cluster"
    )]
    from: Vec<String>,

    #[command(flatten)]
    entry: EntryOptions,
}

pub(crate) async fn run(options: &ExportOptions) -> CommandResult {
    let nodes = Server::nodes(&options.from, "--from", &options.entry)?;
    // For a stream, no signal handler is installed, so a signal ends the process directly. A write to a stream can
    // block, and there is no partial file to delete.
    let is_stream = OutputFile::is_stream(&options.rdb);
    let mut signals = (!is_stream).then(StopSignals::listen).transpose()?;
    let mut output = OutputFile::create(&options.rdb)
        .map_err(|error| options.write_error(Exit::Usage, &error))?;
    if output.sink.is_terminal() {
        return Err(CommandError::usage(
            "An RDB file cannot be written to a terminal. Give a file name, or pipe the output to a program.",
        ));
    }

    let progress = Progress::new(options.json);
    let started = Instant::now();
    let stopped = async { Some(signals.as_mut()?.next().await) };
    let received = tokio::select! {
        received = options.receive(&nodes, &mut output, &progress) => received,
        Some(signal) = stopped => {
            Err(CommandError::new(Exit::Unavailable, format!("Stopped by {}. No file was written.", signal.name())))
        }
    };
    progress.clear();
    let (header, bytes) = received?;
    output.commit().map_err(|error| options.write_error(Exit::OutputError, &error))?;

    let file = options.rdb.display().to_string();
    let seconds = started.elapsed().as_secs_f64();
    let version = header.version;
    let readers = match header {
        Header::REDIS_5 => "Redis 5 or later, and Valkey",
        Header::REDIS_7_0 => "Redis 7.0 or later, and Valkey",
        Header::REDIS_7_4 => "Redis 7.4 or later (export with --valkey for Valkey)",
        Header::VALKEY_9 => "Valkey 9 or later",
        _ => "servers that support that version",
    };
    let summary =
        json!({ "file": file, "bytes": bytes, "rdbVersion": version, "seconds": seconds });
    let text = format!(
        "{bytes} bytes in {seconds:.1} seconds. It has RDB version {version}, for {readers}."
    );
    match (options.json, is_stream) {
        (true, true) => eprintln!("{summary}"),
        (true, false) => print_json(&summary),
        (false, true) => eprintln!("Exported the store: {text}"),
        (false, false) => println!("Wrote {}: {text}", escape_line(&file)),
    }
    Ok(Exit::Success)
}

impl ExportOptions {
    /// Writes the file and verifies its checksum. Returns its header and its size.
    async fn receive(
        &self,
        nodes: &[Server],
        output: &mut OutputFile,
        progress: &Progress,
    ) -> CommandResult<(Header, usize)> {
        let incomplete = |reason: &str| {
            CommandError::new(
                Exit::Unavailable,
                format!("The export is incomplete: {reason}. Start it again."),
            )
        };
        let broken = |error| incomplete(&client::describe_io_error(&error));

        progress.show("A node is preparing the export");
        let (mut connection, mut end) = self.request_from_any(nodes).await?;
        let mut start = Vec::new();
        let mut bytes = 0;
        let mut checksum = 0;
        while let Some(part) = connection.snapshot_part(&mut end).await.map_err(broken)? {
            output
                .sink
                .write_all(&part)
                .map_err(|error| self.write_error(Exit::OutputError, &error))?;
            start.extend(part.iter().take(HEADER_BYTES - start.len()));
            bytes += part.len();
            checksum = rdb::crc64(checksum, &part);
            progress.show(&format!("{} MiB are written", bytes >> 20));
        }

        // The CRC of bytes that end with their CRC is 0.
        match Header::parse(&start) {
            Some(header) if checksum == 0 => Ok((header, bytes)),
            _ => Err(incomplete("its checksum is wrong")),
        }
    }

    /// Tries each node in turn, until one starts sending a snapshot.
    async fn request_from_any(&self, nodes: &[Server]) -> CommandResult<(Connection, SnapshotEnd)> {
        let mut reasons = Vec::new();
        let mut exit = Exit::Unavailable;
        let mut advice =
            "Give the Redis addresses of a running store with --from, and add --cacert for TLS.";
        for node in nodes {
            let (kind, reason) = match Connection::request_snapshot(node, self.valkey).await {
                Ok(Ok(transfer)) => return Ok(transfer),
                Ok(Err(reply)) => (reply.kind, reply.text),
                Err(error) => (ErrorKind::Other, client::describe_io_error(&error)),
            };
            reasons.push(format!("{}: {}.", node.address, reason.trim_end_matches('.')));
            if kind == ErrorKind::AccessDenied {
                exit = Exit::Refused;
                advice = "Use --user to log in with the role root, and put the password into ARCHIPEL_PASSWORD.";
                break;
            } else if kind == ErrorKind::Unsupported {
                exit = Exit::Refused;
                advice = "Upgrade the nodes first.";
            }
        }
        Err(CommandError::new(
            exit,
            format!("Nothing was exported. {} {advice}", reasons.join(" ")),
        ))
    }

    fn write_error(&self, exit: Exit, error: &io::Error) -> CommandError {
        let name = if self.rdb.as_os_str() == "-" {
            "Standard output".into()
        } else {
            self.rdb.to_string_lossy()
        };
        CommandError::new(exit, format!("{name} cannot be written: {error}."))
    }
}
