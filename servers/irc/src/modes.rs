//! `MODE`: the modes of channels and users.

use bytes::Bytes;
use chat::{
    AddressRange, Flag, MaskList, Mode, Role, RoomChange, RoomModes, channel,
    modes::{HOST_PREFIX, USERS_ADDRESS, addresses_of_mask, has_users_address, user_of_mask},
    names::casefold,
};
use framework::error::ApiError;
use system_access::chat::errors::storage_error;

use crate::{
    client::{Client, middle_parameter, source, text},
    message::{LINE_BYTES, Message, PARAMS_MAX},
};

/// The channel flags with their mode letters. Mode `n` is inverted: it is set when `OpenToOutside` is not.
const FLAGS: [(char, Flag); 5] = [
    ('i', Flag::InviteOnly),
    ('m', Flag::Moderated),
    ('n', Flag::OpenToOutside),
    ('s', Flag::Secret),
    ('t', Flag::TopicLocked),
];

/// The lists of masks with their letters, and the numerics for an entry and for the end of the list.
const LISTS: [(char, MaskList, &str, &str); 3] = [
    ('b', MaskList::Bans, "367", "368"),
    ('e', MaskList::Exceptions, "348", "349"),
    ('I', MaskList::Invited, "346", "347"),
];

/// The letters of all modes: flags, then those with a parameter.
pub(crate) const CHANNEL_MODES: &str = "beIiklmnostv";

/// The channel modes for `ISUPPORT`, in four groups: lists, modes that always take a parameter, modes that take one
/// only when set, and modes without a parameter.
pub(crate) const CHANMODES: &str = "beI,k,l,imnst";

/// The modes of a channel as a client asks for them, with the sign that belongs to each.
fn signed_modes(letters: &str) -> impl Iterator<Item = (char, bool)> {
    let mut is_set = true;
    letters.chars().filter_map(move |letter| match letter {
        '+' | '-' => {
            is_set = letter == '+';
            None
        }
        letter => Some((letter, is_set)),
    })
}

impl Client {
    /// `MODE` with a nickname is about the user; only the client's own mode is shown, which is always the same.
    pub(crate) async fn handle_user_mode(&mut self, name: &str) -> Result<(), ApiError> {
        if name.eq_ignore_ascii_case(&self.nick()) {
            self.reply("221", &["+i"]);
        } else if name.starts_with('#') {
            self.reply("403", &[&middle_parameter(name), "No such channel"]);
        } else if self.find_user(name).await?.is_some() {
            self.reply("502", &["You can only see your own modes"]);
        } else {
            self.reply("401", &[&middle_parameter(name), "No such nick"]);
        }
        Ok(())
    }

    pub(crate) async fn handle_mode(
        &mut self,
        message: &Message,
        room: &Bytes,
    ) -> Result<(), ApiError> {
        let Some(letters) = message.param(1) else {
            return self.reply_modes(room).await;
        };
        // If the channel does not exist, the client gets that error and no other.
        self.chat.room_details(room).await?;
        let mut modes = Vec::new();
        let mut params = message.params.iter().skip(2);
        for (letter, is_set) in signed_modes(letters) {
            if let Some((_, flag)) = FLAGS.iter().find(|flag| flag.0 == letter) {
                modes.push(Mode::Flag(*flag, is_set != (*flag == Flag::OpenToOutside)));
                continue;
            }
            let needs_param = "beIov".contains(letter) || "kl".contains(letter) && is_set;
            let param = if needs_param || letter == 'k' { params.next() } else { None };
            let mode = match (letter, param) {
                ('k', None) if !is_set => Some(Mode::Key(Bytes::new())),
                ('k', Some(_)) if !is_set => Some(Mode::Key(Bytes::new())),
                ('l', None) if !is_set => Some(Mode::UserLimit(0)),
                (_, Some(param)) => self.parse_mode(room, letter, is_set, param).await?,
                (letter, None) if "beI".contains(letter) => {
                    self.reply_masks(room, letter).await?;
                    None
                }
                ('k' | 'l' | 'o' | 'v', None) => {
                    self.reply_missing_parameters(message);
                    None
                }
                (letter, None) => {
                    self.reply("472", &[&letter.to_string(), "is unknown mode char to me"]);
                    None
                }
            };
            modes.extend(mode);
        }
        if modes.is_empty() { Ok(()) } else { self.change_modes(room, modes).await }
    }

