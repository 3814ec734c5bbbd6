//! Random numbers from the operating system, for ids and seeds. A running node has no other source of randomness.

use kernel::{ClientId, ClusterId, DiskId};

/// A random id for a new cluster.
#[must_use]
pub fn random_cluster_id() -> ClusterId {
    ClusterId(u128::from_le_bytes(random_bytes()))
}

/// A random id for a new client, for its session.
#[must_use]
pub fn random_client_id() -> ClientId {
    ClientId(u128::from_le_bytes(random_bytes()))
}

/// 64 random bits, for example for a seed.
#[must_use]
pub fn random_u64() -> u64 {
    u64::from_le_bytes(random_bytes())
}

/// Unpredictable random bytes for keys and secrets.
#[must_use]
pub fn random_secret<const COUNT: usize>() -> [u8; COUNT] {
    random_bytes()
}

pub(crate) fn random_disk_id() -> DiskId {
    DiskId(u128::from_le_bytes(random_bytes()))
}

fn random_bytes<const COUNT: usize>() -> [u8; COUNT] {
    let mut bytes = [0; COUNT];
    // This opens no file, so it also works when the limit of open files is reached.
    getrandom::fill(&mut bytes).expect("the system has a source of randomness");
    bytes
}
