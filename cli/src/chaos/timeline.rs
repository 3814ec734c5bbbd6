//! The timeline of a scenario as SVG: a lane for each node, with its faults and a bar for each request.

use std::{fmt::Write, time::Duration};

use ::chaos::{Operation, Outcome, ScenarioReport, Violation};

use notation::html::escape;

const WIDTH_MIN_PX: f64 = 1100.0;
const SECOND_MIN_PX: f64 = 120.0;
const NAME_PX: f64 = 36.0;
const TOP_PX: usize = 22;
/// The height of a lane: the names of its faults, above one band for writes and one for reads.
const LANE_PX: usize = 96;
const FAULT_NAME_PX: usize = 18;
const BAND_PX: usize = 38;
/// Overlapping requests go in different rows of their band, as long as a row is free.
const ROWS: usize = 8;
const ROW_PX: usize = 4;
const BAR_MIN_PX: f64 = 2.0;
/// The minimum time shown before and after a violation, and the maximum time shown in total.
const MARGIN_MIN: Duration = Duration::from_millis(500);
const SHOWN_MAX: Duration = Duration::from_mins(2);

pub(super) struct Timeline<'a> {
    report: &'a ScenarioReport,
    evidence: &'a [usize],
    from: Duration,
    to: Duration,
    second_px: f64,
}

impl<'a> Timeline<'a> {
    /// A violation's timeline covers only the time span of its story and fits the page, so that nobody has to search
    /// for the violation.
    pub(super) fn new(report: &'a ScenarioReport, violation: Option<&'a Violation>) -> Self {
        let (first, last) =
            violation.map_or((Duration::ZERO, report.time), |violation| report.span(violation));
        let margin = MARGIN_MIN.max((last - first) / 8);
        let to = report.time.min(last + margin);
        let from = first.saturating_sub(margin).max(to.saturating_sub(SHOWN_MAX));
        let fitting_px = WIDTH_MIN_PX / (to - from).as_secs_f64().max(0.1);
        let second_px =
            if violation.is_some() { fitting_px } else { fitting_px.max(SECOND_MIN_PX) };
        Self {
            report,
            evidence: violation.map_or(&[], |violation| &violation.evidence),
            from,
            to,
            second_px,
        }
    }

    fn x(&self, time: Duration) -> f64 {
        NAME_PX + (time.clamp(self.from, self.to) - self.from).as_secs_f64() * self.second_px
    }

    pub(super) fn svg(&self) -> String {
        let width = self.x(self.to) + 12.0;
        let height = TOP_PX + self.report.nodes.len() * LANE_PX;
        let size = if self.evidence.is_empty() { format!("{width:.0}") } else { "100%".to_owned() };
        let mut svg = format!(
            "<svg role=\"img\" aria-label=\"Requests and faults over time\" width=\"{size}\" \
             viewBox=\"0 0 {width:.0} {height}\">\n"
        );
        for fault in
            self.report.faults.iter().filter(|fault| {
                fault.began < self.to && fault.ended.is_none_or(|end| end > self.from)
            })
        {
            let x = self.x(fault.began);
            let width = (self.x(fault.ended.unwrap_or(self.to)) - x).max(2.0);
            let title = &fault.text.english;
            let name = fault.kind.name();
            for y in fault.nodes.iter().map(|node| TOP_PX + node * LANE_PX + 2) {
                let _ = writeln!(
                    svg,
                    "<g><title>{title}</title><rect class=\"fault\" x=\"{x:.1}\" y=\"{y}\" width=\"{width:.1}\" \
                     height=\"{}\"/>\
                     <text class=\"fault-name\" x=\"{x:.1}\" y=\"{y}\" dx=\"4\" dy=\"13\">{name}</text></g>",
                    LANE_PX - 4
                );
            }
        }
        let steps_ms = [200_u32, 1000, 5000, 20_000].into_iter();
        let step_ms = steps_ms.filter(|ms| f64::from(*ms) * self.second_px >= 70_000.0).min();
        let step = Duration::from_millis(step_ms.unwrap_or(60_000).into());
        for time in (0..)
            .map(|count| step * count)
            .skip_while(|tick| *tick < self.from)
            .take_while(|tick| *tick <= self.to)
        {
            let x = self.x(time);
            let seconds = time.as_millis() as f64 / 1000.0;
            let _ = writeln!(
                svg,
                "<line x1=\"{x:.1}\" x2=\"{x:.1}\" y2=\"{height}\"/>\
                 <text x=\"{x:.1}\" dx=\"4\" y=\"14\">{seconds} s</text>"
            );
        }
        for (node, name) in self.report.nodes.iter().enumerate() {
            let y = TOP_PX + node * LANE_PX;
            let _ = writeln!(
                svg,
                "<line x2=\"{width:.0}\" y1=\"{y}\" y2=\"{y}\"/><text x=\"8\" y=\"{y}\" dy=\"56\">{name}</text>"
            );
        }
        svg + &self.bars() + &self.story() + "</svg>"
    }

