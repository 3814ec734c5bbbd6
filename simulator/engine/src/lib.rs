//! A deterministic simulator: real nodes, logs and state machines run in one thread over virtual time, a virtual
//! network and virtual disks. Everything random comes from one seed. The history of the clients is checked at the end.
//!
//! ```text
//!   seed ─▶ Settings     which faults happen, and how often               settings
//!   Simulation                handles events in the order of virtual time      simulation, event, event_queue
//!     Network            delays, loses, copies and cuts                   network
//!     Computers          survive a crash: clocks and two disks            computers, computer, clock, log_disk
//!       TablesDisk       a map, or a storage engine                       tables_disk, map_disk, checked_tables
//!       NodeProcess      ends in a crash: node, log writer, applier       node_process, effects, applier, ...
//!     Clients            which node they call, how often they retry       clients
//!       Workload         their operations, the history, its check         workload, registers
//!     Fault              the kinds of faults, and what each does          weights, faults
//!                        those with a trigger, with several steps         triggered_fault, composite_faults
//!                        loss of durable data                             corruption
//!     operator           replaces lost replicas                           operator
//!     ScriptedAction     what a reader does, as part of the settings      scripted_action, perform_action
//!     external           requests of code that runs beside a node         external
//!   Oracle               checks the invariants of the cluster             oracle, expected_log
//!   Observer             sees all events, if there is one                 trace_event, observer_feed
//!   run                  faults, recovery, trials, Report or Finding      run, trial, state_report
//!   OpenNetwork          the same time and links, for nodes without log   open_network
//!   LeaderlessNetwork    the same, for nodes with disks but no leader     leaderless_network
//! ```
//! In the first phase, any fault may happen, and the oracle checks safety. Then all faults end, and the cluster must
//! make progress within a bound of virtual time (liveness): first the whole cluster, then a majority while the other
//! nodes are faulty. At the end the history of the clients is checked.
//!
//! The same seed gives the same run, event for event, with the same [`Report::hash`]. The simulator knows no consensus
//! protocol and no system; a [`SimulatedSystem`] provides both.
#![no_std]

extern crate alloc;

mod applier;
mod capacity;
mod checked_tables;
mod clients;
mod clock;
mod composite_faults;
mod computer;
mod computers;
mod corruption;
mod counters;
mod cow_map;
mod effects;
mod event;
mod event_hash;
mod event_queue;
mod expected_log;
mod external;
mod faults;
mod finding;
mod leaderless_network;
mod local_reads;
mod log_disk;
mod log_writer;
mod map_disk;
mod network;
mod node_process;
mod observer_feed;
mod open_network;
mod operator;
mod oracle;
mod perform_action;
mod power;
mod registers;
mod rng_streams;
mod run;
mod scripted_action;
mod settings;
mod simulated_system;
mod simulation;
mod snapshots;
mod state_report;
mod tables_disk;
mod trace_event;
mod trial;
mod triggered_fault;
mod true_time;
mod violation;
mod weights;
mod workload;

pub use counters::Counters;
pub use external::{ExternalResult, ProcessStatus};
pub use finding::Finding;
pub use leaderless_network::{
    DiskCopy, EndedRequest, HandledInput, LeaderlessBoot, LeaderlessNetwork, NetworkStep,
};
pub use log::LogIntegrity;
pub use map_disk::MapDisk;
pub use open_network::{NetworkEvent, OpenNetwork, RequestEnd};
pub use registers::{FinalRegisterCall, RegisterCall, Registers};
pub use replica::Freshness;
pub use run::{Report, run};
pub use scripted_action::{
    LinkAction, LinkSelection, MessageAction, NodeAction, ScheduledAction, ScriptedAction,
    UnknownAction,
};
pub use settings::{ClientSettings, DiskSettings, NetworkSettings, Settings};
pub use simulated_system::{
    Boot, CallOf, ClientRequest, InputOf, OperatorChange, ResponseOf, SimulatedSystem,
};
pub use simulation::Simulation;
pub use tables_disk::{InterruptedWork, TablesDisk};
pub use trace_event::{
    FaultChange, FaultDetails, InvokedOperation, MessageSource, Observer, OperationResult,
    SendOutcome, TraceEvent,
};
pub use true_time::TrueTime;
pub use violation::{Stall, Violation};
pub use weights::{Fault, FaultWeights, SkippedFaults, UnknownFault};
pub use workload::{
    CallCategory, CallResult, ClientAction, FinalPhase, HistoryVerdict, Invoker, Tally, Workload,
};
