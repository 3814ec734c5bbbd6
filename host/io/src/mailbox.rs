//! [`Mailbox`]: a queue between threads. The receiver takes all items at once, and is woken once for them.

use std::{
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// Locks a mutex and ignores poisoning: a thread that panics stops the node by other means.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A queue with one receiver. The senders must bound its length.
#[derive(Debug)]
pub(crate) struct Mailbox<T> {
    state: Mutex<State<T>>,
    changed: Condvar,
}

#[derive(Debug)]
struct State<T> {
    items: Vec<T>,
    is_waiting: bool,
    is_closed: bool,
}

impl<T> Default for Mailbox<T> {
    fn default() -> Self {
        let state = State { items: Vec::new(), is_waiting: false, is_closed: false };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }
}

impl<T> Mailbox<T> {
    /// Adds an item; false if the mailbox is closed and the item is dropped.
    pub(crate) fn push(&self, item: T) -> bool {
        self.update(|items| items.push(item))
    }

    /// Adds all `items` in their order, with one wake-up.
    pub(crate) fn push_all(&self, items: &mut Vec<T>) {
        if !items.is_empty() {
            self.update(|queue| queue.append(items));
        }
    }

    fn update(&self, add: impl FnOnce(&mut Vec<T>)) -> bool {
        let mut state = lock(&self.state);
        if state.is_closed {
            return false;
        }
        add(&mut state.items);
        let wake = std::mem::take(&mut state.is_waiting);
        drop(state);
        if wake {
            self.changed.notify_one();
        }
        true
    }

    /// Waits for items and moves all of them to the end of `into`; false once the mailbox is closed and empty.
    pub(crate) fn take(&self, into: &mut Vec<T>) -> bool {
        let mut state = lock(&self.state);
        while state.items.is_empty() {
            if state.is_closed {
                return false;
            }
            state.is_waiting = true;
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        move_all(&mut state.items, into);
        true
    }

    /// Moves all items to the end of `into` without waiting.
    pub(crate) fn take_now(&self, into: &mut Vec<T>) {
        move_all(&mut lock(&self.state).items, into);
    }

    /// Like [`take`](Self::take), but waits at most for `wait`. Returns false only if the mailbox is closed and empty.
    pub(crate) fn take_within(&self, into: &mut Vec<T>, wait: Duration) -> bool {
        let mut state = lock(&self.state);
        if state.items.is_empty() {
            state = self.wait_within(state, wait);
        }
        let has_more = !state.is_closed || !state.items.is_empty();
        move_all(&mut state.items, into);
        has_more
    }

    /// Waits at most for `wait` until the mailbox is closed or more items arrive, and takes none. True if it is closed.
    pub(crate) fn closes_within(&self, wait: Duration) -> bool {
        let state = lock(&self.state);
        self.wait_within(state, wait).is_closed
    }

    /// True if the receiver has nothing to do: it waits in [`Mailbox::take`], and no item has arrived.
    pub(crate) fn is_receiver_idle(&self) -> bool {
        let state = lock(&self.state);
        state.is_waiting && state.items.is_empty() && !state.is_closed
    }

    /// True if no more items can arrive.
    pub(crate) fn is_closed(&self) -> bool {
        lock(&self.state).is_closed
    }

    fn wait_within<'a>(
        &'a self,
        mut state: MutexGuard<'a, State<T>>,
        wait: Duration,
    ) -> MutexGuard<'a, State<T>> {
        if state.is_closed {
            return state;
        }
        state.is_waiting = true;
        let result = self.changed.wait_timeout(state, wait);
        let mut state = result.unwrap_or_else(PoisonError::into_inner).0;
        state.is_waiting = false;
        state
    }

    /// Closes the mailbox and drops its items.
    pub(crate) fn discard(&self) {
        self.close();
        drop(std::mem::take(&mut lock(&self.state).items));
    }

    /// Closes the mailbox. The receiver can still take the remaining items.
    pub(crate) fn close(&self) {
        lock(&self.state).is_closed = true;
        self.changed.notify_one();
    }
}

/// Moves all items. Swaps the buffers if possible, so that no batch needs a new allocation.
fn move_all<T>(from: &mut Vec<T>, into: &mut Vec<T>) {
    if into.is_empty() {
        std::mem::swap(from, into);
    } else {
        into.append(from);
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::Arc, thread};

    use super::Mailbox;

    #[test]
    fn items_arrive_in_order_and_none_is_lost_when_the_mailbox_closes() {
        let mailbox = Arc::new(Mailbox::default());
        let sender = Arc::clone(&mailbox);
        let thread = thread::spawn(move || {
            for number in 0..10_000 {
                sender.push(number);
            }
            sender.close();
        });
        let mut received = Vec::new();
        let mut batch = Vec::new();
        while mailbox.take(&mut batch) {
            received.append(&mut batch);
        }
        thread.join().unwrap();
        assert_eq!(received, (0..10_000).collect::<Vec<_>>());
    }
}
