//! Starts the event loops of a node.

use std::{io, num::NonZero, thread};

use event_loop::EventLoop;
use service::EVENT_LOOPS_MAX;
use tokio::sync::watch;

use crate::{NodeHandle, supervise::supervise_thread};

/// Starts event loops for half of the processors; the rest of the node needs the others. The first one shares the
/// thread of the node. They run until `stop` becomes true.
///
/// # Errors
/// If the system cannot create a thread or a poll instance.
pub fn start_event_loops(
    node: &NodeHandle,
    stop: &watch::Receiver<bool>,
) -> io::Result<Vec<EventLoop>> {
    let processors = thread::available_parallelism().map_or(1, NonZero::get);
    let mut loops = vec![EventLoop::on_node(node, stop.clone())];
    for number in 1..EVENT_LOOPS_MAX.min(processors / 2) {
        let (event_loop, thread) = EventLoop::with_thread(number, stop.clone())?;
        supervise_thread(node, "an event loop for clients", "clients", || thread.run())?;
        loops.push(event_loop);
    }
    Ok(loops)
}
