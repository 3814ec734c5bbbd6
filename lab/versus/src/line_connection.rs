//! [`LineConnection`]: a client of a protocol with lines of text, such as IRC or the inline commands of Redis.

use std::{
    io::{BufRead, BufReader, Read, Write},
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

    /// The next line, without its end.
    pub(crate) fn read(&mut self) -> Result<String, String> {
        let mut line = String::new();
        match self.0.read_line(&mut line) {
            Ok(0) => Err("the server has closed the connection".to_owned()),
            Ok(_) => Ok(line.trim_end().to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// The next `length` bytes as text.
    pub(crate) fn read_exactly(&mut self, length: usize) -> Result<String, String> {
        let mut text = vec![0; length];
        self.0.read_exact(&mut text).map_err(|error| error.to_string())?;
        Ok(String::from_utf8_lossy(&text).into_owned())
    }

    /// Sends `count` commands of Redis, some hundreds at a time. Each must have a reply of one line that is no error.
    pub(crate) fn pipeline(
        &mut self,
        count: u64,
        command: impl Fn(u64) -> String,
    ) -> Result<(), String> {
        const AT_ONCE: u16 = 500;
        for first in (0..count).step_by(usize::from(AT_ONCE)) {
            let numbers = first..count.min(first + u64::from(AT_ONCE));
            self.send(&numbers.clone().map(|number| command(number) + "\r\n").collect::<String>())?;
            for _ in numbers {
                if let Some(error) = self.read()?.strip_prefix('-') {
                    return Err(error.to_owned());
                }
            }
        }
        Ok(())
    }
}
