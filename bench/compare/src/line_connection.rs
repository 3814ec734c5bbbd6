//! [`LineConnection`]: a client of a protocol with lines of text, such as IRC.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    time::Duration,
};

/// The longest time until a server responds.
const READ_TIMEOUT: Duration = Duration::from_secs(120);

/// A connection to a port of this machine.
#[derive(Debug)]
pub(crate) struct LineConnection(BufReader<TcpStream>);

impl LineConnection {
    pub(crate) fn open(port: u16) -> Result<Self, String> {
        let connect = || {
            let stream = TcpStream::connect(("127.0.0.1", port))?;
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(READ_TIMEOUT))?;
            Ok(Self(BufReader::new(stream)))
        };
        connect().map_err(|error: std::io::Error| format!("port {port}: {error}"))
    }

    pub(crate) fn send(&mut self, text: &str) -> Result<(), String> {
        self.0.get_mut().write_all(text.as_bytes()).map_err(|error| error.to_string())
    }

    /// The next line, without its line ending.
    pub(crate) fn read(&mut self) -> Result<String, String> {
        let mut line = String::new();
        match self.0.read_line(&mut line) {
            Ok(0) => Err("the server has closed the connection".to_owned()),
            Ok(_) => Ok(line.trim_end().to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }
}
