//! Commands, queries and responses of the chat. The commands are also executed.

use chat::{ChatMachine, Command, Query, Response};

use crate::machine::Machine;

pub(super) fn run(data: &[u8]) {
    Machine::<ChatMachine>::execute::<Command, Query, Response>(data).check();
}
