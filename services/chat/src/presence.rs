//! [`PresenceTable`]: which users are in which rooms at this node, and what was last reported to the cluster.
//!
//! A user may have several connections. A broken connection counts as away for a while, and then as gone unless the
//! user reconnects. Each report contains the changes since the last confirmed report, so the changes of a lost report
//! are sent again.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque},
    time::{Duration, Instant},
};

use bytes::Bytes;
use chat::{
    PresenceChange, PresenceStatus, Profile, REPORT_MAX,
    names::{LOBBY, casefold},
};

/// How long a user whose connection broke counts as away before they are gone.
const LOST_CONNECTION_GRACE: Duration = Duration::from_secs(15);

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disconnect {
    /// The client closed the connection.
    Closed,
    /// The connection broke.
    Lost,
}

/// A room and a nickname, both in lower case.
type RoomUser = (Bytes, Bytes);

/// A change in a report, with its room and user.
type PersonChange = (Bytes, Bytes, PresenceChange);

#[derive(Debug, Default)]
struct UserConnections {
    /// The nickname, in the user's spelling.
    user: Bytes,
    online: u32,
    away: u32,
    lost: u32,
    /// The reason that the user has given for leaving.
    reason: Option<Bytes>,
}

impl UserConnections {
    fn status(&self) -> Option<PresenceStatus> {
        match (self.online, self.away + self.lost) {
            (0, 0) => None,
            (0, _) => Some(PresenceStatus::Away),
            _ => Some(PresenceStatus::Online),
        }
    }

    const fn count_mut(&mut self, status: PresenceStatus) -> &mut u32 {
        match status {
            PresenceStatus::Online => &mut self.online,
            PresenceStatus::Away => &mut self.away,
        }
    }
}

/// Who is present at this node.
#[derive(Debug, Default)]
pub(super) struct PresenceTable {
    present: HashMap<RoomUser, UserConnections>,
    reported: HashMap<RoomUser, PresenceStatus>,
    changed: BTreeSet<RoomUser>,
    /// Users in reports that may or may not have been applied. They are reported even if `reported` has their status.
    uncertain: BTreeSet<RoomUser>,
    /// Broken connections and when they count as gone, the earliest first.
    lost: VecDeque<(Instant, RoomUser)>,
    /// Typing notifications and last-read positions. Each is reported once.
    typing: BTreeMap<RoomUser, (Bytes, bool)>,
    last_read: BTreeMap<RoomUser, u64>,
    /// Where users begin to read a room. Each is reported once.
    first_read: BTreeMap<RoomUser, u64>,
    /// New nicknames: the room, the user and the new nickname. Each is reported once.
    renamed: VecDeque<(Bytes, Bytes, Bytes)>,
    /// User profiles by lower-case nickname, and the users whose profiles have not been reported yet.
    profiles: HashMap<Bytes, Profile>,
    unreported_profiles: BTreeSet<Bytes>,
    /// Counts of presence changes: made, included up to the last report, and applied.
    changes_made: u64,
    changes_in_report: u64,
    changes_applied: u64,
    /// The current and the peak number of connected users.
    users: u64,
    users_max: u64,
    /// The peak number of users in the whole cluster, as observed by this node.
    cluster_users_max: u64,
}

impl PresenceTable {
    pub(super) fn enter(&mut self, room: &Bytes, user: &Bytes, status: PresenceStatus) {
        let room_user = (room.clone(), casefold(user));
        let entry = self.present.entry(room_user.clone()).or_default();
        if entry.user != *user {
            // The nickname's spelling has changed, so report the user again even if the status is the same.
            self.reported.remove(&room_user);
        }
        if *room == LOBBY && entry.online + entry.away == 0 {
            self.users += 1;
            self.users_max = self.users_max.max(self.users);
        }
        entry.user = user.clone();
        entry.reason = None;
        *entry.count_mut(status) += 1;
        self.changes_made += 1;
        self.changed.insert(room_user);
    }

    /// Notes why a user is about to leave a room.
    pub(super) fn give_reason(&mut self, room: &Bytes, user: &Bytes, reason: Bytes) {
        if let Some(entry) = self.present.get_mut(&(room.clone(), casefold(user))) {
            entry.reason = Some(reason);
        }
    }

    /// Notes that a user has another nickname now.
    pub(super) fn rename(&mut self, room: &Bytes, user: &Bytes, new_user: &Bytes) {
        self.renamed.push_back((room.clone(), user.clone(), new_user.clone()));
    }

