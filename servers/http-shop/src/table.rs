//! The shop's HTTP routes, besides those that every node has.

use std::time::Duration;

use super::orders::WAIT;
use crate::ShopServer;
use api::node::Empty;
use api::shop::{
    Animals, AnimalsQuery, BankAddress, FullOrder, ListedAnimal, NewAnimal, NewCustomer, NewOrder,
    Orders, OrdersQuery, Verdict,
};
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, ResponseSpec, Route, RouteMethod},
};

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    AddAnimal,
    ListAnimals,
    AddCustomer,
    Basket,
    AddToBasket,
    RemoveFromBasket,
    Order,
    ShowOrder,
    ListOrders,
    SetBank,
    RemoveBank,
    ReportPayment,
}

impl route::Action<ShopServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a ShopServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(server, request, *self))
    }

    fn wait_time(&self, _: &ApiRequest) -> Result<Duration, ApiError> {
        Ok(if *self == Self::Order { 2 * WAIT } else { Duration::ZERO })
    }

    fn requires_root(&self) -> bool {
        matches!(self, Self::SetBank | Self::RemoveBank)
    }

    /// Adding an animal twice would put two on sale, so that request needs a session. All other requests are safe to
    /// retry.
    fn has_session(&self) -> bool {
        *self == Self::AddAnimal
    }
}

/// The routes of the shop.
pub const ROUTES: &[Route<ShopServer>] = &[
    Route::new(RouteMethod::Post, "/animals", &Action::AddAnimal, "Put an animal up for sale")
        .body::<NewAnimal>()
        .responses(&[ResponseSpec::json::<ListedAnimal>(201)]),
    Route::get("/animals", &Action::ListAnimals, "List the animals that are for sale")
        .query::<AnimalsQuery>()
        .returns::<Animals>(),
    Route::new(RouteMethod::Post, "/customers", &Action::AddCustomer, "Become a customer")
        .body::<NewCustomer>()
        .responses(&[ResponseSpec::json::<FullOrder>(201)])
        .refusals(&[403, 409]),
    Route::get("/basket", &Action::Basket, "Read the basket").returns::<FullOrder>(),
    Route::new(
        RouteMethod::Put,
        "/basket/{animal}",
        &Action::AddToBasket,
        "Put an animal into the basket",
    )
    .returns::<FullOrder>()
    .refusals(&[404, 409]),
    Route::new(
        RouteMethod::Delete,
        "/basket/{animal}",
        &Action::RemoveFromBasket,
        "Remove an animal from the basket",
    )
    .returns::<FullOrder>(),
    Route::new(
        RouteMethod::Post,
        "/orders/{number}",
        &Action::Order,
        "Order a basket by its number",
    )
    .body::<NewOrder>()
    .responses(&[ResponseSpec::json::<FullOrder>(200), ResponseSpec::json::<FullOrder>(202)])
    .refusals(&[404, 409]),
    Route::get("/orders/{number}", &Action::ShowOrder, "Read an order")
        .responses(&[ResponseSpec::json::<FullOrder>(200), ResponseSpec::json::<FullOrder>(202)]),
    Route::get("/orders", &Action::ListOrders, "List orders; customers see only their own")
        .query::<OrdersQuery>()
        .returns::<Orders>(),
    Route::new(RouteMethod::Put, "/bank", &Action::SetBank, "Set the bank's address")
        .body::<BankAddress>()
        .returns::<BankAddress>(),
    Route::new(
        RouteMethod::Delete,
        "/bank",
        &Action::RemoveBank,
        "Pause orders and payments until a bank is set",
    )
    .returns::<Empty>(),
    Route::new(
        RouteMethod::Post,
        "/verdicts",
        &Action::ReportPayment,
        "Report the result of a payment, as the bank",
    )
    .body::<Verdict>()
    .returns::<Verdict>()
    .refusals(&[404, 409]),
];
