//! Lists of cards and payments, in pages.

use api::bank::{Cards, CardsQuery, PAGE_MAX, Payment, Payments, PaymentsQuery};
use bank::CardToken;
use bytes::Bytes;

use super::card;
use framework::{
    NodeServer, api_request::ApiRequest, consistency, error::ApiError, outcome,
    response::ApiResponse,
};

/// `GET /cards`.
pub(super) async fn cards(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let view = consistency::read_view(server, request).await?;
    let CardsQuery { after, limit, .. } = request.query.read()?;
    let after = after.and_then(|after| u128::from_str_radix(&after, 16).ok());
    let found =
        bank::cards(&view, after.map(CardToken), limit.map_or(PAGE_MAX, u64::from) as usize);
    let found = found.map_err(|fault| outcome::storage_error(&fault))?;
    let cards = found.iter().map(|(token, card)| card::card_json(*token, card)).collect();
    Ok(ApiResponse::ok(&Cards { cards }))
}

/// `GET /payments`.
pub(super) async fn payments(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let view = consistency::read_view(server, request).await?;
    let PaymentsQuery { after, limit, .. } = request.query.read()?;
    let after = after.unwrap_or_default();
    let found = bank::payments(&view, after.as_bytes(), limit.map_or(PAGE_MAX, u64::from) as usize);
    let found = found.map_err(|fault| outcome::storage_error(&fault))?;
    let to_json = |(number, payment): &(Bytes, bank::Payment)| Payment {
        number: api::text(number),
        card: format!("{:032x}", payment.card.0),
        amount: payment.amount,
        state: payment.result.name().into(),
    };
    let payments = found.iter().map(to_json).collect();
    Ok(ApiResponse::ok(&Payments { payments }))
}
