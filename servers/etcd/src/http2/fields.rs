//! Checks the headers of a request before its path is chosen, and encodes them for hyper.
//!
//! Hyper would close the whole connection for some invalid or oversized headers. So they are replaced with headers that
//! make hyper fail only that request.

use std::sync::Arc;

use http::{Method, uri::Authority};

use super::{
    authority::host_and_port,
    hpack::{Field, FieldList, put_field},
};

/// If a request's headers are too large, this marker header replaces most of them before the request reaches hyper.
/// Such a request must be refused.
pub(crate) const TOO_LARGE_HEADER: &str = "archipel-headers-too-large";

const PSEUDO_HEADERS: [&str; 4] = [":method", ":scheme", ":authority", ":path"];

/// Headers of HTTP/1.1 that HTTP/2 forbids.
const CONNECTION_HEADERS: [&str; 5] =
    ["connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"];

/// False if the fields make a request malformed (RFC 9113, sections 8.2 and 8.3). Does not check for missing fields.
pub(super) fn are_valid(fields: &[Arc<Field>]) -> bool {
    let pseudo_count = fields.iter().take_while(|field| field.name.starts_with(b":")).count();
    let (pseudo, regular) = fields.split_at(pseudo_count);
    let is_valid_pseudo = |(position, field): (usize, &Arc<Field>)| {
        PSEUDO_HEADERS.iter().any(|name| field.name == name)
            && pseudo[..position].iter().all(|earlier| earlier.name != field.name)
            && str::from_utf8(&field.value).is_ok()
            && (field.name != ":method" || Method::from_bytes(&field.value).is_ok())
    };
    let is_in_name = |byte: &u8| {
        matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-') || b"!#$%&'*+.^_`|~".contains(byte)
    };
    let is_valid_regular = |field: &Arc<Field>| {
        !field.name.is_empty()
            && field.name.iter().all(is_in_name)
            && field.value.iter().all(|byte| *byte == b'\t' || !byte.is_ascii_control())
            && CONNECTION_HEADERS.iter().all(|name| field.name != name)
            && (field.name != "te" || field.value == "trailers")
    };
    pseudo.iter().enumerate().all(is_valid_pseudo) && regular.iter().all(is_valid_regular)
}

/// A short block for which hyper resets the stream.
pub(super) fn malformed() -> Vec<u8> {
    let mut block = Vec::new();
    put_field(&mut block, b"connection", b"close");
    block
}

/// Encodes valid fields for hyper. Hyper never sees the header blocks of direct calls, so its HPACK table would differ
/// from the client's. Each field is therefore encoded as a literal.
pub(super) fn encode(list: &FieldList) -> Vec<u8> {
    let mut block = Vec::with_capacity(256);
    for Field { name, value } in list.fields.iter().map(Arc::as_ref) {
        if name == ":authority" {
            // No method depends on the authority, and Go's server accepts any value.
            let authority = host_and_port(value).unwrap_or(value);
            if Authority::try_from(authority).is_ok() {
                put_field(&mut block, name, authority);
            }
        } else if !list.is_too_large || name.starts_with(b":") || name == "content-type" {
            put_field(&mut block, name, value);
        }
    }
    if list.is_too_large {
        put_field(&mut block, TOO_LARGE_HEADER.as_bytes(), b"");
    }
    block
}
