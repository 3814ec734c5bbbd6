//! Processor time of the nodes that run on this machine.

use std::net::SocketAddr;

use serde_json::Value;

/// The nodes' processes on this machine.
#[derive(Debug, Default)]
pub(super) struct Processes {
    all: Vec<Process>,
}

#[derive(Debug)]
struct Process {
    name: String,
    id: u64,
}

/// The processor time of each node, by its name, in microseconds.
pub(super) type ProcessorTimes = Vec<(String, u64)>;

impl Processes {
    /// Adds the node at `address` if it runs on this machine.
    pub(super) fn add(&mut self, address: &str, status: &Value) {
        let is_local =
            address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback());
        let api::node::Process { name, process_id: id, .. } =
            api::read::<api::node::NodeStatus>(status).node;
        if is_local && id != 0 {
            self.all.push(Process { name, id });
        }
    }

    /// The processor time since each process started.
    pub(super) fn processor_times(&self) -> ProcessorTimes {
        let table = process_table::running().unwrap_or_default();
        let with_time = |process: &Process| {
            let running = table.iter().find(|running| u64::from(running.id) == process.id)?;
            Some((process.name.clone(), running.cpu_time.as_micros().try_into().ok()?))
        };
        self.all.iter().filter_map(with_time).collect()
    }

    /// The processor time since `earlier`.
    pub(super) fn processor_times_since(&self, earlier: &ProcessorTimes) -> ProcessorTimes {
        let mut times = self.processor_times();
        for (name, microseconds) in &mut times {
            let previous = earlier.iter().find(|(other, _)| other == name);
            *microseconds -= previous.map_or(0, |(_, previous)| *previous).min(*microseconds);
        }
        times
    }
}
