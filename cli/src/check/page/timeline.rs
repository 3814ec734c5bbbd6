//! A timeline of the operations as SVG: a lane for each process, and a column for each event.
//!
//! ```text
//!   process 1  ├─ 3 w 5 ──┤     ├─ 5 r 5 ─┤
//!   process 2       ├─ 4 r 5 ─┤      ├─ ✕ r – ──┤
//! ```

use std::collections::{BTreeMap, BTreeSet};

use ::history_checker::{Counterexample, Evidence, OpEnd, Operation, Process};

use notation::html::escape;

use crate::check::{describe, history_file::RecordedHistory};

const COLUMN_PX: usize = 48;
const LANE_PX: usize = 30;
const BAR_PX: usize = 22;
const NAME_PX: usize = 92;
const TOP_PX: usize = 26;
/// The width after the last event: for operations without an end, and for the repeated process names.
const TAIL_PX: usize = 132;

/// A timeline with more columns is scrolled to its end at first, so the process names are repeated there.
const SHORT_COLUMNS_MAX: usize = 12;
/// The width after the last event of a short timeline.
const SHORT_TAIL_PX: usize = 40;

/// How many operations are drawn before the one that cannot be explained, and after it.
const BEFORE_MAX: usize = 60;
const AFTER_MAX: usize = 2;

/// The maximum number of highlighted operations that are drawn, wherever they are in the history.
const EVIDENCE_MAX: usize = 200;

/// Returns the timeline with its legend.
pub(super) fn draw(
    recorded: &RecordedHistory,
    witness: Option<&Counterexample>,
    evidence: &Evidence,
) -> String {
    let timeline = Timeline::new(recorded, witness, evidence);
    let count = timeline.drawn.len();
    let total = timeline.total;
    let note = if count < total {
        format!(" {count} of the {total} operations on these keys are shown.")
    } else {
        String::new()
    };
    format!(
        "<h2>Timeline</h2>\n<p>Time runs to the right, one column for each event. Point at a bar for its \
         details.{note}</p>\n<ul class=\"legend\">\n\
         <li><i class=\"placed\"></i>explained, with its position in the order</li>\n\
         <li><i class=\"stuck\"></i>✕ no valid order includes it</li>\n\
         <li><i class=\"other\"></i>later, unfinished, or not needed for the order</li>\n\
         <li><i class=\"other named\"></i>evidence: these operations alone violate a model</li>\n</ul>\n\
         <div class=\"wide{}\">\n{}</div>\n",
        if timeline.is_long() { " end-first" } else { "" },
        timeline.svg()
    )
}

struct Timeline<'a> {
    recorded: &'a RecordedHistory,
    /// The indexes of the drawn operations, and the total number of operations on their keys.
    drawn: Vec<usize>,
    total: usize,
    /// The column of each event, by its position in the history.
    columns: BTreeMap<usize, usize>,
    lanes: BTreeMap<Process, usize>,
    /// For each process, the positions at which its drawn operations start.
    starts: BTreeMap<Process, BTreeSet<usize>>,
    /// Maps the position of each invocation to the operation's 1-based rank in the prefix's order.
    order: BTreeMap<usize, usize>,
    stuck: Option<usize>,
    highlighted: BTreeSet<usize>,
}

impl<'a> Timeline<'a> {
    fn new(
        recorded: &'a RecordedHistory,
        witness: Option<&Counterexample>,
        evidence: &Evidence,
    ) -> Self {
        let operations = recorded.history.operations();
        let highlighted: BTreeSet<usize> = evidence.operations.iter().copied().collect();
        let keys: BTreeSet<&[u8]> = match witness {
            Some(witness) => BTreeSet::from([witness.key.as_slice()]),
            None => {
                highlighted.iter().map(|index| operations[*index].input.key.as_slice()).collect()
            }
        };
        let is_drawn = |index: &usize| {
            let operation = &operations[*index];
            keys.contains(operation.input.key.as_slice())
                && !matches!(operation.end, OpEnd::Failed(_))
        };
        let all: Vec<usize> = (0..operations.len()).filter(is_drawn).collect();
        let stuck = witness.map(|witness| witness.unexplained.invoked);
        let last = highlighted.iter().next_back().map(|index| operations[*index].invoked);
        let focus = stuck.or(last).unwrap_or_default();
        let focus_end = all.partition_point(|index| operations[*index].invoked <= focus);
        let window = focus_end.saturating_sub(BEFORE_MAX)..all.len().min(focus_end + AFTER_MAX);
        let mut drawn: BTreeSet<usize> = all[window].iter().copied().collect();
        drawn.extend(highlighted.iter().take(EVIDENCE_MAX));
        let order = witness.map_or(&[][..], |witness| &witness.prefix);
        let order = order
            .iter()
            .enumerate()
            .map(|(index, operation)| (operation.invoked, index + 1))
            .collect();
        let mut timeline = Self {
            recorded,
            drawn: drawn.into_iter().collect(),
            total: all.len(),
            columns: BTreeMap::new(),
            lanes: BTreeMap::new(),
            starts: BTreeMap::new(),
            order,
            stuck,
            highlighted,
        };
        timeline.lay_out();
        timeline
    }

