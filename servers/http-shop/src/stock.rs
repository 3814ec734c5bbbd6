//! Animals for sale, and new customers.

use api::shop::{Animals, AnimalsQuery, NewAnimal, NewCustomer, PAGE_MAX};
use bytes::Bytes;
use hyper::StatusCode;
use shop::{Animal, AnimalId, Command, Response};

use super::{api_result, execute, json, unexpected_response};
use crate::{ROOT, ShopServer};
use framework::{
    access::{self, random_key},
    api_request::ApiRequest,
    consistency,
    error::ApiError,
    fields, response,
};

/// `POST /animals`.
pub(super) async fn add(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    access::require_root(server, request).await?;
    let body: NewAnimal = request.parse()?;
    let species = body.species.0.into();
    let name = body.name.0.into();
    let price = body.price.0;
    let picture = body.picture.unwrap_or_default().0.into();
    let animal = Animal { species, name, price, picture, ..Animal::default() };
    let caller = access::authenticate(server, request).await?;
    let session = access::session_of_caller(server, request, caller.as_ref(), |_| true).await?;
    match execute(server, &Command::AddAnimal(animal.clone()), session).await? {
        Response::Added(id) => {
            Ok(response::ApiResponse::json(StatusCode::CREATED, &json::animal(id, &animal)))
        }
        response => Err(unexpected_response(&response)),
    }
}

/// `GET /animals`.
pub(super) async fn list_animals(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let view = consistency::read_view(server, request).await?;
    let (after, limit) = page(request)?;
    let animals = api_result(shop::available_animals(&view, AnimalId(after), limit))?;
    let animals = animals.iter().map(|(id, animal)| json::animal(*id, animal));
    Ok(response::ApiResponse::ok(&Animals { animals: animals.collect() }))
}

/// The position after which a page begins, and its length.
pub(super) fn page(request: &ApiRequest) -> Result<(u64, usize), ApiError> {
    let AnimalsQuery { after, limit, .. } = request.query.read()?;
    Ok((after.unwrap_or_default(), limit.map_or(PAGE_MAX, u64::from) as usize))
}

/// `POST /customers`.
pub(super) async fn join(
    server: &ShopServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let NewCustomer { name, password } = request.parse()?;
    let customer = Bytes::from(name.0);
    if customer.contains(&b':') {
        // In HTTP basic authentication the name ends at the first colon.
        return Err(fields::bad_field("name", "a string without a colon"));
    }
    if customer == ROOT && !access::root_exists(server).await? {
        access::require_root_password(server, &request.client, &password.0).await?;
    }
    let password_hash = server.passwords.hash(password.0).await.map_err(|_| {
        ApiError::unavailable(
            "busy",
            "Too many passwords are waiting to be hashed. Try again soon.",
        )
    })?;
    let command = Command::AddCustomer { customer, password_hash, secret: random_key() };
    match execute(server, &command, None).await? {
        Response::Order(number, basket) => {
            let basket = json::order(server, number, &basket).await?;
            Ok(response::ApiResponse::json(StatusCode::CREATED, &basket))
        }
        response => Err(unexpected_response(&response)),
    }
}
