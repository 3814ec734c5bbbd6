//! Random users close, open, abandon and take over a room. After each step, what everybody can read is compared with
//! the guarantees about lapses. The checks use only the responses to queries, and nothing of how messages are hidden.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chat::{
    Command, Failure, Flag, MaskList, Mode, PresenceChange, PresenceStatus, Query, Response, Role,
    RoomChange, channel, query::HistoryRange,
};
use kernel::{FormatVersion, Rng};

use crate::modes::{Chat, ROOM};

const SEEDS: u64 = 20;
const STEPS: u64 = 250;
const HOUR_MS: u64 = 3_600_000;

const STRANGER: &str = "";
const ACCOUNTS: [&str; 2] = ["carol", "dan"];
const USERS: [&str; 5] = ["anna", "bo", "vic", "carol", "dan"];

type Numbers = BTreeSet<u64>;

/// What a step may change about who reads earlier messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// No access may change: time passes, a nickname gets a new owner, or somebody enters, posts or reads.
    Passive,
    /// The user may lose what they could read by being present.
    Left(&'static str),
    /// The user may get what the key protects.
    ShowedKey(&'static str),
    /// The user may keep others out, or share what they can read.
    Changed(&'static str),
    /// Hidden messages are gone.
    Purged,
}

/// What is known about the present owner of a nickname.
#[derive(Default)]
struct Person {
    reads: Numbers,
    has_read: Numbers,
    /// The non-public messages that stayed readable for this user when the modes lapsed.
    keeps: Numbers,
    knows_key: bool,
    is_present: bool,
}

struct Run {
    seed: u64,
    chat: Chat,
    people: BTreeMap<&'static str, Person>,
    last: u64,
    /// The messages that strangers could read when they were posted.
    public: Numbers,
    /// The messages that strangers could not read after a lapse.
    hidden: Numbers,
    used_ms: u64,
    lapses: u64,
}

#[test]
fn lapses_neither_reveal_nor_lose_messages() {
    let mut lapses = 0;
    let mut kept = 0;
    for seed in 0..SEEDS {
        let mut rng = Rng::new(seed);
        let mut run = Run::new(seed);
        for _ in 0..STEPS {
            run.chat.0.wait_ms(1);
            run.act(&mut rng);
        }
        lapses += run.lapses;
        kept += run.people["carol"].keeps.len();
        run.disconnect_all();
        run.chat.0.wait_ms(chat::KEEP_MS);
        run.chat.wait_hours(1);
        assert_eq!(run.room(STRANGER), Response::Missing, "seed {seed}: all messages expire");
    }
    assert!(lapses > SEEDS && kept > 0, "{lapses} lapses, {kept} kept messages");
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut chat = Chat::of_format(FormatVersion::LATEST);
        for (client, name) in (4..).zip(ACCOUNTS) {
            chat.register(name, client);
        }
        let people = USERS.into_iter().chain([STRANGER]).map(|name| {
            (name, Person { is_present: USERS[..3].contains(&name), ..Person::default() })
        });
        let people = people.collect();
        let mut run = Self {
            seed,
            chat,
            people,
            last: 0,
            public: Numbers::new(),
            hidden: Numbers::new(),
            used_ms: 0,
            lapses: 0,
        };
        run.post("anna");
        run
    }

    fn act(&mut self, rng: &mut Rng) {
        let user = *rng.pick(&USERS).unwrap();
        match rng.below(40) {
            0..=9 => self.post(user),
            10..=19 => self.enter(user, rng.ratio(1, 2)),
            20..=31 => {
                let is_operator = |name: &&str| self.chat.role(name) == Some(Role::Operator);
                let operator = match USERS.into_iter().find(is_operator) {
                    Some(operator) if rng.ratio(7, 8) => Some(operator),
                    _ => None,
                };
                self.change(operator.unwrap_or(user), draw_change(rng));
            }
            32 | 33 => self.disconnect(user),
            34..=36 => self.disconnect_all(),
            37 if rng.ratio(1, 4) => {
                self.chat.purge(true);
                self.check(Step::Purged);
            }
            _ => {
                self.disconnect_all();
                for _ in 0..rng.below(9) {
                    self.wait();
                    match rng.below(8) {
                        0 => self.post(user),
                        1 => self.read(user),
                        2 => self.read(STRANGER),
                        _ => {}
                    }
                }
                USERS[..3].iter().for_each(|name| self.pass_on(name));
            }
        }
    }

    fn room(&self, user: &'static str) -> Response {
        self.chat.ask(&Query::Room { room: ROOM, user: user.into() })
    }

    fn is_open(&self) -> bool {
        self.chat.role(STRANGER).is_some()
    }

    fn person(&mut self, name: &str) -> &mut Person {
        self.people.get_mut(name).unwrap()
    }

    fn post(&mut self, user: &'static str) {
        if let Ok(Response::Posted { number, .. }) = self.chat.say(user) {
            self.used_ms = self.chat.0.wall_ms();
            self.public.extend(self.is_open().then_some(number));
            self.check(Step::Passive);
            self.last = number;
        }
    }

    fn read(&mut self, user: &'static str) {
        if self.chat.role(user).is_some() {
            self.used_ms = self.chat.0.wall_ms();
        }
        self.chat.report_read(user);
    }

    fn enter(&mut self, user: &'static str, has_key: bool) {
        let key = channel::room_modes(&self.chat.0.read_view(), &ROOM).unwrap().key;
        let needs_key = self.room(user) == Response::Failed(Failure::Key);
        let key = if has_key { key } else { Bytes::new() };
        let command =
            Command::EnterRoom { room: ROOM, user: user.into(), key, takes_operator: true };
        if self.chat.apply(&command).is_ok() {
            self.chat.report(user, PresenceChange::Present(PresenceStatus::Online));
            self.used_ms = self.chat.0.wall_ms();
            self.person(user).is_present = true;
            self.person(user).knows_key |= needs_key;
            self.check(if needs_key { Step::ShowedKey(user) } else { Step::Passive });
        }
    }

    fn change(&mut self, user: &'static str, change: RoomChange) {
        if self.chat.change(user, change.clone()).is_ok() {
            self.used_ms = self.chat.0.wall_ms();
            if matches!(change, RoomChange::Modes(modes) if matches!(modes[0], Mode::Key(_))) {
                self.people.values_mut().for_each(|person| person.knows_key = false);
            }
            self.check(Step::Changed(user));
        }
    }

    fn disconnect(&mut self, user: &'static str) {
        if std::mem::take(&mut self.person(user).is_present) {
            self.read(user);
            self.chat.report(user, PresenceChange::Left);
            self.check(Step::Left(user));
            if !ACCOUNTS.contains(&user) {
                self.pass_on(user);
            }
        }
    }

    fn disconnect_all(&mut self) {
        USERS.into_iter().for_each(|user| self.disconnect(user));
    }

    /// Gives a nickname to another person.
    fn pass_on(&mut self, name: &'static str) {
        self.chat.0.wait_ms(1);
        self.chat.release(name);
        self.chat.claim(name, self.chat.0.wall_ms().into());
        *self.person(name) = Person::default();
        self.check(Step::Passive);
    }

    fn wait(&mut self) {
        let seed = self.seed;
        let was_open = self.is_open();
        self.chat.0.wait_ms(HOUR_MS / 2);
        self.chat.0.run_ticks();
        self.check(Step::Passive);
        let unused_ms = self.chat.0.wall_ms() - self.used_ms;
        assert!(self.is_open() || unused_ms < 3 * HOUR_MS, "seed {seed}: the name stays blocked");
        if !was_open && self.is_open() {
            assert!(unused_ms >= HOUR_MS, "seed {seed}: a room in use has lapsed");
            self.lapses += 1;
            self.hidden = &(1..=self.last).collect() - &self.people[STRANGER].reads;
            for name in ACCOUNTS {
                self.person(name).keeps = &self.people[name].reads & &self.hidden;
            }
            self.people.values_mut().for_each(|person| person.knows_key = false);
        }
    }

    fn check(&mut self, step: Step) {
        let once_public = self.people[STRANGER].has_read.clone();
        let shared = match step {
            Step::Changed(user) => self.people[user].reads.clone(),
            _ => Numbers::new(),
        };
        for name in USERS.into_iter().chain([STRANGER]) {
            let reads = Numbers::from_iter(self.chat.history(name));
            let person = &self.people[name];
            let at = (self.seed, step, name);
            for number in reads.difference(&person.has_read).filter(|number| **number <= self.last)
            {
                let is_opened = person.knows_key || shared.contains(number);
                let is_allowed =
                    !self.hidden.contains(number) && (is_opened || once_public.contains(number));
                assert!(is_allowed, "{at:?}: message {number} has gained a reader");
            }
            let may_lose =
                matches!(step, Step::Changed(_) | Step::Purged) || step == Step::Left(name);
            if !may_lose && (name == STRANGER || ACCOUNTS.contains(&name)) {
                for number in person.reads.difference(&reads) {
                    // The only allowed loss: the user is banned, and the invitation that exempted them has ended.
                    let is_banned = self.room(name) == Response::Failed(Failure::Banned);
                    assert!(is_banned && once_public.contains(number), "{at:?}: {number} is lost");
                }
            }
            if name == STRANGER && (self.is_open() || self.lapses > 0) {
                assert!(self.public.is_subset(&reads), "{at:?}: public messages stay public");
            }
            if step == Step::Purged {
                assert!(reads.is_disjoint(&self.hidden), "{at:?}: root deletes hidden messages");
                self.person(name).keeps.clear();
            }
            assert!(
                self.people[name].keeps.is_subset(&reads),
                "{at:?}: a later step takes nothing"
            );
            if reads != self.people[name].reads {
                assert_eq!(self.read_backwards(name), reads, "{at:?}: pages skip nothing");
            }
            self.person(name).has_read.extend(&reads);
            self.person(name).reads = reads;
        }
    }

    fn read_backwards(&self, user: &'static str) -> Numbers {
        let mut numbers = Numbers::new();
        loop {
            let range = HistoryRange::Before(numbers.first().copied().unwrap_or(u64::MAX));
            match self.chat.ask(&Query::History { room: ROOM, user: user.into(), range, limit: 9 })
            {
                Response::Page(page) if !page.messages.is_empty() => {
                    numbers.extend(page.messages.iter().map(|(number, _)| number));
                }
                _ => return numbers,
            }
        }
    }
}

fn draw_change(rng: &mut Rng) -> RoomChange {
    let target = *rng.pick(&USERS).unwrap();
    let is_set = rng.ratio(3, 4);
    let mask = Bytes::from(format!("{target}!*@*"));
    RoomChange::Modes(vec![match rng.below(13) {
        0 | 1 => return RoomChange::Invite(target.into()),
        2 => return RoomChange::Private(is_set),
        3 | 4 => Mode::Flag(Flag::InviteOnly, is_set),
        5 if is_set => Mode::Key(rng.below(1 << 40).to_string().into()),
        5 => Mode::Key(Bytes::new()),
        6 => Mode::Mask(MaskList::Bans, "*!*@*".into(), is_set),
        7 => Mode::Mask(
            MaskList::Bans,
            (*rng.pick(&["troll!*@*", "vic!*@*", "d*!*@*"]).unwrap()).into(),
            is_set,
        ),
        8 | 9 => Mode::Mask(MaskList::Exceptions, mask, is_set),
        _ => Mode::Mask(MaskList::Invited, mask, is_set),
    }])
}
