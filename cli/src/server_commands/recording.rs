//! The recordings of a real cluster, for `archipel play --cluster` and `--recording`.

use client::Cluster;
use command::{exit::CommandResult, invocation::adapt, table::escape_line};
use node::recording::{self, CollectedRecordings};
use player::PlayResponder;

use crate::play::{RecordingOptions, Runs};

/// Loads the last inputs of a running cluster, or recordings from files; `None` if the user only asked to save them.
pub(crate) fn load_recording(options: &RecordingOptions) -> CommandResult<Option<Runs>> {
    let recording = if options.cluster.is_empty() {
        recording::read_files(&options.recording)?
    } else {
        let collected = command::block_on(collect(options))?;
        for missing in collected.missing() {
            eprintln!(
                "{} has no recording. {}",
                escape_line(&missing.name),
                escape_line(&missing.reason)
            );
        }
        if let Some(folder) = &options.save {
            let names = collected.save(folder)?;
            println!(
                "{}",
                adapt(&format!(
                    "Saved to {}: {}. `archipel play --recording {}` shows them. They contain data of all users.",
                    folder.display(),
                    names.join(", "),
                    command::shell::quote(&folder.to_string_lossy())
                ))
            );
            return Ok(None);
        }
        collected.decode()?
    };
    Ok(Some(Runs::of_responders(move || {
        Box::new(PlayResponder::with_recording(recording.clone()))
    })))
}

async fn collect(options: &RecordingOptions) -> CommandResult<CollectedRecordings> {
    let addresses = options.cluster.iter().map(|text| client::address(text));
    let cluster = Cluster::new(addresses.collect::<Result<Vec<_>, _>>()?);
    let cluster = cluster.with_entry(options.entry.entry()?);
    let members = recording::request_members(&cluster).await?;
    Ok(CollectedRecordings::request(&cluster, members).await)
}
