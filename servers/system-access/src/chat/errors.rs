//! HTTP errors for requests that the chat refuses.

use chat::{Failure, Invalid, Response};
use chat_service::{ChatError, ROOMS_MAX};
use framework::{error::ApiError, outcome};
use http::StatusCode;
use kernel::FatalError;
use service::{RequestError, RequestFailure};

/// Turns a refusal by the state machine into an error.
pub fn into_result(response: Response) -> Result<Response, ApiError> {
    match response {
        Response::Failed(failure) => Err(failure_error(failure)),
        Response::Invalid(reason) => Err(invalid_error(reason)),
        response => Ok(response),
    }
}

/// The error for a response that does not belong to the command. Either the session's serial was used before, for
/// another command, or this is a bug.
pub fn unexpected_response(response: &Response) -> ApiError {
    match response {
        Response::Posted { .. } | Response::Done | Response::Room(_) => serial_used(),
        _ => {
            let what = format!("unexpected response: {response:?}");
            outcome::storage_error(&FatalError::StateMachine(what))
        }
    }
}

/// The error for a request that has failed in the service.
pub fn chat_error(error: ChatError) -> ApiError {
    match error {
        ChatError::Response(response) => into_result(*response)
            .map_or_else(|error| error, |response| unexpected_response(&response)),
        ChatError::TooManyRooms => {
            let message = format!("You are in {ROOMS_MAX} rooms already. Leave one of them first.");
            ApiError::bad_request("too_many", message)
        }
        ChatError::Read(error) => outcome::read_error(error),
        ChatError::Node(RequestFailure::Request(RequestError::KeyReused)) => serial_used(),
        ChatError::Node(RequestFailure::Request(error)) => outcome::write_error(error),
        ChatError::Node(RequestFailure::Fatal(error)) => storage_error(error),
    }
}

/// The error for a serial that a client has used for two different messages. The first one was posted.
fn serial_used() -> ApiError {
    let message = "Not sent: this session has used the same serial for another message. Give each message its own \
                   serial, and send exactly the same message when you retry.";
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, "serial_used", message)
}

/// The error for a command or a query that the chat has refused.
pub fn failure_error(failure: Failure) -> ApiError {
    let (status, code) = match failure {
        Failure::NoRoom | Failure::NoUser | Failure::NoMessage => {
            (StatusCode::NOT_FOUND, "not_found")
        }
        Failure::Banned => (StatusCode::FORBIDDEN, "banned"),
        Failure::Private => (StatusCode::FORBIDDEN, "private"),
        Failure::NoOperator
        | Failure::NoOwner
        | Failure::NoAccount
        | Failure::OfTwo
        | Failure::NotAuthor => (StatusCode::FORBIDDEN, "auth"),
        Failure::NoQuestion => (StatusCode::CONFLICT, "no_question"),
        Failure::Taken => (StatusCode::CONFLICT, "taken"),
        Failure::Password => {
            return ApiError::unauthorized("The password for that nickname is missing or wrong.");
        }
        Failure::Full | Failure::ManyBans => (StatusCode::TOO_MANY_REQUESTS, "full"),
        Failure::Key => (StatusCode::FORBIDDEN, "key"),
        Failure::RoomFull => (StatusCode::FORBIDDEN, "room_full"),
        Failure::Moderated => (StatusCode::FORBIDDEN, "moderated"),
        Failure::ManyMasks => (StatusCode::CONFLICT, "many_masks"),
    };
    ApiError::new(status, code, format!("Not done: {failure}."))
}

/// The error for a command or a query that breaks a rule of the chat.
pub fn invalid_error(invalid: Invalid) -> ApiError {
    let message = format!("Not done: {invalid}.");
    match invalid {
        Invalid::Room => ApiError::bad_request("bad_room", message),
        Invalid::User => ApiError::bad_request("bad_name", message),
        Invalid::Text | Invalid::Topic => ApiError::bad_request("bad_text", message),
        Invalid::Modes => ApiError::bad_request("bad_mode", message),
        Invalid::Fields => ApiError::bad_request("bad_field", message),
        Invalid::TooMany | Invalid::Malformed => {
            outcome::storage_error(&FatalError::StateMachine(message))
        }
    }
}

/// The error for a client when this node's tables cannot be read.
#[must_use]
pub fn storage_error(error: FatalError) -> ApiError {
    outcome::storage_error(&error)
}
