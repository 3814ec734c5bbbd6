//! Tasks with real sockets on a loop that has its own thread.

use std::{
    thread,
    time::{Duration, Instant},
};

use bytes::BytesMut;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::{oneshot, watch},
};

use super::{EventLoop, READ_BYTES_MAX, Socket, context, is_current, leave, sleep_until};
use crate::stream::Stream;

/// A loop that runs until the sender is dropped.
fn start() -> (EventLoop, watch::Sender<bool>) {
    let (running, stop) = watch::channel(false);
    let (event_loop, thread) = EventLoop::with_thread(1, stop).unwrap();
    thread::spawn(|| thread.run());
    (event_loop, running)
}

/// Starts a task on the loop. Returns the other end of its socket, and its result.
async fn connect<T: Send + 'static, F: Future<Output = T> + Send>(
    event_loop: &EventLoop,
    task: impl FnOnce(Socket) -> F + Send + 'static,
) -> (TcpStream, oneshot::Receiver<T>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let socket = Socket::new(Stream::Left(listener.accept().await.unwrap().0));
    let (sender, result) = oneshot::channel();
    let own_socket = socket.clone();
    let task = Box::pin(async move {
        own_socket.enter_event_loop().await;
        assert!(is_current());
        let _ = sender.send(task(own_socket).await);
    });
    let event_loop = event_loop.clone();
    tokio::spawn(async move { EventLoop::run(|| &event_loop, &socket, task).await });
    (client, result)
}

#[tokio::test]
async fn a_task_that_moves_back_and_forth_reads_every_byte_and_the_end_of_the_stream() {
    let (event_loop, _running) = start();
    let (mut client, received) = connect(&event_loop, async |socket| {
        let mut received = BytesMut::new();
        let mut reads = 0;
        while socket.read(&mut received).await.unwrap() > 0 {
            reads += 1;
            if reads % 4 == 0 {
                leave().await;
            } else {
                socket.enter_event_loop().await;
            }
            assert_eq!(is_current(), reads % 4 != 0);
        }
        received
    })
    .await;
    let sent: Vec<u8> = (0..=250).cycle().take(40 * READ_BYTES_MAX + 7).collect();
    client.write_all(&sent).await.unwrap();
    drop(client);
    assert!(received.await.unwrap() == sent);
}

#[tokio::test]
async fn a_client_that_does_not_read_takes_its_task_off_the_loop() {
    let (event_loop, _running) = start();
    let (mut client, written) = connect(&event_loop, async |socket| {
        let mut written = 0;
        let left = std::future::poll_fn(|_| match is_current() {
            true => std::task::Poll::Pending,
            false => std::task::Poll::Ready(()),
        });
        let write = async {
            loop {
                written += socket.write(&[7; 1000]).await.unwrap();
            }
        };
        tokio::select! { () = left => written, never = write => never }
    })
    .await;
    assert_eq!(written.await.unwrap(), client.read_to_end(&mut Vec::new()).await.unwrap());
}

#[tokio::test]
async fn the_earliest_deadline_wakes_a_task() {
    let (event_loop, _running) = start();
    let (_client, is_on_loop) = connect(&event_loop, async |_| {
        let deadline = Instant::now() + Duration::from_millis(20);
        tokio::select! {
            // Sleep: the timer itself is under test.
            () = sleep_until(deadline) => assert!(Instant::now() >= deadline),
            // Sleep: the timer itself is under test.
            () = sleep_until(deadline + Duration::from_secs(3600)) => unreachable!(),
        }
        context::yield_now().await;
        context::wait_until_quiet().await;
        is_current()
    })
    .await;
    assert_eq!(is_on_loop.await, Ok(true));
}

#[tokio::test]
async fn a_panic_ends_only_its_own_connection() {
    let (event_loop, _running) = start();
    let (mut client, _) = connect::<(), _>(&event_loop, async |_| panic!("on purpose")).await;
    assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    let (_client, connections) =
        connect(&event_loop, async |_| context::number_and_connections()).await;
    assert_eq!(connections.await, Ok(Some((1, 1))));
}

#[tokio::test]
async fn all_tasks_continue_after_their_loop_has_stopped() {
    let (event_loop, running) = start();
    let (_client, is_on_loop) = connect(&event_loop, async |_| {
        let (sender, done) = oneshot::channel();
        let spawned = Box::pin(async move {
            drop(running);
            while is_current() {
                // Sleep: this is the polling interval.
                sleep_until(Instant::now() + Duration::from_millis(1)).await;
            }
            sender.send(()).unwrap();
        });
        assert!(context::try_spawn(spawned).is_none());
        done.await.unwrap();
        is_current()
    })
    .await;
    assert_eq!(is_on_loop.await, Ok(false));
}
