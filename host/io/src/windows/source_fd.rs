//! On Windows, mio polls only its own sockets. A task whose socket is refused stays on tokio's threads.

use std::io::{self, ErrorKind::Unsupported};

use mio::{Interest, Registry, Token, event::Source};
use rustix::fd::RawFd;

pub(crate) struct SourceFd<'a>(#[expect(dead_code, reason = "it is refused")] pub(crate) &'a RawFd);

impl Source for SourceFd<'_> {
    fn register(&mut self, _: &Registry, _: Token, _: Interest) -> io::Result<()> {
        Err(Unsupported.into())
    }

    fn reregister(&mut self, _: &Registry, _: Token, _: Interest) -> io::Result<()> {
        Err(Unsupported.into())
    }

    fn deregister(&mut self, _: &Registry) -> io::Result<()> {
        Err(Unsupported.into())
    }
}
