//! Snapshots of etcd, which `archipel import` and `restore` read.

use bbolt::{ReadError, Reader};

/// Reads the whole snapshot. Keys must ascend, so the walk terminates whatever the pages contain.
fn walk(data: &[u8]) -> Result<(), ReadError<core::convert::Infallible>> {
    let reader = Reader::open(data)?;
    let mut buckets = reader.buckets()?;
    while let Some(bucket) = buckets.next_bucket()? {
        let mut pairs = reader.pairs(&bucket)?;
        let mut last: Option<Vec<u8>> = None;
        while let Some(pair) = pairs.next_pair()? {
            assert!(last.as_deref() < Some(pair.key), "keys ascend");
            last = Some(pair.key.to_vec());
        }
    }
    Ok(())
}

pub(super) fn run(data: &[u8]) {
    let _ = walk(data);
}
