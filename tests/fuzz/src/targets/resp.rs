//! The protocol of Redis (RESP) in chunks of any size: the requests that a node reads, and the replies that the Rust
//! client and `archipel import` read.

use redis::fuzzing::requests;
use store::Reply;

fn check_requests(data: &[u8], chunk_bytes: usize, is_unauthenticated: bool) {
    let whole = requests(data, usize::MAX, is_unauthenticated);
    let chunked = requests(data, chunk_bytes, is_unauthenticated);
    assert_eq!(whole, chunked, "the requests do not depend on the chunks");
    let mut encoded = Reply::default();
    for args in &whole.0 {
        assert!(!args.is_empty(), "a request has the name of a command");
        encoded.list(args.len() as u64);
        args.iter().for_each(|arg| encoded.bulk(arg));
    }
    let again = requests(&encoded.bytes, usize::MAX, false);
    assert_eq!(again, (whole.0, None), "encoded requests are decoded to the same ones");
}

/// The replies before the first malformed one, and whether there was one.
fn replies(data: &[u8], chunk_bytes: usize) -> (Vec<resp::Reply>, bool) {
    let mut received = Vec::new();
    let mut replies = Vec::new();
    for chunk in data.chunks(chunk_bytes) {
        received.extend_from_slice(chunk);
        loop {
            let mut rest = &received[..];
            match resp::take_reply(&mut rest) {
                Ok(Ok(reply)) => replies.push(reply),
                Ok(Err(_)) => break,
                Err(_) => return (replies, true),
            }
            received.drain(..received.len() - rest.len());
        }
    }
    (replies, false)
}

pub(super) fn run(data: &[u8]) {
    // The first byte is the size of the chunks, and its highest bit says whether the client has yet to log in.
    let Some((first, data)) = data.split_first() else { return };
    let chunk_bytes = usize::from(first & 0x7f).max(1);
    check_requests(data, chunk_bytes, first & 0x80 != 0);
    let whole = replies(data, usize::MAX);
    let chunked = replies(data, chunk_bytes);
    assert_eq!(whole, chunked, "the replies do not depend on the chunks");
}
