//! Panics in programs that abort on panic, such as the page's WebAssembly module. The page restarts the module, and
//! reruns the scenario up to the event that panicked. Readers therefore see the panic just as in a program that catches
//! it.
//!
//! ```text
//!   panic ─ panic_response ─▶ {"panic": {event, message}} ─▶ page ─ open {scenario, panic} ─▶ KnownPanic
//! ```

use std::{cell::Cell, panic::PanicHookInfo};

use clusters::describe_panic;
use engine::{Observer, TraceEvent};
use serde_json::{Value, json};

thread_local! {
    /// The number of the event that the simulation handles.
    static CURRENT_EVENT: Cell<u64> = const { Cell::new(0) };
}

/// The response to a request that has panicked.
#[must_use]
pub fn panic_response(panic: &PanicHookInfo<'_>) -> String {
    let event = CURRENT_EVENT.get();
    let message = describe_panic(panic);
    json!({ "panic": { "event": event, "message": message } }).to_string()
}

/// A panic in an earlier run of the same scenario.
#[derive(Clone, Debug)]
pub(crate) struct KnownPanic {
    /// The number of the event that panicked.
    pub(crate) event: u64,
    pub(crate) message: String,
}

impl KnownPanic {
    /// Reads the field of a request. `None` if there was no panic.
    pub(crate) fn from_json(panic: &Value) -> Option<Self> {
        let event = panic["event"].as_u64()?;
        let message = panic["message"].as_str()?.to_owned();
        Some(Self { event, message })
    }
}

/// An observer that notes which event is handled.
pub(crate) struct EventCounter(pub(crate) Box<dyn Observer>);

impl Observer for EventCounter {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        self.0.observe(at_ns, event);
    }

    fn begin_event(&mut self, number: u64) {
        CURRENT_EVENT.set(number);
        self.0.begin_event(number);
    }
}
