//! Handles requests that change a room: its topic, its settings, the roles of its users, and who is banned.

use api::chat::{
    BanAddress, BanRange, BanUser, ChangeSettings, Clear, InRoom, Kick, RoomName, SetRole, SetTopic,
};
use bytes::Bytes;
use chat::{
    GIVE_UP_SINCE, MaskList, Mode, Role, RoomChange,
    names::{direct_room, direct_room_users},
};
use framework::error::ApiError;
use serde_json::Value;

use super::{
    Client,
    requests::{RequestResult, field_error, read, reply},
};
use system_access::chat::{earlier_version, room_name_for};

impl Client {
    /// Changes a room's settings, topic or roles.
    pub(super) async fn change_room(&mut self, kind: &str, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let change = match kind {
            "topic" => {
                RoomChange::Topic(read::<SetTopic>(message)?.topic.unwrap_or_default().into())
            }
            "clear" => return self.clear(&room, message).await,
            "give_up" if self.chat.server.written_format() < GIVE_UP_SINCE => {
                return Err(earlier_version());
            }
            "give_up" => RoomChange::GiveUp,
            "kick" => {
                let Kick { user, reason } = read(message)?;
                RoomChange::Kick { target: user.into(), reason: reason.unwrap_or_default().into() }
            }
            "ban" | "unban" => self.ban(kind, message)?,
            "role" => {
                let SetRole { role, user } = read(message)?;
                let role = match role.as_str() {
                    "banned" => Role::Banned,
                    "guest" => Role::Guest,
                    "member" => Role::Member,
                    "operator" => Role::Operator,
                    _ => return Err(field_error("role", "banned, guest, member or operator")),
                };
                RoomChange::Role { target: user.into(), role }
            }
            "settings" => {
                let ChangeSettings { private, keep_lines: lines, keep_ms: ms } = read(message)?;
                if let Some(is_private) = private {
                    self.chat.change_room(&room, RoomChange::Private(is_private)).await?;
                }
                if lines.is_none() && ms.is_none() {
                    return reply("done", RoomName { room: room_name_for(&room, &self.chat.user) });
                }
                let lines = u32::try_from(lines.unwrap_or_default())
                    .map_err(|_| field_error("keepLines", "below 2^32"))?;
                RoomChange::Retention { lines, ms: ms.unwrap_or_default() }
            }
            kind => unreachable!("{kind} is in MESSAGE_TYPES but has no handler"),
        };
        self.chat.change_room(&room, change).await?;
        reply("done", RoomName { room: room_name_for(&room, &self.chat.user) })
    }

    /// Deletes the messages of a room. `root` names a conversation of two other users as `@anna@bo`.
    async fn clear(&mut self, room: &Bytes, message: &Value) -> RequestResult {
        let only_hidden = read::<Clear>(message)?.hidden.unwrap_or(false);
        let name = read::<InRoom>(message)?.room.unwrap_or_default();
        if let Some((one, other)) = direct_room_users(name.as_bytes())
            && self.chat.is_root()
        {
            self.chat.clear(&direct_room(one, other), only_hidden).await?;
            return reply("done", RoomName { room: name });
        }
        self.chat.clear(room, only_hidden).await?;
        reply("done", RoomName { room: room_name_for(room, &self.chat.user) })
    }

    /// A ban covers the account of a user and the client that they use, and their address if `address` is true. Instead
    /// of a user, an operator can name a range of addresses, or a mask as in IRC.
    fn ban(&self, kind: &str, message: &Value) -> Result<RoomChange, ApiError> {
        let is_ban = kind == "ban";
        if let Some(range) = read::<BanRange>(message)?.range {
            self.chat.require_edits()?;
            let what = "an address or a range, such as 203.0.113.0/24";
            let range = range.parse().map_err(|()| field_error("range", what))?;
            return Ok(if is_ban {
                RoomChange::BanAddresses(range)
            } else {
                RoomChange::LiftBan(range)
            });
        }
        let target = Bytes::from(read::<BanUser>(message)?.user);
        if target.contains(&b'!') {
            self.chat.require_modes()?;
            return Ok(RoomChange::Modes(vec![Mode::Mask(MaskList::Bans, target, is_ban)]));
        }
        if is_ban && read::<BanAddress>(message)?.address.unwrap_or(false) {
            self.chat.require_edits()?;
            return Ok(RoomChange::BanAddressOf(target));
        }
        let role = if is_ban { Role::Banned } else { Role::Guest };
        Ok(RoomChange::Role { target, role })
    }
}
