//! [`Axis`]: maps values to positions in a plot.

/// A scale with its tick marks.
#[derive(Clone, Debug)]
pub struct Axis {
    /// The value and the label of each tick mark.
    pub marks: Vec<(f64, String)>,
    first: f64,
    last: f64,
    is_logarithmic: bool,
}

/// The maximum number of steps on a linear scale.
const STEPS_MAX: f64 = 5.0;

impl Axis {
    /// A linear scale from `minimum` to at least `maximum`, in steps of 1, 2 or 5 times a power of ten.
    pub fn linear(minimum: f64, maximum: f64) -> Self {
        let step_min = ((maximum - minimum) / STEPS_MAX).max(1e-3);
        let power = 10_f64.powf(step_min.log10().floor());
        let round = [1.0, 2.0, 5.0, 10.0].map(|digit| digit * power);
        let step = round.into_iter().find(|step| *step >= step_min * 0.999).unwrap_or(step_min);
        let steps = ((maximum - minimum) / step * 0.999).ceil().max(1.0) as u32;
        let mark = |number| minimum + f64::from(number) * step;
        let marks = (0..=steps).map(mark).map(|value| (value, format_mark(value, step)));
        Self::new(marks.collect(), mark(0), mark(steps), false)
    }

    /// A logarithmic scale with a mark at each power of ten. It contains `minimum` and `maximum`. `text` formats a
    /// mark.
    pub fn decades(minimum: f64, maximum: f64, text: impl Fn(f64) -> String) -> Self {
        let first = minimum.max(1.0).log10().floor();
        let decades = (maximum.max(1.0).log10().ceil() - first).max(1.0) as u32;
        let mark = |number| 10_f64.powf(first + f64::from(number));
        let marks = (0..=decades).map(mark).map(|value| (value, text(value)));
        Self::new(marks.collect(), mark(0), mark(decades), true)
    }

    /// A logarithmic scale with a mark at each of the `values`.
    pub fn logarithmic(values: &[u64]) -> Self {
        let marks: Vec<_> = values.iter().map(|value| (*value as f64, value.to_string())).collect();
        let numbers = marks.iter().map(|(value, _)| *value);
        let first = numbers.clone().fold(f64::MAX, f64::min);
        let last = numbers.fold(0.0, f64::max);
        Self::new(marks, first, last, true)
    }

    fn new(marks: Vec<(f64, String)>, first: f64, last: f64, is_logarithmic: bool) -> Self {
        Self { marks, first, last, is_logarithmic }
    }

    /// The position of `value` on the axis, from 0 to 1.
    pub(super) fn fraction(&self, value: f64) -> f64 {
        let to_scale = |value: f64| if self.is_logarithmic { value.ln() } else { value };
        let first = to_scale(self.first);
        let last = to_scale(self.last);
        let value = to_scale(value.clamp(self.first, self.last));
        (value - first) / (last - first).max(f64::EPSILON)
    }
}

/// Formats a mark with as many decimals as the steps need.
fn format_mark(value: f64, step: f64) -> String {
    if step < 1.0 { format!("{value:.1}") } else { format!("{value:.0}") }
}

#[cfg(test)]
mod tests {
    use super::Axis;

    fn texts(axis: &Axis) -> Vec<&str> {
        axis.marks.iter().map(|(_, text)| text.as_str()).collect()
    }

    #[test]
    fn a_linear_scale_has_round_steps_and_contains_all_values() {
        assert_eq!(
            texts(&Axis::linear(0.0, 8462.0)),
            ["0", "2000", "4000", "6000", "8000", "10000"]
        );
        assert_eq!(texts(&Axis::linear(90.0, 100.0)), ["90", "92", "94", "96", "98", "100"]);
        assert_eq!(texts(&Axis::linear(0.0, 1.0)), ["0.0", "0.2", "0.4", "0.6", "0.8", "1.0"]);
        assert!(Axis::linear(0.0, 0.0).fraction(0.0).abs() < 1e-9);
    }

    #[test]
    fn a_logarithmic_scale_gives_each_power_the_same_width() {
        let axis = Axis::decades(120.0, 90_000.0, |value| format!("{value}"));
        assert_eq!(texts(&axis), ["100", "1000", "10000", "100000"]);
        assert!((axis.fraction(1000.0) - 1.0 / 3.0).abs() < 1e-9);
        assert!((Axis::logarithmic(&[5, 50, 500]).fraction(50.0) - 0.5).abs() < 1e-9);
    }
}
