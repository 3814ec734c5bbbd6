//! [`Decoder`]: decodes requests of the Redis protocol (RESP).
//!
//! ```text
//! *2 \r\n  $3 \r\n GET \r\n  $4 \r\n name \r\n      an array, from programs
//! GET name \r\n                                     an inline command, from people
//! ```
//! Each byte is parsed once, however slowly the rest of a request arrives.

use std::{ops::Range, time::Duration};

use bytes::{Buf, Bytes, BytesMut};
use framework::origin::is_http_line;
use tokio::time::Instant;

/// The maximum number of arguments of a request, including the command name.
const ARGS_MAX: i64 = 1 << 20;

/// The longest line, in bytes.
const LINE_BYTES_MAX: usize = 64 << 10;

/// How many already decoded bytes may stay allocated because undecoded bytes follow them in the buffer.
const RETAINED_BYTES_MAX: usize = 256 << 10;

/// A request gets one additional timeout period for each part of this size.
const TIMEOUT_STEP_BYTES: usize = 8 << 20;

/// The limits before authentication: the number of arguments, and the bytes of each.
const UNAUTHENTICATED_MAX: (i64, i64) = (10, 16 << 10);

/// Collects the bytes of a client.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    pub(super) received: BytesMut,
    /// How many bytes are parsed.
    position: usize,
    /// The arguments of the current request.
    args: Vec<Range<usize>>,
    /// How many arguments are missing.
    missing_args: i64,
    /// The length of the current argument.
    arg_length: Option<usize>,
    /// How many bytes were decoded since the buffer was allocated.
    decoded_bytes: usize,
    /// When the wait for the rest of the current request began.
    started_at: Option<Instant>,
}

impl Decoder {
    /// Returns the next request if it has arrived. After an error the stream cannot be decoded further.
    pub(super) fn next(&mut self, is_unauthenticated: bool) -> Result<Option<Vec<Bytes>>, String> {
        while self.missing_args == 0 {
            let Some(first) = self.received.first() else {
                return Ok(None);
            };
            if *first != b'*' {
                match self.inline_command()? {
                    // Empty lines are ignored.
                    Some(args) if args.is_empty() => continue,
                    result => return Ok(result),
                }
            }
            let Some(count) = self.next_number(1, "invalid multibulk length")? else {
                return Ok(None);
            };
            if count > ARGS_MAX {
                return Err("invalid multibulk length".to_owned());
            }
            if is_unauthenticated && count > UNAUTHENTICATED_MAX.0 {
                return Err("unauthenticated multibulk length".to_owned());
            }
            self.missing_args = count.max(0);
            if self.missing_args == 0 {
                self.discard_read();
            }
        }
        while self.missing_args > 0 {
            if !self.next_arg(is_unauthenticated)? {
                return Ok(None);
            }
        }
        let mut bytes = self.received.split_to(self.position).freeze();
        let mut args = Vec::with_capacity(self.args.len());
        // The last argument takes over the request's reference, which saves two atomic operations.
        let last = self.args.pop().expect("a request has just got its last argument");
        args.extend(self.args.drain(..).map(|range| bytes.slice(range)));
        bytes.truncate(last.end);
        bytes.advance(last.start);
        args.push(bytes);
        self.decoded_bytes += self.position;
        self.position = 0;
        self.started_at = None;
        self.release_memory();
        Ok(Some(args))
    }

    /// The bytes after a request share its allocation and keep it alive. If the allocation is much larger than these
    /// bytes, they are copied to a new allocation.
    fn release_memory(&mut self) {
        if self.decoded_bytes > RETAINED_BYTES_MAX && self.received.len() <= self.decoded_bytes {
            self.received = BytesMut::from(&self.received[..]);
            self.decoded_bytes = 0;
        }
    }

    /// The deadline for the rest of the current request; `None` if no request has begun. The time counts from the first
    /// byte, and is longer for large requests.
    pub(super) fn deadline(&mut self, timeout: Duration) -> Option<Instant> {
        if self.received.is_empty() {
            self.started_at = None;
            return None;
        }
        let steps = 1 + self.received.len() / TIMEOUT_STEP_BYTES;
        let steps = u32::try_from(steps).expect("a request is far below 4 GiB");
        Some(*self.started_at.get_or_insert_with(Instant::now) + timeout * steps)
    }

    /// How many bytes of the current argument are missing.
    pub(super) fn missing_bytes(&self) -> usize {
        self.arg_length.map_or(0, |arg_length| {
            (self.position + arg_length + 2).saturating_sub(self.received.len())
        })
    }

    /// Frees the received part of the current request. The decoder still finds the end of the request, but its
    /// arguments are then invalid.
    pub(super) fn discard_partial_request(&mut self) {
        if let Some(arg_length) = &mut self.arg_length {
            let arrived = (self.received.len() - self.position).min(*arg_length);
            *arg_length -= arrived;
            self.position += arrived;
        }
        self.args.clear();
        self.decoded_bytes += self.position;
        self.discard_read();
        self.release_memory();
    }

