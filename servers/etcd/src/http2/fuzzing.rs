//! Fuzz targets: the frames and header blocks of HTTP/2.

use std::sync::Arc;

use bytes::Bytes;

use super::frame::{Frame, PAYLOAD_BYTES_MAX};
use super::hpack::{Decoder, Field, FieldList, put_field};
use super::router::{DirectCalls, Router};
use super::sender::{Part, Sender};

/// Accepts every call that has a body, and echoes the body.
struct Echo(Vec<(u32, Bytes)>);

impl DirectCalls for Echo {
    fn is_direct(&self, _: &[Arc<Field>]) -> bool {
        true
    }

    fn start(&mut self, stream: u32, _: &[Arc<Field>], body: Bytes) -> bool {
        let is_direct = !body.is_empty();
        self.0.extend(is_direct.then_some((stream, body)));
        is_direct
    }

    fn cancel(&mut self, _: u32) {}
}

/// Parses the bytes as a header block.
///
/// # Panics
/// If the input shows a bug.
pub fn check_block(data: &[u8]) {
    if let Some(FieldList { fields, .. }) = Decoder::default().decode(data) {
        let mut block = Vec::new();
        fields.iter().for_each(|field| put_field(&mut block, &field.name, &field.value));
        let decoded = Decoder::default().decode(&block).map(|list| list.fields);
        assert_eq!(decoded, Some(fields), "fields survive encoding");
    }
}

/// Parses the bytes as a client's frames.
///
/// # Panics
/// If the input shows a bug.
pub fn check_frames(data: &[u8]) {
    let mut router = Router::default();
    let mut sender = Sender::default();
    let mut calls = Echo(vec![]);
    // Hyper's `SETTINGS`, and the client's preface with the client's `SETTINGS`.
    sender.from_hyper.extend_from_slice(&[0, 0, 0, 4, 0, 0, 0, 0, 0]);
    sender.send(&mut router.to_hyper);
    router.received.extend_from_slice(&[0; 24]);
    router.received.extend_from_slice(&[0, 0, 0, 4, 0, 0, 0, 0, 0]);
    router.route(&mut sender, &mut calls).expect("the preface is passed on");
    router.to_hyper.clear();
    for part in data.chunks(100) {
        router.received.extend_from_slice(part);
        let Ok(waiting) = router.route(&mut sender, &mut calls) else {
            return;
        };
        router.late_stream = waiting.unwrap_or(0);
        for (stream, data) in calls.0.drain(..) {
            sender.push(stream, Part::Data { data, ends_stream: false });
            sender.push(stream, Part::Headers { block: vec![0x88].into(), ends_stream: true });
        }
        sender.send(&mut router.to_hyper);
        for bytes in [&mut router.to_hyper, &mut sender.to_client] {
            while let Some(frame) = Frame::take(bytes) {
                assert!(frame.payload.len() <= PAYLOAD_BYTES_MAX, "every peer accepts the frame");
            }
            assert!(bytes.is_empty(), "both sides get whole frames");
        }
    }
}
