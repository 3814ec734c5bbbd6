//! The results of the chat benchmark, as a table and as JSON.

use std::time::Duration;

use command::table::Table;
use serde_json::{Value, json};

use super::room::Measurements;

/// The results of all steps.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) people: u32,
    pub(super) room: u32,
    pub(super) speakers: u32,
    /// How long it took until all clients were connected.
    pub(super) connect_time: Duration,
    /// Memory of the node for each connection, if it runs on this machine.
    pub(super) bytes_per_connection: Option<u64>,
    pub(super) steps: Vec<(&'static str, Measurements)>,
    /// How many clients reconnected at once, and how long the last of them took; the time is `None` if some failed to
    /// reconnect.
    pub(super) reconnected: Option<(u32, Option<Duration>)>,
    /// How many clients in the room lost their connection.
    pub(super) disconnected: u32,
    pub(super) duration: Duration,
}

impl Report {
    pub(super) fn print(&self) {
        let Self { people, room, speakers, connect_time, .. } = self;
        println!(
            "{people} clients connected in {:.1} s; {room} of them receive the messages of {speakers} publishers.",
            connect_time.as_secs_f64()
        );
        if let Some(bytes_per_connection) = self.bytes_per_connection {
            println!(
                "The node needs {:.1} KB of memory for each connection.",
                bytes_per_connection as f64 / 1000.0
            );
        } else {
            println!("The node's memory is only measured if it runs on this machine, under Linux.");
        }
        println!();
        let mut table = Table::new(&[
            "",
            "sent per second",
            "received per second",
            "p50 ms",
            "p99 ms",
            "max ms",
        ]);
        for (name, measured) in &self.steps {
            let ms = |us: u64| format!("{:.1}", us as f64 / 1000.0);
            table.add_row(vec![
                (*name).to_owned(),
                format!("{:.0}", self.per_second(measured.sent)),
                format!("{:.0}", self.per_second(measured.latencies.len())),
                ms(measured.latencies.value_at_quantile(0.5)),
                ms(measured.latencies.value_at_quantile(0.99)),
                ms(measured.latencies.max()),
            ]);
        }
        table.print();
        println!();
        match self.reconnected {
            Some((count, Some(duration))) => {
                println!(
                    "{count} idle clients reconnected to the next node at once. The last one was connected after \
                     {:.1} s.",
                    duration.as_secs_f64()
                );
            }
            Some((count, None)) => {
                println!(
                    "{count} idle clients had to reconnect to the next node at once. SOME FAILED TO RECONNECT."
                );
            }
            None => {}
        }
        if self.disconnected > 0 {
            println!(
                "{} receivers LOST THEIR CONNECTION. They are not counted above.",
                self.disconnected
            );
        }
    }

    fn per_second(&self, count: u64) -> f64 {
        count as f64 / self.duration.as_secs_f64()
    }

    pub(super) fn json(&self) -> Value {
        let steps = self.steps.iter().map(|(name, measured)| {
            json!({
                "step": name,
                "saidPerSecond": self.per_second(measured.sent),
                "heardPerSecond": self.per_second(measured.latencies.len()),
                "microseconds": {
                    "p50": measured.latencies.value_at_quantile(0.5),
                    "p99": measured.latencies.value_at_quantile(0.99),
                    "max": measured.latencies.max(),
                },
            })
        });
        json!({
            "people": self.people,
            "room": self.room,
            "speakers": self.speakers,
            "cameSeconds": self.connect_time.as_secs_f64(),
            "bytesPerConnection": self.bytes_per_connection,
            "steps": steps.collect::<Vec<Value>>(),
            "returned": self.reconnected.map(|(count, _)| count),
            "returnedSeconds": self.reconnected.and_then(|(_, duration)| Some(duration?.as_secs_f64())),
            "lost": self.disconnected,
        })
    }
}
