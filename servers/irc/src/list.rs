//! `LIST`: the channels that a user may see, or some of them.

use bytes::Bytes;
use chat::{Query, Response, modes::matches_mask};
use framework::error::ApiError;

use crate::client::{Client, text};

/// Which channels a `LIST` asks for: each condition is a name, a mask, or a number of users.
struct ListFilter<'a>(Vec<&'a str>);

impl<'a> ListFilter<'a> {
    fn parse(conditions: &'a str) -> Self {
        Self(conditions.split(',').filter(|condition| !condition.is_empty()).collect())
    }

    /// True if a channel meets all conditions on the number of users, and matches one of the names or masks if any are
    /// given.
    fn matches(&self, channel: &str, users: u32) -> bool {
        let number_after = |condition: &str, sign| {
            condition.strip_prefix(sign).and_then(|number| number.parse::<u32>().ok())
        };
        let mut has_names = false;
        let mut is_named = false;
        for condition in &self.0 {
            if let Some(number) = number_after(condition, '>') {
                if users <= number {
                    return false;
                }
            } else if let Some(number) = number_after(condition, '<') {
                if users >= number {
                    return false;
                }
            } else if let Some(mask) = condition.strip_prefix('!') {
                if matches_mask(mask.as_bytes(), channel.as_bytes()) {
                    return false;
                }
            } else {
                has_names = true;
                is_named |= matches_mask(condition.as_bytes(), channel.as_bytes());
            }
        }
        is_named || !has_names
    }
}

/// How many rooms are read at a time. They stay in memory while the client is slow to read them.
const ROOMS_PER_READ: u32 = 32;

impl Client {
    pub(crate) async fn reply_list(&mut self, conditions: &str) -> Result<(), ApiError> {
        let filter = ListFilter::parse(conditions);
        let user = self.chat.user.clone();
        let mut after = Bytes::new();
        self.reply("321", &["Channel", "Users  Name"]);
        self.chat.service.current_view().await?;
        loop {
            let query = Query::Rooms { user: user.clone(), after, limit: ROOMS_PER_READ };
            let Response::Rooms { rooms, more } = self.chat.service.query_local(&query).await?
            else {
                break;
            };
            for (room, topic, people) in &rooms {
                let target = self.target(room);
                if filter.matches(&target, *people) {
                    self.reply("322", &[&target, &people.to_string(), &text(topic)]);
                    self.connection.flush_if_full().await?;
                }
            }
            // A long list with few matches never waits for the client.
            event_loop::yield_now().await;
            match rooms.last() {
                Some((last_room, ..)) if more => after = last_room.clone(),
                _ => break,
            }
        }
        self.reply("323", &["End of /LIST"]);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::ListFilter;

    #[test]
    fn a_list_contains_the_channels_that_meet_its_conditions() {
        let found = |conditions: &str| {
            let filter = ListFilter::parse(conditions);
            let channels = [("#a", 1), ("#ab", 2), ("#b", 3)];
            let found = channels.into_iter().filter(|(name, users)| filter.matches(name, *users));
            found.map(|(name, _)| name).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(found(""), "#a #ab #b");
        assert_eq!(found("#A"), "#a");
        assert_eq!(found("#a,#b"), "#a #b");
        assert_eq!((found("#a*"), found("!#a*")), ("#a #ab".into(), "#b".into()));
        assert_eq!(
            (found(">1"), found("<2"), found("#a*,>1")),
            ("#ab #b".into(), "#a".into(), "#ab".into())
        );
    }
}
