//! Draws the rates as bars, with a group for each load and a bar for each contestant.

use std::fmt::Write;

use crate::{
    contestant::ContestantKind,
    outcome::{ContestantResult, Outcome},
};

const WIDTH_PX: f64 = 760.0;
const BAR_PX: f64 = 18.0;
const GROUP_GAP_PX: f64 = 22.0;
const LEFT_PX: f64 = 150.0;
const TOP_PX: f64 = 48.0;
/// Space for the number at the end of the longest bar.
const RIGHT_PX: f64 = 90.0;

/// The plot as an SVG. Each group has its own scale, so that its longest bar fills the width.
pub(crate) fn draw(outcome: &Outcome) -> String {
    let loads = outcome.results.first().map_or(0, |result| result.loads.len());
    let mut bars = String::new();
    let mut y = TOP_PX;
    for load_index in 0..loads {
        y = draw_group(&mut bars, outcome, load_index, y) + GROUP_GAP_PX;
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH_PX} {y}\" \
         font-family=\"ui-sans-serif, Helvetica, Arial, sans-serif\" font-size=\"13\">\n\
         <rect width=\"100%\" height=\"100%\" fill=\"#ffffff\"/>\n\
         <text x=\"16\" y=\"26\" font-size=\"15\" font-weight=\"bold\">Requests per second, three members \
         and their clients on one machine</text>\n{bars}</svg>\n"
    )
}

/// Draws a group that begins at `y`, and returns where it ends.
fn draw_group(svg: &mut String, outcome: &Outcome, load_index: usize, mut y: f64) -> f64 {
    let rate = |result: &ContestantResult| result.loads[load_index].rate();
    let longest = outcome.results.iter().map(rate).fold(1.0, f64::max);
    let load = outcome.results[0].loads[load_index].load;
    let load_name = load.kind.name();
    write(
        svg,
        format_args!("<text x=\"16\" y=\"{}\">{load_name}, {}</text>\n", y + 14.0, load.clients),
    );
    for (kind, result) in outcome.kinds.iter().zip(&outcome.results) {
        let length = rate(result) / longest * (WIDTH_PX - LEFT_PX - RIGHT_PX);
        let colour = colour(*kind);
        let text_y = y + 14.0;
        write(
            svg,
            format_args!(
                "<rect x=\"{LEFT_PX}\" y=\"{y}\" width=\"{length:.1}\" height=\"{}\" fill=\"{colour}\"/>\n\
                 <text x=\"{:.1}\" y=\"{text_y}\">{} {:.0}</text>\n",
                BAR_PX - 2.0,
                LEFT_PX + length + 6.0,
                kind.name(),
                rate(result),
            ),
        );
        y += BAR_PX;
    }
    y
}

fn write(svg: &mut String, text: std::fmt::Arguments<'_>) {
    svg.write_fmt(text).expect("writing to a string never fails");
}

const fn colour(kind: ContestantKind) -> &'static str {
    match kind {
        ContestantKind::Etcd => "#419eda",
        ContestantKind::Archipel => "#e07a3f",
        ContestantKind::Null => "#b8b8b8",
    }
}
