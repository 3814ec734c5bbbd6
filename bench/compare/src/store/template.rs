//! [`Template`]: the file of a mix, encoded once. A step only fills in its numbers.
//!
//! ```text
//!   # text           a comment
//!   lua TEXT         a line of the script whose digest is {script}
//!   subscribe ROLE C the role subscribes to the channel C before the first step
//!   > ROLE           a packet begins: the role sends the following commands, and waits for all its replies
//!   >> ROLE          the same without waiting; a later packet of the role waits, and needs no commands
//!   < ROLE           the role waits for a published message
//!   COMMAND ARG ...  "" is an empty argument
//!
//!   {id}  36 characters that name the step      {client}  the number of the client      {xN}  N bytes
//!   {now} the time in milliseconds              {ago}     a second earlier              {N}   a random number below N
//! ```
//! A placeholder has one value throughout a step.

use std::{ops::Range, time::SystemTime};

/// A parsed mix.
#[derive(Clone, Debug, Default)]
pub(super) struct Template {
    pub(super) roles: Vec<&'static str>,
    /// The index of a role, and its channel.
    pub(super) subscriptions: Vec<(usize, &'static str)>,
    pub(super) packets: Vec<Packet>,
}

/// Commands that are sent together.
#[derive(Clone, Debug, Default)]
pub(super) struct Packet {
    /// The index of the connection.
    pub(super) role: usize,
    pub(super) replies: u64,
    pub(super) waits: bool,
    bytes: Vec<u8>,
    placeholders: Vec<(Range<usize>, Placeholder)>,
}

#[derive(Clone, Copy, Debug)]
enum Placeholder {
    Id,
    Client,
    Time { before_ms: u64 },
    Below(u64),
}

/// What the placeholders are computed from.
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub(super) client: u64,
    pub(super) number: u64,
    pub(super) now_ms: u64,
}

impl Template {
    /// Parses a mix. `load_script` returns the digest of a script.
    pub(super) fn parse(
        text: &'static str,
        load_script: impl FnOnce(&str) -> Result<String, String>,
    ) -> Result<Self, String> {
        let script: Vec<_> = text.lines().filter_map(|line| line.strip_prefix("lua ")).collect();
        let digest =
            if script.is_empty() { String::new() } else { load_script(&script.join("\n"))? };
        let mut template = Self::default();
        for line in text.lines() {
            match line.split_once(' ').unwrap_or((line, "")) {
                ("" | "#" | "lua", _) => {}
                ("subscribe", rest) => {
                    let (role, channel) =
                        rest.split_once(' ').ok_or_else(|| format!("`{line}` has no channel"))?;
                    let role = template.index_of(role);
                    template.subscriptions.push((role, channel));
                }
                (mark @ (">" | ">>" | "<"), role) => {
                    let role = template.index_of(role);
                    let replies = u64::from(mark == "<");
                    template.packets.push(Packet {
                        role,
                        replies,
                        waits: mark != ">>",
                        ..Packet::default()
                    });
                }
                _ => {
                    let packet = template.packets.last_mut();
                    let added =
                        packet.and_then(|packet| packet.add(&line.replace("{script}", &digest)));
                    added.ok_or_else(|| format!("`{line}` is not a command of a packet"))?;
                }
            }
        }
        Ok(template)
    }

    fn index_of(&mut self, role: &'static str) -> usize {
        self.roles.iter().position(|other| *other == role).unwrap_or_else(|| {
            self.roles.push(role);
            self.roles.len() - 1
        })
    }
}

