//! [`Track`]: a value that changes from step to step.

/// The history of a value: each version, with the step at which it took effect.
#[derive(Debug)]
pub(crate) struct Track<T>(Vec<(usize, T)>);

impl<T> Default for Track<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: PartialEq> Track<T> {
    /// The value at a step; nothing before the first value.
    pub(crate) fn at(&self, step: usize) -> Option<&T> {
        self.up_to(step).last().map(|(_, value)| value)
    }

    /// All values up to a step, each with the step at which it began.
    pub(crate) fn up_to(&self, step: usize) -> &[(usize, T)] {
        &self.0[..self.0.partition_point(|(since, _)| *since <= step)]
    }

    pub(crate) fn last(&self) -> Option<&T> {
        self.0.last().map(|(_, value)| value)
    }

    pub(crate) fn set(&mut self, step: usize, value: T) {
        match self.0.last_mut() {
            Some((_, last)) if *last == value => {}
            Some((since, last)) if *since == step => *last = value,
            _ => self.0.push((step, value)),
        }
    }
}
