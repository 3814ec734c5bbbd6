//! Formats commands and responses of the shop and the bank as human-readable text.

use bank::CardToken;
use kernel::{Bytes, Wire};
use raft::print;
use shop::{Animal, Checkout, Command, Order, OrderId, OrderState};

/// For example `put(customer 1: animal 3)` or `pay(order 4: 3.99 from card 1)`.
pub(super) fn describe_command(data: &[u8]) -> String {
    let bytes = Bytes::copy_from_slice(data);
    let text = if bank::is_command(data) {
        bank::Command::from_bytes(bytes).map(|command| bank_command(&command))
    } else {
        Command::from_bytes(bytes).map(|command| shop_command(&command))
    };
    text.unwrap_or_else(|_| print::command_label(data))
}

pub(super) fn shop_command(command: &Command) -> String {
    match command {
        Command::AddAnimal(Animal { name, price, .. }) => {
            format!("add({} {})", text(name), money(*price))
        }
        Command::AddCustomer { customer, .. } => format!("join({})", text(customer)),
        Command::AddToBasket { customer, animal } => {
            format!("put({}: animal {})", text(customer), animal.0)
        }
        Command::RemoveFromBasket { customer, animal } => {
            format!("remove({}: animal {})", text(customer), animal.0)
        }
        Command::PlaceOrder(Checkout { customer, order_id, card, .. }) => {
            format!("order({}: basket {}, card {})", text(customer), order_id.0, card.token)
        }
        Command::RecordPaymentResult { order_id: number, result } => {
            format!("heard(order {} {})", number.0, OrderState::Ended(*result).name())
        }
        Command::SetBank(bank) => format!("bank({})", text(&bank.addresses)),
    }
}

pub(super) fn bank_command(command: &bank::Command) -> String {
    match command {
        bank::Command::SetSecret { .. } => "found".to_owned(),
        bank::Command::OpenCard { card: CardToken(card), balance, .. } => {
            format!("open(card {card}: {})", money(*balance))
        }
        bank::Command::Pay { idempotency_key, card: CardToken(card), amount } => {
            format!("pay(order {}: {} from card {card})", text(idempotency_key), money(*amount))
        }
        bank::Command::Cancel { idempotency_key: number } => {
            format!("cancel(order {})", text(number))
        }
    }
}

pub(super) fn shop_response(response: &shop::Response) -> String {
    match response {
        shop::Response::Done => "done".to_owned(),
        shop::Response::Added(animal) => format!("animal {}", animal.0),
        shop::Response::Order(number, order) => describe_order(*number, order),
        shop::Response::Refused(refusal) => refusal.to_string(),
    }
}

pub(super) fn bank_response(response: &bank::Response) -> String {
    match response {
        bank::Response::Done => "done".to_owned(),
        bank::Response::Card(card) => format!("{} on the card", money(card.balance)),
        bank::Response::Payment(verdict) => verdict.name().to_owned(),
        bank::Response::KeyReused => "the number is that of another payment".to_owned(),
    }
}

/// For example `basket 4: 2 animals, 7.98` or `order 4 held: 2 animals, 7.98`.
fn describe_order(OrderId(number): OrderId, order: &Order) -> String {
    let name = match order.state {
        OrderState::Basket => format!("basket {number}"),
        state => format!("order {number} {}", state.name()),
    };
    let animals = match order.animals.len() {
        1 => "1 animal".to_owned(),
        count => format!("{count} animals"),
    };
    format!("{name}: {animals}, {}", money(order.amount))
}

/// An amount in cents, as a price.
pub(super) fn money(cents: u64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::describe_command;
    use kernel::{Bytes, Wire};

    #[test]
    fn commands_of_the_shop_and_the_bank_are_distinguished() {
        let customer = Bytes::from_static(b"customer 1");
        let put = shop::Command::AddToBasket { customer, animal: shop::AnimalId(3) };
        assert_eq!(describe_command(&put.to_bytes()), "put(customer 1: animal 3)");
        let idempotency_key = Bytes::from_static(b"4");
        let pay = bank::Command::Pay { idempotency_key, card: bank::CardToken(1), amount: 305 };
        assert_eq!(describe_command(&pay.to_bytes()), "pay(order 4: 3.05 from card 1)");
    }
}
