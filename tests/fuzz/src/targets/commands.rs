//! Commands, queries and responses of the key/value store, the work queue, the shop and the bank. The commands are
//! also executed.

use bank::BankMachine;
use kernel::StateMachine;
use kv::KvMachine;
use market::AtomicMarket;
use queue::QueueMachine;
use shop::ShopMachine;

use crate::{
    check_codec,
    machine::{Machine, parse_wait},
    split_parts,
};

const READABLE: &str = "the tables can be read";

/// False for a command that the shop's server never proposes: the server validates the price of a new animal, and never
/// assigns the animal to an order.
fn is_proposed(command: &shop::Command) -> bool {
    let shop::Command::AddAnimal(animal) = command else { return true };
    animal.price <= shop::PRICE_MAX && animal.order == shop::OrderId(0)
}

fn execute_in_market(data: &[u8]) {
    let mut market = Machine::<AtomicMarket>::new();
    for part in split_parts(data) {
        let _: Option<shop::Response> = check_codec(part);
        let _: Option<bank::Response> = check_codec(part);
        if let Some(command) = check_codec::<shop::Command>(part).filter(is_proposed) {
            market.apply(&command);
        } else if let Some(command) = check_codec::<bank::Command>(part) {
            market.apply(&command);
        } else if let Some(wait_ms) = parse_wait(part) {
            market.wait(wait_ms);
        }
    }
    ShopMachine.check(&market.0.read_view()).expect(READABLE);
    BankMachine.check(&market.0.read_view()).expect(READABLE);
}

pub(super) fn run(data: &[u8]) {
    let kv = Machine::<KvMachine>::execute::<kv::Command, kv::Query, kv::Response>(data);
    kv.machine.check_all(&kv.read_view()).expect(READABLE);
    let queue =
        Machine::<QueueMachine>::execute::<queue::Command, queue::Query, queue::Response>(data);
    queue.machine.check_all(&queue.read_view()).expect(READABLE);
    execute_in_market(data);
}