    fn end_of(&self, operation: &Operation) -> Duration {
        operation.ended.unwrap_or(self.report.time)
    }

    /// Where a request's bar begins, and its width.
    fn extent(&self, operation: &Operation) -> (f64, f64) {
        let x = self.x(operation.began);
        (x, (self.x(self.end_of(operation)) - x).max(BAR_MIN_PX))
    }

    fn bars(&self) -> String {
        // For each band, where the last bar of each row ends.
        let mut ends = vec![[0.0_f64; ROWS]; 2 * self.report.nodes.len()];
        let is_shown = |operation: &&Operation| {
            operation.began <= self.to && self.end_of(operation) >= self.from
        };
        let mut svg = String::new();
        for operation in self.report.operations.iter().filter(is_shown) {
            let (x, width) = self.extent(operation);
            let ends = &mut ends[band(operation)];
            let earliest = (0..ROWS).min_by(|one, other| ends[*one].total_cmp(&ends[*other]));
            let row = (0..ROWS).find(|row| ends[*row] < x).or(earliest).unwrap_or_default();
            ends[row] = ends[row].max(x + width);
            let class = match operation.outcome {
                Outcome::Done(_) => "done",
                Outcome::NotDone => "not-done",
                Outcome::Unknown => "unknown",
            };
            let _ = writeln!(
                svg,
                "<rect class=\"{class}\" x=\"{x:.1}\" y=\"{}\" width=\"{width:.1}\" height=\"{}\">{}</rect>",
                top_of_band(operation) + row * ROW_PX,
                ROW_PX - 1,
                title(operation)
            );
        }
        svg
    }

    /// Each request of the story is a bar with its number. Numbers that would hide each other move to the right.
    fn story(&self) -> String {
        let mut svg = String::new();
        let mut taken = vec![0.0_f64; 2 * self.report.nodes.len()];
        for (number, operation) in
            (1..).zip(self.evidence.iter().map(|index| &self.report.operations[*index]))
        {
            let (x, width) = self.extent(operation);
            let y = top_of_band(operation) + ROWS * ROW_PX / 2;
            let center = (x - 10.0).max(taken[band(operation)]);
            taken[band(operation)] = center + 21.0;
            let _ = writeln!(
                svg,
                "<g class=\"evidence\">{}<rect x=\"{x:.1}\" y=\"{}\" width=\"{width:.1}\" height=\"12\"/>\
                 <circle cx=\"{center:.1}\" cy=\"{y}\" r=\"10\"/>\
                 <text x=\"{center:.1}\" y=\"{y}\" dy=\"4\">{number}</text></g>",
                title(operation),
                y - 6
            );
        }
        svg
    }
}

fn band(operation: &Operation) -> usize {
    2 * operation.node + usize::from(matches!(operation.kind(), "read" | "take"))
}

fn top_of_band(operation: &Operation) -> usize {
    TOP_PX + operation.node * LANE_PX + FAULT_NAME_PX + band(operation) % 2 * BAND_PX
}

fn title(operation: &Operation) -> String {
    let ended =
        operation.ended.map(|end| format!(" to {:.3}", end.as_secs_f64())).unwrap_or_default();
    let began = operation.began.as_secs_f64();
    let what = operation.describe();
    format!(
        "<title>{}</title>",
        escape(&format!("{began:.3}{ended} s, {what} [{}]", operation.response))
    )
}