impl Packet {
    /// Adds a command; `None` if a placeholder is unknown.
    fn add(&mut self, line: &str) -> Option<()> {
        let args: Vec<_> = line.split(' ').collect();
        self.bytes.extend(format!("*{}\r\n", args.len()).bytes());
        for arg in args {
            let mut text = String::new();
            let mut placeholders = Vec::new();
            let mut rest = if arg == "\"\"" { "" } else { arg };
            while let Some((before, after)) = rest.split_once('{') {
                let name;
                (name, rest) = after.split_once('}')?;
                let (width, placeholder) = parse_placeholder(name)?;
                text += before;
                placeholders.extend(placeholder.map(|kind| (text.len(), width, kind)));
                text += &"x".repeat(width);
            }
            text += rest;
            self.bytes.extend(format!("${}\r\n", text.len()).bytes());
            for (offset, width, placeholder) in placeholders {
                let start = self.bytes.len() + offset;
                self.placeholders.push((start..start + width, placeholder));
            }
            self.bytes.extend(text.bytes().chain(*b"\r\n"));
        }
        self.replies += 1;
        Some(())
    }

    /// Appends the commands of a step to `request`.
    pub(super) fn write(&self, step: Step, request: &mut Vec<u8>) {
        let start = request.len();
        request.extend_from_slice(&self.bytes);
        for (range, placeholder) in &self.placeholders {
            let mut value = step.value_of(*placeholder);
            for digit in request[start..][range.clone()].iter_mut().rev() {
                *digit = b'0' + (value % 10) as u8;
                value /= 10;
            }
        }
    }
}

/// The width of a placeholder, and its kind unless it is the same in all steps.
fn parse_placeholder(name: &str) -> Option<(usize, Option<Placeholder>)> {
    Some(match name {
        "id" => (36, Some(Placeholder::Id)),
        "client" => (4, Some(Placeholder::Client)),
        "now" => (13, Some(Placeholder::Time { before_ms: 0 })),
        "ago" => (13, Some(Placeholder::Time { before_ms: 1000 })),
        _ => match name.strip_prefix('x') {
            Some(width) => (width.parse().ok()?, None),
            None => {
                (name.len(), Some(Placeholder::Below(name.parse().ok().filter(|end| *end > 0)?)))
            }
        },
    })
}

impl Step {
    pub(super) fn now_ms() -> u64 {
        let since_1970 = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX)
    }

    fn value_of(self, placeholder: Placeholder) -> u64 {
        let id = scramble(self.client << 48 | self.number);
        match placeholder {
            Placeholder::Id => id,
            Placeholder::Client => self.client,
            Placeholder::Time { before_ms } => self.now_ms.saturating_sub(before_ms),
            Placeholder::Below(end) => scramble(id ^ end) % end,
        }
    }
}

/// Maps different numbers to different ones that look random.
fn scramble(number: u64) -> u64 {
    (0..3).fold(number, |number, _| (number ^ number >> 32).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{Placeholder, Step, Template};

    #[test]
    fn a_step_fills_in_the_placeholders() {
        let text =
            "# A test.\nlua return 1\n>> a\nEVALSHA {script} k{client}:{x2} \"\" {ago}\n< b\n> a";
        let template = Template::parse(text, |script| Ok(script.replace(' ', "_"))).unwrap();
        let packets =
            template.packets.iter().map(|packet| (packet.role, packet.replies, packet.waits));
        assert!(packets.eq([(0, 1, false), (1, 1, true), (0, 0, true)]));
        let mut request = Vec::new();
        template.packets[0].write(Step { client: 7, number: 0, now_ms: 3000 }, &mut request);
        assert_eq!(
            request,
            resp::encode(&["EVALSHA", "return_1", "k0007:xx", "", "0000000002000"])
        );
        for wrong in ["GET key", "> a\nGET {key}", "> a\nGET {0}"] {
            assert!(Template::parse(wrong, |_| unreachable!()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn ids_differ_and_random_numbers_cover_their_range() {
        let count = |placeholder| {
            let steps =
                (0..2000).map(|number| Step { client: number % 4, number: number / 4, now_ms: 0 });
            steps.map(|step| step.value_of(placeholder)).collect::<BTreeSet<_>>().len()
        };
        assert_eq!((count(Placeholder::Id), count(Placeholder::Below(100))), (2000, 100));
    }
}
