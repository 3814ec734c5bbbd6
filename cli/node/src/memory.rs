//! [`MemoryBudget`]: divides the memory that a node may use among its parts.

/// The minimum of `--memory-mib`. With less, a request of the maximum size would not fit into each part.
pub(crate) const MIB_MIN: u64 = 256;

/// The number of shares into which the memory is divided. The parts below take about 40 of them, with the reserves for
/// small messages. The rest is for the program itself, for buffers of connections and pages in use, and for memory that
/// the allocator returns a second later.
const SHARES: u64 = 88;

/// The size of one share and of the whole memory, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryBudget {
    share: u64,
    total_bytes: u64,
}

impl MemoryBudget {
    pub(crate) const fn from_mib(mib: u64) -> Self {
        Self { share: (mib << 20) / SHARES, total_bytes: mib << 20 }
    }

    pub(crate) fn limit_host(self, limits: &mut host_io::Limits) {
        // Bloom filters, fence pointers, the row cache, hot rows and sorted pages can take three times as much again.
        limits.tables_cache_bytes = bytes(4 * self.share);
        // The same amount may arrive during a flush.
        limits.flush_bytes = 2 * self.share;
        limits.flush_bytes_max = limits.flush_bytes;
        limits.log_queue_bytes_max = 2 * self.share;
        limits.apply_queue_bytes_max = 2 * self.share;
        // There is one queue for each of up to four peers, which are seldom all behind.
        limits.peer_queue_bytes_max = bytes(self.share);
    }

    /// Lets the data use the memory that the other parts leave unused. The host must then measure the process, so this
    /// does nothing on a system that does not report its memory.
    pub(crate) fn keep_data_resident(self, limits: &mut host_io::Limits) {
        let measure = framework::process_usage::resident_bytes;
        if measure().is_some() {
            limits.resident = Some(host_io::MemoryLimit { bytes: self.total_bytes, measure });
            // Larger flushes make fewer sorted runs. The writes that may wait behind a flush stay the same.
            limits.flush_bytes_max = 5 * self.share / 2;
            // redb keeps the pages of a transaction in half of its cache. If a flush did not fit there, nearly all its
            // pages would be written, read again for their checksums, and written a second time.
            limits.tables_cache_bytes = bytes(2 * limits.flush_bytes_max);
        }
    }

    pub(crate) fn limit_consensus(self, config: &mut raft::Config) {
        config.cache_bytes = self.share;
        // The window and one more batch must fit into the peer's queue. Otherwise much of it would be dropped and sent
        // again.
        config.window_bytes = config.window_bytes.min(self.share / 4 * 3);
        config.waiting_bytes_max = 2 * self.share;
    }

    pub(crate) fn limit_server(self, limits: &mut framework::Limits) {
        limits.bodies_bytes_max = u32::try_from(2 * self.share).unwrap_or(u32::MAX);
        limits.responses_bytes_max = limits.bodies_bytes_max;
        limits.response_bytes_max = Some(bytes(SHARES / 4 * self.share));
        limits.watches_bytes_max = u32::try_from(4 * self.share).unwrap_or(u32::MAX);
    }
}

fn bytes(count: u64) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::{MIB_MIN, MemoryBudget};

    #[test]
    fn all_buffers_and_caches_together_take_at_most_half_of_the_memory_budget() {
        let mut host = host_io::Limits::default();
        let mut raft = raft::Config::default();
        let mut server = framework::Limits::default();
        let memory = MemoryBudget::from_mib(MIB_MIN);
        memory.limit_host(&mut host);
        memory.limit_consensus(&mut raft);
        memory.limit_server(&mut server);
        raft.check();
        let in_flight = raft.window_bytes + raft.batch_bytes_max;
        assert!(in_flight <= host.peer_queue_bytes_max as u64, "{in_flight} bytes");
        let parts = host.tables_cache_bytes as u64 * 34 / 8
            + 2 * host.flush_bytes
            + host.log_queue_bytes_max
            + host.apply_queue_bytes_max
            + 2 * host.peer_queue_bytes_max as u64
            + raft.cache_bytes
            + raft.waiting_bytes_max
            + u64::from(server.bodies_bytes_max)
            + u64::from(server.responses_bytes_max)
            + u64::from(server.watches_bytes_max);
        assert!(parts <= (MIB_MIN << 20) / 2, "{parts} bytes");
    }
}
