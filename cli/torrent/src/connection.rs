//! A TCP connection between two peers: BitTorrent's handshake, then messages.

use std::{
    io::{self, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddrV4, TcpStream},
    time::Duration,
};

use dht::{
    Id,
    swarm::{
        Handshake, Message,
        message::{HANDSHAKE_BYTES, MESSAGE_BYTES_MAX},
    },
};
use host_io::random_secret;
use kernel::{Bytes, Endpoint};

/// The longest time for a connection attempt, for the handshake, and for a write.
const PEER_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time between two messages. Idle peers send a keep-alive every two minutes.
const IDLE_MAX: Duration = Duration::from_secs(150);

/// Reads messages from a peer. [`send`] writes them.
#[derive(Debug)]
pub(crate) struct PeerReader(BufReader<TcpStream>);

/// Connects to a peer that has a file.
pub(crate) fn connect(peer: Endpoint, file: Id) -> io::Result<PeerReader> {
    let address = SocketAddrV4::new(Ipv4Addr::from(peer.ip), peer.port);
    let mut reader = PeerReader::new(TcpStream::connect_timeout(&address.into(), PEER_TIMEOUT)?)?;
    reader.send_handshake(file)?;
    if reader.receive_handshake()?.info_hash != file {
        return Err(io::Error::other("the peer shares a different file"));
    }
    reader.allow_idle()?;
    Ok(reader)
}

/// Accepts a connection from a peer. `find` looks up the file that it requests.
pub(crate) fn accept<T>(
    stream: TcpStream,
    find: impl FnOnce(Id) -> Option<T>,
) -> io::Result<(PeerReader, T)> {
    let mut reader = PeerReader::new(stream)?;
    let file = reader.receive_handshake()?.info_hash;
    let found = find(file).ok_or_else(|| io::Error::other("the peer requests a different file"))?;
    reader.send_handshake(file)?;
    reader.allow_idle()?;
    Ok((reader, found))
}

/// Sends a message.
pub(crate) fn send(mut stream: &TcpStream, message: &Message) -> io::Result<()> {
    stream.write_all(&message.to_bytes())
}

impl PeerReader {
    fn new(stream: TcpStream) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PEER_TIMEOUT))?;
        stream.set_write_timeout(Some(PEER_TIMEOUT))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// The connection, for writing.
    pub(crate) fn stream(&self) -> &TcpStream {
        self.0.get_ref()
    }

    /// Waits for the next message.
    pub(crate) fn receive(&mut self) -> io::Result<Message> {
        let mut length = [0; 4];
        self.0.read_exact(&mut length)?;
        let length = u32::from_be_bytes(length);
        if length > MESSAGE_BYTES_MAX {
            return Err(io::Error::other("the message is too long"));
        }
        let mut bytes = vec![0; length as usize];
        self.0.read_exact(&mut bytes)?;
        Message::parse(Bytes::from(bytes)).map_err(|_| io::Error::other("the message is invalid"))
    }

    fn send_handshake(&self, info_hash: Id) -> io::Result<()> {
        let handshake = Handshake { info_hash, peer_id: Id(random_secret()) };
        self.stream().write_all(&handshake.to_bytes())
    }

    fn receive_handshake(&mut self) -> io::Result<Handshake> {
        let mut bytes = [0; HANDSHAKE_BYTES];
        self.0.read_exact(&mut bytes)?;
        Handshake::parse(&bytes).ok_or_else(|| io::Error::other("the peer speaks another protocol"))
    }

    fn allow_idle(&self) -> io::Result<()> {
        self.stream().set_read_timeout(Some(IDLE_MAX))
    }
}
