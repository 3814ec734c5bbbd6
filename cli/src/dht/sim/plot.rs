//! Plots the results as SVG, one chart for each metric, over the number of nodes.

use clusters::dht::{Experiment, ExperimentResult};

use super::report::{Row, expected_hops, found_percent, mean};
use command::plot::{self, Axis, Line, Panel, Point};

/// Extracts a metric from the results of an experiment.
type Metric = fn(&Experiment, &ExperimentResult) -> f64;

struct Chart {
    title: &'static str,
    /// The lowest value on the y axis.
    scale_start: f64,
    /// The lines of the chart, with their names.
    metrics: &'static [(&'static str, Metric)],
}

const CHARTS: [Chart; 4] = [
    Chart {
        title: "Lookups that find the value",
        scale_start: 90.0,
        metrics: &[("%", |_, measured| found_percent(measured))],
    },
    Chart {
        title: "Hops",
        scale_start: 0.0,
        metrics: &[
            ("measured", |_, measured| mean(measured.hops.mean_hundredths())),
            ("log2(n)/3", |experiment, _| expected_hops(experiment)),
        ],
    },
    Chart {
        title: "Datagrams per lookup",
        scale_start: 0.0,
        metrics: &[("sent and received", |_, measured| mean(measured.datagrams.mean_hundredths()))],
    },
    Chart {
        title: "Milliseconds per lookup",
        scale_start: 0.0,
        metrics: &[
            ("p50", |_, measured| measured.latency_ms.percentile(50) as f64),
            ("p99", |_, measured| measured.latency_ms.percentile(99) as f64),
        ],
    },
];

/// Returns the SVG.
pub(super) fn draw(rows: &[Row]) -> String {
    plot::draw(&CHARTS.map(|chart| panel(&chart, rows)))
}

fn panel(chart: &Chart, rows: &[Row]) -> Panel {
    let Chart { title, scale_start, metrics } = *chart;
    let nodes: Vec<u64> = rows.iter().map(|(experiment, _)| experiment.nodes).collect();
    let line = |(name, metric): &(&'static str, Metric)| {
        let point = |(experiment, measured): &Row| Point {
            x: experiment.nodes as f64,
            y: metric(experiment, measured),
            note: String::new(),
        };
        Line { name, points: rows.iter().map(point).collect() }
    };
    let lines: Vec<Line> = metrics.iter().map(line).collect();
    let all = lines.iter().flat_map(|line| &line.points).map(|point| point.y);
    let y_axis = Axis::linear(scale_start, all.fold(scale_start + 1.0, f64::max));
    Panel { title: title.to_owned(), x_axis: Axis::logarithmic(&nodes), y_axis, lines }
}

#[cfg(test)]
mod tests {
    use clusters::dht::Experiment;

    use super::{CHARTS, draw};

    #[test]
    fn each_metric_has_a_line_with_a_point_for_each_number_of_nodes() {
        let row = |nodes| {
            let experiment = Experiment {
                seed: 1,
                nodes,
                churn_percent: 0,
                loss_percent: 0,
                hostile_percent: 0,
                paths: 2,
                minutes: 1,
                gets: 10,
            };
            let measured = experiment.run(|_| {});
            (experiment, measured)
        };
        let svg = draw(&[row(5), row(10)]);
        let lines: usize = CHARTS.iter().map(|chart| chart.metrics.len()).sum();
        assert_eq!(svg.matches("<polyline").count(), lines);
        assert_eq!(svg.matches("<circle").count(), 2 * lines);
        assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
    }
}
