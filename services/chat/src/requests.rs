//! [`ChatError`], and the commands and queries that can return it.

use chat::{Command, Query, Response};
use kernel::{FatalError, Session};
use service::{RequestError, RequestFailure};

use crate::ChatService;

/// Why a client's request has failed.
#[derive(Debug)]
pub enum ChatError {
    /// The state machine refused the request, or returned a response that does not match the request.
    Response(Box<Response>),
    /// The client has joined [`crate::ROOMS_MAX`] rooms.
    TooManyRooms,
    /// No read view could be obtained.
    Read(RequestError),
    /// A command got no response, or the node is damaged.
    Node(RequestFailure),
}

impl From<FatalError> for ChatError {
    fn from(error: FatalError) -> Self {
        Self::Node(error.into())
    }
}

impl From<Response> for ChatError {
    fn from(response: Response) -> Self {
        Self::Response(Box::new(response))
    }
}

impl ChatService {
    /// Checks a command, and executes it as [`ChatService::write`] does.
    pub async fn check_and_write(
        &self,
        command: &Command,
        session: Option<Session>,
    ) -> Result<Response, ChatError> {
        command.check().map_err(Response::Invalid)?;
        self.write(command, session).await.map_err(ChatError::Node)
    }

    /// Runs a query on this node's replica.
    pub(crate) async fn read_local(&self, query: &Query) -> Result<Response, ChatError> {
        Ok(query.respond(&self.node.local_view().await.map_err(ChatError::Read)?)?)
    }
}
