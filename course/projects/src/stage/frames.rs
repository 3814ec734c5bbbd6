//! [`Frames`]: decodes one direction of a WebSocket between two nodes, so that a story can show its messages.

use std::{io::Cursor, mem};

use miniz_oxide::{
    DataFormat, MZFlush,
    inflate::stream::{InflateState, inflate},
};
use tokio_tungstenite::tungstenite::protocol::frame::{FrameHeader, coding::OpCode};

/// Decoding stops for good at a message that exceeds this size.
const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// A sender removes this from the end of each compressed message (RFC 7692, 7.2.1).
const DEFLATE_TAIL: [u8; 4] = [0, 0, 0xff, 0xff];

#[derive(Default)]
pub(super) struct Frames {
    /// Received bytes that do not yet form a complete frame.
    unread: Vec<u8>,
    /// The payload of a fragmented message, collected until its final frame arrives.
    message: Vec<u8>,
    is_compressed: bool,
    /// The decompressor is kept between messages, because a message may refer to the data of earlier messages.
    inflater: Option<Box<InflateState>>,
    has_failed: bool,
}

impl Frames {
    /// Consumes bytes and returns the messages that they complete. All input after malformed data is ignored.
    pub(super) fn push(&mut self, piece: &[u8]) -> Vec<Vec<u8>> {
        let mut messages = Vec::new();
        if !self.has_failed {
            self.unread.extend(piece);
            self.has_failed = self.decode(&mut messages).is_none();
        }
        messages
    }

    /// Decodes all complete frames into `messages`. Returns `None` if the data is malformed or too long.
    fn decode(&mut self, messages: &mut Vec<Vec<u8>>) -> Option<()> {
        loop {
            let mut cursor = Cursor::new(&self.unread);
            let Some((header, length)) = FrameHeader::parse(&mut cursor).ok()? else {
                return Some(());
            };

            let room = MESSAGE_BYTES_MAX - self.message.len();
            let start = cursor.position() as usize;
            let end = start + usize::try_from(length).ok().filter(|length| *length <= room)?;
            let Some(payload) = self.unread.get(start..end) else { return Some(()) };

            // Control frames, such as pings, are not shown in stories.
            if let OpCode::Data(_) = header.opcode {
                let mask = header.mask.unwrap_or_default().into_iter().cycle();
                self.message.extend(payload.iter().zip(mask).map(|(byte, mask)| byte ^ mask));
                self.is_compressed |= header.rsv1;
                if header.is_final {
                    messages.push(self.finish_message()?);
                }
            }
            self.unread.drain(..end);
        }
    }

    /// Takes the completed message, and decompresses it if necessary.
    fn finish_message(&mut self) -> Option<Vec<u8>> {
        let mut message = mem::take(&mut self.message);
        if !mem::take(&mut self.is_compressed) {
            return Some(message);
        }

        message.extend(DEFLATE_TAIL);
        let inflater =
            self.inflater.get_or_insert_with(|| InflateState::new_boxed(DataFormat::Raw));
        let mut rest = &message[..];
        let mut text = Vec::new();
        let mut buffer = [0; 4096];

        while text.len() <= MESSAGE_BYTES_MAX {
            let step = inflate(inflater, rest, &mut buffer, MZFlush::None);
            if step.bytes_consumed + step.bytes_written == 0 {
                return rest.is_empty().then_some(text);
            }
            rest = &rest[step.bytes_consumed..];
            text.extend(&buffer[..step.bytes_written]);
        }
        None
    }
}
