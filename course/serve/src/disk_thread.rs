//! The thread that serves the program's requests to `disk`. Flushes that wait together share one flush of the file.

use std::io;

use node_tester::{
    disk::{self, Disk, DiskReply},
    message::Message,
};
use serde_json::json;
use tokio::sync::mpsc;

use crate::{ServeError, disk_file::DiskFile, router::Router};

/// The number of requests that may wait. Beyond that, the program's output is not read.
pub(crate) const REQUESTS_MAX: usize = 256;

/// Serves requests until their sender is dropped. After an I/O error the file's content is unknown, so the node must
/// stop.
pub(crate) fn run(
    mut file: DiskFile,
    mut requests: mpsc::Receiver<Message>,
    router: &Router,
) -> Result<(), ServeError> {
    let mut batch = Vec::new();
    while requests.blocking_recv_many(&mut batch, REQUESTS_MAX) > 0 {
        serve_batch(&mut file, &batch, router)
            .map_err(|error| ServeError::Disk { path: file.path.clone(), error })?;
        batch.clear();
    }
    Ok(())
}

fn serve_batch(file: &mut DiskFile, batch: &[Message], router: &Router) -> io::Result<()> {
    let mut flushes = Vec::new();
    for request in batch {
        match (request.kind(), request.body.get("record")) {
            ("append", Some(record)) => file.append(record.to_string().as_bytes())?,
            ("flush", _) => flushes.push(request),
            ("load", _) => reply(router, request, load_reply(file, request, router)?)?,
            // The simulated disk produces the error messages, so that the real and the simulated disk report the same
            // text.
            _ => {
                if let Some(keep) = disk::records_to_keep(request) {
                    file.trim(keep)?;
                } else if let DiskReply::Now(error) = Disk::default().handle(request) {
                    reply(router, request, router.line_of(&error))?;
                }
            }
        }
    }
    if !flushes.is_empty() {
        file.flush()?;
    }
    flushes.iter().try_for_each(|request| {
        reply(router, request, router.line_of(&request.reply(json!({ "type": "flush_ok" }))))
    })
}

/// The line of `load_ok`. The records are copied as text, because their parsed form needs many times the memory.
fn load_reply(file: &DiskFile, request: &Message, router: &Router) -> io::Result<Vec<u8>> {
    let body = request.reply(json!({ "type": "load_ok" })).body;
    let line = router.line_of(&Message::new(disk::NAME, &request.src, body));
    let unclosed = line.strip_suffix(b"}}\n").expect("a line ends with its body");
    Ok([unclosed, br#","records":"#, &file.load()?, b"}}\n"].concat())
}

fn reply(router: &Router, request: &Message, line: Vec<u8>) -> io::Result<()> {
    if router.give_disk_reply(line, request) {
        Ok(())
    } else {
        Err(io::Error::other("the program does not read its replies"))
    }
}