    /// Records the profile of a connected user.
    pub(super) fn set_profile(&mut self, user: &Bytes, profile: Profile) {
        self.changes_made += 1;
        self.profiles.insert(casefold(user), profile);
        self.unreported_profiles.insert(casefold(user));
    }

    /// True if a user is connected to this node.
    pub(super) fn is_connected(&self, user: &[u8]) -> bool {
        let entry = self.present.get(&(LOBBY, casefold(user)));
        entry.is_some_and(|entry| entry.online + entry.away > 0)
    }

    /// Returns the number of users connected to this node, and the peak numbers for this node and for the cluster.
    /// `cluster_users` is the cluster's current user count.
    pub(super) fn count_users(&mut self, cluster_users: u64) -> (u64, [u64; 2]) {
        self.cluster_users_max = self.cluster_users_max.max(cluster_users);
        (self.users, [self.users_max, self.cluster_users_max])
    }

    /// The number of presence changes made so far.
    pub(super) const fn changes_made(&self) -> u64 {
        self.changes_made
    }

    /// How many changes the cluster has applied.
    pub(super) const fn changes_applied(&self) -> u64 {
        self.changes_applied
    }

    pub(super) fn leave(
        &mut self,
        room: &Bytes,
        user: &Bytes,
        status: PresenceStatus,
        disconnect: Disconnect,
        now: Instant,
    ) {
        let room_user = (room.clone(), casefold(user));
        let Some(entry) = self.present.get_mut(&room_user) else {
            return;
        };
        let count = entry.count_mut(status);
        let Some(remaining) = count.checked_sub(1) else {
            return;
        };
        *count = remaining;
        if *room == LOBBY && entry.online + entry.away == 0 {
            self.users -= 1;
        }
        if disconnect == Disconnect::Lost {
            entry.lost += 1;
            self.lost.push_back((now + LOST_CONNECTION_GRACE, room_user.clone()));
        }
        self.changes_made += 1;
        self.changed.insert(room_user);
    }

    pub(super) fn record_typing(&mut self, room: &Bytes, user: &Bytes, is_typing: bool) {
        self.typing.insert((room.clone(), casefold(user)), (user.clone(), is_typing));
    }

    pub(super) fn record_last_read(&mut self, room: &Bytes, user: &Bytes, number: u64) {
        self.last_read.insert((room.clone(), casefold(user)), number);
    }

    pub(super) fn record_first_read(&mut self, room: &Bytes, user: &Bytes, number: u64) {
        self.first_read.insert((room.clone(), casefold(user)), number);
    }

    /// True if the cluster lists users at this node. The node must then keep reporting even if nothing changes.
    pub(super) fn has_reported(&self) -> bool {
        !self.reported.is_empty()
    }

    /// The changes since the last report, as many as fit into one report.
    pub(super) fn next_report(&mut self, now: Instant) -> Vec<PersonChange> {
        while let Some((_, room_user)) = self.lost.pop_front_if(|(until, _)| *until <= now) {
            if let Some(entry) = self.present.get_mut(&room_user) {
                entry.lost -= 1;
                self.changed.insert(room_user);
            }
        }
        let mut people = Vec::new();
        while people.len() < REPORT_MAX
            && let Some((room, user, new_user)) = self.renamed.pop_front()
        {
            people.push((room, user, PresenceChange::Renamed(new_user)));
        }
        let mut unchanged = Vec::new();
        for room_user in &self.changed {
            if people.len() == REPORT_MAX {
                break;
            }
            let entry = self.present.get(room_user);
            let status = entry.and_then(UserConnections::status);
            // Report a user who quit before ever being reported too, so that the cluster releases their nickname.
            let has_quit = status.is_none() && entry.is_some_and(|entry| entry.reason.is_some());
            if status == self.reported.get(room_user).copied()
                && !has_quit
                && !self.uncertain.contains(room_user)
            {
                unchanged.push(room_user.clone());
                continue;
            }
            let user = entry.map_or_else(|| room_user.1.clone(), |entry| entry.user.clone());
            let reason = entry.and_then(|entry| entry.reason.clone());
            let change = match (status, reason) {
                (Some(status), _) => PresenceChange::Present(status),
                (None, Some(reason)) => PresenceChange::LeftWithReason(reason),
                (None, None) => PresenceChange::Left,
            };
            people.push((room_user.0.clone(), user, change));
        }
        unchanged.iter().for_each(|room_user| self.clear_if_reported(room_user));
        self.add_profiles(&mut people);
        while people.len() < REPORT_MAX
            && let Some(((room, _), (user, is_typing))) = self.typing.pop_first()
        {
            people.push((room, user, PresenceChange::Typing(is_typing)));
        }
        while people.len() < REPORT_MAX
            && let Some(((room, name), number)) = self.first_read.pop_first()
        {
            people.push((room, name, PresenceChange::ReadsFrom(number)));
        }
        while people.len() < REPORT_MAX
            && let Some(((room, name), number)) = self.last_read.pop_first()
        {
            people.push((room, name, PresenceChange::LastRead(number)));
        }
        if people.len() < REPORT_MAX {
            self.changes_in_report = self.changes_made;
        }
        people
    }

