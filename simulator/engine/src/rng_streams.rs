//! [`RngStreams`]: a random number generator for each part of the simulation. A part that draws differently does not
//! change what the others draw.

use kernel::Rng;

#[derive(Debug)]
pub(crate) struct RngStreams {
    pub(crate) network: Rng,
    pub(crate) disk: Rng,
    pub(crate) threads: Rng,
    /// When faults begin, and of which kind.
    pub(crate) fault_times: Rng,
    /// The details of the current fault.
    pub(crate) faults: Rng,
    pub(crate) clients: Rng,
    pub(crate) processes: Rng,
    /// Absurd wall clocks.
    pub(crate) clocks: Rng,
}

impl RngStreams {
    pub(crate) fn new(seed: u64) -> Self {
        let mut root = Rng::new(seed);
        Self {
            network: root.fork(),
            disk: root.fork(),
            threads: root.fork(),
            faults: root.fork(),
            clients: root.fork(),
            processes: root.fork(),
            fault_times: root.fork(),
            clocks: root.fork(),
        }
    }
}

/// Draws a time in nanoseconds: at least `minimum_ns`, on average about `mean_ns` more, and sometimes much more.
pub(crate) fn wait_ns(rng: &mut Rng, minimum_ns: u64, mean_ns: u64) -> u64 {
    // Doubling the bound at random gives a long tail without floats.
    let mut bound = mean_ns;
    while rng.ratio(1, 4) && bound < mean_ns.saturating_mul(64) {
        bound = bound.saturating_mul(2);
    }
    minimum_ns + rng.between(0, bound)
}
