//! [`Presence`]: which WebSocket has joined the chat as which user.
//!
//! A program of the lab `room` sees no sockets, and keeps a user until `leave`. So the node sends that `leave` for a
//! client whose socket has ended. It must not do so if the user has joined again through another client, as after a
//! reconnection.

use std::collections::BTreeMap;

use serde_json::Value;

/// The maximum number of tracked users. Untracked users stay in the room until they send `leave`.
const USERS_MAX: usize = 16_384;
/// The longest name that is tracked, in bytes.
const USER_BYTES_MAX: usize = 1024;

/// For each user, the name of the client that has sent their last `join`.
#[derive(Debug, Default)]
pub(crate) struct Presence(BTreeMap<String, String>);

impl Presence {
    /// Records a request that the program receives. `socket` names the client, and is `None` for an HTTP client.
    pub(crate) fn observe(&mut self, request: &Value, socket: Option<&str>) {
        let Some(user) = request["user"].as_str() else { return };
        // A `join` without `after` belongs to another protocol, which may have no `leave`.
        let is_join = request["type"] == "join" && request["after"].is_number();
        if is_join || request["type"] == "leave" {
            self.0.remove(user);
        }
        let has_room = self.0.len() < USERS_MAX && user.len() <= USER_BYTES_MAX;
        if let Some(client) = socket
            && is_join
            && has_room
        {
            self.0.insert(user.to_owned(), client.to_owned());
        }
    }

    pub(crate) fn has_joined(&self, client: &str) -> bool {
        self.0.values().any(|other| other == client)
    }

    /// Removes the users of a client, and returns them.
    pub(crate) fn remove_client(&mut self, client: &str) -> Vec<String> {
        let own = self.0.iter().filter(|(_, other)| *other == client);
        let users = own.map(|(user, _)| user.clone()).collect();
        self.0.retain(|_, other| other != client);
        users
    }
}
