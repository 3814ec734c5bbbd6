//! The progress and the result of a download.

use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

use command::progress::Progress;
use dht::swarm::{BadData, Fetch};
use kernel::Endpoint;
use serde_json::json;

/// How often the progress is updated.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(100);

/// The statistics of a download.
#[derive(Debug)]
pub struct FetchReport {
    pub(super) progress: Progress,
    /// When the first piece was requested.
    started: Instant,
    last_shown: Instant,
    /// Pieces from an earlier run.
    existing_pieces: usize,
    /// Received bytes by peer.
    sharers: BTreeMap<Endpoint, u64>,
    pub(super) bad_data: Vec<(Endpoint, BadData)>,
}

impl FetchReport {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        Self {
            progress: Progress::new(false),
            started: now,
            last_shown: now,
            existing_pieces: 0,
            sharers: BTreeMap::new(),
            bad_data: Vec::new(),
        }
    }

    /// Starts the measurement, when the first piece is requested.
    pub(super) fn begin(&mut self, existing_pieces: usize) {
        self.started = Instant::now();
        self.existing_pieces = existing_pieces;
    }

    /// Counts a received block.
    pub(super) fn count(&mut self, from: Endpoint, bytes: usize) {
        *self.sharers.entry(from).or_default() += bytes as u64;
    }

    /// Reports that a peer has sent data that does not match its hash.
    pub(super) fn report_bad_data(&mut self, from: Endpoint, data: BadData) {
        self.progress.clear();
        eprintln!(
            "{} It is discarded, and {from} is not used again.",
            describe_bad_data(from, data)
        );
        self.bad_data.push((from, data));
    }

    /// Updates the progress, if the last update is old enough.
    pub(super) fn show_progress(&mut self, fetch: &Fetch) {
        if self.last_shown.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        self.last_shown = Instant::now();
        let peers = fetch.peers();
        match (fetch.info(), fetch.pieces_done()) {
            (Some(info), Some(done)) => {
                let speed = self.mib_per_second();
                let description = format!("pieces, {speed:.1} MiB/s from {}", count_sharers(peers));
                self.progress.show_count(done as usize, info.pieces() as usize, &description);
            }
            _ => self.progress.show(&format!(
                "Requesting the description of the file from {}.",
                count_sharers(peers)
            )),
        }
    }

    /// Prints the result.
    pub fn print(&self, output: &Path, is_json: bool) {
        self.progress.clear();
        let bytes = self.bytes();
        let seconds = self.started.elapsed().as_secs_f64();
        if is_json {
            let sharers = self.sharers.iter();
            let sharers =
                sharers.map(|(address, bytes)| json!({"at": address.to_string(), "bytes": bytes}));
            let bad_data = self.bad_data.iter().map(|(from, data)| describe_bad_data(*from, *data));
            let result = json!({
                "file": output.display().to_string(), "bytes": bytes, "seconds": seconds,
                "piecesKept": self.existing_pieces, "sharers": sharers.collect::<Vec<_>>(),
                "refused": bad_data.collect::<Vec<_>>(),
            });
            println!("{result}");
        } else {
            println!(
                "{} is complete: {:.1} MiB from {} in {seconds:.1} s, {:.1} MiB/s.",
                output.display(),
                bytes as f64 / f64::from(1 << 20),
                count_sharers(self.sharers.len()),
                self.mib_per_second(),
            );
        }
    }

    fn bytes(&self) -> u64 {
        self.sharers.values().sum()
    }

    fn mib_per_second(&self) -> f64 {
        self.bytes() as f64 / f64::from(1 << 20) / self.started.elapsed().as_secs_f64()
    }
}

fn count_sharers(count: usize) -> String {
    if count == 1 { "1 peer".to_owned() } else { format!("{count} peers") }
}

/// Describes data that does not match its hash.
pub(super) fn describe_bad_data(from: Endpoint, data: BadData) -> String {
    let what = match data {
        BadData::Info => "The description of the file".to_owned(),
        BadData::Hashes => "The list of hashes".to_owned(),
        BadData::Piece(piece) => format!("Piece {piece}"),
    };
    format!("{what} from {from} does not match its hash.")
}
