//! The shop and the bank store little data per payment, and the shop deletes its share when the order ends.

use bank::CardToken;
use kernel::{
    Bytes, DiskSpace, FormatVersion, ReadView, StateMachine, TableId, Wire, tables::pair_bytes,
};
use market::{OutboxMarket, to_bank_command, to_shop_result};
use shop::{
    Animal, AnimalId, Card, Checkout, Command, ExpectedBasket, OUTBOX_BATCH_MAX, OrderId,
    PaymentResult, Response, ShopMachine,
};
use standalone::SingleReplica;

type Replica = SingleReplica<OutboxMarket>;

const OUTBOX_AND_DEADLINES: [TableId; 2] = [TableId(69), TableId(70)];
const PAYMENTS: TableId = TableId(82);
const ANN: Bytes = Bytes::from_static(b"ann");
const ORDERS: u64 = 3000;

fn apply<R: Wire>(replica: &mut Replica, command: &impl Wire) -> R {
    let response = replica.apply_command(&command.to_bytes()).expect("no command fails");
    R::from_bytes(response).expect("the response is of that system")
}

fn table_bytes(view: &ReadView, tables: &[TableId]) -> u64 {
    let rows = |table: &TableId| view.scan(*table, &[], None, usize::MAX).expect("it can be read");
    tables.iter().flat_map(rows).map(|(key, value)| 1 + pair_bytes(&key, &value)).sum()
}

/// Orders a new animal with this number. Every second order is overdue after a second.
fn order(replica: &mut Replica, number: u64) {
    apply::<Response>(replica, &Command::AddAnimal(Animal { price: 5, ..Animal::default() }));
    let add = Command::AddToBasket { customer: ANN, animal: AnimalId(number) };
    let Response::Order(order_id, _) = apply(replica, &add) else { panic!("it is available") };
    let card = Card { token: 1, last_four: 1 };
    let timeout_ms = if number.is_multiple_of(2) { 1000 } else { 3_600_000 };
    let checkout =
        Checkout { customer: ANN, order_id, card, timeout_ms, expected: ExpectedBasket::default() };
    apply::<Response>(replica, &Command::PlaceOrder(checkout));
}

#[test]
fn orders_pile_up_during_a_bank_outage_and_leave_only_their_records_afterwards() {
    let replica = &mut Replica::of_format(FormatVersion::LATEST);
    replica.applies_twice = false;
    let card = bank::Command::OpenCard { card: CardToken(1), last_four: 1, balance: 5000 };
    apply::<bank::Response>(replica, &card);
    let secret = Bytes::from("secret");
    apply::<Response>(
        replica,
        &Command::AddCustomer { customer: ANN, password_hash: Bytes::new(), secret },
    );
    (1..=ORDERS).for_each(|number| order(replica, number));
    assert_eq!(table_bytes(&replica.read_view(), &OUTBOX_AND_DEADLINES), 26 * ORDERS);
    replica.wait_ms(2000);
    replica.run_ticks();

    let mut results = Vec::new();
    let outbox =
        |replica: &Replica| shop::outbox(&replica.read_view(), OrderId(0), OUTBOX_BATCH_MAX);
    while let Some(message) = outbox(replica).expect("it can be read").pop() {
        let bank::Response::Payment(result) = apply(replica, &to_bank_command(&message)) else {
            panic!("each order has its own key");
        };
        let order_id = message.order;
        let result = to_shop_result(result);
        apply::<Response>(replica, &Command::RecordPaymentResult { order_id, result });
        results.push(result);
    }
    let count = |wanted| results.iter().filter(|result| **result == wanted).count();
    let all = [PaymentResult::Paid, PaymentResult::Declined, PaymentResult::Cancelled];
    assert_eq!(all.map(count), [1000, 500, 1500]);
    let view = replica.read_view();
    assert_eq!((table_bytes(&view, &OUTBOX_AND_DEADLINES), replica.deadline()), (0, None));
    assert!(table_bytes(&view, &[PAYMENTS]) <= 90 * ORDERS);
    ShopMachine.check(&view).expect("it can be read");
    bank::BankMachine.check(&view).expect("it can be read");
}

#[test]
fn a_full_disk_lets_orders_finish_but_refuses_new_data() {
    let admitted = |command: Bytes| {
        let growth = OutboxMarket::admission_growth(&command);
        [DiskSpace::Low, DiskSpace::Scarce].map(|space| space.admits(growth))
    };
    let order_id = OrderId(1);
    let result = PaymentResult::Paid;
    let animal = AnimalId(1);
    assert_eq!(admitted(Command::RecordPaymentResult { order_id, result }.to_bytes()), [true; 2]);
    assert_eq!(admitted(Command::RemoveFromBasket { customer: ANN, animal }.to_bytes()), [true; 2]);
    assert_eq!(admitted(Command::AddToBasket { customer: ANN, animal }.to_bytes()), [false; 2]);
    assert_eq!(admitted(bank::Command::Cancel { idempotency_key: ANN }.to_bytes()), [false; 2]);
}
