//! [`Partner`]: a classmate's program, which the check starts or finds running.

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
    /// The check starts it on this machine.
    Program(Box<Server>),
    /// It listens at this address.
    Running(SocketAddr),
}

impl Partner {
    /// The `HOST:PORT` in a text, which may have been copied from a browser.
    #[must_use]
    pub fn address_in(text: &str) -> Option<&str> {
        let address = match text.trim().strip_prefix("http://") {
            Some(rest) => rest.split('/').next()?,
            None => text.trim().trim_end_matches('/'),
        };
        let (host, port) = address.rsplit_once(':')?;
        let is_plain = |it: char| it.is_ascii_alphanumeric() || ".-_:[]".contains(it);
        (!host.is_empty() && host.chars().all(is_plain) && port.parse::<u16>().is_ok())
            .then_some(address)
    }

    /// The program that listens at `HOST:PORT`.
    ///
    /// # Errors
    /// Why it cannot be reached, and what to look at.
    pub fn reach(address: &str, language: Language) -> Result<Self, String> {
        let connect =
            |it| TcpStream::connect_timeout(&it, CONNECT_TIMEOUT).map(|_| Self::Running(it));
        let mut reached = Err(io::ErrorKind::NotFound.into());
        match address.to_socket_addrs() {
            Ok(candidates) => {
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
