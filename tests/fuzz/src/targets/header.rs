//! Our own parsers for HTTP: the frames and header blocks of HTTP/2, and escapes in paths.

use notation::percent;

pub(super) fn run(data: &[u8]) {
    etcd::fuzzing::check_block(data);
    etcd::fuzzing::check_frames(data);
    if let Ok(text) = str::from_utf8(data) {
        assert_eq!(percent::decode(&percent::encode(text)).as_deref(), Some(text));
        let _ = percent::decode(text);
    }
}
