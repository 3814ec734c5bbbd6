//! The bytes of a string. Short ones are stored inline, long ones in an allocation of their own.

use alloc::{boxed::Box, vec::Vec};

use crate::value::StringId;

/// The maximum length of a string that is stored inline.
const SHORT_BYTES_MAX: usize = 22;

/// A string that was created by the run.
#[derive(Clone, Debug)]
pub(crate) struct StringBytes {
    body: Body,
    /// The interned string with the same bytes, once it was looked up.
    pub(crate) name: Option<StringId>,
    /// Set by the garbage collector if the string is reachable.
    pub(crate) is_marked: bool,
}

#[derive(Clone, Debug)]
enum Body {
    Short(u8, [u8; SHORT_BYTES_MAX]),
    Long(Box<[u8]>),
    /// The slot is free.
    Free,
}

impl StringBytes {
    #[inline]
    pub(crate) fn new(bytes: &[u8]) -> Self {
        Self::of(if bytes.len() <= SHORT_BYTES_MAX {
            let mut short = [0; SHORT_BYTES_MAX];
            short[..bytes.len()].copy_from_slice(bytes);
            Body::Short(bytes.len() as u8, short)
        } else {
            Body::Long(bytes.into())
        })
    }

    pub(crate) fn from_vec(bytes: Vec<u8>) -> Self {
        if bytes.len() <= SHORT_BYTES_MAX {
            Self::new(&bytes)
        } else {
            Self::of(Body::Long(bytes.into()))
        }
    }

    const fn of(body: Body) -> Self {
        Self { body, name: None, is_marked: false }
    }

    pub(crate) const fn free() -> Self {
        Self::of(Body::Free)
    }

    pub(crate) const fn is_free(&self) -> bool {
        matches!(self.body, Body::Free)
    }

    #[inline]
    pub(crate) fn bytes(&self) -> &[u8] {
        match &self.body {
            Body::Short(length, bytes) => &bytes[..usize::from(*length).min(SHORT_BYTES_MAX)],
            Body::Long(bytes) => bytes,
            Body::Free => &[],
        }
    }

    /// The bytes that count towards the memory limit.
    pub(crate) fn cost(length: usize) -> u64 {
        32 + if length <= SHORT_BYTES_MAX { 0 } else { length as u64 + 16 }
    }
}
