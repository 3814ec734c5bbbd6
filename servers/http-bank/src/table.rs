//! The bank's HTTP routes, besides those that every node has.

use api::bank::{
    Card, Cards, CardsQuery, NewCard, NewPayment, PaymentState, Payments, PaymentsQuery,
    TokenRequest, TokenizedCard,
};
use framework::{
    BoxFuture, NodeServer,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, ResponseSpec, Route, RouteMethod},
};

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    OpenCard,
    CreateToken,
    Pay,
    Cancel,
    ListCards,
    ListPayments,
}

impl route::Action for Action {
    fn respond<'a>(
        &'static self,
        server: &'a NodeServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(server, request, *self))
    }

    /// Sessions are not needed: a payment's number is an idempotency key.
    fn has_session(&self) -> bool {
        false
    }
}

/// The routes of the bank.
pub const ROUTES: &[Route] = &[
    Route::new(RouteMethod::Post, "/cards", &Action::OpenCard, "Open a card with a balance")
        .body::<NewCard>()
        .responses(&[ResponseSpec::json::<Card>(201)])
        .refusals(&[409]),
    Route::new(
        RouteMethod::Post,
        "/tokens",
        &Action::CreateToken,
        "Exchange a card number for a token",
    )
    .body::<TokenRequest>()
    .returns::<TokenizedCard>(),
    Route::new(
        RouteMethod::Put,
        "/payments/{number}",
        &Action::Pay,
        "Make a payment; its number makes retries safe",
    )
    .body::<NewPayment>()
    .returns::<PaymentState>()
    .refusals(&[422]),
    Route::new(
        RouteMethod::Delete,
        "/payments/{number}",
        &Action::Cancel,
        "Cancel a payment, unless it is paid already",
    )
    .returns::<PaymentState>(),
    Route::get("/payments", &Action::ListPayments, "List payments by number")
        .query::<PaymentsQuery>()
        .returns::<Payments>(),
    Route::get("/cards", &Action::ListCards, "List cards and their balances")
        .query::<CardsQuery>()
        .returns::<Cards>(),
];
