//! Captions for the operations of the clients.

use bank::CardToken;
use market::MarketState;
use shop::{Animal, Command, Order, OrderId, OrderState, PaymentResult, Refusal};

use super::{clients::Call, history::Response, print::money};
use crate::caption::Caption;

/// For example `puts animal 3 in the basket`.
pub(super) fn caption_call(call: &Call) -> Caption {
    match call {
        Call::Shop(command) => caption_shop_call(command),
        Call::Bank(OrderId(order_id), command) => caption_bank_call(*order_id, command),
        Call::ReadBooks => {
            Caption::new(["reads purchases and payments", "lit achats et paiements"], &[])
        }
    }
}

fn caption_shop_call(command: &Command) -> Caption {
    match command {
        Command::AddAnimal(Animal { price, .. }) => {
            Caption::new(["offers an animal for {0}", "propose un animal à {0}"], &[&money(*price)])
        }
        Command::AddCustomer { .. } => Caption::new(["opens an account", "ouvre un compte"], &[]),
        Command::AddToBasket { animal, .. } => Caption::new(
            ["puts animal {0} in the basket", "met l'animal {0} au panier"],
            &[&animal.0],
        ),
        Command::RemoveFromBasket { animal, .. } => Caption::new(
            ["takes animal {0} out again", "retire l'animal {0} du panier"],
            &[&animal.0],
        ),
        Command::PlaceOrder(checkout) => {
            Caption::new(["buys basket {0}", "achète le panier {0}"], &[&checkout.order_id.0])
        }
        Command::RecordPaymentResult { order_id, .. } => {
            Caption::new(["records payment {0}", "enregistre le paiement {0}"], &[&order_id.0])
        }
        Command::SetBank(_) => Caption::new(["sets the bank", "indique la banque"], &[]),
    }
}

fn caption_bank_call(order_id: u64, command: &bank::Command) -> Caption {
    match command {
        bank::Command::SetSecret { .. } => {
            Caption::new(["sets up the bank", "crée la banque"], &[])
        }
        bank::Command::OpenCard { card: CardToken(card), .. } => {
            Caption::new(["gets card {0}", "reçoit la carte {0}"], &[card])
        }
        bank::Command::Pay { amount, .. } => Caption::new(
            ["pays {1} for purchase {0}", "paie {1} pour l'achat {0}"],
            &[&order_id, &money(*amount)],
        ),
        bank::Command::Cancel { .. } => {
            Caption::new(["cancels payment {0}", "annule le paiement {0}"], &[&order_id])
        }
    }
}

/// For example `2 animals, 7.98` or `refused, the basket is empty`.
pub(super) fn caption_response(call: &Call, response: &Response) -> Caption {
    match response {
        // The response contains the new customer's empty basket, which is not worth showing.
        Response::Shop(shop::Response::Order(..))
            if matches!(call, Call::Shop(Command::AddCustomer { .. })) =>
        {
            Caption::done()
        }
        Response::Shop(shop::Response::Added(animal)) => {
            Caption::new(["animal {0}"; 2], &[&animal.0])
        }
        Response::Shop(shop::Response::Order(_, order)) => caption_order(order),
        Response::Shop(shop::Response::Refused(refusal)) => caption_refusal(*refusal),
        Response::Bank(bank::Response::Card(card)) => {
            Caption::new(["balance {0}", "solde {0}"], &[&money(card.balance)])
        }
        Response::Bank(bank::Response::Payment(result)) => {
            Caption::new(name_result(market::to_shop_result(*result)), &[])
        }
        Response::Bank(bank::Response::KeyReused) => {
            Caption::new(["refused, another payment", "refusé, autre paiement"], &[])
        }
        Response::Shop(shop::Response::Done) | Response::Bank(bank::Response::Done) => {
            Caption::done()
        }
        Response::Books(MarketState { shop, bank }) => {
            let one = ["{0} purchase", "{0} achat"];
            let many = ["{0} purchases", "{0} achats"];
            let orders = Caption::count(shop.orders.len(), one, many);
            let one = ["{0} payment", "{0} paiement"];
            let many = ["{0} payments", "{0} paiements"];
            orders.join(&Caption::count(bank.payments.len(), one, many))
        }
    }
}

fn caption_order(order: &Order) -> Caption {
    let state = match order.state {
        OrderState::Basket if order.animals.is_empty() => ["the basket is empty", "panier vide"],
        OrderState::Basket => {
            let one = ["{0} animal"; 2];
            let many = ["{0} animals", "{0} animaux"];
            let animals = Caption::count(order.animals.len(), one, many);
            return animals.join(&Caption::new(["{0}"; 2], &[&money(order.amount)]));
        }
        OrderState::Held => ["waiting for the bank", "en attente de la banque"],
        OrderState::Cancelling => ["being cancelled", "en cours d'annulation"],
        OrderState::Ended(result) => name_result(result),
    };
    Caption::new(state, &[])
}

const fn name_result(result: PaymentResult) -> [&'static str; 2] {
    match result {
        PaymentResult::Paid => ["paid", "payé"],
        PaymentResult::Declined => ["declined by the bank", "refusé par la banque"],
        PaymentResult::Cancelled => ["cancelled", "annulé"],
    }
}

fn caption_refusal(refusal: Refusal) -> Caption {
    let texts = match refusal {
        Refusal::AnimalUnavailable(_) => ["refused, it is not available", "refusé, pas disponible"],
        Refusal::NoSuchOrder => ["refused, no such purchase", "refusé, achat inconnu"],
        Refusal::EmptyBasket => ["refused, the basket is empty", "refusé, le panier est vide"],
        Refusal::FullBasket => ["refused, the basket is full", "refusé, le panier est plein"],
        Refusal::NameTaken => ["refused, the name is taken", "refusé, le nom est pris"],
        Refusal::ResultConflict => ["refused, it ended differently", "refusé, autre résultat"],
        Refusal::BasketChanged(_) => ["refused, the basket has changed", "refusé, panier modifié"],
    };
    Caption::new(texts, &[])
}
