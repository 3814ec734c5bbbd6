//! Card numbers. They become tokens here, and appear in no log, response or error.

use api::Input;
use api::bank::{Card, NewCard, TokenRequest, TokenizedCard};
use bank::{CardToken, Command, Response};
use bytes::Bytes;
use hyper::StatusCode;
use kernel::FatalError;

use super::{execute, unexpected_response};
use framework::{
    NodeServer,
    access::{prove, random_key},
    api_request::ApiRequest,
    error::ApiError,
    fields, outcome, response,
};

/// A card number whose check digit is correct.
struct CardNumber(String);

/// `POST /cards`.
pub(super) async fn open(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let body: NewCard = card_body(request)?;
    let number = CardNumber::parse(&body.card_number).ok_or_else(bad_card)?;
    let balance = body.balance.0;
    let card = number.token(server).await?;
    let last_four = number.last_four();
    match execute(server, &Command::OpenCard { card, last_four, balance }).await? {
        Response::Card(stored_card) if stored_card.initial_balance == balance => {
            Ok(response::ApiResponse::json(StatusCode::CREATED, &card_json(card, &stored_card)))
        }
        Response::Card(_) => Err(ApiError::new(
            StatusCode::CONFLICT,
            "known",
            "Not done: this card was opened before, with another balance.",
        )),
        other => Err(unexpected_response(&other)),
    }
}

/// `POST /tokens`.
pub(super) async fn token(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let TokenRequest { card_number } = card_body(request)?;
    let number = CardNumber::parse(&card_number).ok_or_else(bad_card)?;
    let card = number.token(server).await?;
    let last_four = number.last_four();
    let body =
        TokenizedCard { card: format!("{:032x}", card.0), last_four: format!("{last_four:04}") };
    Ok(response::ApiResponse::ok(&body))
}

/// A card as JSON.
pub(super) fn card_json(token: CardToken, card: &bank::Card) -> Card {
    Card {
        card: format!("{:032x}", token.0),
        last_four: format!("{:04}", card.last_four),
        opened: card.initial_balance,
        balance: card.balance,
    }
}

/// Parses a body that contains a card number. The error names the expected fields and quotes nothing of the body.
fn card_body<T: Input>(request: &ApiRequest) -> Result<T, ApiError> {
    let object = request.object().map_err(|_| {
        let names: Vec<&str> = T::fields().iter().map(|field| &*field.name).collect();
        let fields = names.join(", ");
        let message =
            format!("The body must be a JSON object with exactly these fields: {fields}.");
        ApiError::bad_request("bad_field", message)
    })?;
    T::from_object(object).map_err(|field| {
        if field.name == "cardNumber" { bad_card() } else { fields::invalid(field) }
    })
}

fn bad_card() -> ApiError {
    let message = "This is not a card number: it has a wrong, missing or extra digit. Send the number as a string, \
                   like \"4242 4242 4242 4242\".";
    ApiError::bad_request("bad_card", message)
}

impl CardNumber {
    /// Parses a card number. Spaces and dashes are ignored, and the last digit must match the others by the Luhn
    /// algorithm (ISO/IEC 7812-1).
    fn parse(text: &str) -> Option<Self> {
        let number = text.replace([' ', '-'], "");
        let digits: Option<Vec<u32>> = number.chars().map(|digit| digit.to_digit(10)).collect();
        let digits = digits.filter(|digits| (12..=19).contains(&digits.len()))?;
        let weighted =
            digits.iter().rev().enumerate().map(|(position, digit)| match position % 2 {
                0 => *digit,
                _ => digit * 2 / 10 + digit * 2 % 10,
            });
        weighted.sum::<u32>().is_multiple_of(10).then_some(Self(number))
    }

    fn last_four(&self) -> u16 {
        self.0[self.0.len() - 4..].parse().expect("four digits were checked")
    }

    /// The token that replaces the number. It cannot be reversed without the bank's secret.
    async fn token(&self, server: &NodeServer) -> Result<CardToken, ApiError> {
        let proof = prove(&bank_secret(server).await?, "card", self.0.as_bytes());
        Ok(CardToken(u128::from_str_radix(&proof, 16).expect("a proof has 32 digits")))
    }
}

/// The bank's secret. The first request that needs it creates it.
async fn bank_secret(server: &NodeServer) -> Result<Bytes, ApiError> {
    let read_secret = async || {
        let view = server.read().await.map_err(outcome::read_error)?;
        bank::secret(&view).map_err(|fault| outcome::storage_error(&fault))
    };
    if let Some(secret) = read_secret().await? {
        return Ok(secret);
    }
    execute(server, &Command::SetSecret { secret: random_key() }).await?;
    let no_secret =
        || outcome::storage_error(&FatalError::StateMachine("the bank has no secret".to_owned()));
    read_secret().await?.ok_or_else(no_secret)
}

#[cfg(test)]
mod tests {
    use super::CardNumber;

    #[test]
    fn the_check_digit_must_match() {
        for good in ["4242 4242 4242 4242", "5555-5555-5555-4444", "378282246310005"] {
            assert!(CardNumber::parse(good).is_some(), "{good}");
        }
        for bad in
            ["", "4242424242424241", "4242424242424224", "42", "four", "٤٢٤٢٤٢٤٢٤٢٤٢٤٢٤٢", "0"]
        {
            assert!(CardNumber::parse(bad).is_none(), "{bad}");
        }
        assert_eq!(CardNumber::parse("3782 822463 10005").unwrap().last_four(), 5);
    }
}
