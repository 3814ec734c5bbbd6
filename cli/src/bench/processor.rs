//! Processor time of the nodes that run on this machine, from Linux' `/proc`.

use std::{fs, net::SocketAddr};

use rustix::param::clock_ticks_per_second;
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
        let is_local = address.parse::<SocketAddr>().is_ok_and(|it| it.ip().is_loopback());
        let api::node::Process { name, process_id: id, .. } =
            api::read::<api::node::NodeStatus>(status).node;
        if is_local && id != 0 {
            self.all.push(Process { name, id });
        }
    }

    /// The processor time since each process started.
    pub(super) fn processor_times(&self) -> ProcessorTimes {
        let with_time =
            |process: &Process| Some((process.name.clone(), read_processor_time(process.id)?));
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

fn read_processor_time(id: u64) -> Option<u64> {
    let text = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
    // The name in parentheses may contain spaces. User and system time are the 12th and 13th field after it.
    let (_, fields) = text.rsplit_once(')')?;
    let mut fields = fields.split_whitespace().skip(11);
    let mut ticks = || fields.next()?.parse::<u64>().ok();
    let ticks = ticks()? + ticks()?;
    Some(ticks * 1_000_000 / clock_ticks_per_second())
}
