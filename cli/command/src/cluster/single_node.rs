//! Finds a single `archipel node` for a command without `--cluster`.
//!
//! The default addresses are those of `archipel up`, but a node started without options listens on the port just below
//! theirs.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    time::Duration,
};

use clap::{ArgMatches, Args, Command, FromArgMatches, parser::ValueSource};

/// The timeout for connecting to a local port, and for the response.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Where the value of `--cluster` comes from. Flatten this struct before that option's field, because clap removes an
/// option from the matches when it fills the field.
#[derive(Clone, Copy, Debug)]
pub(super) struct AddressSource {
    /// True if neither the command line nor the environment gives addresses.
    pub(super) is_default: bool,
    /// True if the command line itself has `--cluster` or `--user`.
    pub(super) is_on_command_line: bool,
}

impl FromArgMatches for AddressSource {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let sources = ["cluster", "user"].map(|option| matches.value_source(option));
        Ok(Self {
            is_default: sources[0] == Some(ValueSource::DefaultValue),
            is_on_command_line: sources.contains(&Some(ValueSource::CommandLine)),
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for AddressSource {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

/// True if nothing listens at the `defaults` and an archipel node listens at `single`. The node is identified first,
/// because many other servers use that port and must not receive data or a password. With TLS, the handshake identifies
/// the server.
pub(super) fn replaces(defaults: &[String], single: SocketAddr, uses_tls: bool) -> bool {
    let connect = |address: SocketAddr| TcpStream::connect_timeout(&address, TIMEOUT);
    let is_closed = |address: &String| {
        let error = address.parse().ok().and_then(|address| connect(address).err());
        error.is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
    };
    defaults.iter().all(is_closed)
        && connect(single).is_ok_and(|stream| uses_tls || is_node(stream).unwrap_or(false))
}

fn is_node(mut stream: TcpStream) -> io::Result<bool> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(b"GET /health HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")?;
    let mut response = String::new();
    stream.take(4096).read_to_string(&mut response)?;
    Ok(["\"healthy\"", "\"health\"", "\"uptimeSeconds\""]
        .iter()
        .all(|field| response.contains(field)))
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead, BufReader, Write},
        net::{SocketAddr, TcpListener},
        thread,
    };

    use super::replaces;

    /// A server that responds to one request with this body.
    fn server(body: &'static str) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            BufReader::new(&stream).lines().find(|line| line.as_ref().unwrap().is_empty());
            write!(stream, "HTTP/1.1 200 OK\r\n\r\n{body}").unwrap();
        });
        address
    }

    #[test]
    fn the_fallback_address_is_used_only_if_it_is_a_node_and_the_default_ports_are_closed() {
        const NODE: &str = r#"{"healthy":true,"health":"true","uptimeSeconds":1}"#;
        let closed = [format!("127.0.0.1:{}", harness::free_ports(1))];
        assert!(replaces(&closed, server(NODE), false));
        assert!(!replaces(&closed, server(r#"{"healthy":true}"#), false));
        let open = TcpListener::bind("127.0.0.1:0").unwrap();
        let some_open = [closed[0].clone(), open.local_addr().unwrap().to_string()];
        assert!(!replaces(&some_open, open.local_addr().unwrap(), true));
    }
}