    /// Parses a mode letter with its parameter. Returns `None` if the client was sent an error instead.
    async fn parse_mode(
        &mut self,
        room: &Bytes,
        letter: char,
        is_set: bool,
        param: &str,
    ) -> Result<Option<Mode>, ApiError> {
        let target = self.target(room);
        let bytes = Bytes::copy_from_slice(param.as_bytes());
        let invalid = |reason| Err::<Option<Mode>, _>(("696", letter.to_string(), reason));
        let mode = match letter {
            'k' if param.is_empty() || param.len() > 32 || param.contains([' ', ',', ':']) => {
                invalid("A key must be 1 to 32 bytes long, without spaces, commas and colons")
            }
            'k' => Ok(Some(Mode::Key(bytes))),
            'l' => match param.parse() {
                Ok(limit) if limit > 0 => Ok(Some(Mode::UserLimit(limit))),
                _ => invalid("A limit must be a number of users, at least 1"),
            },
            'o' | 'v' => {
                return self.parse_privilege(room, letter, is_set, param).await;
            }
            _ => {
                let list = LISTS.iter().find(|list| list.0 == letter).expect("a list has masks");
                let mask = self.complete_mask(room, list.1, param).await?;
                Ok(Some(Mode::Mask(list.1, mask, is_set)))
            }
        };
        Ok(mode.unwrap_or_else(|(numeric, letter, reason)| {
            self.reply(numeric, &[&target, &letter, "*", reason]);
            None
        }))
    }

    async fn parse_privilege(
        &mut self,
        room: &Bytes,
        letter: char,
        is_set: bool,
        nick: &str,
    ) -> Result<Option<Mode>, ApiError> {
        let (people, _) = self.visible_members(room).await?;
        let user = Bytes::copy_from_slice(nick.as_bytes());
        // Owners can also appoint an operator who is not there, if the nickname has a password.
        if !people.has(&user) && !self.has_account(nick).await? {
            let target = self.target(room);
            if self.find_user(nick).await?.is_some() {
                let reason = "They are not in that channel";
                self.reply("441", &[&middle_parameter(nick), &target, reason]);
            } else {
                self.reply("401", &[&middle_parameter(nick), "No such nick"]);
            }
            return Ok(None);
        }
        let mode = if letter == 'o' { Mode::Operator } else { Mode::Voice };
        Ok(Some(mode(user, is_set)))
    }

    /// Completes a mask to `nick!user@host`. Masks that name the same user or the same addresses are normalised to one
    /// form, so that any of them can be used to remove the entry.
    async fn complete_mask(
        &self,
        room: &Bytes,
        list: MaskList,
        mask: &str,
    ) -> Result<Bytes, ApiError> {
        // Treat a mask that parses as an address range as one. This is unambiguous, because no nickname looks like an
        // address.
        if let Ok(range) = mask.parse::<AddressRange>() {
            return Ok(format!("*!*@{range}").into());
        }
        let (nick, rest) = match mask.split_once('!') {
            Some(parts) => parts,
            None if mask.contains('@') => ("*", mask),
            None => (mask, "*@*"),
        };
        let (user, host) = rest.split_once('@').unwrap_or((rest, "*"));
        let nick = or_star(nick);
        let user = or_star(user);
        let host = or_star(host);
        let mask = Bytes::from(format!("{nick}!{user}@{host}"));
        if let Some(range) = addresses_of_mask(&mask) {
            return Ok(format!("*!*@{range}").into());
        }
        let Some(mut name) = user_of_mask(&mask) else {
            return Ok(mask);
        };
        if nick == "*" && !host.as_bytes().starts_with(HOST_PREFIX) {
            name = self.find_by_user_name(room, name).await?;
        }
        let has_address = list == MaskList::Bans && has_users_address(&mask);
        let host: &[u8] = if has_address { USERS_ADDRESS } else { b"*" };
        Ok([&name[..], b"!*@", host].concat().into())
    }

