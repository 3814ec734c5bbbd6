//! [`Machine`]: a state machine on which a target executes the commands that it has decoded.

use std::fmt::Debug;

use kernel::{
    AppliedResponses, Bytes, ClusterTime, Entry, EntryHead, EntryId, EntryKind, FormatVersion,
    Origin, PeerId, StateMachine, Term, Ticket, Wire, apply_with_limit,
};
use standalone::SingleReplica;

use crate::{check_codec, split_parts};

/// The work limit of an entry. The limit of a real replica allows minutes and gigabytes. This limit allows
/// milliseconds, so a slow command must be doing work that it does not count.
const WORK_MAX: u64 = 20_000;

/// A replica that writes the latest format.
pub(crate) struct Machine<M>(pub(crate) SingleReplica<M>);

impl<M: StateMachine + Default> Machine<M> {
    pub(crate) fn new() -> Self {
        let mut replica = SingleReplica::of_format(FormatVersion::LATEST);
        replica.now = ClusterTime(1_000_000_000);
        replica.applies_twice = false;
        Self(replica)
    }

    /// Applies a command and returns its response; `None` if the command exceeds the work limit and is rolled back.
    pub(crate) fn apply(&mut self, command: &impl Wire) -> Option<Bytes> {
        let index = self.0.tables.meta().applied.index.next();
        let origin = Origin { peer: PeerId::default(), ticket: Ticket(index.0) };
        let head = EntryHead {
            id: EntryId::new(Term(1), index),
            kind: EntryKind::Command,
            cluster_time: self.0.now,
            wall_ms: self.0.wall_ms(),
            origin: Some(origin),
            session: None,
        };
        let entry = Entry::new(head, &command.to_bytes());
        let mut responses = AppliedResponses::default();
        let results = (&mut self.0.tables, &mut responses);
        apply_with_limit(&mut self.0.machine, &entry, WORK_MAX, results)
            .expect("no command stops a replica");
        self.0.tables.advance(entry.id(), entry.cluster_time());
        responses.take().into_iter().find(|(to, _)| *to == origin).map(|(_, response)| response)
    }

    /// Lets time pass, fires the timers that are due, and flushes the tables.
    pub(crate) fn wait(&mut self, wait_ms: u32) {
        self.0.wait_ms(wait_ms.into());
        self.0.run_ticks();
        self.0.flush();
    }

    /// Executes each part of an input that is a command `C`, a query `Q`, or `wait` and a number of milliseconds. Their
    /// responses must be an `R`.
    pub(crate) fn execute<C, Q, R>(data: &[u8]) -> SingleReplica<M>
    where
        C: Wire + PartialEq + Debug,
        Q: Wire + PartialEq + Debug,
        R: Wire + PartialEq + Debug,
    {
        let mut machine = Self::new();
        for part in split_parts(data) {
            let _: Option<R> = check_codec(part);
            let applied = check_codec::<C>(part).and_then(|command| machine.apply(&command));
            let queried = check_codec::<Q>(part).map(|query| machine.0.query(query.to_bytes()));
            for response in applied.into_iter().chain(queried) {
                assert!(check_codec::<R>(&response).is_some(), "a response can be decoded");
            }
            if let Some(wait_ms) = parse_wait(part) {
                machine.wait(wait_ms);
            }
        }
        machine.0
    }
}

/// The milliseconds of a part such as `wait 500`.
pub(crate) fn parse_wait(part: &[u8]) -> Option<u32> {
    str::from_utf8(part.strip_prefix(b"wait ")?).ok()?.parse().ok()
}
