//! How a connection claims a nickname, and how its presence is updated when it changes its nickname or status, or
//! closes.

use bytes::Bytes;
use chat::{
    ClaimNick, Command, Failure, PresenceStatus, Query, Response,
    names::{LOBBY, casefold, direct_room_users},
};

use crate::{ChatError, Disconnect, Subscription};

impl Subscription {
    /// True if the nickname has a password and the client has authenticated.
    #[must_use]
    pub fn has_password(&self) -> bool {
        !self.password_hash.is_empty()
    }

    /// Claims a nickname. Returns the rooms that the client has left because the new nickname may not enter them.
    /// `has_modes` is true once the cluster writes [`chat::MODES_SINCE`].
    ///
    /// # Errors
    /// If the nickname belongs to somebody else.
    pub async fn claim_nick(
        &mut self,
        mut claim: ClaimNick,
        has_modes: bool,
    ) -> Result<Vec<Bytes>, ChatError> {
        let name = claim.name.clone();
        let password_hash = claim.password_hash.clone();
        // The client may change the case of its nickname while it uses it.
        claim.allow_multiple |= self.is_nick_claimed && casefold(&name) == casefold(&self.user);
        let password_hash =
            match self.service.check_and_write(&Command::ClaimNick(claim), None).await? {
                Response::Claimed { has_password: true } => password_hash,
                Response::Claimed { has_password: false } => Bytes::new(),
                response => return Err(response.into()),
            };
        // A guest keeps their rights in their rooms. A user who gives up a password-protected nickname does not.
        let previous_nick = self.user.clone();
        let keeps_rights = !self.has_password() && has_modes;
        self.set_user(&name, &password_hash);
        let mut inaccessible = Vec::new();
        if casefold(&previous_nick) != casefold(&self.user) {
            // Direct messages to the former nickname are not for the new one.
            self.cursors.retain(|room, _| direct_room_users(room).is_none());
            inaccessible = self.inaccessible_rooms(keeps_rights).await;
        }
        if self.is_nick_claimed && previous_nick != self.user && has_modes {
            let rooms = self.visible_rooms().into_iter();
            for room in rooms.filter(|room| !inaccessible.contains(room)) {
                self.service.rename(&room, &previous_nick, &self.user);
            }
        }
        // The new nickname appears before the former one disappears.
        for room in self.visible_rooms() {
            if !inaccessible.contains(&room) {
                self.service.add_presence(&room, &self.user, self.status);
            }
            if self.is_nick_claimed {
                self.service.remove_presence(
                    &room,
                    &previous_nick,
                    self.status,
                    Disconnect::Closed,
                );
            }
        }
        for room in &inaccessible {
            self.cursors.remove(room);
            self.remove_room(room);
        }
        self.is_nick_claimed = true;
        Ok(inaccessible)
    }

    /// The joined rooms that the client could not enter any more.
    async fn inaccessible_rooms(&self, keeps_rights: bool) -> Vec<Bytes> {
        let mut inaccessible = Vec::new();
        for room in self.cursors.keys() {
            // The local view is fresh enough: this node has already applied the claim of the nickname.
            let query = Query::Room { room: room.clone(), user: self.user.clone() };
            match self.service.read_local(&query).await {
                Ok(Response::Failed(Failure::Banned)) => {}
                Ok(Response::Failed(Failure::Private | Failure::Key)) if !keeps_rights => {}
                _ => continue,
            }
            inaccessible.push(room.clone());
        }
        inaccessible
    }

    /// The rooms in which others see the client's presence. Direct conversations are not among them.
    pub fn visible_rooms(&self) -> Vec<Bytes> {
        let channels =
            self.cursors.keys().filter(|room| direct_room_users(room).is_none()).cloned();
        [LOBBY].into_iter().chain(channels).collect()
    }

    /// Sets the client's status to online or away.
    pub fn set_status(&mut self, status: PresenceStatus) {
        let previous = std::mem::replace(&mut self.status, status);
        if previous != status && self.is_nick_claimed {
            for room in self.visible_rooms() {
                self.service.add_presence(&room, &self.user, status);
                self.service.remove_presence(&room, &self.user, previous, Disconnect::Closed);
            }
        }
    }

    /// Ends the connection, and with it the client's presence.
    pub async fn disconnect(self, disconnect: Disconnect) {
        let _permit = self.service.admit().await;
        if self.is_nick_claimed {
            for room in self.visible_rooms() {
                self.service.remove_presence(&room, &self.user, self.status, disconnect);
            }
        }
    }
}
