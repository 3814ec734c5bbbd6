//! Executes a pipeline with writes. Its commands and transactions are the batches of one log entry, so no other client
//! comes between them, and they share a flush.

use std::{collections::VecDeque, io, mem, sync::Arc, time::Duration};

use bytes::Bytes;
use store::{Batch, CommandArgs};
use store_service::is_too_much;
use tokio::time::Instant;

use super::{
    all_disks::replace_confirmations,
    client::{Client, REPLY_BUFFER_BYTES},
    parts::{Content, Part},
    pipeline::error_text,
    time_slice::TimeSlice,
};

/// The replies to each batch of an entry, or the error for all its requests.
type Outcome = Result<Vec<Bytes>, String>;

impl Client {
    /// The client's commands as the store executes them.
    pub(super) fn batch_of(&self, database: u8, commands: Vec<CommandArgs>) -> Batch {
        Batch {
            version: self.reply.version,
            database,
            permissions: self.script_permissions(&commands),
            commands,
            writer: self.writer(),
            ..Batch::default()
        }
    }

    /// Executes parts of the pipeline in one entry, and writes their replies. If that is too much for the store, they
    /// return to the pipeline.
    pub(super) async fn write_parts(&mut self, parts: &mut VecDeque<Part>) -> io::Result<()> {
        let mut batches = Vec::new();
        let mut are_tracked = None;
        let started = Instant::now();
        for part in &mut *parts {
            let Some(mut batch) = self.take_batch(part) else { continue };
            // With `CLIENT CACHING` there is only one batch.
            let is_tracked = *are_tracked.insert(self.track_reads(&batch.commands));
            batch.traces_scripts = self.needs_script_trace(&batch.commands, is_tracked);
            batches.push(batch);
        }
        let batches = Arc::new(batches);
        let outcome = match self.check_all_disks(&batches).await {
            Some(text) => Err(text),
            None => {
                let budget = self.retry_budget();
                match self.server.service.write_all(Arc::clone(&batches), budget).await {
                    Ok(responses) => {
                        Ok(self.acknowledge(&batches, responses, are_tracked == Some(true)).await?)
                    }
                    Err(error) if is_too_much(&error) && can_split(&batches) => {
                        event_loop::leave().await;
                        restore(parts, Arc::unwrap_or_clone(batches));
                        self.pipeline.split(mem::take(parts));
                        return Ok(());
                    }
                    Err(error) => Err(error_text(&error)?),
                }
            }
        };
        self.write_replies_of(parts, (&batches, &outcome), started.elapsed()).await
    }

    /// Moves the commands of a part into a batch; `None` if it has none for the store.
    fn take_batch(&self, part: &mut Part) -> Option<Batch> {
        match &mut part.content {
            Content::Commands(commands) => {
                Some(self.batch_of(part.database, mem::take(&mut commands.calls)))
            }
            Content::Transaction(transaction) if transaction.needs_store() => Some(Batch {
                is_transaction: true,
                watched: transaction.watched.clone(),
                ..self.batch_of(part.database, mem::take(&mut transaction.commands.calls))
            }),
            _ => None,
        }
    }

    /// Turns the responses of the store into replies, once the entry is on as many disks as the client wants.
    async fn acknowledge(
        &self,
        batches: &[Batch],
        mut responses: Vec<Bytes>,
        are_tracked: bool,
    ) -> io::Result<Vec<Bytes>> {
        if responses.iter().map(Bytes::len).sum::<usize>() > REPLY_BUFFER_BYTES {
            event_loop::leave().await;
        }
        let missing_disks = self.wait_for_all_disks().await;
        for (batch, response) in batches.iter().zip(&mut responses) {
            if batch.traces_scripts {
                event_loop::leave().await;
                *response = self.use_script_trace(mem::take(response), are_tracked).await?;
            }
            if let Some(text) = &missing_disks {
                *response = replace_confirmations(batch, response, text);
            }
        }
        Ok(responses)
    }

    /// Writes the replies to all parts of an entry that has taken this long.
    async fn write_replies_of(
        &mut self,
        parts: &mut VecDeque<Part>,
        (batches, outcome): (&[Batch], &Outcome),
        took: Duration,
    ) -> io::Result<()> {
        let count = |batch: &Batch| u32::try_from(batch.commands.len()).unwrap_or(u32::MAX);
        let took_each = took / batches.iter().map(count).sum::<u32>().max(1);
        let mut batches = batches.iter().enumerate();
        let mut time_slice = TimeSlice::default();
        while let Some(part) = parts.pop_front() {
            let begin = self.reply.bytes.len();
            let is_muted = part.is_muted;
            let requests = part.requests();
            let is_in_entry = matches!(part.content, Content::Commands(_)) || part.has_writes();
            let Some((index, batch)) = is_in_entry.then(|| batches.next()).flatten() else {
                let is_long = !matches!(part.content, Content::Replies { .. });
                self.answer_without_store(part).await?;
                if is_long {
                    time_slice.yield_if_used().await;
                }
                continue;
            };
            match outcome {
                Ok(replies) => self.reply.bytes.extend_from_slice(&replies[index]),
                Err(text) => (0..requests).for_each(|_| self.reply.error(text.as_bytes())),
            }
            let took = took_each * count(batch);
            match part.content {
                Content::Commands(commands) => {
                    let executed = (&batch.commands[..], &commands.indexes[..]);
                    self.record_commands(executed, took, &self.reply.bytes[begin..]);
                }
                Content::Transaction(transaction) => {
                    let executed = (&batch.commands[..], took);
                    self.finish_transaction((transaction, part.database), executed, begin).await?;
                }
                Content::Replies { .. } | Content::ServerCommand(..) => {}
            }
            if is_muted {
                self.reply.bytes.truncate(begin);
            }
        }
        self.count_write_replies();
        Ok(())
    }
}

/// True if there are several requests that the store could execute one by one.
fn can_split(batches: &[Batch]) -> bool {
    !matches!(batches, [batch] if batch.is_transaction || batch.commands.len() == 1)
}

/// Undoes [`Client::take_batch`].
fn restore(parts: &mut VecDeque<Part>, batches: Vec<Batch>) {
    let taken = parts.iter_mut().filter_map(|part| match &mut part.content {
        Content::Commands(commands) => Some(commands),
        Content::Transaction(transaction) => {
            transaction.needs_store().then_some(&mut transaction.commands)
        }
        Content::Replies { .. } | Content::ServerCommand(..) => None,
    });
    taken.zip(batches).for_each(|(commands, batch)| commands.calls = batch.commands);
}
