//! A connection that another node has opened: first its handshake, then its frames.

use std::{
    io::{self, Read, Write},
    net::SocketAddr,
    sync::Arc,
};

use bootstrap::Hello;
use bytes::Bytes;
use kernel::{Instant, NodeId, PeerId};
use mio::{Interest, Registry, Token, net::TcpStream};
use rustls::ServerConfig;

use super::{
    frame::{FrameReader, ProtocolError},
    handshake::{Handshake, NodeIdentity},
    stream::Stream,
};

/// Bytes to read from one connection before the others are served.
const READ_BYTES_MAX: usize = 4 << 20;

/// Why a connection has ended.
#[derive(Debug)]
pub(super) enum End {
    /// The other side has closed it, or it broke.
    Closed,
    /// It sent invalid data.
    InvalidData(ProtocolError),
    /// Its TLS handshake failed, for this reason. The text continues a sentence.
    Untrusted(String),
}

/// The node that has opened a connection.
#[derive(Debug)]
pub(super) struct Sender {
    pub(super) identity: NodeIdentity,
    /// True if its first frame will be a hello.
    pub(super) offers_hello: bool,
    /// True once the same process has answered at the node's address.
    pub(super) is_believed: bool,
    /// Its last hello. Versions before format 17 send none.
    pub(super) hello: Option<Hello>,
    /// True if its messages are accepted.
    pub(super) is_admitted: bool,
}

/// A connection that another node has opened.
#[derive(Debug)]
pub(super) struct Incoming {
    stream: Stream,
    address: SocketAddr,
    reader: FrameReader,
    handshake: Option<Handshake>,
    /// The other node, once its handshake has been accepted.
    pub(super) sender: Option<Sender>,
    /// The frames that wait until the sender is believed. No more are read meanwhile.
    pub(super) waiting: Vec<Bytes>,
    deadline: Instant,
}

impl Incoming {
    pub(super) fn new(
        mut socket: TcpStream,
        address: SocketAddr,
        config: Option<Arc<ServerConfig>>,
        registry: &Registry,
        token: Token,
        deadline: Instant,
    ) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        registry.register(&mut socket, token, Interest::READABLE)?;
        let stream = Stream::accepted(socket, config)?;
        Ok(Self {
            stream,
            address,
            reader: FrameReader::new(),
            handshake: None,
            sender: None,
            waiting: Vec::new(),
            deadline,
        })
    }

    /// The other node, once it has identified itself and been accepted.
    pub(super) fn peer(&self) -> Option<PeerId> {
        let NodeIdentity { node, incarnation, .. } = self.sender.as_ref()?.identity;
        Some(PeerId { node, incarnation })
    }

    pub(super) const fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn is_from(&self, node: NodeId) -> bool {
        self.peer().is_some_and(|peer| peer.node == node)
    }

    pub(super) fn is_believed(&self) -> bool {
        self.sender.as_ref().is_some_and(|sender| sender.is_believed)
    }

    /// When the connection is closed unless the other node has identified itself and is believed.
    pub(super) fn deadline(&self) -> Option<Instant> {
        (!self.is_believed()).then_some(self.deadline)
    }

    /// Reads what has arrived; true if there may be more. After an error, `bodies` still contains the frames that were
    /// complete before.
    pub(super) fn read(&mut self, bytes_max: u32, bodies: &mut Vec<Bytes>) -> Result<bool, End> {
        let mut read_bytes = 0;
        while read_bytes < READ_BYTES_MAX {
            let space = self.reader.space();
            let capacity = space.len();
            let count = match self.stream.read(space) {
                Ok(0) => return Err(End::Closed),
                Ok(count) => count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(false),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => {
                    return Err(tls::describe_error(&error).map_or(End::Closed, End::Untrusted));
                }
            };
            read_bytes += count;
            self.reader.read(count);
            self.read_frames(bytes_max, bodies).map_err(End::InvalidData)?;
            // A short read means that the socket is drained, and the OS will report new data.
            if count < capacity && self.stream.is_drained_by_short_read() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn read_frames(
        &mut self,
        bytes_max: u32,
        bodies: &mut Vec<Bytes>,
    ) -> Result<(), ProtocolError> {
        if self.sender.is_none() && self.handshake.is_none() {
            let Some((handshake, length)) = Handshake::parse(self.reader.rest())? else {
                return Ok(());
            };
            self.reader.skip(length);
            self.handshake = Some(handshake);
        }
        while let Some(body) = self.reader.next(bytes_max)? {
            bodies.push(body);
        }
        Ok(())
    }

    /// Returns the handshake once, after it has arrived.
    pub(super) const fn take_handshake(&mut self) -> Option<Handshake> {
        self.handshake.take()
    }

    /// Answers the handshake.
    pub(super) fn respond(&mut self, response: &Handshake) {
        // A new connection can send these few bytes at once. If not, the other node tries again.
        let _ = self.stream.write_all(&response.to_wire());
    }

    /// Tells a node that does not use TLS why it is refused. With TLS, the protocol itself has already sent the reason.
    pub(super) fn refuse_plaintext(&mut self, me: &NodeIdentity, refusal: &str) {
        if !self.stream.is_plaintext() {
            return;
        }
        let refusal = String::from(refusal);
        let response = Handshake { identity: me.clone(), to: NodeId(0), refusal, hello: None };
        let _ = self.stream.socket().write_all(&response.to_wire());
    }

    /// Accepts the connection. From now on its frames are read.
    pub(super) fn open(&mut self, handshake: &Handshake) {
        self.sender = Some(Sender {
            identity: handshake.identity.clone(),
            offers_hello: handshake.offers_hello(),
            is_believed: false,
            hello: None,
            is_admitted: false,
        });
    }
}
