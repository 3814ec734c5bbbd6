//! The image of a replica: all its fields as bytes, from which it can continue as if nothing had happened.
//!
//! A host keeps an image and the inputs since then, to run them again if an invariant is broken. Only the build that
//! made an image reads it, so its bytes are no stable format. They follow from the fields, which `image!` lists once
//! for each type; a missing field does not compile. Each type starts with a hash of the names of its fields, so that a
//! build with other fields refuses the image.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};
use core::time::Duration;

use kernel::{
    Bytes, ClusterTime, DecodeError, DiskLimits, DiskSpace, Entry, EntryId, FetchId, Generation,
    HardState, Image, Incarnation, Index, Instant, Lineage, Membership, NodeId, Origin, PeerId,
    PersistNumber, Reader, Rng, Role, SnapshotMeta, Term, Ticket, Wire, Writer,
};

use crate::{message::Proposal, node::Raft};

/// A value that is part of an image.
pub(crate) trait ImageField: Sized {
    fn put(&self, writer: &mut Writer);
    fn take(reader: &mut Reader) -> Result<Self, DecodeError>;
}

/// Implements [`ImageField`] for a type, from the names of its fields. Fields after `without` are empty between two
/// inputs, and are not part of the image.
macro_rules! image {
    (struct $name:ident { $($field:ident),* $(,)? } $(without { $($empty:ident),* })?) => {
        impl $crate::image::ImageField for $name {
            fn put(&self, writer: &mut kernel::Writer) {
                let Self { $($field,)* $($($empty,)*)? } = self;
                $($(assert!($empty.is_empty(), "an image is only taken between two inputs");)*)?
                writer.put_u32($crate::image::layout(stringify!($name $($field)*)));
                $($crate::image::ImageField::put($field, writer);)*
            }

            fn take(reader: &mut kernel::Reader) -> Result<Self, kernel::DecodeError> {
                const EXPECTED: &str = concat!("the fields of ", stringify!($name), " in this build");
                if reader.take_u32()? != $crate::image::layout(stringify!($name $($field)*)) {
                    return Err(kernel::DecodeError(EXPECTED));
                }
                Ok(Self {
                    $($field: $crate::image::ImageField::take(reader)?,)*
                    $($($empty: Default::default(),)*)?
                })
            }
        }
    };
    (enum $name:ident {
        $($number:literal => $variant:ident $(($item:ident))? $({ $($field:ident),* })?,)*
    }) => {
        impl $crate::image::ImageField for $name {
            fn put(&self, writer: &mut kernel::Writer) {
                match self {
                    $(Self::$variant $(($item))? $({ $($field),* })? => {
                        writer.put_u8($number);
                        $($crate::image::ImageField::put($item, writer);)?
                        $($($crate::image::ImageField::put($field, writer);)*)?
                    })*
                }
            }

            fn take(reader: &mut kernel::Reader) -> Result<Self, kernel::DecodeError> {
                const EXPECTED: &str = concat!("a ", stringify!($name), " of this build");
                Ok(match reader.take_u8()? {
                    $($number => Self::$variant
                        $(({ let $item = $crate::image::ImageField::take(reader)?; $item }))?
                        $({ $($field: $crate::image::ImageField::take(reader)?),* })?,)*
                    _ => return Err(kernel::DecodeError(EXPECTED)),
                })
            }
        }
    };
}

pub(crate) use image;

/// A hash of names (FNV-1a, 32 bits), which also depends on their order.
pub(crate) const fn layout(names: &str) -> u32 {
    let bytes = names.as_bytes();
    let mut hash = 0x811c_9dc5_u32;
    let mut position = 0;
    while position < bytes.len() {
        hash = (hash ^ bytes[position] as u32).wrapping_mul(0x0100_0193);
        position += 1;
    }
    hash
}

impl Image for Raft {
    fn image(&self) -> Bytes {
        let mut writer = Writer::default();
        self.put(&mut writer);
        writer.into_bytes()
    }

    fn from_image(image: Bytes) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(image);
        let raft = Self::take(&mut reader)?;
        reader.finish()?;
        Ok(raft)
    }
}

macro_rules! as_on_the_wire {
    ($($name:ty),* $(,)?) => {
        $(impl ImageField for $name {
            fn put(&self, writer: &mut Writer) {
                self.encode(writer);
            }

            fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
                Self::decode(reader)
            }
        })*
    };
}

as_on_the_wire!(
    DiskLimits,
    DiskSpace,
    Entry,
    EntryId,
    FetchId,
    Generation,
    HardState,
    Incarnation,
    Index,
    Lineage,
    Membership,
    NodeId,
    PeerId,
    PersistNumber,
    Proposal,
    SnapshotMeta,
    ClusterTime,
    Term,
    Ticket,
);