    fn discard_read(&mut self) {
        self.received.advance(self.position);
        self.position = 0;
    }

    /// Reads the number in a line whose first `skipped` bytes are known.
    fn next_number(&mut self, skipped: usize, error: &str) -> Result<Option<i64>, String> {
        let rest = &self.received[self.position + skipped..];
        let Some(end) =
            rest.iter().position(|byte| *byte == b'\r').filter(|end| rest.len() > end + 1)
        else {
            return if rest.len() > LINE_BYTES_MAX {
                Err("too big mbulk count string".to_owned())
            } else {
                Ok(None)
            };
        };
        let digit = |byte: u8| i64::from(byte - b'0');
        let number = match rest[..end] {
            // Nearly all counts and lengths are this short.
            [ones @ b'0'..=b'9'] => Some(digit(ones)),
            [tens @ b'0'..=b'9', ones @ b'0'..=b'9'] => Some(10 * digit(tens) + digit(ones)),
            _ => std::str::from_utf8(&rest[..end]).ok().and_then(|text| text.parse().ok()),
        };
        self.position += skipped + end + 2;
        number.map(Some).ok_or_else(|| error.to_owned())
    }

    /// Reads an argument. Returns false if it has not arrived completely.
    fn next_arg(&mut self, is_unauthenticated: bool) -> Result<bool, String> {
        if self.arg_length.is_none() {
            let Some(first) = self.received.get(self.position) else {
                return Ok(false);
            };
            if *first != b'$' {
                return Err(format!("expected '$', got '{}'", char::from(*first)));
            }
            let Some(arg_length) = self.next_number(1, "invalid bulk length")? else {
                return Ok(false);
            };
            if arg_length < 0 || is_unauthenticated && arg_length > UNAUTHENTICATED_MAX.1 {
                let error = if arg_length < 0 {
                    "invalid bulk length"
                } else {
                    "unauthenticated bulk length"
                };
                return Err(error.to_owned());
            }
            if arg_length.unsigned_abs() > store::VALUE_BYTES_MAX {
                return Err(format!(
                    "invalid bulk length: a value may have {} bytes",
                    store::VALUE_BYTES_MAX
                ));
            }
            self.arg_length = usize::try_from(arg_length).ok();
        }
        let arg_length = self.arg_length.expect("it was just read");
        if self.received.len() < self.position + arg_length + 2 {
            return Ok(false);
        }
        self.args.push(self.position..self.position + arg_length);
        self.position += arg_length + 2;
        self.missing_args -= 1;
        self.arg_length = None;
        Ok(true)
    }

    /// Reads the arguments of an inline command, if its line has arrived.
    fn inline_command(&mut self) -> Result<Option<Vec<Bytes>>, String> {
        if is_http_line(&self.received) {
            return Err("this port speaks the protocol of Redis, not HTTP".to_owned());
        }
        let Some(end) = self.received.iter().position(|byte| *byte == b'\n') else {
            let is_long = self.received.len() > LINE_BYTES_MAX;
            return if is_long { Err("too big inline request".to_owned()) } else { Ok(None) };
        };
        let line = self.received.split_to(end + 1).freeze();
        self.position = 0;
        self.started_at = None;
        let line = line.strip_suffix(b"\r\n").or_else(|| line.strip_suffix(b"\n")).unwrap_or(&line);
        split_inline(line).map(Some).ok_or_else(|| "unbalanced quotes in request".to_owned())
    }
}

/// Splits an inline command into arguments, with the quotes and escapes of Redis.
fn split_inline(line: &[u8]) -> Option<Vec<Bytes>> {
    let mut args = Vec::new();
    let mut rest = line;
    loop {
        rest = rest.trim_ascii_start();
        if rest.is_empty() {
            return Some(args);
        }
        let mut arg = Vec::new();
        while let Some((byte, after)) = rest.split_first() {
            rest = after;
            match byte {
                b' ' | b'\t' | b'\r' | b'\n' | 0 => break,
                b'"' | b'\'' => {
                    rest = read_quoted(*byte, rest, &mut arg)?;
                    // An argument must end after its closing quote.
                    if rest.first().is_some_and(|next| !next.is_ascii_whitespace()) {
                        return None;
                    }
                    break;
                }
                byte => arg.push(*byte),
            }
        }
        args.push(Bytes::from(arg));
    }
}