    /// Adds new profiles to a report. They go after the connections to which they belong, and before the room changes,
    /// so that a room's users can be told why somebody is away.
    fn add_profiles(&mut self, people: &mut Vec<PersonChange>) {
        let place = people.iter().rposition(|(room, ..)| *room == LOBBY).map_or(0, |last| last + 1);
        while people.len() < REPORT_MAX
            && let Some(name) = self.unreported_profiles.pop_first()
        {
            if let Some(profile) = self.profiles.get(&name).cloned() {
                people.insert(place, (LOBBY, name, PresenceChange::Profile(profile)));
            }
        }
    }

    /// Handles a report that may have been lost: its one-off changes are queued to be reported again.
    pub(super) fn repeat_report(&mut self, people: Vec<PersonChange>) {
        for (room, user, change) in people.into_iter().rev() {
            let room_user = (room, casefold(&user));
            match change {
                PresenceChange::Renamed(new_user) => {
                    self.renamed.push_front((room_user.0, user, new_user));
                }
                PresenceChange::Profile(_) => drop(self.unreported_profiles.insert(room_user.1)),
                PresenceChange::ReadsFrom(number) => {
                    self.first_read.entry(room_user).or_insert(number);
                }
                PresenceChange::LastRead(number) => {
                    self.last_read.entry(room_user).or_insert(number);
                }
                PresenceChange::Present(_)
                | PresenceChange::Left
                | PresenceChange::LeftWithReason(_) => {
                    self.uncertain.insert(room_user);
                }
                _ => {}
            }
        }
    }

    /// Notes that a report was applied. If the cluster did not know this node before, everything must be reported
    /// again.
    pub(super) fn confirm_report(&mut self, people: &[PersonChange], is_node_known: bool) {
        if is_node_known {
            self.changes_applied = self.changes_in_report;
        } else {
            self.reported.clear();
            self.changed.extend(self.present.keys().cloned());
            self.unreported_profiles.extend(self.profiles.keys().cloned());
        }
        for (room, user, change) in people {
            let room_user = (room.clone(), casefold(user));
            match change {
                PresenceChange::Present(status) => {
                    self.reported.insert(room_user.clone(), *status);
                }
                PresenceChange::Left | PresenceChange::LeftWithReason(_) => {
                    self.reported.remove(&room_user);
                }
                _ => continue,
            }
            self.uncertain.remove(&room_user);
            self.clear_if_reported(&room_user);
        }
    }

