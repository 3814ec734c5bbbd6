//! Compares the order lists with a filter over all orders. Some orders predate the per-customer lists.

use kernel::{Bytes, EntryKind, FormatVersion, Rng, Wire};
use market::OutboxMarket;
use shop::{
    Animal, Card, Checkout, Command, ExpectedBasket, OrderChanges, OrderId, OrderState,
    PaymentResult, Response,
};
use standalone::SingleReplica;

/// One name is a prefix of others. The orders of these customers must not get mixed up.
const NAMES: [&str; 4] = ["ann", "anna", "ann\0", "bob"];

/// More orders than are read at a time.
const ORDERS: u64 = 700;

struct Shop {
    replica: SingleReplica<OutboxMarket>,
    animals: u64,
}

impl Shop {
    fn apply(&mut self, command: &Command) -> Response {
        let mut responses = self.replica.apply_entry(EntryKind::Command, &command.to_bytes());
        let response = responses.as_mut().expect("no command fails").remove(0);
        Response::from_bytes(response).expect("a response of the shop")
    }

    fn join(&mut self, name: &str) {
        let customer = Bytes::copy_from_slice(name.as_bytes());
        let secret = Bytes::from("secret");
        self.apply(&Command::AddCustomer { customer, password_hash: Bytes::new(), secret });
    }

    /// Places an order for an animal and leaves it unpaid.
    fn order(&mut self, name: &str) -> OrderId {
        let customer = Bytes::copy_from_slice(name.as_bytes());
        self.apply(&Command::AddAnimal(Animal { price: 5, ..Animal::default() }));
        self.animals += 1;
        let animal = shop::AnimalId(self.animals);
        let put = Command::AddToBasket { customer: customer.clone(), animal };
        let Response::Order(order_id, _) = self.apply(&put) else {
            panic!("the animal is available");
        };
        let checkout = Checkout {
            customer,
            order_id,
            card: Card::default(),
            timeout_ms: 1000,
            expected: ExpectedBasket::default(),
        };
        self.apply(&Command::PlaceOrder(checkout));
        order_id
    }
}

#[test]
fn only_orders_that_were_placed_or_settled_count_as_changed() {
    let mut shop = Shop { replica: SingleReplica::default(), animals: 0 };
    shop.join("ann");
    let waiting = [shop.order("ann"), shop.order("ann")];
    let mut changes = OrderChanges::default();
    let mut changed = |shop: &Shop| changes.advance(&shop.replica.read_view()).unwrap();
    assert_eq!(changed(&shop), None);
    shop.join("bob");
    assert_eq!(changed(&shop), Some(Vec::new()), "a new basket wakes nobody");
    let placed = shop.order("bob");
    assert_eq!(changed(&shop), Some(vec![placed]));
    shop.apply(&Command::RecordPaymentResult { order_id: waiting[1], result: PaymentResult::Paid });
    assert_eq!(changed(&shop), Some(vec![waiting[1]]));
}

#[test]
fn the_orders_of_a_customer_are_complete_on_every_page() {
    for seed in 0..8 {
        let mut rng = Rng::new(seed);
        let mut shop = Shop { replica: SingleReplica::default(), animals: 0 };
        shop.replica.applies_twice = false;
        NAMES.iter().for_each(|name| shop.join(name));
        let upgrade_at = [0, ORDERS / 2, ORDERS][usize::try_from(seed % 3).expect("small")];
        let mut placed = Vec::new();
        for number in 0..ORDERS {
            if number == upgrade_at {
                shop.replica.upgrade(FormatVersion::LATEST);
            }
            // Many baskets are never ordered.
            if rng.ratio(1, 3) {
                shop.join(&format!("guest {number}"));
            }
            let name = *rng.pick(&NAMES).expect("some names");
            placed.push((shop.order(name), name));
        }
        // Baskets are not checked out in the order of their ids.
        placed.sort_unstable();
        shop.replica.check();
        let view = shop.replica.read_view();
        for _ in 0..200 {
            let after = OrderId(rng.below(2 * ORDERS));
            let limit = usize::try_from(rng.below(400));
            let limit = limit.expect("small");
            let name = rng.ratio(3, 4).then(|| *rng.pick(&NAMES).expect("some names"));
            let found = match name {
                Some(name) => shop::orders_of(&view, name.as_bytes(), after, limit),
                None => shop::orders(&view, after, limit),
            };
            let found = found.expect("the tables can be read");
            assert!(found.iter().all(|(_, order)| order.state != OrderState::Basket));
            let found: Vec<OrderId> = found.into_iter().map(|(order_id, _)| order_id).collect();
            let is_wanted = |(order_id, of): &&(OrderId, &str)| {
                *order_id > after && name.is_none_or(|name| name == *of)
            };
            let expected = placed.iter().filter(is_wanted).take(limit);
            let expected: Vec<OrderId> = expected.map(|(order_id, _)| *order_id).collect();
            assert_eq!(found, expected, "seed {seed}, {name:?} after {after:?}, {limit}");
        }
    }
}
