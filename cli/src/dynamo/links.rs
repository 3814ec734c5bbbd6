//! [`Link`]: a connection from one node to another that can be cut or slowed down. It is a proxy.
//!
//! A cut link forwards nothing and refuses nothing, like an unplugged cable. What was sent meanwhile arrives later.

use std::{io, net::Ipv4Addr, time::Duration};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};

/// The size of the pieces in which data is forwarded, in bytes.
const PIECE_BYTES: usize = 64 << 10;

/// The most pieces on their way in one direction of a connection.
const PIECES_MAX: usize = 1024;

/// The state of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LinkState {
    /// It forwards everything, each piece after this time.
    Whole(Duration),
    /// It forwards nothing.
    Cut,
}

/// A link in one direction, with the responses to it.
#[derive(Debug)]
pub(super) struct Link {
    /// The port at which the sender reaches the receiver.
    pub(super) port: u16,
    state: watch::Sender<LinkState>,
}

impl Link {
    /// Opens a link to a port of this machine.
    pub(super) async fn open(to: u16) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let (state, receiver) = watch::channel(LinkState::Whole(Duration::ZERO));
        tokio::spawn(async move {
            while let Ok((incoming, _)) = listener.accept().await {
                tokio::spawn(carry(incoming, to, receiver.clone()));
            }
        });
        Ok(Self { port, state })
    }

    /// Sets the state, for existing and new connections.
    pub(super) fn set(&self, state: LinkState) {
        self.state.send_replace(state);
    }
}

async fn carry(incoming: TcpStream, to: u16, mut state: watch::Receiver<LinkState>) {
    if pass(&mut state, Instant::now()).await.is_none() {
        return;
    }
    let Ok(outgoing) = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await else {
        return;
    };
    let _ = (incoming.set_nodelay(true), outgoing.set_nodelay(true));
    let ((from_sender, to_sender), (from_receiver, to_receiver)) =
        (incoming.into_split(), outgoing.into_split());
    tokio::join!(
        forward(from_sender, to_receiver, state.clone()),
        forward(from_receiver, to_sender, state)
    );
}

/// Forwards one direction of a connection. It continues to read while earlier pieces are on their way, so that a delay
/// is added once to each piece, and does not limit the bytes per second.
async fn forward(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut state: watch::Receiver<LinkState>,
) {
    let (sender, mut on_the_way) = mpsc::channel(PIECES_MAX);
    let read = async move {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(count @ 1..) = from.read(&mut piece).await {
            if sender.send((Instant::now(), piece[..count].to_vec())).await.is_err() {
                return;
            }
        }
    };
    let write = async move {
        while let Some((sent, piece)) = on_the_way.recv().await {
            if pass(&mut state, sent).await.is_none() || to.write_all(&piece).await.is_err() {
                return;
            }
        }
    };
    tokio::join!(read, write);
}

/// Waits while the link is cut, and until its delay has passed since `sent`. `None` if it is gone for good.
async fn pass(state: &mut watch::Receiver<LinkState>, sent: Instant) -> Option<()> {
    let state = *state.wait_for(|state| *state != LinkState::Cut).await.ok()?;
    if let LinkState::Whole(delay) = state
        && sent.elapsed() < delay
    {
        sleep_until(sent + delay).await;
    }
    Some(())
}