    /// The nickname of the channel's user with this user name. Some clients build masks from the user name that `WHO`
    /// shows. Others take the user name from messages, where it already equals the nickname.
    async fn find_by_user_name(&self, room: &Bytes, user_name: Bytes) -> Result<Bytes, ApiError> {
        let view = self.chat.service.local_view().await?;
        let (people, _) = self.visible_members(room).await?;
        if people.has(&user_name) {
            return Ok(user_name);
        }
        for (member, _) in people.iter() {
            let profile = channel::profile(&view, member).map_err(storage_error)?;
            if profile.is_some_and(|profile| profile.user_name.eq_ignore_ascii_case(&user_name)) {
                return Ok(member.clone());
            }
        }
        Ok(user_name)
    }

    async fn change_modes(&mut self, room: &Bytes, modes: Vec<Mode>) -> Result<(), ApiError> {
        if self.chat.require_modes().is_ok() {
            return self.chat.change_room(room, RoomChange::Modes(modes)).await;
        }
        // During an upgrade, only the modes that earlier versions support are available.
        for mode in modes {
            let role = |name: Bytes, role| RoomChange::Role { target: name, role };
            let change = match mode {
                Mode::Flag(Flag::InviteOnly, is_set) => RoomChange::Private(is_set),
                Mode::Operator(name, true) => role(name, Role::Operator),
                Mode::Operator(name, false) => role(name, Role::Guest),
                Mode::Mask(MaskList::Bans, mask, is_set) => {
                    let end = mask.iter().position(|byte| *byte == b'!').unwrap_or(mask.len());
                    role(mask.slice(..end), if is_set { Role::Banned } else { Role::Guest })
                }
                _ => return self.chat.require_modes(),
            };
            self.chat.change_room(room, change).await?;
        }
        Ok(())
    }

    async fn reply_modes(&mut self, room: &Bytes) -> Result<(), ApiError> {
        let details = self.chat.room_details(room).await?;
        let view = self.chat.service.local_view().await?;
        let modes = channel::room_modes(&view, room).map_err(storage_error)?;
        let target = self.target(room);
        let letters = format_modes(&modes, details.is_private, !details.owner.is_empty());
        let mut params = vec![target.clone(), letters];
        // Non-members see that a key and a limit are set, but not their values.
        if self.channels.contains_key(room) {
            params.extend((!modes.key.is_empty()).then(|| text(&modes.key)));
            params.extend((modes.user_limit > 0).then(|| modes.user_limit.to_string()));
        }
        self.reply_words("324", &params);
        if modes.created_ms > 0 {
            self.reply("329", &[&target, &(modes.created_ms / 1000).to_string()]);
        }
        Ok(())
    }

    async fn reply_masks(&mut self, room: &Bytes, letter: char) -> Result<(), ApiError> {
        let (_, list, entry, end) =
            LISTS.iter().find(|list| list.0 == letter).expect("the letter is one of them");
        if !self.require_membership(room).await? {
            return Ok(());
        }
        self.connection.flush_if_full().await?;
        let view = self.chat.service.local_view().await?;
        let target = self.target(room);
        for mask in channel::masks(&view, room, *list).map_err(storage_error)? {
            let by = if mask.by.is_empty() { self.server_name.clone() } else { text(&mask.by) };
            let time = (mask.time_ms / 1000).to_string();
            self.reply(entry, &[&target, &text(&mask.mask), &by, &time]);
        }
        self.reply(end, &[&target, "End of the list"]);
        Ok(())
    }

    /// Sends changed modes to the client, and updates the client's channel state. An empty `user` means that the modes
    /// have lapsed.
    pub(crate) fn send_changed_modes(&mut self, room: &Bytes, user: &Bytes, modes: &[Mode]) {
        let target = self.target(room);
        let Some(channel) = self.channels.get_mut(room) else {
            return;
        };
        let mut changes = Vec::new();
        for mode in modes {
            let (letter, is_set, param) = match mode {
                Mode::Flag(flag, is_set) => {
                    let flag = FLAGS.iter().find(|other| other.1 == *flag);
                    let Some((letter, flag)) = flag else { continue };
                    if *flag == Flag::InviteOnly {
                        channel.is_private = *is_set;
                    }
                    (*letter, *is_set != (*flag == Flag::OpenToOutside), None)
                }
                Mode::Key(key) => ('k', !key.is_empty(), Some(text(key))),
                Mode::UserLimit(limit) => {
                    ('l', *limit > 0, (*limit > 0).then(|| limit.to_string()))
                }
                Mode::Operator(name, is_set) => {
                    channel.operators.set(name, *is_set);
                    ('o', *is_set, Some(text(name)))
                }
                Mode::Voice(name, is_set) => {
                    channel.voices.set(name, *is_set);
                    ('v', *is_set, Some(text(name)))
                }
                Mode::Mask(list, mask, is_set) => {
                    let list = LISTS.iter().find(|other| other.1 == *list);
                    (list.expect("all lists have a letter").0, *is_set, Some(text(mask)))
                }
            };
            let param = param.map(|param| if param.is_empty() { "*".to_owned() } else { param });
            changes.push(ModeChange { letter, is_set, param });
        }
        let source = if user.is_empty() { format!(":{}", self.server_name) } else { source(user) };
        let head = format!("{source} MODE {target} ");
        for part in format_changes(&changes, LINE_BYTES - head.len()) {
            self.connection.put_line(&format!("{head}{part}"));
        }
    }
}