    /// Removes a user from the changes if the cluster already knows their present status.
    fn clear_if_reported(&mut self, room_user: &RoomUser) {
        let status = self.present.get(room_user).and_then(UserConnections::status);
        if status == self.reported.get(room_user).copied() {
            self.changed.remove(room_user);
            if status.is_none() {
                self.present.remove(room_user);
                if room_user.0 == LOBBY {
                    self.profiles.remove(&room_user.1);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        Bytes, Disconnect, Instant, LOBBY, LOST_CONNECTION_GRACE, PersonChange, PresenceChange,
        PresenceStatus, PresenceTable, Profile,
    };

    const ROOM: Bytes = Bytes::from_static(b"general");
    const ANNA: Bytes = Bytes::from_static(b"Anna");

    fn report(presence: &mut PresenceTable, now: Instant) -> Vec<PresenceChange> {
        let people = presence.next_report(now);
        presence.confirm_report(&people, true);
        people.into_iter().map(|(_, _, change)| change).collect()
    }

    #[test]
    fn a_user_is_present_while_any_of_their_connections_is_open() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        presence.enter(&ROOM, &ANNA, PresenceStatus::Online);
        presence.enter(&ROOM, &ANNA, PresenceStatus::Away);
        assert_eq!(report(&mut presence, now), [PresenceChange::Present(PresenceStatus::Online)]);
        presence.leave(&ROOM, &ANNA, PresenceStatus::Online, Disconnect::Closed, now);
        assert_eq!(report(&mut presence, now), [PresenceChange::Present(PresenceStatus::Away)]);
        presence.leave(&ROOM, &ANNA, PresenceStatus::Away, Disconnect::Closed, now);
        assert_eq!(report(&mut presence, now), [PresenceChange::Left]);
        assert!(
            presence.changed.is_empty() && !presence.has_reported() && presence.present.is_empty()
        );
    }

    #[test]
    fn a_user_whose_connection_broke_is_away_then_gone_unless_they_reconnect() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        presence.enter(&ROOM, &ANNA, PresenceStatus::Online);
        report(&mut presence, now);
        presence.leave(&ROOM, &ANNA, PresenceStatus::Online, Disconnect::Lost, now);
        assert_eq!(report(&mut presence, now), [PresenceChange::Present(PresenceStatus::Away)]);
        presence.enter(&ROOM, &ANNA, PresenceStatus::Online);
        assert_eq!(report(&mut presence, now), [PresenceChange::Present(PresenceStatus::Online)]);
        assert_eq!(report(&mut presence, now + LOST_CONNECTION_GRACE), []);
        presence.leave(&ROOM, &ANNA, PresenceStatus::Online, Disconnect::Lost, now);
        assert_eq!(report(&mut presence, now + LOST_CONNECTION_GRACE), [PresenceChange::Left]);
    }

    #[test]
    fn closing_more_connections_than_were_opened_changes_nothing() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        presence.enter(&ROOM, &ANNA, PresenceStatus::Online);
        for disconnect in [Disconnect::Closed, Disconnect::Closed, Disconnect::Lost] {
            presence.leave(&ROOM, &ANNA, PresenceStatus::Online, disconnect, now);
        }
        assert_eq!(report(&mut presence, now), []);
    }

    #[test]
    fn presence_is_reported_again_after_the_cluster_has_forgotten_the_node() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        presence.enter(&ROOM, &ANNA, PresenceStatus::Online);
        report(&mut presence, now);
        assert!(presence.next_report(now).is_empty());
        presence.confirm_report(&[], false);
        assert_eq!(report(&mut presence, now), [PresenceChange::Present(PresenceStatus::Online)]);
    }

    #[test]
    fn the_profile_of_a_renamed_user_is_reported_after_their_connection() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        let new = Bytes::from("ann");
        for room in [LOBBY, ROOM] {
            presence.enter(&room, &ANNA, PresenceStatus::Online);
        }
        report(&mut presence, now);
        presence.rename(&ROOM, &ANNA, &new);
        for room in [LOBBY, ROOM] {
            presence.enter(&room, &new, PresenceStatus::Online);
            presence.leave(&room, &ANNA, PresenceStatus::Online, Disconnect::Closed, now);
        }
        presence.set_profile(&new, Profile::default());
        let is_profile = |change: &PresenceChange| matches!(change, PresenceChange::Profile(_));
        let people = presence.next_report(now);
        let place_of = |room: &Bytes, is_it: &dyn Fn(&PresenceChange) -> bool| {
            let is_it =
                |person: &PersonChange| person.0 == *room && person.1 == new && is_it(&person.2);
            people.iter().position(is_it).unwrap()
        };
        let profile = place_of(&LOBBY, &is_profile);
        assert!(place_of(&LOBBY, &|change| !is_profile(change)) < profile, "{people:?}");
        assert!(profile < place_of(&ROOM, &|_| true), "{people:?}");
    }

    #[test]
    fn one_off_changes_of_a_lost_report_are_reported_again_in_order() {
        let mut presence = PresenceTable::default();
        let now = Instant::now();
        let names = ["anna", "ann", "an"].map(Bytes::from);
        presence.rename(&ROOM, &names[0], &names[1]);
        let lost = presence.next_report(now);
        presence.rename(&ROOM, &names[1], &names[2]);
        presence.record_first_read(&ROOM, &names[2], 7);
        presence.repeat_report(lost);
        let renamed = names[1..].iter().cloned().map(PresenceChange::Renamed);
        let expected: Vec<_> = renamed.chain([PresenceChange::ReadsFrom(7)]).collect();
        assert_eq!(report(&mut presence, now), expected);
    }
}
