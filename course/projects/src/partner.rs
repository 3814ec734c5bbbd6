//! [`Partner`]: a classmate's program, which is either started by the check or already running.

use std::{
    io,
    net::{SocketAddr, TcpStream, ToSocketAddrs},
    time::Duration,
};

use node_tester::{language::Language, translate};

use crate::Server;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// A classmate's program.
#[derive(Clone, Debug)]
pub enum Partner {
    /// A program that the check starts on this machine.
    Program(Box<Server>),
    /// A server that is already listening at this address.
    Running(SocketAddr),
}

impl Partner {
    /// Extracts `HOST:PORT` from an address, or from a URL that was copied from a browser.
    #[must_use]
    pub fn address_in(text: &str) -> Option<&str> {
        let address = match text.trim().strip_prefix("http://") {
            Some(rest) => rest.split('/').next()?,
            None => text.trim().trim_end_matches('/'),
        };
        let (host, port) = address.rsplit_once(':')?;
        let is_plain =
            |character: char| character.is_ascii_alphanumeric() || ".-_:[]".contains(character);
        let is_valid =
            !host.is_empty() && host.chars().all(is_plain) && port.parse::<u16>().is_ok();
        is_valid.then_some(address)
    }

    /// Checks that a server accepts connections at `HOST:PORT`, and returns it as a partner.
    ///
    /// # Errors
    /// If the server is unreachable. The message suggests likely causes.
    pub fn reach(address: &str, language: Language) -> Result<Self, String> {
        let connect = |address| {
            TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).map(|_| Self::Running(address))
        };
        let mut reached = Err(io::ErrorKind::NotFound.into());
        match address.to_socket_addrs() {
            Ok(candidates) => {
                // A host name may resolve to several addresses. The first that accepts a connection is used.
                for candidate in candidates {
                    reached = reached.or_else(|_| connect(candidate));
                }
            }
            Err(error) => reached = Err(error),
        }

        reached.map_err(|error| {
            translate!(
                language,
                "Nothing answers at {address}: {error}. Does your classmate's program run there, with HOST=0.0.0.0? Is \
                 its port open in their firewall?",
                "Rien ne répond à l'adresse {address} : {error}. Le programme de votre camarade y tourne-t-il, avec \
                 HOST=0.0.0.0 ? Son port est-il ouvert dans son pare-feu ?"
            )
        })
    }
}
