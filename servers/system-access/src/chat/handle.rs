//! [`ChatHandle`]: commands and queries, with errors that explain themselves to clients.

use std::{ops::Deref, sync::Arc};

use chat::{Command, Query, Response};
use chat_service::ChatService;
use framework::{error::ApiError, outcome};
use kernel::{ReadView, Session};
use service::RetryBudget;

use super::errors::{chat_error, into_result, storage_error};

/// A node's [`ChatService`], as the servers use it. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct ChatHandle(pub(super) Arc<ChatService>);

impl Deref for ChatHandle {
    type Target = Arc<ChatService>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl ChatHandle {
    /// Checks a command, and executes it as [`ChatService::write`] does.
    ///
    /// # Errors
    /// The response for the client.
    pub async fn execute(
        &self,
        command: &Command,
        session: Option<Session>,
    ) -> Result<Response, ApiError> {
        into_result(self.check_and_write(command, session).await.map_err(chat_error)?)
    }

    /// Runs a linearizable query.
    ///
    /// # Errors
    /// The response for the client.
    pub async fn query(&self, query: &Query) -> Result<Response, ApiError> {
        run_query(&self.current_view().await?, query)
    }

    /// Runs a query on this node's replica, which includes at least everything that this node has sent to clients.
    ///
    /// # Errors
    /// The response for the client.
    pub async fn query_local(&self, query: &Query) -> Result<Response, ApiError> {
        run_query(&self.local_view().await?, query)
    }

    /// Runs a query about a room on a read view. `secrecy` is the result of a check in `secret_rooms`. Reading the
    /// history counts as a use of the room.
    ///
    /// # Errors
    /// The response for the client.
    pub fn query_room(
        &self,
        view: &ReadView,
        query: &Query,
        secrecy: Result<(), ApiError>,
    ) -> Result<Response, ApiError> {
        if let Err(error) = secrecy {
            return into_result(query.respond_to_outsider(view).map_err(storage_error)?)
                .or(Err(error));
        }
        let response = run_query(view, query)?;
        if let Query::History { room, user, .. } = query {
            self.record_read(view, room, user).map_err(storage_error)?;
        }
        Ok(response)
    }

    /// A linearizable read view.
    ///
    /// # Errors
    /// The response for the client.
    pub async fn current_view(&self) -> Result<ReadView, ApiError> {
        let view = self.node.read_view(RetryBudget::LEADERSHIP_CHANGE).await;
        view.map_err(outcome::read_error)
    }

    /// A read view of this node's replica.
    ///
    /// # Errors
    /// The response for the client.
    pub async fn local_view(&self) -> Result<ReadView, ApiError> {
        self.node.local_view().await.map_err(outcome::read_error)
    }
}

/// Runs a query on a read view.
///
/// # Errors
/// The response for the client.
pub fn run_query(view: &ReadView, query: &Query) -> Result<Response, ApiError> {
    into_result(query.respond(view).map_err(storage_error)?)
}
