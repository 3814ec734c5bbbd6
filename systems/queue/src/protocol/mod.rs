//! The protocol of beanstalkd 1.12, without I/O: a parser for requests and an encoder for replies.
//!
//! ```text
//!   bytes ─▶ Decoder ─▶ Request  or  ParseError       Reply ─▶ bytes
//!            decoder.rs  request.rs, tokens.rs        reply.rs, yaml.rs
//! ```
//! A request is a line of up to 224 bytes that ends with CR LF. Only `put` is followed by a body, whose length is given
//! in the line. Clients can pipeline requests; replies come in request order. The specification is beanstalkd's
//! doc/protocol.txt. Where it is silent, the parser behaves like beanstalkd 1.12.

mod decoder;
mod reply;
mod request;
mod tokens;
mod yaml;

pub use decoder::Decoder;
pub use reply::Reply;
pub use request::{COMMAND_NAMES, CommandName, Job, Request};
pub use yaml::{Dictionary, list};

/// The maximum length of a line, including its end, in bytes.
pub const LINE_BYTES_MAX: usize = 224;

/// Why a request cannot be parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParseError {
    /// The line begins with an unknown command.
    UnknownCommand,
    /// The line is too long, or its arguments are wrong.
    BadFormat,
    /// The body of a job is not followed by CR LF.
    ExpectedCrlf,
    /// The body of a job exceeds the limit.
    JobTooBig,
    /// There is no memory for the body of a job.
    OutOfMemory,
}
