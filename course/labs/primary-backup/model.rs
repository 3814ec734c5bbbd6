//! The rules of the lab `primary-backup`.
//!
//! A primary may take an acknowledgement to cover all earlier copies, and may work on one write at a time. So it owes
//! each backup only the copy after the highest one that this backup has acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use super::scenes::{ACKNOWLEDGE, APPLIED, CONFIRM, COPY, ORDER, RESEND};
use crate::shared::{
    requests::{Request, Requests, SLACK_NS, error_code, text},
    store::cluster::{FORMAT, SERVE},
};

/// The model numbers the writes of a promoted backup from here on.
const PROMOTED_FIRST: u64 = 1 << 62;
/// A primary's reads show a write so long after it has confirmed it, at the latest.
const STALE_NS_MAX: u64 = SECOND_NS;

/// A key and a value, both as JSON.
type Write = (String, String);

fn write_of(body: &Value) -> Write {
    (text(&body["key"]), text(&body["value"]))
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Role {
    Primary,
    #[default]
    Backup,
    Promoted,
    /// It has crashed, which this lab does not ask it to survive.
    Gone,
}

/// What a primary has heard from one backup.
#[derive(Default)]
struct Backup {
    acknowledged: u64,
    /// Since when it has been owed a copy.
    waits_since_ns: Option<u64>,
}

#[derive(Default)]
pub(super) struct Replica {
    role: Role,
    pub(super) requests: Requests,
    /// The writes that the node has numbered or received.
    copies: BTreeMap<u64, Write>,
    /// For each key: numbers, with the times after which no read may return an older write.
    floors: BTreeMap<String, Vec<(u64, u64)>>,
    /// The numbers that it has confirmed as the primary, or acknowledged as a backup.
    answered: BTreeSet<u64>,
    unnumbered: Vec<Write>,
    backups: BTreeMap<String, Backup>,
    /// As a backup it has all copies up to this one, even if it ignores those that are early.
    complete: u64,
    /// The copies that it must acknowledge, with their times of arrival.
    owed: BTreeMap<u64, u64>,
}

impl Replica {
    pub(super) fn new(at: &Moment) -> Self {
        if at.names.first() != Some(&at.name) {
            return Self::default();
        }
        let backups = at.names.iter().skip(1).map(|name| (name.clone(), Backup::default()));
        // A primary without backups sends no copies.
        let role = if at.names.len() == 1 { Role::Promoted } else { Role::Primary };
        Self { role, backups: backups.collect(), ..Self::default() }
    }

    fn raise_floor(&mut self, number: u64, from_ns: u64) {
        if let Some((key, _)) = self.copies.get(&number) {
            self.floors.entry(key.clone()).or_default().push((number, from_ns));
        }
    }

    fn judge_copy(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (write, number) =
            (write_of(&message.body), message.body["number"].as_u64().unwrap_or(0));
        let count = (self.copies.len() + self.unnumbered.len()) as u64;
        let position = self.unnumbered.iter().position(|other| *other == write);
        if let Some(position) = position.filter(|_| (1..=count).contains(&number)) {
            self.copies.entry(number).or_insert_with(|| self.unnumbered.remove(position));
        }
        if self.copies.get(&number) != Some(&write) {
            let (sent, dest) = (format_body(&message.body), &message.dest);
            return Err(violation!(
                at,
                COPY,
                "You sent {sent} to {dest}. You had received {count} writes, each of which has one number of its own \
                 from 1 to {count}, and this does not fit them.",
                "Vous avez envoyé {sent} à {dest}. Vous aviez reçu {count} écritures, qui ont chacune leur propre \
                 numéro de 1 à {count}, et cela ne leur correspond pas."
            ));
        }
        if let Some(backup) =
            self.backups.get_mut(&message.dest).filter(|it| number == it.acknowledged + 1)
        {
            backup.waits_since_ns = Some(at.now_ns);
        }
        Ok(())
    }

    fn judge_acknowledgement(&mut self, at: &Moment, number: u64) -> Result<(), RuleViolation> {
        if number > 0 && !self.copies.contains_key(&number) {
            return Err(violation!(
                at,
                APPLIED,
                "You acknowledged copy {number}, which you had never received.",
                "Vous avez acquitté la copie {number}, que vous n'aviez jamais reçue."
            ));
        }
        self.owed.remove(&number);
        if self.answered.insert(number) {
            self.raise_floor(number, at.now_ns);
        }
        while self.answered.contains(&(self.complete + 1)) {
            self.complete += 1;
        }
        Ok(())
    }

    fn judge_write(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        if self.role == Role::Primary && error_code(reply).is_some_and(|it| !code::is_definite(it))
        {
            return Ok(());
        }
        request.expect_ok(at, reply, SERVE)?;
        if self.role == Role::Promoted {
            self.raise_floor(PROMOTED_FIRST + request.id as u64, at.now_ns);
            return Ok(());
        }
        let write = write_of(&request.body);
        let is_its =
            |(number, copy): &(&u64, &Write)| **copy == write && !self.answered.contains(number);
        let number = self.copies.iter().find(is_its).map_or(u64::MAX, |(number, _)| *number);
        if let Some((name, _)) = self.backups.iter().find(|(_, it)| it.acknowledged < number) {
            return Err(violation!(
                at,
                CONFIRM,
                "But you had no acknowledgement of this write from {name}.",
                "Or vous n'aviez aucun acquittement de {name} pour cette écriture."
            ));
        }
        self.answered.insert(number);
        self.raise_floor(number, at.now_ns + STALE_NS_MAX);
        Ok(())
    }

    fn judge_read(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let key = request.text("key");
        let floors = self.floors.get(&key).into_iter().flatten();
        let floor = floors.filter(|(_, ns)| request.follows(Some(*ns))).map(|(it, _)| *it).max();
        let found = match error_code(reply) {
            Some(code::KEY_DOES_NOT_EXIST) if floor.is_none() => return Ok(()),
            Some(code::KEY_DOES_NOT_EXIST) => None,
            _ => Some((key, request.field(at, (reply, "value"), FORMAT, |it| Some(text(it)))?)),
        };
        let is_found = |(_, copy): &(&u64, &Write)| Some(*copy) == found.as_ref();
        if let Some((&number, _)) = self.copies.range(floor.unwrap_or(0)..).find(is_found) {
            if self.role == Role::Backup && Some(number) > floor {
                self.raise_floor(number, at.now_ns);
            }
            return Ok(());
        }
        if found.as_ref().is_some_and(|found| self.unnumbered.contains(found)) {
            return Ok(());
        }
        let is_older = self.copies.iter().any(|copy| is_found(&copy));
        Err(match floor.and_then(|number| self.copies.get(&number)) {
            Some((_, value)) => violation!(
                at,
                if is_older { ORDER } else { APPLIED },
                "But you had already acknowledged or shown {value}, and have not received this result since.",
                "Or vous aviez déjà acquitté ou montré {value}, et ce résultat ne vient d'aucune écriture plus récente."
            ),
            None => violation!(
                at,
                APPLIED,
                "But you had received no write of this value to this key.",
                "Or vous n'aviez reçu aucune écriture de cette valeur dans cette clé."
            ),
        })
    }

    fn check_resending(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        let highest = self.copies.keys().next_back().copied().unwrap_or(0);
        let is_next_due = !self.unnumbered.is_empty()
            && self.backups.values().all(|it| it.acknowledged >= highest);
        for (name, backup) in &mut self.backups {
            let waits = is_next_due || backup.acknowledged < highest;
            backup.waits_since_ns = waits.then(|| backup.waits_since_ns.unwrap_or(at.now_ns));
            let waited_ns = at.now_ns - backup.waits_since_ns.unwrap_or(at.now_ns);
            if waited_ns > SECOND_NS + SLACK_NS {
                let (number, ms) = (backup.acknowledged + 1, waited_ns / MILLISECOND_NS);
                return Err(violation!(
                    at,
                    RESEND,
                    "For {ms} ms you did not send copy {number} to {name}, which had not acknowledged it.",
                    "Pendant {ms} ms, vous n'avez pas envoyé la copie {number} à {name}, qui ne l'avait pas acquittée."
                ));
            }
        }
        Ok(())
    }
}

impl Model for Replica {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let number = message.body["number"].as_u64().unwrap_or(0);
        match (message.kind(), self.role) {
            ("read", _) => _ = self.requests.receive(at, message),
            ("promote", Role::Backup) => {
                self.role = Role::Promoted;
                self.owed.clear();
                self.requests.receive(at, message);
            }
            ("write", Role::Primary) => {
                self.unnumbered.push(write_of(&self.requests.receive(at, message).body));
            }
            ("write", Role::Promoted) => {
                let request = self.requests.receive(at, message);
                self.copies.insert(PROMOTED_FIRST + request.id as u64, write_of(&request.body));
            }
            ("copy", Role::Backup | Role::Promoted) => {
                self.copies.insert(number, write_of(&message.body));
                if number <= self.complete + 1 && self.role == Role::Backup {
                    self.complete = self.complete.max(number);
                    self.owed.entry(number).or_insert(at.now_ns);
                }
            }
            ("copy_ok", Role::Primary) => {
                if let Some(backup) =
                    self.backups.get_mut(&message.src).filter(|it| number > it.acknowledged)
                {
                    *backup = Backup { acknowledged: number, waits_since_ns: None };
                }
            }
            _ => {}
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let reply = &message.body;
        match (message.kind(), self.role) {
            (_, Role::Gone) => return Ok(()),
            ("copy", Role::Primary) => return self.judge_copy(at, message),
            ("copy_ok", Role::Backup) => {
                return self.judge_acknowledgement(at, reply["number"].as_u64().unwrap_or(0));
            }
            _ => {}
        }
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let judged = match request.kind() {
            "read" => self.judge_read(at, &request, reply),
            "write" => self.judge_write(at, &request, reply),
            _ => request.expect_ok(at, reply, SERVE),
        };
        judged.map_err(|violation| request.blame(at, reply, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if !at.is_scene() || self.role == Role::Gone {
            return Ok(());
        }
        if let Some((number, _)) = self.owed.iter().find(|(_, ns)| at.now_ns > *ns + SECOND_NS) {
            return Err(violation!(
                at,
                ACKNOWLEDGE,
                "You had all copies before copy {number}, but did not acknowledge it within a second.",
                "Vous aviez toutes les copies avant la copie {number}, mais ne l'avez pas acquittée en une seconde."
            ));
        }
        self.requests
            .check_delays(at, SERVE, |it| it.kind() != "write" || self.role == Role::Promoted)?;
        self.check_resending(at)
    }

    fn restart(&mut self, _at: &Moment, _lost_records: usize) {
        self.role = Role::Gone;
    }
}