fn read_quoted<'l>(quote: u8, mut rest: &'l [u8], arg: &mut Vec<u8>) -> Option<&'l [u8]> {
    loop {
        rest = match (quote, rest) {
            (b'"', [b'\\', b'x', high, low, after @ ..])
                if high.is_ascii_hexdigit() && low.is_ascii_hexdigit() =>
            {
                let digits = [*high, *low];
                let digits = std::str::from_utf8(&digits).ok()?;
                arg.push(u8::from_str_radix(digits, 16).ok()?);
                after
            }
            (b'"', [b'\\', escaped, after @ ..]) => {
                arg.push(match escaped {
                    b'n' => b'\n',
                    b'r' => b'\r',
                    b't' => b'\t',
                    b'b' => 8,
                    b'a' => 7,
                    escaped => *escaped,
                });
                after
            }
            (b'\'', [b'\\', b'\'', after @ ..]) => {
                arg.push(b'\'');
                after
            }
            (_, [byte, after @ ..]) if *byte == quote => return Some(after),
            (_, [byte, after @ ..]) => {
                arg.push(*byte);
                after
            }
            (_, []) => return None,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::{Decoder, Duration, Instant};

    /// The requests that are decoded from `bytes` if these arrive in pieces of the given length.
    fn read(bytes: &[u8], piece: usize) -> Result<Vec<Vec<String>>, String> {
        let mut decoder = Decoder::default();
        let mut requests = Vec::new();
        for piece in bytes.chunks(piece) {
            decoder.received.extend_from_slice(piece);
            while let Some(args) = decoder.next(false)? {
                requests.push(
                    args.iter().map(|arg| String::from_utf8_lossy(arg).into_owned()).collect(),
                );
            }
        }
        Ok(requests)
    }

    #[test]
    fn requests_are_decoded_however_they_are_split() {
        let bytes = b"*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n*0\r\nset  k \"a \\x41\\n\" \r\n\r\n*1\r\n$0\r\n\r\nPING\n";
        let wanted = [vec!["GET", "a\r\nb"], vec!["set", "k", "a A\n"], vec![""], vec!["PING"]];
        for piece in [1, 2, 7, 1000] {
            assert_eq!(read(bytes, piece).unwrap(), wanted);
        }
    }

    #[test]
    fn empty_lines_are_skipped_and_do_not_lift_the_limits_before_authentication() {
        let mut decoder = Decoder::default();
        decoder.received.extend_from_slice(&b"\n".repeat(1_000_000));
        decoder.received.extend_from_slice(b"PING\n\n*11\r\n");
        assert_eq!(decoder.next(true).unwrap().unwrap(), ["PING"]);
        assert!(decoder.next(true).unwrap_err().contains("unauthenticated"));
    }

    #[test]
    fn the_memory_of_a_long_request_is_released_once_it_is_decoded() {
        let mut decoder = Decoder::default();
        let long = "x".repeat(1 << 20);
        let request = format!("*2\r\n$4\r\nECHO\r\n${}\r\n{long}\r\n", long.len());
        decoder.received.extend_from_slice(request.as_bytes());
        decoder.received.extend_from_slice(b"*1\r\n");
        let args = decoder.next(false).unwrap().unwrap();
        assert!(args[1] == long.as_bytes() && decoder.received.capacity() < 1024);
        decoder.received.extend_from_slice(b"$4\r\nPING\r\n");
        assert_eq!(decoder.next(false).unwrap().unwrap(), ["PING"]);
    }

    #[test]
    fn the_deadline_of_a_request_counts_from_its_first_byte() {
        let mut decoder = Decoder::default();
        let timeout = Duration::from_secs(30);
        assert_eq!(decoder.deadline(timeout), None);
        decoder.received.extend_from_slice(b"PING\nPI");
        decoder.next(false).unwrap().unwrap();
        let deadline = decoder.deadline(timeout).unwrap();
        assert!(deadline <= Instant::now() + timeout);
        decoder.received.extend_from_slice(b"N");
        assert_eq!(
            (decoder.next(false).unwrap(), decoder.deadline(timeout)),
            (None, Some(deadline))
        );
        decoder.received.extend_from_slice(b"G\n");
        decoder.next(false).unwrap().unwrap();
        assert_eq!(decoder.deadline(timeout), None);
    }

    #[test]
    fn protocol_errors_name_what_is_wrong() {
        for (bytes, error) in [
            ("*x\r\n", "invalid multibulk length"),
            ("*2000000\r\n", "invalid multibulk length"),
            ("*1\r\n:1\r\n", "expected '$', got ':'"),
            ("*1\r\n$-1\r\n", "invalid bulk length"),
            ("get \"a\r\n", "unbalanced quotes in request"),
            ("POST / HTTP/1.1", "this port speaks the protocol of Redis, not HTTP"),
            ("PING\r\nHost: a\r\n", "this port speaks the protocol of Redis, not HTTP"),
        ] {
            assert_eq!(read(bytes.as_bytes(), 1000).unwrap_err(), error);
        }
        assert!(read(b"*1\r\n$99999999999\r\n", 100).unwrap_err().contains("67108864"));
    }
}
