//! [`Blackhole`]: makes a proxy's sockets drop all packets, as a packet filter does.
//!
//! Holding data back is not enough to hide a node from TCP. The proxy's kernel would still accept connections and
//! acknowledge segments, so keepalive, `TCP_USER_TIMEOUT` and connect timeouts would never fire.

#[cfg(target_os = "linux")]
#[path = "linux.rs"]
mod os;
#[cfg(not(target_os = "linux"))]
#[path = "unsupported.rs"]
mod os;

use std::{
    fmt, io,
    net::{Ipv4Addr, TcpListener, TcpStream},
    sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};

pub(crate) use self::os::time_until_retransmission;

/// A local connection is established at once, so one that takes this long has lost its first packet.
const PROBE_TIMEOUT: Duration = Duration::from_millis(30);

/// True if [`Network::drop_packets`](crate::Network::drop_packets) works on this system. The answer comes from an
/// experiment, because a sandbox may accept the socket option and ignore it.
#[must_use]
pub fn can_drop_packets() -> bool {
    static ANSWER: LazyLock<bool> = LazyLock::new(|| probe().unwrap_or(false));
    *ANSWER
}

fn probe() -> io::Result<bool> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    os::set_dropping(&listener, true)?;
    let is_unreachable =
        TcpStream::connect_timeout(&listener.local_addr()?, PROBE_TIMEOUT).is_err();
    Ok(is_unreachable && os::drop_count(&listener)? > 0)
}

/// The ports of a proxy's socket. A listener has no peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Endpoint {
    port: u16,
    peer_port: Option<u16>,
}

struct Member {
    socket: Weak<os::Socket>,
    endpoint: Endpoint,
    /// While the socket drops packets, the kernel's count of dropped packets when it was last read.
    drop_count: Option<u32>,
    /// True if the socket has ever dropped packets on purpose.
    was_dropping: bool,
}

impl Member {
    const fn is_listener(&self) -> bool {
        self.endpoint.peer_port.is_none()
    }

    /// Makes the socket drop packets, and returns how many it has dropped since the last call.
    fn drop_packets(&mut self) -> io::Result<u32> {
        let Some(socket) = self.socket.upgrade() else { return Ok(0) };
        let count = os::drop_count(&*socket)?;
        if let Some(earlier) = &mut self.drop_count {
            return Ok(count.wrapping_sub(std::mem::replace(earlier, count)));
        }

        // The proxy must fall silent too, or the node would take its probes and retransmissions for signs of life.
        if !self.is_listener() {
            if os::has_unacknowledged_data(&*socket)? {
                return Ok(0);
            }
            os::set_probing(&*socket, false)?;
        }
        os::set_dropping(&*socket, true)?;
        self.drop_count = Some(count);
        self.was_dropping = true;
        Ok(0)
    }

    fn restore(&mut self) -> io::Result<()> {
        let (Some(_), Some(socket)) = (self.drop_count.take(), self.socket.upgrade()) else {
            return Ok(());
        };
        os::set_dropping(&*socket, false)?;
        // The node may have aborted the connection, whose reset was then dropped. Only a keepalive probe reveals that.
        if !self.is_listener() {
            os::set_probing(&*socket, true)?;
        }
        Ok(())
    }
}

#[derive(Default)]
struct State {
    members: Vec<Member>,
    is_active: bool,
    dropped_count: u64,
}

/// The sockets of one [`Direction`](crate::Direction). Errors are ignored: a socket that cannot drop packets still
/// holds its data back.
#[derive(Default)]
pub(crate) struct Blackhole(Mutex<State>);

impl fmt::Debug for Blackhole {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Blackhole").finish_non_exhaustive()
    }
}

impl Blackhole {
    /// Adds a listener whose connections all belong to this direction.
    pub(crate) fn add_listener(&self, listener: &Arc<TcpListener>) -> io::Result<()> {
        let endpoint = Endpoint { port: listener.local_addr()?.port(), peer_port: None };
        self.add(Arc::<TcpListener>::downgrade(listener), endpoint);
        Ok(())
    }

    /// Adds a connection to a node, unless it is a member already.
    pub(crate) fn add_stream(&self, stream: &Arc<TcpStream>) {
        if let (Ok(own), Ok(peer)) = (stream.local_addr(), stream.peer_addr()) {
            let endpoint = Endpoint { port: own.port(), peer_port: Some(peer.port()) };
            self.add(Arc::<TcpStream>::downgrade(stream), endpoint);
        }
    }

    fn add(&self, socket: Weak<os::Socket>, endpoint: Endpoint) {
        let mut state = self.state();
        state.members.retain(|member| member.socket.strong_count() > 0);
        if state.members.iter().any(|member| member.socket.ptr_eq(&socket)) {
            return;
        }

        let mut member = Member { socket, endpoint, drop_count: None, was_dropping: false };
        if state.is_active {
            let _ = member.drop_packets();
        }
        // A connection whose handshake ends just after the cut began inherits the option from its listener.
        if member.drop_count.is_none()
            && state.members.iter().any(|member| member.was_dropping)
            && let Some(socket) = member.socket.upgrade()
        {
            let _ = os::set_dropping(&*socket, false);
        }
        state.members.push(member);
    }

    pub(crate) fn has_listener(&self) -> bool {
        self.state().members.iter().any(Member::is_listener)
    }

    pub(crate) fn is_active(&self) -> bool {
        self.state().is_active
    }

    /// Makes all sockets drop packets, except those that still wait for an acknowledgement. A later call catches up on
    /// these, and updates [`Self::dropped_count`].
    pub(crate) fn activate(&self) {
        let mut state = self.state();
        state.is_active = true;
        let counts = state.members.iter_mut().filter_map(|member| member.drop_packets().ok());
        state.dropped_count += counts.map(u64::from).sum::<u64>();
    }

    pub(crate) fn deactivate(&self) {
        let mut state = self.state();
        state.is_active = false;
        for member in &mut state.members {
            let _ = member.restore();
        }
    }

    pub(crate) fn dropped_count(&self) -> u64 {
        self.state().dropped_count
    }

    /// The sockets that have dropped packets at some time, to which a node may still have to retransmit.
    pub(crate) fn affected_endpoints(&self) -> Vec<Endpoint> {
        let state = self.state();
        let affected = state.members.iter().filter(|member| member.was_dropping);
        affected.map(|member| member.endpoint).collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
