//! The events of a console on Windows that take the place of signals.

use std::io;

use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

use super::StopSignal;

#[derive(Debug)]
pub(super) struct Signals(CtrlC, CtrlBreak, CtrlClose);

impl Signals {
    pub(super) fn subscribe() -> io::Result<Self> {
        Ok(Self(ctrl_c()?, ctrl_break()?, ctrl_close()?))
    }

    pub(super) async fn next(&mut self) -> StopSignal {
        tokio::select! {
            _ = self.0.recv() => StopSignal::Interrupt,
            _ = self.1.recv() => StopSignal::Interrupt,
            _ = self.2.recv() => StopSignal::HangUp,
        }
    }
}
