//! The verify thread reads all tables at the start and once a day, to find bit rot in data that nobody reads.

use std::{sync::Arc, time::Duration};

use kernel::{FatalError, Node};

use crate::{inbox::Event, running::lower_priority, shared::Shared};

/// Time between two verifications.
const INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

/// The state of the verify thread.
pub(crate) struct VerifyThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
}

impl<N: Node> VerifyThread<N> {
    pub(crate) fn run(&self) {
        lower_priority();
        loop {
            if let Err(error) = self.verify() {
                self.shared.inbox.push(Event::Fail(error));
                return;
            }
            if self.shared.queues.verify.closes_within(INTERVAL) {
                return;
            }
        }
    }

    fn verify(&self) -> Result<(), FatalError> {
        let Some(database) = self.shared.generations.current() else {
            return Ok(());
        };
        match database.verify(|| !self.shared.queues.verify.is_closed()) {
            Ok(is_complete) => {
                self.shared.metrics.tables_verified.add(u64::from(is_complete));
                Ok(())
            }
            // The file was rewritten meanwhile, and the copy has been verified.
            Err(FatalError::Corrupt(_)) if !self.shared.generations.contains(&database) => Ok(()),
            Err(error) => Err(error),
        }
    }
}
