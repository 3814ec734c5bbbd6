//! [`Quota`]: limits how often each client may do something in a minute.

use std::collections::BTreeMap;

use crate::ClassError;

/// Bounds the memory. Further clients wait for the next minute.
const CLIENTS_MAX: usize = 4096;

#[derive(Debug)]
pub(crate) struct Quota<Client> {
    per_minute: u32,
    started_s: u64,
    used: BTreeMap<Client, u32>,
}

impl<Client: Ord> Quota<Client> {
    pub(crate) const fn new(per_minute: u32) -> Self {
        Self { per_minute, started_s: 0, used: BTreeMap::new() }
    }

    /// Fails if the client's quota is used up.
    pub(crate) fn check(&mut self, client: &Client, now_s: u64) -> Result<(), ClassError> {
        if now_s.abs_diff(self.started_s) >= 60 {
            self.started_s = now_s;
            self.used.clear();
        }
        let has_room = match self.used.get(client) {
            Some(used) => *used < self.per_minute,
            None => self.used.len() < CLIENTS_MAX,
        };
        if has_room { Ok(()) } else { Err(ClassError::TooFast) }
    }

    /// Counts one use, or fails.
    pub(crate) fn spend(&mut self, client: Client, now_s: u64) -> Result<(), ClassError> {
        self.check(&client, now_s)?;
        *self.used.entry(client).or_default() += 1;
        Ok(())
    }
}
