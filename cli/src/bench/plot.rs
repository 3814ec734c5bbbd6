//! Plots the results as SVG: for each operation the latency at each request rate. Each point is one step, labelled with
//! its number of clients.

use std::path::Path;

use command::exit::{CommandError, CommandResult};

use super::report::StepRow;
use command::plot::{self, Axis, Line, Panel, Point};

/// The name and the latency quantile of each plotted line.
const QUANTILES: [(&str, f64); 3] = [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999)];

/// Writes the plot to a file.
pub(super) fn write(path: &Path, steps: &[StepRow]) -> CommandResult<()> {
    std::fs::write(path, draw(steps)).map_err(|error| {
        CommandError::usage(format!("{} cannot be written: {error}.", path.display()))
    })
}

fn draw(steps: &[StepRow]) -> String {
    let mut panels: Vec<Panel> = Vec::new();
    for step in steps {
        let title = step.operation.name();
        if panels.iter().all(|panel| panel.title != title) {
            let same: Vec<&StepRow> =
                steps.iter().filter(|other| other.operation == step.operation).collect();
            panels.push(panel(title, &same));
        }
    }
    plot::draw(&panels)
}

/// Plots one operation, with requests per second on the x axis and the latency on the y axis.
fn panel(title: &str, steps: &[&StepRow]) -> Panel {
    let line = |(name, quantile)| {
        let point = |step: &&StepRow| Point {
            x: step.measured.per_second(),
            y: step.measured.latencies.value_at_quantile(quantile) as f64,
            // One label is enough for the three points of a step, below the lowest one.
            note: if name == "p50" { step.clients.to_string() } else { String::new() },
        };
        Line { name, points: steps.iter().map(point).collect() }
    };
    let lines = QUANTILES.map(line);
    let times = || lines.iter().flat_map(|line| &line.points).map(|point| point.y);
    let rates = steps.iter().map(|step| step.measured.per_second());
    Panel {
        title: title.to_owned(),
        x_axis: Axis::linear(0.0, rates.fold(1.0, f64::max)),
        y_axis: Axis::decades(
            times().fold(f64::MAX, f64::min),
            times().fold(1.0, f64::max),
            format_time,
        ),
        lines: lines.into(),
    }
}

/// Formats a mark of the y axis, which is in microseconds.
fn format_time(microseconds: f64) -> String {
    match microseconds {
        1_000_000.0.. => format!("{} s", microseconds / 1e6),
        1000.0.. => format!("{} ms", microseconds / 1e3),
        _ => format!("{microseconds} µs"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{StepRow, draw};
    use crate::bench::kv::Operation;

    fn step(operation: Operation, clients: u32, microseconds: u64) -> StepRow {
        let mut measured = load::Measurement::new(Duration::from_secs(1));
        measured.latencies.record_n(microseconds, 100).unwrap();
        StepRow { operation, clients, measured, processor_times: Vec::new() }
    }

    #[test]
    fn each_operation_gets_a_plot_with_points_for_every_step() {
        let steps = [
            step(Operation::Put, 1, 900),
            step(Operation::Put, 16, 4000),
            step(Operation::Get, 1, 150),
            step(Operation::Get, 16, 2_000_000),
        ];
        let svg = draw(&steps);
        assert_eq!((svg.matches("<g ").count(), svg.matches("<polyline").count()), (2, 6));
        assert_eq!((svg.matches("<circle").count(), svg.matches(">16</text>").count()), (12, 2));
        assert!(
            svg.contains(">100 µs<") && svg.contains(">10 s<") && !svg.contains("NaN"),
            "{svg}"
        );
    }
}
