//! [`CowMap`]: an ordered copy-on-write map. A clone is cheap and stays as it is.

use alloc::{sync::Arc, vec::Vec};

use bytes::Bytes;
use kernel::{
    DurableView, FatalError,
    tables::{Key, KeyRef},
};

type Pair = (Key, Bytes);

/// The most pairs in a chunk.
const CHUNK_MAX: usize = 64;

/// A copy-on-write ordered map. The pairs are stored in chunks, which clones share until they are modified, so a flush
/// copies only a few chunks.
#[derive(Clone, Debug, Default)]
pub(crate) struct CowMap {
    /// The chunks in order. None is empty.
    chunks: Vec<Arc<Vec<Pair>>>,
}

impl CowMap {
    /// Sets a key to a value.
    pub(crate) fn insert(&mut self, key: Bytes, value: Bytes) {
        let wanted = KeyRef::new(&key);
        let chunk_index = self.chunk_of(&wanted);
        let Some(chunk) = self.chunks.get_mut(chunk_index) else {
            self.chunks.push(Arc::new(Vec::from([(Key::new(key), value)])));
            return;
        };
        let chunk = Arc::make_mut(chunk);
        match find(chunk, &wanted) {
            Ok(at) => chunk[at].1 = value,
            Err(at) => chunk.insert(at, (Key::new(key), value)),
        }
        if chunk.len() > CHUNK_MAX {
            let upper = chunk.split_off(CHUNK_MAX / 2);
            self.chunks.insert(chunk_index + 1, Arc::new(upper));
        }
    }

    /// Removes a key, if it is there.
    pub(crate) fn remove(&mut self, key: &[u8]) {
        let wanted = KeyRef::new(key);
        let chunk_index = self.chunk_of(&wanted);
        let Some(chunk) = self.chunks.get_mut(chunk_index) else {
            return;
        };
        if let Ok(at) = find(chunk, &wanted) {
            let chunk = Arc::make_mut(chunk);
            chunk.remove(at);
            if chunk.is_empty() {
                self.chunks.remove(chunk_index);
            }
        }
    }

    /// The index of the chunk that contains a key, or into which the key would be inserted.
    fn chunk_of(&self, key: &KeyRef<'_>) -> usize {
        self.chunks.partition_point(|chunk| chunk[0].0.compare(key).is_le()).saturating_sub(1)
    }
}

impl DurableView for CowMap {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let key = KeyRef::new(key);
        let chunk = self.chunks.get(self.chunk_of(&key));
        let found = chunk.and_then(|chunk| find(chunk, &key).ok().map(|at| chunk[at].1.clone()));
        Ok(found)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let from = KeyRef::new(from);
        let to = KeyRef::new(to);
        let chunks = self.chunks.iter().skip(self.chunk_of(&from));
        let pairs = chunks.enumerate().flat_map(|(number, chunk)| {
            let is_before = |(key, _): &Pair| key.compare(&from).is_lt();
            let start = if number == 0 { chunk.partition_point(is_before) } else { 0 };
            chunk[start..].iter()
        });
        let pairs = pairs.take_while(|(key, _)| key.compare(&to).is_lt()).take(limit);
        Ok(pairs.map(|(key, value)| (key.bytes().clone(), value.clone())).collect())
    }
}

fn find(chunk: &[Pair], key: &KeyRef<'_>) -> Result<usize, usize> {
    chunk.binary_search_by(|(present, _)| present.compare(key))
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use kernel::Rng;

    use super::*;

    fn key(rng: &mut Rng) -> Bytes {
        Bytes::copy_from_slice(&u16::try_from(rng.below(500)).unwrap().to_be_bytes())
    }

    #[test]
    fn the_map_behaves_like_an_ordered_map_and_changes_do_not_affect_clones() {
        let rng = &mut Rng::new(7);
        let mut pairs = CowMap::default();
        let mut model = BTreeMap::new();
        let mut snapshot = (pairs.clone(), model.clone());
        for step in 0..20_000_u32 {
            let at = key(rng);
            let value = Bytes::copy_from_slice(&step.to_be_bytes());
            if rng.ratio(1, 2) {
                pairs.insert(at.clone(), value.clone());
                model.insert(at, value);
            } else {
                pairs.remove(&at);
                model.remove(&at);
            }
            let from = key(rng);
            let to = key(rng);
            let limit = usize::try_from(rng.below(100)).unwrap();
            for (pairs, model) in [(&pairs, &model), (&snapshot.0, &snapshot.1)] {
                assert_eq!(pairs.get(&from).unwrap(), model.get(&from).cloned());
                let expected: Vec<(Bytes, Bytes)> = match from <= to {
                    true => model.range(from.clone()..to.clone()),
                    false => model.range(from.clone()..from.clone()),
                }
                .take(limit)
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect();
                assert_eq!(pairs.scan(&from, &to, limit).unwrap(), expected);
            }
            if step % 1_000 == 0 {
                snapshot = (pairs.clone(), model.clone());
            }
        }
        assert!(pairs.chunks.iter().all(|chunk| (1..=CHUNK_MAX).contains(&chunk.len())));
    }
}
