//! The work queue in the simulator.
//!
//! ```text
//!   generator    draws the next operation of a client
//!   Workers      the workload: deliveries of each client, history, verdict    workers, tally
//!   QueueCall    an operation, with details that the history does not need
//!     request      its command or query
//!     response     its output in the history
//!     caption      both in a few words, for readers
//!     details      the same with tokens and times
//!   MutableQueueMachine    the state machine of production, or a mutant       machine
//! ```

mod caption;
mod details;
mod generator;
mod machine;
mod print;
mod request;
mod response;
mod tally;
mod workers;

use engine::{ClientRequest, Settings};
use kernel::{Bytes, Rng, Session};
use mutants::Mutant;
use raft::{Request, print::Printer};

use crate::{caption::Caption, system::System};
use generator::WorkloadProfile;
use machine::MutableQueueMachine;
use workers::{QueueCall, Workers};

/// The work queue.
#[derive(Clone, Debug)]
pub struct WorkQueue {
    profile: WorkloadProfile,
    mutant: Option<&'static Mutant>,
}

impl System for WorkQueue {
    type Machine = MutableQueueMachine;
    type Workload = Workers;

    const PRINTER: Printer = Printer { command: print::describe_command };

    fn draw(seed: u64) -> Self {
        let profile = WorkloadProfile::draw(&mut Rng::new(seed ^ 0x0071_7565_7565));
        Self { profile, mutant: None }
    }

    fn with_mutant(self, mutant: &'static Mutant) -> Self {
        Self { mutant: Some(mutant), ..self }
    }

    fn new_state_machine(&self) -> MutableQueueMachine {
        MutableQueueMachine::new(self.mutant)
    }

    fn workload(&self, settings: &Settings) -> Workers {
        Workers::new(self.profile.clone(), settings)
    }

    fn request_for(&self, call: &QueueCall, session: Option<Session>) -> ClientRequest<Request> {
        request::request_for(call, &self.profile, session)
    }

    fn decode_response(
        &self,
        call: &QueueCall,
        response: Bytes,
    ) -> Result<history_checker::queue::QueueOutput, String> {
        response::decode_response(&call.input, response)
    }

    fn caption_call(call: &QueueCall) -> Caption {
        caption::caption_call(call)
    }

    fn caption_response(
        call: &QueueCall,
        response: &history_checker::queue::QueueOutput,
    ) -> Caption {
        caption::caption_response(call, response)
    }

    fn caption_details(
        call: &QueueCall,
        response: &history_checker::queue::QueueOutput,
    ) -> Option<[Caption; 2]> {
        Some([Self::detail_call(&call.input), Self::detail_response(response)])
    }
}
