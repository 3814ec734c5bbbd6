//! Animals and orders as JSON.

use api::Text;
use api::shop::{BookedOrder, FullOrder, ListedAnimal};
use shop::{Animal, AnimalId, Order, OrderId};

use super::api_result;
use crate::ShopServer;
use framework::{consistency::local_view, error::ApiError, outcome};

/// An animal.
pub(super) fn animal(id: AnimalId, animal: &Animal) -> ListedAnimal {
    let text = |bytes: &[u8]| Text(api::text(bytes));
    ListedAnimal {
        id: id.0,
        species: text(&animal.species),
        name: text(&animal.name),
        price: animal.price,
        picture: (!animal.picture.is_empty()).then(|| text(&animal.picture)),
    }
}

/// An order with its animals.
pub(super) async fn order(
    server: &ShopServer,
    number: OrderId,
    order: &Order,
) -> Result<FullOrder, ApiError> {
    let view = local_view(&server.node).await.map_err(outcome::read_error)?;
    let mut animals = Vec::new();
    for id in &order.animals {
        animals.extend(
            api_result(shop::animal(&view, *id))?
                .map(|animal_details| animal(*id, &animal_details)),
        );
    }
    let BookedOrder { number, state, amount, last_four, .. } = order_summary(number, order);
    Ok(FullOrder { number, state, amount, animals, last_four })
}

/// An order in a list, with the ids of its animals.
pub(super) fn order_summary(number: OrderId, order: &Order) -> BookedOrder {
    let has_card = order.state != shop::OrderState::Basket;
    BookedOrder {
        number: number.0,
        state: order.state.name().into(),
        amount: order.amount,
        animals: order.animals.iter().map(|id| id.0).collect(),
        last_four: has_card.then(|| format!("{:04}", order.card.last_four)),
        payment: None,
    }
}
