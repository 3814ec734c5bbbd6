//! The values that the DHT must store. Each key has a sequence of numbered values, and a publisher republishes the
//! latest value.

use dht::{Id, Item, bencode, contact::Contact, item::mutable_target};
use kernel::Bytes;

/// All keys with their last values.
#[derive(Debug, Default)]
pub(super) struct ExpectedValues {
    values: Vec<ExpectedValue>,
}

/// A key with its last value.
#[derive(Debug)]
pub(super) struct ExpectedValue {
    secret: [u8; 32],
    /// The id under which the value is stored.
    pub(super) target: Id,
    /// The sequence number of the last value, or 0 before the first one.
    pub(super) sequence: i64,
    /// The node that republishes the value each hour.
    pub(super) publisher: Option<Contact>,
}

/// What a get has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The last value.
    Last,
    /// An earlier value with this sequence number. 0 means that nothing was found.
    Earlier(i64),
    /// A value that was never stored.
    NeverStored,
}

impl ExpectedValues {
    pub(super) fn new(keys: u64) -> Self {
        let value = |number: u64| {
            let secret = [u8::try_from(number % 251).expect("below 251") + 1; 32];
            let target = mutable_target(&dht::item::public_key(&secret), b"");
            ExpectedValue { secret, target, sequence: 0, publisher: None }
        };
        Self { values: (0..keys.min(250)).map(value).collect() }
    }

    pub(super) fn values(&self) -> &[ExpectedValue] {
        &self.values
    }

    /// The next value of a key, to be stored by `publisher`.
    pub(super) fn next_item(&mut self, index: usize, publisher: Contact) -> Item {
        self.values[index].sequence += 1;
        self.last_item(index, publisher)
    }

    /// The last value of a key again, to be stored by a new publisher.
    pub(super) fn last_item(&mut self, index: usize, publisher: Contact) -> Item {
        let value = &mut self.values[index];
        value.publisher = Some(publisher);
        value.item(value.sequence)
    }
}

impl ExpectedValue {
    fn item(&self, sequence: i64) -> Item {
        let mut value = Vec::new();
        bencode::integer(&mut value, sequence * 1000);
        Item::signed(&self.secret, Bytes::new(), sequence, Bytes::from(value))
    }

    /// Compares the item that was found with the expected one.
    pub(super) fn check(&self, found: Option<&Item>) -> Verdict {
        let Some(found) = found else {
            return Verdict::Earlier(0);
        };
        let sequence = found.signature.as_ref().map_or(0, |seal| seal.sequence);
        if !(1..=self.sequence).contains(&sequence) || *found != self.item(sequence) {
            Verdict::NeverStored
        } else if sequence < self.sequence {
            Verdict::Earlier(sequence)
        } else {
            Verdict::Last
        }
    }
}
