//! [`Arrivals`]: the order in which the requests of different clients arrive. Blocked pops are served in that order.
//!
//! The OS reports readable sockets in the order in which their bytes arrived. An event loop preserves this order, but
//! tokio runs the most recently woken task first, and runs other tasks on other threads. So a request gets its number
//! when its task is woken.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::poll_fn,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Wake, Waker},
};

use tokio::sync::oneshot;

/// Numbers the requests of a node.
#[derive(Debug, Default)]
pub(super) struct Arrivals(Mutex<Order>);

#[derive(Debug, Default)]
struct Order {
    last_number: u64,
    /// The requests that are not decoded yet, although their tasks have been woken.
    unread: BTreeSet<u64>,
    /// The requests that wait for earlier ones. Dropping the sender ends the wait.
    waiting: BTreeMap<u64, oneshot::Sender<()>>,
}

/// A request that is not decoded yet. Later pops wait until this is dropped, so it is never kept across a wait.
#[derive(Debug)]
pub(super) struct Arrival {
    arrivals: Arc<Arrivals>,
    pub(super) number: u64,
}

/// The waker of a client's socket.
#[derive(Debug)]
pub(super) struct ArrivalWaker {
    arrivals: Arc<Arrivals>,
    state: Mutex<Reading>,
}

#[derive(Debug, Default)]
enum Reading {
    #[default]
    No,
    Waiting(Waker),
    Woken(Arrival),
}

/// A guard that discards the recorded wake-up when a read ends or is cancelled.
struct EndOfRead<'a>(&'a ArrivalWaker);

impl Arrivals {
    fn order(&self) -> MutexGuard<'_, Order> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The number of a request that arrives now.
    pub(super) fn next_number(&self) -> u64 {
        let mut order = self.order();
        order.last_number += 1;
        order.last_number
    }

    /// Waits until all earlier requests are decoded, so that any pops among them are queued first.
    pub(super) async fn wait_for_earlier(&self, number: u64) {
        let (sender, ended) = oneshot::channel();
        {
            let mut order = self.order();
            if order.unread.first().is_none_or(|first| *first > number) {
                return;
            }
            order.waiting.insert(number, sender);
        }
        let _ = ended.await;
    }
}

impl Drop for Arrival {
    fn drop(&mut self) {
        let mut order = self.arrivals.order();
        order.unread.remove(&self.number);
        let first_unread = order.unread.first().copied().unwrap_or(u64::MAX);
        while let Some(next) =
            order.waiting.first_entry().filter(|entry| *entry.key() < first_unread)
        {
            next.remove();
        }
    }
}

impl ArrivalWaker {
    pub(super) fn new(arrivals: Arc<Arrivals>) -> Arc<Self> {
        Arc::new(Self { arrivals, state: Mutex::default() })
    }

    fn state(&self) -> MutexGuard<'_, Reading> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for a read of the client's socket. Also returns its arrival, unless the bytes were there at once. Cancel
    /// safe if the read is.
    pub(super) async fn read<T>(
        self: &Arc<Self>,
        mut read: impl Future<Output = T> + Unpin,
    ) -> (T, Option<Arrival>) {
        let _end = EndOfRead(self);
        let waker = Waker::from(Arc::clone(self));
        poll_fn(|task| {
            let waiting = Reading::Waiting(task.waker().clone());
            let arrival = match std::mem::replace(&mut *self.state(), waiting) {
                Reading::Woken(arrival) => Some(arrival),
                Reading::No | Reading::Waiting(_) => None,
            };
            match Pin::new(&mut read).poll(&mut Context::from_waker(&waker)) {
                Poll::Ready(result) => Poll::Ready((result, arrival)),
                Poll::Pending => Poll::Pending,
            }
        })
        .await
    }
}

impl Drop for EndOfRead<'_> {
    fn drop(&mut self) {
        *self.0.state() = Reading::No;
    }
}

impl Wake for ArrivalWaker {
    fn wake(self: Arc<Self>) {
        let mut state = self.state();
        let Reading::Waiting(task) = &*state else { return };
        let task = task.clone();
        let mut order = self.arrivals.order();
        order.last_number += 1;
        let number = order.last_number;
        order.unread.insert(number);
        drop(order);
        *state = Reading::Woken(Arrival { arrivals: Arc::clone(&self.arrivals), number });
        drop(state);
        task.wake();
    }
}

#[cfg(test)]
mod tests {
    use std::{
        pin::pin,
        sync::Arc,
        task::{Context, Poll, Waker},
    };

    use tokio::sync::oneshot;

    use super::{ArrivalWaker, Arrivals};

    #[test]
    fn requests_are_numbered_when_their_tasks_are_woken_and_later_ones_wait_for_them() {
        let arrivals = Arc::<Arrivals>::default();
        let task = &mut Context::from_waker(Waker::noop());
        let wakers = [(); 3].map(|()| ArrivalWaker::new(Arc::clone(&arrivals)));
        let (senders, mut reads): (Vec<_>, Vec<_>) = (wakers.iter())
            .map(|waker| {
                let (sender, socket) = oneshot::channel();
                (sender, Box::pin(waker.read(socket)))
            })
            .unzip();
        assert!(reads.iter_mut().all(|read| read.as_mut().poll(task).is_pending()));
        senders.into_iter().for_each(|sender| sender.send(()).unwrap());

        let Poll::Ready((_, Some(last))) = reads[2].as_mut().poll(task) else { panic!() };
        let number = last.number;
        drop(last);
        let mut earlier = pin!(arrivals.wait_for_earlier(number));
        let Poll::Ready((_, Some(first))) = reads[0].as_mut().poll(task) else { panic!() };
        assert!(first.number < number);
        drop(first);
        assert!(earlier.as_mut().poll(task).is_pending(), "the second request is not read");
        reads.clear();
        assert!(earlier.as_mut().poll(task).is_ready(), "its read is cancelled");
    }
}