    fn operation(&self, index: usize) -> &'a Operation {
        &self.recorded.history.operations()[index]
    }

    fn lay_out(&mut self) {
        let mut events = BTreeSet::new();
        for index in &self.drawn {
            let operation = self.operation(*index);
            events.insert(operation.invoked);
            events.extend(response_position(operation));
            self.starts.entry(operation.process).or_default().insert(operation.invoked);
        }
        self.columns = events.into_iter().zip(0..).collect();
        self.lanes = self.starts.keys().copied().zip(0..).collect();
    }

    fn is_long(&self) -> bool {
        self.columns.len() > SHORT_COLUMNS_MAX
    }

    fn svg(&self) -> String {
        let tail = if self.is_long() { TAIL_PX } else { SHORT_TAIL_PX };
        let width = NAME_PX + self.columns.len() * COLUMN_PX + tail;
        let height = TOP_PX + self.lanes.len() * LANE_PX + 8;
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" \
             aria-label=\"Operations over time\" width=\"{width}\" height=\"{height}\" \
             viewBox=\"0 0 {width} {height}\">\n"
        );
        let lane_end = width + SHORT_TAIL_PX - tail;
        for (process, lane) in &self.lanes {
            let y = TOP_PX + lane * LANE_PX;
            svg.push_str(&format!(
                "<line class=\"lane\" x1=\"{NAME_PX}\" x2=\"{lane_end}\" y1=\"{0}\" y2=\"{0}\"/>\n\
                 <text class=\"name\" x=\"{1}\" y=\"{2}\">process {3}</text>\n",
                y + BAR_PX / 2,
                NAME_PX - 10,
                y + 15,
                process.0,
            ));
            if self.is_long() {
                let x = width - 10;
                let y = y + 15;
                let process = process.0;
                let name =
                    format!("<text class=\"name\" x=\"{x}\" y=\"{y}\">process {process}</text>\n");
                svg.push_str(&name);
            }
        }
        svg.push_str(&self.limit_line(height));
        for index in &self.drawn {
            svg.push_str(&self.bar(*index, lane_end));
        }
        svg + "</svg>\n"
    }

    /// A vertical line at the moment after which no order explains the history.
    fn limit_line(&self, height: usize) -> String {
        let operations = self.drawn.iter().map(|index| self.operation(*index));
        let Some(position) = operations
            .filter(|operation| Some(operation.invoked) == self.stuck)
            .find_map(response_position)
        else {
            return String::new();
        };
        let x = self.x(position);
        format!(
            "<line class=\"moment\" x1=\"{x}\" x2=\"{x}\" y1=\"18\" y2=\"{height}\"/>\n\
             <text class=\"moment-name\" x=\"{x}\" y=\"13\">linearizable until here</text>\n"
        )
    }

    fn x(&self, position: usize) -> usize {
        NAME_PX + self.columns[&position] * COLUMN_PX + COLUMN_PX / 2
    }

    fn bar(&self, index: usize, lane_end: usize) -> String {
        let operation = self.operation(index);
        let end = response_position(operation);
        let x = self.x(operation.invoked);
        let width = end.map_or(lane_end, |at| self.x(at)) - x;
        let y = TOP_PX + self.lanes[&operation.process] * LANE_PX;
        // A label may extend beyond its bar, up to the next one.
        let next_start = self.starts[&operation.process].range(operation.invoked + 1..).next();
        let is_stuck = self.stuck == Some(operation.invoked);
        let label_width = next_start.map_or(lane_end, |next_start| self.x(*next_start)) - x;
        let label_width = if is_stuck { width } else { label_width.saturating_sub(4) };
        let order = self.order.get(&operation.invoked);
        let (class, mark) = match order {
            _ if is_stuck => ("stuck", String::from("✕ ")),
            Some(order) => ("placed", format!("{order}· ")),
            None => ("other", String::new()),
        };
        let highlighted_class = if self.highlighted.contains(&index) { " named" } else { "" };
        let open_class = if end.is_none() { " open" } else { "" };
        format!(
            "<g class=\"{class}{highlighted_class}{open_class}\"><title>{}</title>\
             <rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{BAR_PX}\" rx=\"4\"/>\
             <svg x=\"{x}\" y=\"{y}\" width=\"{label_width}\" height=\"{BAR_PX}\">\
             <text x=\"5\" y=\"15\">{mark}{}</text></svg></g>\n",
            escape(&describe::operation_with_lines(self.recorded, operation)),
            escape(&describe::label(operation)),
        )
    }
}

/// The position of the response.
fn response_position(operation: &Operation) -> Option<usize> {
    match operation.end {
        OpEnd::Ok(at, _) => Some(at),
        OpEnd::Failed(_) | OpEnd::Unknown => None,
    }
}
