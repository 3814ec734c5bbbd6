//! [`PeerConnections`]: the connections to the peers that share a file, each with a thread that reads.

use std::{
    collections::BTreeMap,
    io,
    net::{Shutdown, TcpStream},
    sync::mpsc::SyncSender,
    thread,
};

use dht::{
    Id,
    swarm::{Input, Message},
};
use kernel::Endpoint;

use crate::connection::{connect, send};

/// An event for the thread that controls the download.
#[derive(Debug)]
pub(super) enum Event {
    /// The hash table has returned these peers. `nodes` is how many nodes are known.
    PeersFound { peers: Vec<Endpoint>, nodes: usize },
    /// A connection is established.
    Connected(ConnectionAttempt, TcpStream),
    /// A peer has sent a message.
    Received(ConnectionAttempt, Message),
    /// A connection has ended or could not be established.
    Disconnected(ConnectionAttempt),
}

/// An attempt to connect to a peer. Its number distinguishes late events from those of a newer attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ConnectionAttempt {
    peer: Endpoint,
    number: u64,
}

/// The connections to all peers.
#[derive(Debug)]
pub(super) struct PeerConnections {
    file: Id,
    events: SyncSender<Event>,
    attempts: BTreeMap<Endpoint, (ConnectionAttempt, Option<TcpStream>)>,
    last_number: u64,
}

impl PeerConnections {
    pub(super) const fn new(file: Id, events: SyncSender<Event>) -> Self {
        Self { file, events, attempts: BTreeMap::new(), last_number: 0 }
    }

    /// Starts to connect to a peer. An event reports the result.
    pub(super) fn connect(&mut self, peer: Endpoint) {
        self.last_number += 1;
        let attempt = ConnectionAttempt { peer, number: self.last_number };
        self.attempts.insert(peer, (attempt, None));
        let file = self.file;
        let events = self.events.clone();
        thread::spawn(move || {
            // Both errors only mean that the connection has ended or that the download is over.
            let _ = listen(attempt, file, &events);
            let _ = events.send(Event::Disconnected(attempt));
        });
    }

    pub(super) fn send(&self, to: Endpoint, message: &Message) {
        if let Some((_, Some(stream))) = self.attempts.get(&to)
            && send(stream, message).is_err()
        {
            // Its thread then reports the disconnect.
            let _ = stream.shutdown(Shutdown::Both);
        }
    }

    pub(super) fn disconnect(&mut self, peer: Endpoint) {
        if let Some((_, Some(stream))) = self.attempts.remove(&peer) {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }

    /// Converts an event to an input; returns `None` if it belongs to an old attempt.
    pub(super) fn input(&mut self, event: Event) -> Option<Input> {
        match event {
            Event::PeersFound { peers, .. } => Some(Input::PeersFound(peers)),
            Event::Connected(attempt, stream) => {
                let Some(entry) =
                    self.attempts.get_mut(&attempt.peer).filter(|entry| entry.0 == attempt)
                else {
                    let _ = stream.shutdown(Shutdown::Both);
                    return None;
                };
                entry.1 = Some(stream);
                Some(Input::Connected(attempt.peer))
            }
            Event::Received(attempt, message) => {
                self.is_current(attempt).then_some(Input::Received(attempt.peer, message))
            }
            Event::Disconnected(attempt) => self.is_current(attempt).then(|| {
                self.attempts.remove(&attempt.peer);
                Input::Disconnected(attempt.peer)
            }),
        }
    }

    fn is_current(&self, attempt: ConnectionAttempt) -> bool {
        self.attempts.get(&attempt.peer).is_some_and(|entry| entry.0 == attempt)
    }
}

fn listen(attempt: ConnectionAttempt, file: Id, events: &SyncSender<Event>) -> io::Result<()> {
    let closed = |_| io::Error::other("the download is over");
    let mut reader = connect(attempt.peer, file)?;
    events.send(Event::Connected(attempt, reader.stream().try_clone()?)).map_err(closed)?;
    loop {
        events.send(Event::Received(attempt, reader.receive()?)).map_err(closed)?;
    }
}
