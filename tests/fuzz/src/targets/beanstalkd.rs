//! Requests of beanstalkd clients, in chunks of any size.

use queue::protocol::{Decoder, LINE_BYTES_MAX, ParseError, Request};

const JOB_BYTES_MAX: u32 = 300;

/// All requests, if the bytes arrive in chunks of `chunk_bytes`.
fn requests(data: &[u8], chunk_bytes: usize) -> Vec<Result<Request, ParseError>> {
    let mut decoder = Decoder::new(JOB_BYTES_MAX);
    let mut requests = Vec::new();
    for chunk in data.chunks(chunk_bytes) {
        decoder.received.extend_from_slice(chunk);
        while let Some(request) = decoder.next_request() {
            requests.push(request);
        }
        let buffer_bytes_max = LINE_BYTES_MAX.max(JOB_BYTES_MAX as usize + 2);
        assert!(
            decoder.received.len() <= buffer_bytes_max,
            "the buffer is not longer than a request"
        );
    }
    requests
}

pub(super) fn run(data: &[u8]) {
    let Some((first, data)) = data.split_first() else { return };
    let whole = requests(data, data.len().max(1));
    let chunked = requests(data, usize::from(*first).max(1));
    assert_eq!(whole, chunked, "the requests do not depend on the chunks");
}
