//! The shop and the bank. They can delete nothing, so another program fills the disk, and its file is removed.

use harness::wait_until;
use serde_json::{Value, json};

use super::{DiskFull, HALF_BYTES, Trial, filler, seeds};

fn add_animal(trial: &mut Trial) -> Result<Value, DiskFull> {
    let animal = json!({ "species": "cat", "name": filler(trial.size(200)), "price": 100 });
    trial.http("POST", "/animals", &animal)
}

fn add_card(trial: &mut Trial) -> Result<Value, DiskFull> {
    // The Luhn checksum doubles every second digit, so those are zeros.
    let id = trial.next_id();
    let digits: Vec<u64> = (0..7).map(|place| id / 10_u64.pow(place) % 10).collect();
    let check_digit = (100 - digits.iter().sum::<u64>()) % 10;
    let number = digits.iter().chain([&check_digit]).fold(0, |number, digit| 100 * number + digit);
    trial.http("POST", "/cards", &json!({ "cardNumber": format!("{number:016}"), "balance": 100 }))
}

fn check(system: &str, add: fn(&mut Trial) -> Result<Value, DiskFull>) {
    for seed in seeds() {
        let mut trial = Trial::start(system, seed);
        for _ in 0..trial.size(500) {
            add(&mut trial).unwrap();
            trial.kill_sometimes(200);
        }
        while add(&mut trial).is_ok() {
            trial.node.disks[0].fill();
        }
        trial.kill_sometimes(2);
        trial.node.disks[0].make_room();
        trial.when_accepted("a write", add);
        wait_until("room for half the disk", || trial.room_bytes() >= HALF_BYTES);
    }
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn adding_space_recovers_from_a_full_disk() {
    check("shop", add_animal);
    check("bank", add_card);
}
