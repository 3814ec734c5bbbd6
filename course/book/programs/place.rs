//! Computes where a key is stored: by hash, by range and on a ring.
//! A fourth machine moves most keys by hash, and about a quarter otherwise.

use std::collections::BTreeMap;

/// The first key of each range. A fourth machine splits the third range.
const STARTS: [&str; 4] = ["", "i", "q", "u"];

/// FNV-1a, with three more lines that scatter similar texts.
fn hash(text: &str) -> u32 {
    let mut hash = 2_166_136_261;
    for byte in text.bytes() {
        hash = (hash ^ u32::from(byte)).wrapping_mul(16_777_619);
    }
    hash = (hash ^ (hash >> 16)).wrapping_mul(0x21f0_aaad);
    hash = (hash ^ (hash >> 15)).wrapping_mul(0x735a_2d97);
    hash ^ (hash >> 15)
}

fn place_by_hash(key: &str, machines: u32) -> u32 {
    hash(key) % machines
}

fn place_by_range(key: &str, machines: usize) -> usize {
    STARTS[..machines].partition_point(|start| *start <= key) - 1
}

/// Each machine has 100 points on the ring.
fn build_ring(machines: u32) -> BTreeMap<u32, u32> {
    let points = (0..machines).flat_map(|machine| (0..100).map(move |point| (machine, point)));
    points.map(|(machine, point)| (hash(&format!("{machine} {point}")), machine)).collect()
}

/// The next point on the ring decides. After the last comes the first.
fn place_on_ring(key: &str, ring: &BTreeMap<u32, u32>) -> u32 {
    let next = ring.range(hash(key)..).next().or_else(|| ring.first_key_value());
    *next.expect("the ring has points").1
}

fn main() {
    let [ring, new_ring] = [3, 4].map(build_ring);
    for key in ["alice", "steve", "zoe"] {
        let by_hash = place_by_hash(key, 3);
        let by_range = place_by_range(key, 3);
        let on_ring = place_on_ring(key, &ring);
        println!("{key}: machine {by_hash} by hash, {by_range} by range, {on_ring} on the ring");
    }
    let mut by_hash = 0;
    let mut by_range = 0;
    let mut on_ring = 0;
    for (letter, number) in ('a'..='z').cycle().zip(1..=1000) {
        let key = format!("{letter}{number}");
        by_hash += u32::from(place_by_hash(&key, 3) != place_by_hash(&key, 4));
        by_range += u32::from(place_by_range(&key, 3) != place_by_range(&key, 4));
        on_ring += u32::from(place_on_ring(&key, &ring) != place_on_ring(&key, &new_ring));
    }
    println!("Of 1,000 keys, a fourth machine moves:");
    println!("{by_hash} by hash, {by_range} by range, {on_ring} on the ring");
}
