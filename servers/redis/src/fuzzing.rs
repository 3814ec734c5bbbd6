//! The decoder of requests without a connection, for fuzz targets.

use kernel::Bytes;

use crate::decoder::Decoder;

/// The requests before the first malformed request, and the error for that request.
#[must_use]
pub fn requests(
    data: &[u8],
    chunk_bytes: usize,
    is_unauthenticated: bool,
) -> (Vec<Vec<Bytes>>, Option<String>) {
    let mut decoder = Decoder::default();
    let mut requests = Vec::new();
    for chunk in data.chunks(chunk_bytes) {
        decoder.received.extend_from_slice(chunk);
        loop {
            match decoder.next(is_unauthenticated) {
                Ok(Some(args)) => requests.push(args),
                Ok(None) => break,
                Err(error) => return (requests, Some(error)),
            }
        }
    }
    (requests, None)
}
