//! Messages between nodes, without their frames.

use raft::Message;
use replica::Envelope;

use crate::check_codec;

pub(super) fn run(data: &[u8]) {
    let _: Option<Envelope<Message>> = check_codec(data);
}
