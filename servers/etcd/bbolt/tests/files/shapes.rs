//! Files of many shapes survive a round trip and satisfy bbolt's own checks.

use crate::{
    audit::audit,
    model::{Model, Pairs, Rng, one_bucket, read, write},
};

fn assert_round_trip(model: &Model) -> Vec<u8> {
    let file = write(model);
    audit(&file);
    assert!(read(&file[..]).unwrap() == *model, "a file holds what was written");
    file
}

fn pages(file: &[u8]) -> usize {
    file.len() / 4096
}

#[test]
fn a_file_without_buckets_has_an_empty_root() {
    assert_eq!(pages(&assert_round_trip(&Model::new())), 4);
}

#[test]
fn empty_buckets_survive_the_round_trip() {
    let names = [&b"alarm"[..], b"auth", b"key"];
    assert_round_trip(&names.map(|name| (name.to_vec(), Pairs::new())).into());
}

#[test]
fn a_page_may_be_filled_to_its_last_byte() {
    // The rest of the page is a header and an element of 16 bytes each, and a key of one byte.
    let full = 4096 - 16 - 16 - 1;
    let one_pair = |value: usize| one_bucket([(b"k".to_vec(), vec![7; value])]);
    assert_eq!(pages(&assert_round_trip(&one_pair(full))), 5);
    assert_eq!(pages(&assert_round_trip(&one_pair(full + 1))), 6);

    // Four pairs fill a page exactly.
    let quarter = (4096 - 16) / 4 - 16 - 1;
    let pairs = |count: u8, last: usize| {
        let value = move |key| if key + 1 == count { last } else { quarter };
        one_bucket((0..count).map(|key| (vec![key], vec![7; value(key)])))
    };
    assert_eq!(pages(&assert_round_trip(&pairs(4, quarter))), 5);
    assert_eq!(pages(&assert_round_trip(&pairs(4, quarter + 1))), 7);
    assert_eq!(pages(&assert_round_trip(&pairs(8, quarter))), 7);
}

#[test]
fn a_branch_may_be_filled_to_its_last_byte_and_is_never_left_with_one_child() {
    // Each value fills a leaf, so a branch has a child for each pair; four keys fill the branch.
    let key_bytes = (4096 - 16) / 4 - 16;
    for count in 1..40_u8 {
        for extra in [0, 1] {
            let key = |number: u8| {
                let length = key_bytes + if number == count / 2 { extra } else { 0 };
                [vec![number], vec![0; length - 1]].concat()
            };
            assert_round_trip(&one_bucket((0..count).map(|number| (key(number), vec![7; 3000]))));
        }
    }
}

#[test]
fn thousands_of_pairs_make_a_deep_tree() {
    let key = |number: u32| format!("{number:08}").into_bytes();
    let file = assert_round_trip(&one_bucket((0..40_000).map(|number| (key(number), vec![7; 20]))));
    assert!(pages(&file) > 400);
}

#[test]
fn keys_may_exceed_a_page_and_values_a_mebibyte() {
    let mut rng = Rng(1);
    for _ in 0..20 {
        let count = rng.number(1..40);
        let pairs = (0..count).map(|_| (rng.bytes(1..32_769), rng.bytes(0..9000)));
        assert_round_trip(&one_bucket(pairs.collect::<Vec<_>>()));
    }
    let mut pair = |value| (rng.bytes(1..50), rng.bytes(value..value + 1));
    let values = [0, 3 << 20, 10, 1 << 20, 4096, 2 << 20];
    let pairs: Vec<_> = values.into_iter().map(&mut pair).collect();
    assert_round_trip(&one_bucket(pairs));
}

#[test]
fn hundreds_of_buckets_make_a_tree_of_their_own() {
    let mut rng = Rng(2);
    let mut model = Model::new();
    for _ in 0..300 {
        let pairs = (0..rng.number(0..5)).map(|_| (rng.bytes(1..9), rng.bytes(0..9)));
        let pairs = pairs.collect();
        model.insert(rng.bytes(1..60), pairs);
    }
    assert_round_trip(&model);
}

#[test]
fn random_files_survive_the_round_trip() {
    let mut rng = Rng(3);
    for _ in 0..300 {
        let mut model = Model::new();
        for _ in 0..rng.number(0..6) {
            let keys = rng.number(2..600);
            let values = rng.pick(&[1, 20, 300, 4100]);
            let count_max = rng.pick(&[2, 20, 400]);
            let count = rng.number(0..count_max);
            let pairs = (0..count).map(|_| (rng.bytes(1..keys), rng.bytes(0..values)));
            let pairs = pairs.collect();
            model.insert(rng.bytes(1..20), pairs);
        }
        assert_round_trip(&model);
    }
}
