//! [`Store`]: the state machine with tables in memory, next to the reference model.

use chat::{ChatMachine, Command, EDITS_SINCE, Model, Query, Response};
use kernel::{Bytes, EntryKind, FatalError, FormatVersion, Wire};
use standalone::SingleReplica;

/// The state machine with its tables, and the model that executes the same commands.
pub(crate) struct Store {
    pub(crate) replica: SingleReplica<ChatMachine>,
    pub(crate) model: Model,
}

impl Store {
    pub(crate) fn new() -> Self {
        Self::of_format(FormatVersion::LATEST)
    }

    /// The chat in a group that writes this format.
    pub(crate) fn of_format(format: FormatVersion) -> Self {
        let mut model = Model::default();
        model.limits_grace = format >= kernel::lease::CARRIED_OVER_SINCE;
        model.has_edits = format >= EDITS_SINCE;
        model.has_timed_epochs = format >= chat::TIMED_EPOCHS_SINCE;
        model.guards_history = format >= chat::GUARDED_HISTORY_SINCE;
        model.hides_history = format >= chat::HIDDEN_HISTORY_SINCE;
        let replica = match format {
            // A group that has never been upgraded has no row for its format.
            FormatVersion::FIRST => SingleReplica::default(),
            format => SingleReplica::of_format(format),
        };
        let mut store = Self { replica, model };
        store.wait_ms(0);
        store
    }

    /// Advances the time.
    pub(crate) fn wait_ms(&mut self, wait_ms: u64) {
        self.replica.wait_ms(wait_ms);
        self.model.now = self.replica.now;
        self.model.wall_ms = self.replica.wall_ms();
    }

    /// Executes a command on the state machine and the model, and compares their responses.
    pub(crate) fn apply(&mut self, command: &Command) -> Response {
        let expected = self.model.apply(command);
        let response = self.apply_entry(EntryKind::Command, &command.to_bytes()).unwrap().unwrap();
        assert_eq!(response, expected, "the model agrees: {command:?}");
        response
    }

    pub(crate) fn apply_entry(
        &mut self,
        kind: EntryKind,
        data: &[u8],
    ) -> Result<Option<Response>, FatalError> {
        Ok(self.replica.apply_entry(kind, data)?.pop().map(decode))
    }

    /// Lets a new leader begin a term.
    pub(crate) fn begin_term(&mut self) {
        self.apply_entry(EntryKind::Noop, &[]).unwrap();
        self.model.begin_term();
    }

    /// Applies ticks until no timer is due.
    pub(crate) fn tick(&mut self) {
        self.model.index += self.replica.run_ticks();
        self.model.tick();
    }

    /// Answers a query from the state machine and the model, and compares their responses.
    pub(crate) fn query(&self, query: &Query) -> Response {
        let response = decode(self.replica.query(query.to_bytes()));
        assert_eq!(response, self.model.query(query), "the model agrees: {query:?}");
        response
    }
}

fn decode(response: Bytes) -> Response {
    Response::from_bytes(response).unwrap()
}