impl ImageField for u64 {
    fn put(&self, writer: &mut Writer) {
        writer.put_u64(*self);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        reader.take_u64()
    }
}

impl ImageField for bool {
    fn put(&self, writer: &mut Writer) {
        writer.put_u8(u8::from(*self));
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(reader.take_u8()? != 0)
    }
}

impl ImageField for Instant {
    fn put(&self, writer: &mut Writer) {
        writer.put_u64(self.0);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_u64()?))
    }
}

impl ImageField for Duration {
    fn put(&self, writer: &mut Writer) {
        writer.put_u128(self.as_nanos());
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        let nanoseconds = reader.take_u128()?;
        if nanoseconds > Self::MAX.as_nanos() {
            return Err(DecodeError("a duration whose seconds fit into 64 bits"));
        }
        Ok(Self::from_nanos_u128(nanoseconds))
    }
}

impl ImageField for Rng {
    fn put(&self, writer: &mut Writer) {
        writer.put_u64(self.state());
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self::new(reader.take_u64()?))
    }
}

impl<T: ImageField> ImageField for Option<T> {
    fn put(&self, writer: &mut Writer) {
        self.is_some().put(writer);
        if let Some(value) = self {
            value.put(writer);
        }
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        if bool::take(reader)? { T::take(reader).map(Some) } else { Ok(None) }
    }
}

impl<T: ImageField> ImageField for Vec<T> {
    fn put(&self, writer: &mut Writer) {
        put_all(self.iter(), writer);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        (0..reader.take_u64()?).map(|_| T::take(reader)).collect()
    }
}

impl<T: ImageField> ImageField for VecDeque<T> {
    fn put(&self, writer: &mut Writer) {
        put_all(self.iter(), writer);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Vec::take(reader).map(Self::from)
    }
}

impl<K: ImageField + Ord, V: ImageField> ImageField for BTreeMap<K, V> {
    fn put(&self, writer: &mut Writer) {
        writer.put_u64(self.len() as u64);
        for (key, value) in self {
            key.put(writer);
            value.put(writer);
        }
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Vec::<(K, V)>::take(reader)?.into_iter().collect())
    }
}

impl<A: ImageField, B: ImageField> ImageField for (A, B) {
    fn put(&self, writer: &mut Writer) {
        self.0.put(writer);
        self.1.put(writer);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok((A::take(reader)?, B::take(reader)?))
    }
}

impl<A: ImageField, B: ImageField, C: ImageField> ImageField for (A, B, C) {
    fn put(&self, writer: &mut Writer) {
        self.0.put(writer);
        self.1.put(writer);
        self.2.put(writer);
    }

    fn take(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok((A::take(reader)?, B::take(reader)?, C::take(reader)?))
    }
}

fn put_all<'a, T: ImageField + 'a>(
    items: impl ExactSizeIterator<Item = &'a T>,
    writer: &mut Writer,
) {
    writer.put_u64(items.len() as u64);
    for item in items {
        item.put(writer);
    }
}

image!(struct Origin { peer, ticket });

image!(enum Role {
    0 => Follower,
    1 => PreCandidate,
    2 => Candidate,
    3 => Leader,
});

#[cfg(test)]
mod tests {
    use super::{Duration, ImageField, layout};
    use kernel::{DecodeError, Reader, Writer};

    #[derive(Debug, PartialEq, Eq)]
    struct Before {
        first: u64,
        second: u64,
    }

    #[derive(Debug, PartialEq, Eq)]
    struct After {
        second: u64,
        first: u64,
    }

    image!(struct Before { first, second });
    image!(struct After { second, first });

    #[test]
    fn a_build_with_other_fields_refuses_the_image() {
        let mut writer = Writer::default();
        Before { first: 1, second: 2 }.put(&mut writer);
        let bytes = writer.into_bytes();
        let read = Before::take(&mut Reader::new(bytes.clone()));
        assert_eq!(read, Ok(Before { first: 1, second: 2 }));
        let refused = After::take(&mut Reader::new(bytes));
        assert_eq!(refused, Err(DecodeError("the fields of After in this build")));
    }

    #[test]
    fn a_duration_that_overflows_is_refused() {
        let take = |nanoseconds: u128| {
            let mut writer = Writer::default();
            writer.put_u128(nanoseconds);
            Duration::take(&mut Reader::new(writer.into_bytes()))
        };
        assert_eq!(take(Duration::MAX.as_nanos()), Ok(Duration::MAX));
        assert!(take(Duration::MAX.as_nanos() + 1).is_err());
    }

    #[test]
    fn reordering_field_names_changes_the_layout() {
        assert_ne!(layout("a b"), layout("b a"));
    }
}
