//! [`System`]: what differs between the systems that run on Raft in the simulator.

use engine::{ClientRequest, Settings, Workload};
use kernel::{Bytes, ReadView, Rng, Session, StateMachine};
use mutants::Mutant;
use raft::{Request, print::Printer};
use replica::Freshness;

use crate::caption::{Caption, WrittenValue};

/// A system on Raft: its state machine, its clients, and the encoding of their requests.
pub trait System {
    /// The state machine.
    type Machine: StateMachine + Default;
    /// The workload of the clients.
    type Workload: Workload;

    /// Prints Raft's messages, with the commands of the system as text.
    const PRINTER: Printer;

    /// A system whose settings are drawn from `seed`.
    fn draw(seed: u64) -> Self;

    /// A system for a run meant for viewing, without rare settings or extra requests.
    #[must_use]
    fn fault_free(seed: u64) -> Self
    where
        Self: Sized,
    {
        Self::draw(seed)
    }

    /// The same system with a known bug. Only called for systems that have mutants.
    #[must_use]
    fn with_mutant(self, mutant: &'static Mutant) -> Self
    where
        Self: Sized,
    {
        panic!("the mutant {} belongs to another system", mutant.name)
    }

    /// A new state machine.
    fn new_state_machine(&self) -> Self::Machine {
        Self::Machine::default()
    }

    /// The workload, as `settings` say.
    fn workload(&self, settings: &Settings) -> Self::Workload;

    /// The request for `call`, and for a read its query.
    fn request_for(
        &self,
        call: &<Self::Workload as Workload>::Call,
        session: Option<Session>,
    ) -> ClientRequest<Request>;

    /// How fresh the response to a read must be.
    fn freshness(&self, _call: &<Self::Workload as Workload>::Call) -> Freshness {
        Freshness::Linearizable
    }

    /// Decodes the response to `call`.
    ///
    /// # Errors
    /// A description of the problem, if the response is not valid for `call`.
    fn decode_response(
        &self,
        call: &<Self::Workload as Workload>::Call,
        response: Bytes,
    ) -> Result<<Self::Workload as Workload>::Response, String>;

    /// The key and the value that a command of the log writes, if that is all that it does.
    #[must_use]
    fn written_value(_command: &[u8]) -> Option<WrittenValue> {
        None
    }

    /// The caption of `call`, with the client as the implied subject: `reads key1`.
    fn caption_call(call: &<Self::Workload as Workload>::Call) -> Caption;

    /// The caption of the response to `call`: `done`.
    fn caption_response(
        call: &<Self::Workload as Workload>::Call,
        response: &<Self::Workload as Workload>::Response,
    ) -> Caption;

    /// Longer captions of a call and its response, if the short ones leave out what a mutant may get wrong.
    fn caption_details(
        _call: &<Self::Workload as Workload>::Call,
        _response: &<Self::Workload as Workload>::Response,
    ) -> Option<[Caption; 2]> {
        None
    }

    /// A request that is not part of the history.
    fn unrecorded_request(&self, _rng: &mut Rng) -> Option<Request> {
        None
    }

    /// A short request that adds about `bytes` to the tables, if the system has one.
    fn growing_request(&self, _bytes: u64) -> Option<Request> {
        None
    }

    /// A request that must precede `call` when a scripted action makes the call. `view` returns the tables of the
    /// called node, if that node is running.
    fn request_before(
        &self,
        _call: &<Self::Workload as Workload>::Call,
        _view: impl FnOnce() -> Option<ReadView>,
    ) -> Option<Request> {
        None
    }

    /// Checks the tables of a node as a client with a watch sees them.
    ///
    /// # Errors
    /// The violated guarantee of watches.
    fn check_watch(&mut self, _view: &ReadView) -> Result<(), String> {
        Ok(())
    }
}
