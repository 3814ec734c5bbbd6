//! [`BusyLoopCheck`]: finds tasks that take local views again and again although nothing changes.
//!
//! A service that is catching up takes a view for each page, and a simulated page may hold a single item. Such a view
//! is not counted if the service's position has advanced since the previous view. This cannot hide a loop, because the
//! position cannot advance beyond the applied state, and progress does not reset the count.

use super::MILLISECOND;

/// The most local views that tasks may take during an interval in which nothing is applied. More views indicate a busy
/// loop.
const VIEWS_MAX: u32 = 100;
const INTERVAL_NS: u64 = 100 * MILLISECOND;

/// Counts the local views of one process.
#[derive(Debug, Default)]
pub(super) struct BusyLoopCheck {
    /// The time interval and the applied index of the last view.
    moment: (u64, u64),
    /// The number of views counted during `moment`.
    views: u32,
    /// The position of the service at the last view.
    position: Option<u64>,
}

impl BusyLoopCheck {
    /// Counts a view, and returns true if there were too many. `position` is how far the service has read, if it reads
    /// in pages.
    pub(super) fn count_view(&mut self, now_ns: u64, applied: u64, position: Option<u64>) -> bool {
        let moment = (now_ns / INTERVAL_NS, applied);
        if std::mem::replace(&mut self.moment, moment) != moment {
            self.views = 0;
        }
        let before = std::mem::replace(&mut self.position, position);
        let has_advanced = before.is_some() && position > before;
        let is_too_many = self.views > VIEWS_MAX;
        self.views += u32::from(!has_advanced);
        is_too_many
    }
}

#[cfg(test)]
mod tests {
    use super::BusyLoopCheck;

    /// Takes a thousand views at one moment, and returns the number of the first view that is reported as a busy loop.
    fn first_reported(position: impl Fn(u64) -> Option<u64>) -> Option<u64> {
        let mut check = BusyLoopCheck::default();
        (0..1000).find(|view| check.count_view(0, 7, position(*view)))
    }

    #[test]
    fn a_service_that_reads_a_page_with_each_view_is_not_in_a_loop() {
        assert_eq!(first_reported(Some), None);
    }

    #[test]
    fn repeated_views_without_progress_are_reported_as_a_busy_loop() {
        assert_eq!(first_reported(|_| None), Some(101));
        assert_eq!(first_reported(|_| Some(5)), Some(101));
        assert_eq!(first_reported(|view| (view % 2 == 0).then_some(5)), Some(101));
    }

    #[test]
    fn a_busy_loop_is_reported_even_if_other_views_make_progress() {
        let beside_a_loop = |view| Some(view / 2);
        assert!(first_reported(beside_a_loop).is_some());
        let same_pages_again = |view| Some(view % 3);
        assert!(first_reported(same_pages_again).is_some());
    }
}
