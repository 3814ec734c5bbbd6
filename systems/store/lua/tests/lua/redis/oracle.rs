//! A client of a real Redis server on this machine, which runs scripts with `EVAL`.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
};

pub(crate) struct Oracle {
    stream: BufReader<TcpStream>,
}

impl Oracle {
    pub(crate) fn connect(port: u16) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        Self { stream: BufReader::new(stream) }
    }

    /// Returns the string result of a script, or its error.
    pub(crate) fn eval(&mut self, script: &str) -> String {
        let length = script.len();
        let request = format!("*3\r\n$4\r\nEVAL\r\n${length}\r\n{script}\r\n$1\r\n0\r\n");
        self.stream.get_mut().write_all(request.as_bytes()).unwrap();
        let mut line = String::new();
        self.stream.read_line(&mut line).unwrap();
        let line = line.trim_end();
        let Some(length) = line.strip_prefix('$') else {
            let compiling = "-ERR Error compiling script (new function): ";
            return line
                .strip_prefix(compiling)
                .map_or_else(|| line.into(), |text| format!("compile: {text}"));
        };
        let mut text = vec![0; length.parse::<usize>().unwrap() + 2];
        self.stream.read_exact(&mut text).unwrap();
        text.truncate(text.len() - 2);
        String::from_utf8(text).unwrap()
    }
}
