//! Compares a value that is too large for the store's `DUMP`, by reading the value in pages.

use bytes::Bytes;
use command::exit::CommandResult;
use rdb::{HashField, Stream, StreamEntry, Value};
use resp::Reply;

use crate::{
    content::{Content, Difference, Expiry},
    target::{Args, KEYS_PER_STEP, Target, args, select},
    value::{command, id_text},
};

/// A key in the store whose value is too large to read at once.
pub(crate) struct LargeValue<'v> {
    pub(crate) store: &'v mut Target,
    pub(crate) database: u64,
    pub(crate) name: &'v Bytes,
    pub(crate) expiry: Expiry,
}

impl LargeValue<'_> {
    /// Returns how the value differs from the source's value, if at all.
    pub(crate) async fn compare(mut self, source: &Content) -> CommandResult<Option<Difference>> {
        let (is_equal, expiry) = match source {
            Content::Value(value, expiry) => (self.equals(value).await?, *expiry),
            Content::UncountedStream(stream, expiry) => {
                (self.equals_stream(stream).await?, *expiry)
            }
            Content::Nothing | Content::TooLarge(_) | Content::Unknown(_) => (false, self.expiry),
        };
        Ok(if is_equal {
            (!expiry.matches(self.expiry)).then_some(Difference::Expiry)
        } else {
            Some(Difference::Other("the value differs".to_owned()))
        })
    }

    async fn equals(&mut self, value: &Value) -> CommandResult<bool> {
        match value {
            // The store's strings are read with `GET`, not `DUMP`. So the store's value is not a string, and differs
            // from the source's.
            Value::String(_) => Ok(false),
            Value::List(items) => {
                let range = |start: usize, page: &[Bytes]| {
                    args(&[&start.to_string(), &(start + page.len() - 1).to_string()])
                };
                self.has_items("llen", "lrange", items, range, |item, found| *found == bulk(item))
                    .await
            }
            Value::Set(members) => {
                self.has_items(
                    "scard",
                    "smismember",
                    members,
                    |_, page| page.to_vec(),
                    |_, found| found.count() == 1,
                )
                .await
            }
            Value::SortedSet(members) => {
                let names =
                    |_, page: &[(Bytes, f64)]| page.iter().map(|(name, _)| name.clone()).collect();
                self.has_items("zcard", "zmscore", members, names, |(_, score), found| {
                    found.text().parse() == Ok(*score)
                })
                .await
            }
            Value::Hash(fields) => self.equals_hash(fields).await,
            Value::Stream(stream) => self.equals_stream(stream).await,
        }
    }

    async fn equals_hash(&mut self, fields: &[HashField]) -> CommandResult<bool> {
        let names = |_, page: &[HashField]| page.iter().map(|field| field.name.clone()).collect();
        let has_value = |field: &HashField, found: &Reply| *found == bulk(&field.value);
        if !self.has_items("hlen", "hmget", fields, names, has_value).await? {
            return Ok(false);
        }
        if fields.iter().all(|field| field.expires_ms.is_none()) {
            return Ok(true);
        }

        let counted = |_, page: &[HashField]| {
            [args(&["fields", &page.len().to_string()]), names(0, page)].concat()
        };
        let has_deadline =
            |field: &HashField, found: &Reply| found.count() == field.expires_ms.unwrap_or(0);
        self.has_items("hlen", "hpexpiretime", fields, counted, has_deadline).await
    }

    /// Compares a stream's entries, and each consumer group's name, pending count and last delivered id.
    async fn equals_stream(&mut self, stream: &Stream) -> CommandResult<bool> {
        let range = |_, page: &[StreamEntry]| {
            args(&[&id_text(page[0].id), &id_text(page[page.len() - 1].id)])
        };
        let is_entry = |entry: &StreamEntry, found: &Reply| {
            let fields = Reply::List(entry.fields.iter().map(bulk).collect());
            *found == Reply::List(vec![Reply::Bytes(id_text(entry.id).into()), fields])
        };
        let groups =
            self.call(vec!["xinfo".into(), "groups".into(), self.name.clone()]).await?.items();
        let found = groups.into_iter().filter_map(|group| match &group.items()[..] {
            [_, name, _, _, _, pending, _, last_id, ..] => {
                Some((name.clone(), pending.count(), last_id.text()))
            }
            _ => None,
        });
        let expected = stream
            .groups
            .iter()
            .map(|group| (bulk(&group.name), group.pending.len() as u64, id_text(group.last_id)));
        Ok(found.eq(expected)
            && self.has_items("xlen", "xrange", &stream.entries, range, is_entry).await?)
    }

    /// True if the key holds exactly these items. `page_args` builds the arguments of `read_command` from a page's
    /// start index and its items.
    async fn has_items<T>(
        &mut self,
        count_command: &'static str,
        read_command: &'static str,
        items: &[T],
        page_args: impl Fn(usize, &[T]) -> Args,
        is_equal: impl Fn(&T, &Reply) -> bool,
    ) -> CommandResult<bool> {
        for (number, page) in items.chunks(KEYS_PER_STEP).enumerate() {
            let found =
                self.read(read_command, page_args(number * KEYS_PER_STEP, page)).await?.items();
            if found.len() != page.len()
                || !page.iter().zip(&found).all(|(item, found)| is_equal(item, found))
            {
                return Ok(false);
            }
        }
        Ok(self.read(count_command, Args::new()).await?.count() == items.len() as u64)
    }

    async fn read(&mut self, verb: &'static str, rest: Args) -> CommandResult<Reply> {
        self.call(command(verb, self.name, rest)).await
    }

    async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        Ok(self.store.call_all(&[select(self.database), command]).await?.swap_remove(1))
    }
}

fn bulk(bytes: &Bytes) -> Reply {
    Reply::Bytes(bytes.clone())
}