/// One changed mode, as `MODE` shows it.
struct ModeChange {
    letter: char,
    is_set: bool,
    param: Option<String>,
}

/// Formats changes like `+ov-m anna bo`, in parts that each fit into one message and have at most `bytes_max` bytes.
fn format_changes(mut changes: &[ModeChange], bytes_max: usize) -> Vec<String> {
    let mut parts = Vec::new();
    while !changes.is_empty() {
        // The channel and the letters are parameters too.
        let mut count = changes.len().min(PARAMS_MAX - 2);
        while count > 1 && join_changes(&changes[..count]).len() > bytes_max {
            count -= 1;
        }
        parts.push(join_changes(&changes[..count]));
        changes = &changes[count..];
    }
    parts
}

fn join_changes(changes: &[ModeChange]) -> String {
    let mut letters = String::new();
    let mut params = String::new();
    let mut sign = None;
    for change in changes {
        if sign.replace(change.is_set) != Some(change.is_set) {
            letters.push(if change.is_set { '+' } else { '-' });
        }
        letters.push(change.letter);
        if let Some(param) = &change.param {
            params.push(' ');
            params.push_str(param);
        }
    }
    letters + &params
}

fn or_star(part: &str) -> &str {
    if part.is_empty() { "*" } else { part }
}

/// The letters of the modes that are set.
fn format_modes(modes: &RoomModes, is_private: bool, has_owner: bool) -> String {
    let is_set = |flag: Flag| match flag {
        Flag::InviteOnly => is_private,
        Flag::OpenToOutside => !modes.has(flag),
        Flag::TopicLocked => modes.is_topic_locked(has_owner),
        _ => modes.has(flag),
    };
    let mut letters: String =
        FLAGS.iter().filter(|(_, flag)| is_set(*flag)).map(|(letter, _)| letter).collect();
    if !modes.key.is_empty() {
        letters.push('k');
    }
    if modes.user_limit > 0 {
        letters.push('l');
    }
    format!("+{letters}")
}

/// A set of nicknames in lower case.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Nicks(pub(crate) std::collections::BTreeSet<Bytes>);

impl Nicks {
    pub(crate) fn has(&self, user: &[u8]) -> bool {
        !self.0.is_empty() && self.0.contains(&casefold(user))
    }

    /// Adds or removes a nickname. Returns true if the set has changed.
    pub(crate) fn set(&mut self, user: &[u8], is_in: bool) -> bool {
        let name = casefold(user);
        if is_in { self.0.insert(name) } else { self.0.remove(&name) }
    }
}

#[cfg(test)]
mod tests {
    use super::{Flag, RoomModes, format_modes, signed_modes};

    #[test]
    fn each_mode_letter_takes_the_nearest_preceding_sign() {
        let modes: Vec<_> = signed_modes("ab+c-d+-e").collect();
        assert_eq!(modes, [('a', true), ('b', true), ('c', true), ('d', false), ('e', false)]);
    }

    #[test]
    fn modes_are_shown_by_their_letters() {
        let mut modes = RoomModes::default();
        assert_eq!(format_modes(&modes, false, false), "+n");
        assert_eq!(format_modes(&modes, true, true), "+int");
        modes.set(Flag::OpenToOutside, true);
        modes.set(Flag::TopicOpen, true);
        assert_eq!(format_modes(&modes, false, true), "+");
    }
}
