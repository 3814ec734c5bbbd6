//! [`write_delay`]: slows writes down while the flush of the tables is behind, as RocksDB does before a write stall.
//!
//! A flush of large tables can take longer than clients wait. If writes ran at full speed until the memory for them was
//! used up, the next ones would wait for the whole rest of the flush. Instead each write waits a little.

use std::time::Duration;

/// How long to wait after writing `written_bytes`, if `room_bytes` of memory were available before the write. At the
/// resulting write rate, that room would last for `flush_time`. The rate falls as the room shrinks, so the room
/// actually lasts several times as long.
pub(crate) fn write_delay(written_bytes: u64, room_bytes: u64, flush_time: Duration) -> Duration {
    flush_time.mul_f64(written_bytes.min(room_bytes) as f64 / room_bytes.max(1) as f64)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::write_delay;

    #[test]
    fn no_write_waits_long_during_a_flush_that_takes_twice_as_long_as_expected() {
        let expected = Duration::from_secs(10);
        let batch_bytes = 100_000;
        let mut room_bytes = 64_000_000;
        let mut elapsed = Duration::ZERO;
        while elapsed < 2 * expected {
            let delay = write_delay(batch_bytes, room_bytes, expected);
            assert!(delay < Duration::from_millis(150), "{delay:?} after {elapsed:?}");
            room_bytes -= batch_bytes;
            elapsed += delay;
        }
        assert!(room_bytes < 16_000_000, "most of the room is used: {room_bytes}");
    }

    #[test]
    fn a_write_waits_for_one_flush_at_most() {
        let flush_time = Duration::from_secs(3);
        assert_eq!(write_delay(500, 100, flush_time), flush_time);
        assert_eq!(write_delay(0, 0, flush_time), Duration::ZERO);
    }
}
