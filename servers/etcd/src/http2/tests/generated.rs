//! Sends the same generated frames to a server that has direct calls and to one that leaves all calls to hyper.

use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};
use kernel::Rng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{
    super::{
        HEADER_LIST_BYTES_MAX,
        frame::{CONTINUATION, END_HEADERS},
    },
    DATA, END_STREAM, Frame, GOAWAY, GRPC, HEADERS, RST_STREAM, RawClient, WINDOW_UPDATE,
    put_field, put_frame,
};

const SEED: u64 = 1;
const PADDED: u8 = 0x8;

const VALID: [(&str, &str); 5] = [
    (":method", "POST"),
    (":scheme", "http"),
    (":authority", "host"),
    (":path", "/direct"),
    ("content-type", GRPC),
];

/// Unusual fields. Each is added to the fields of a valid call, or replaces the field of the same name.
#[rustfmt::skip] // A table.
const ODD: [(&str, &str); 26] = [
    (":method", "GET"), (":method", "P OST"), (":scheme", "https"), (":scheme", "a b"), (":authority", "a b"),
    (":authority", ""), (":path", "/direct"), (":path", ""), (":status", "200"), (":protocol", "a"), (":other", "a"),
    ("content-length", "4"), ("content-length", "04"), ("content-length", "3"), ("content-length", "5"),
    ("content-length", "four"), ("te", "trailers"), ("te", "gzip"), ("connection", "close"), ("upgrade", "h2c"),
    ("Upper", "a"), ("", "a"), ("a b", "c"), ("user-agent", "a\nb"), ("other", "\0"), ("other", "é\t"),
];

/// How a request ends.
#[derive(Debug, PartialEq, Eq)]
enum Outcome {
    Response(Bytes),
    Reset(Bytes),
    GoAway(Bytes),
}

fn below(rng: &mut Rng, end: usize) -> usize {
    rng.below(end as u64) as usize
}

fn draw_fields(rng: &mut Rng) -> Vec<(&'static str, String)> {
    let mut fields = VALID.map(|(name, value)| (name, value.to_owned())).to_vec();
    for _ in 0..below(rng, 3) {
        let position = below(rng, fields.len());
        let (name, value) = ODD[below(rng, ODD.len())];
        match below(rng, 8) {
            0 => drop(fields.remove(position)),
            1 => fields.insert(position, (name, value.to_owned())),
            2 => fields.push(("large", "a".repeat([20_000, 70_000, 300_000][below(rng, 3)]))),
            // Around the limit.
            3 => fields.push(("large", "a".repeat(HEADER_LIST_BYTES_MAX - 275 + below(rng, 10)))),
            _ => match fields.iter_mut().find(|field| field.0 == name) {
                Some(field) => field.1 = value.to_owned(),
                None => fields.push((name, value.to_owned())),
            },
        }
    }
    fields
}

/// The frames of a request with the body `body`, split at random.
fn draw_frames(rng: &mut Rng, stream: u32, fields: &[(&str, String)]) -> BytesMut {
    let mut block = Vec::new();
    let mut frames = BytesMut::new();
    fields
        .iter()
        .for_each(|(name, value)| put_field(&mut block, name.as_bytes(), value.as_bytes()));
    let (first, rest) = block.split_at(below(rng, block.len().min(200)));
    put_frame(&mut frames, HEADERS, 0, stream, first);
    rest.chunks(16 << 10).for_each(|part| put_frame(&mut frames, CONTINUATION, 0, stream, part));
    put_frame(&mut frames, CONTINUATION, END_HEADERS, stream, b"");
    let (first, rest) = b"body".split_at(below(rng, 5));
    put_frame(&mut frames, DATA, 0, stream, first);
    match below(rng, 12) {
        0 => put_frame(&mut frames, WINDOW_UPDATE, 0, stream, &[0, 0, 0, 1]),
        1 => put_frame(&mut frames, WINDOW_UPDATE, 0, stream, &[0x7f, 0xff, 0xff, 0xff]),
        2 => put_frame(&mut frames, 0x77, 0, stream, b"of an unknown kind"),
        3 => (0..150).for_each(|_| put_frame(&mut frames, DATA, 0, stream, b"")),
        _ => {}
    }
    put_frame(&mut frames, DATA, END_STREAM | PADDED, stream, &[&[2], rest, &[0; 2]].concat());
    frames
}

async fn outcome(client: &mut RawClient, stream: u32, frames: &[u8]) -> Outcome {
    // If the connection is closed, its last frame says why.
    let _ = client.socket.write_all(frames).await;
    let mut data = BytesMut::new();
    loop {
        let Some(mut frame) = Frame::take(&mut client.received) else {
            assert_ne!(client.socket.read_buf(&mut client.received).await.unwrap(), 0);
            continue;
        };
        match frame.kind {
            GOAWAY => return Outcome::GoAway(frame.payload.split_off(4)),
            _ if frame.stream != stream => continue,
            RST_STREAM => return Outcome::Reset(frame.payload),
            DATA => data.extend_from_slice(&frame.payload),
            _ => {}
        }
        if frame.has(END_STREAM) {
            return Outcome::Response(data.freeze());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_has_the_same_outcome_on_both_paths_and_never_closes_the_connection() {
    let seed = std::env::var("ARCHIPEL_SEED").map_or(SEED, |seed| seed.parse().unwrap());
    let mut rng = Rng::new(seed);
    let mut direct = RawClient::connect().await;
    let mut hyper = RawClient::connect().await;
    hyper.shared.declines.store(true, Ordering::Relaxed);
    let mut resets = 0;
    // There are more resets than the 1,024 after which hyper would end a connection by default.
    for stream in (1..7000).step_by(2) {
        let fields = draw_fields(&mut rng);
        let frames = draw_frames(&mut rng, stream, &fields);
        let expected = outcome(&mut hyper, stream, &frames).await;
        let shown = || {
            fields.iter().map(|(name, value)| format!("{name}={value:.20} ")).collect::<String>()
        };
        assert!(!matches!(expected, Outcome::GoAway(_)), "{expected:?} for {}", shown());
        assert_eq!(outcome(&mut direct, stream, &frames).await, expected, "{}", shown());
        resets += usize::from(matches!(expected, Outcome::Reset(_)));
    }
    let direct_calls = direct.shared.direct_calls.load(Ordering::Relaxed);
    assert!(direct_calls > 1000 && resets > 1200, "{direct_calls} direct calls, {resets} resets");
}
