//! Small plots side by side as SVG, for light and for dark pages.
//!
//! ```text
//!   Panel: a title ─┬ x_axis, y_axis   map values to positions, and have marks
//!                   └ lines            each with a name in its colour
//! ```

mod axis;

use std::fmt::{Arguments, Write};

pub use axis::Axis;

const WIDTH_PX: f64 = 360.0;
const HEIGHT_PX: f64 = 220.0;
const LEFT_PX: f64 = 52.0;
const RIGHT_PX: f64 = 24.0;
const TOP_PX: f64 = 48.0;
const BOTTOM_PX: f64 = 34.0;
/// How many plots are in a row.
const COLUMNS: usize = 2;

const STYLE: &str = "\
text { fill: #1f2328 } .paper { fill: #ffffff } .grid { stroke: #d1d9e0 } .note { font-size: 10px }
.first { stroke: #0969da; fill: #0969da } .second { stroke: #bc4c00; fill: #bc4c00 }
.third { stroke: #8250df; fill: #8250df }
@media (prefers-color-scheme: dark) {
text { fill: #e6edf3 } .paper { fill: #0d1117 } .grid { stroke: #3d444d }
.first { stroke: #4493f8; fill: #4493f8 } .second { stroke: #f0883e; fill: #f0883e }
.third { stroke: #ab7df8; fill: #ab7df8 }
}";

/// The CSS classes of the lines.
const CLASSES: [&str; 3] = ["first", "second", "third"];

/// A plot with at most three lines.
pub struct Panel {
    /// The text above it.
    pub title: String,
    /// The horizontal axis.
    pub x_axis: Axis,
    /// The vertical axis.
    pub y_axis: Axis,
    /// The plotted lines, each in its own colour.
    pub lines: Vec<Line>,
}

/// A line through some points.
pub struct Line {
    /// Its label.
    pub name: &'static str,
    /// In the order in which they are connected.
    pub points: Vec<Point>,
}

/// A point of a line.
#[derive(Clone, Debug)]
pub struct Point {
    /// Its value on the horizontal axis.
    pub x: f64,
    /// Its value on the vertical axis.
    pub y: f64,
    /// The label at the point, usually empty.
    pub note: String,
}

/// Returns the plots as SVG.
pub fn draw(panels: &[Panel]) -> String {
    let columns = panels.len().clamp(1, COLUMNS);
    let width = columns as f64 * WIDTH_PX;
    let height = panels.len().div_ceil(COLUMNS) as f64 * HEIGHT_PX;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
         font-family=\"ui-sans-serif, Helvetica, Arial, sans-serif\" font-size=\"12\">\n\
         <style>{STYLE}</style>\n<rect class=\"paper\" width=\"100%\" height=\"100%\"/>\n"
    );
    for (number, panel) in panels.iter().enumerate() {
        let x = (number % COLUMNS) as f64 * WIDTH_PX;
        let y = (number / COLUMNS) as f64 * HEIGHT_PX;
        write(&mut svg, format_args!("<g transform=\"translate({x} {y})\">\n"));
        panel.draw(&mut svg);
        svg.push_str("</g>\n");
    }
    svg + "</svg>\n"
}

impl Panel {
    fn draw(&self, svg: &mut String) {
        self.draw_title(svg);
        self.draw_axes(svg);
        for (class, line) in CLASSES.iter().zip(&self.lines) {
            self.draw_line(svg, class, line);
        }
    }

    /// Draws the title, followed by the names of the lines in their colours.
    fn draw_title(&self, svg: &mut String) {
        let title = &self.title;
        write(svg, format_args!("<text x=\"{LEFT_PX}\" y=\"24\" font-weight=\"bold\">{title}"));
        for (class, line) in CLASSES.iter().zip(&self.lines) {
            let name = line.name;
            write(
                svg,
                format_args!(
                    "<tspan class=\"{class}\" style=\"stroke: none\" dx=\"8\">{name}</tspan>"
                ),
            );
        }
        svg.push_str("</text>\n");
    }

    fn draw_axes(&self, svg: &mut String) {
        for (value, text) in &self.y_axis.marks {
            let y = self.y(*value);
            let right = WIDTH_PX - RIGHT_PX;
            write(
                svg,
                format_args!(
                    "<line class=\"grid\" x1=\"{LEFT_PX}\" x2=\"{right}\" y1=\"{y:.1}\" y2=\"{y:.1}\"/>\n\
                     <text x=\"{:.1}\" y=\"{:.1}\" text-anchor=\"end\">{text}</text>\n",
                    LEFT_PX - 6.0,
                    y + 4.0,
                ),
            );
        }
        for (value, text) in &self.x_axis.marks {
            let x = self.x(*value);
            let y = HEIGHT_PX - 14.0;
            write(
                svg,
                format_args!("<text x=\"{x:.1}\" y=\"{y}\" text-anchor=\"middle\">{text}</text>\n"),
            );
        }
    }

    fn draw_line(&self, svg: &mut String, class: &str, line: &Line) {
        let coordinates = |point: &Point| format!("{:.1},{:.1}", self.x(point.x), self.y(point.y));
        let points: Vec<String> = line.points.iter().map(coordinates).collect();
        let points = points.join(" ");
        write(
            svg,
            format_args!(
                "<polyline class=\"{class}\" points=\"{points}\" style=\"fill: none\" stroke-width=\"2\"/>\n"
            ),
        );
        for point in &line.points {
            let x = self.x(point.x);
            let y = self.y(point.y);
            write(
                svg,
                format_args!("<circle class=\"{class}\" cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3\"/>\n"),
            );
            if !point.note.is_empty() {
                let y = y + 15.0;
                let note = &point.note;
                write(
                    svg,
                    format_args!(
                        "<text class=\"note\" x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"middle\">{note}</text>\n"
                    ),
                );
            }
        }
    }

    fn x(&self, value: f64) -> f64 {
        LEFT_PX + (WIDTH_PX - LEFT_PX - RIGHT_PX) * self.x_axis.fraction(value)
    }

    fn y(&self, value: f64) -> f64 {
        HEIGHT_PX - BOTTOM_PX - (HEIGHT_PX - TOP_PX - BOTTOM_PX) * self.y_axis.fraction(value)
    }
}

fn write(svg: &mut String, text: Arguments<'_>) {
    svg.write_fmt(text).expect("writing to a string never fails");
}
