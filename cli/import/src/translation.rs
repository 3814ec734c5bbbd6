//! Translates the commands that Redis and Valkey send to their replicas into those that the store accepts from clients.

use crate::{
    change::Change,
    report::{IDEMPOTENT_PRODUCERS, Report},
    value::SourceValue,
};

/// How the import handles a replicated command.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Translation {
    /// The command is sent to the store.
    Send,
    /// The command is dropped, because it has no effect on the store's data.
    Drop,
    /// The store has no equivalent command, so the key at this argument index is copied again.
    CopyKey(usize),
}

impl Change {
    /// Rewrites the command for the store. The error explains why the command cannot be copied.
    pub(crate) fn translate(&mut self, report: &Report) -> Result<Translation, String> {
        match (&self.command[0].to_ascii_lowercase()[..], self.command.len()) {
            (b"restore" | b"restore-asking", 4..) => {
                let value = SourceValue::of_payload(&self.command[3])?;
                report.observe(&value);
                self.command[3] = value.payload()?;
                self.command[0] = "restore".into();
            }
            (b"set", _) => self.remove_comparison(),
            (b"xadd" | b"xtrim", _) => return Ok(self.translate_stream_options(report)),
            (b"xcfgset" | b"xidmprecord", _) => return Ok(Translation::Drop),
            (b"xnack", 2..) => return Ok(Translation::CopyKey(1)),
            // Copy the result of `STOREDIST` instead of replaying the command. The store could compute slightly
            // different distances, because rounding depends on the math library.
            (name @ (b"geosearchstore" | b"georadius" | b"georadiusbymember"), count) => {
                match (5..count).find(|index| self.has_arg(*index, "storedist")) {
                    Some(_) if name == b"geosearchstore" => return Ok(Translation::CopyKey(1)),
                    Some(index) if index + 1 < count => return Ok(Translation::CopyKey(index + 1)),
                    _ => {}
                }
            }
            (b"hpexpireat" | b"hsetex", _) if !self.has_arg(2, "keepttl") => {
                report.numbers.borrow_mut().has_expiring_fields = true;
            }
            _ => {}
        }
        Ok(Translation::Send)
    }

    /// True if the command is part of a slot migration between shards.
    pub(crate) fn is_resharding(&self) -> bool {
        self.is(&["restore-asking", "trimslots"])
            || self.is(&["cluster"]) && (self.has_arg(1, "setslot") || self.has_arg(1, "syncslots"))
    }

    /// Removes the condition from a `SET`. The source replicates the command only if the condition held.
    fn remove_comparison(&mut self) {
        let is_comparison = |index: &usize| {
            ["ifeq", "ifne", "ifdeq", "ifdne"].iter().any(|name| self.has_arg(*index, name))
        };
        if let Some(index) = (3..self.command.len() - 1).find(is_comparison) {
            self.command.drain(index..index + 2);
        }
    }

    /// Removes the options of `XADD` and `XTRIM` that the store does not accept.
    fn translate_stream_options(&mut self, report: &Report) -> Translation {
        let mut index = 2;
        while index + 1 < self.command.len() {
            let (length, is_kept) = match &self.command[index].to_ascii_lowercase()[..] {
                // `LIMIT` can be dropped: the source replicates approximate trimming as exact trimming, with a
                // threshold that already reflects the limit.
                b"limit" => (2, false),
                option @ (b"idmp" | b"idmpauto") => {
                    report.note(IDEMPOTENT_PRODUCERS);
                    (if option == b"idmp" { 3 } else { 2 }, false)
                }
                b"nomkstream" | b"keepref" | b"delref" | b"acked" => (1, true),
                b"maxlen" | b"minid"
                    if self.has_arg(index + 1, "=") || self.has_arg(index + 1, "~") =>
                {
                    (3, true)
                }
                b"maxlen" | b"minid" => (2, true),
                // If the id is still `*`, the source discarded the entry as a duplicate from an idempotent producer.
                b"*" => return Translation::Drop,
                _ => break,
            };
            if is_kept {
                index += length;
            } else {
                self.command.drain(index..self.command.len().min(index + length));
            }
        }
        Translation::Send
    }

    /// Returns a change that makes the store recompute how many entries a consumer group has read. Redis 7.0 replicates
    /// a group's read as `XCLAIM` without that number, so the store would otherwise report too high a lag.
    pub(crate) fn read_counter_reset(&self) -> Option<Self> {
        let [_, key, group, .., option, id] = &self.command[..] else {
            return None;
        };
        (self.is(&["xclaim"]) && option.eq_ignore_ascii_case(b"lastid")).then(|| Self {
            database: self.database,
            command: vec!["xgroup".into(), "setid".into(), key.clone(), group.clone(), id.clone()],
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Change, Report, Translation};
    use crate::target::args;

    #[test]
    fn unsupported_options_are_removed_but_data_that_looks_like_an_option_is_kept() {
        let words = |line: &str| args(&line.split(' ').collect::<Vec<_>>());
        for (sent, expected) in [
            ("XADD s MAXLEN = 1 LIMIT 9 1-0 limit 1", "XADD s MAXLEN = 1 1-0 limit 1"),
            (
                "xadd limit limit 5 nomkstream minid 1 2-0 a 1",
                "xadd limit nomkstream minid 1 2-0 a 1",
            ),
            ("xtrim s limit 1 maxlen = 0 acked limit 100", "xtrim s maxlen = 0 acked"),
            ("xadd s delref idmp * limit 1-0 idmp *", "xadd s delref 1-0 idmp *"),
            ("set ifeq ifeq IFNE ifeq keepttl", "set ifeq ifeq keepttl"),
            ("rpush s limit 1", "rpush s limit 1"),
        ] {
            let mut change = Change { database: 0, command: words(sent) };
            assert_eq!(change.translate(&Report::new(true)), Ok(Translation::Send));
            assert_eq!(change.command, words(expected));
        }
    }
}
