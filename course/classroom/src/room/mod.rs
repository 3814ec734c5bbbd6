//! [`Room`]: checks each request against the roster, and logs what it changes.

use std::{
    collections::BTreeMap,
    io,
    net::IpAddr,
    path::{Path, PathBuf},
};

use node_tester::{language::Language, translate};
use serde_json::{Value, json};
use serve::{DiskFile, ServeError};

use crate::{
    ClassError, ProgramFiles, Status, board,
    hand_ins::{self, Download},
    protocol::{LearnerRequest, Question, Report, TeacherRequest},
    quota::Quota,
    roster::{Change, Event, HandIn, Learner, Roster},
    secrets::{self, hash},
};

const LEARNERS_MAX: usize = 1000;
/// The maximum number of labs per learner, in reports and in hand-ins.
const LABS_MAX: usize = 64;
/// The maximum length of a name, a lab, a rule or an answer.
const LABEL_CHARACTERS_MAX: usize = 50;
const TOKEN_BYTES_MIN: usize = 32;
const LEARNER_BYTES_MAX: usize = 4 << 20;
const CLASS_BYTES_MAX: usize = 256 << 20;
const WRONG_CODES_PER_MINUTE: u32 = 10;
/// A whole lecture hall may share one address behind a router.
const JOINS_PER_MINUTE: u32 = 400;
const WRITES_PER_MINUTE: u32 = 60;
/// A question closes by itself if its slide has not polled the votes for this long.
const QUESTION_LEASE_S: u64 = 15;
/// After this many events, a snapshot replaces the log.
const LOG_EVENTS_MAX: usize = 10_000;

/// Who has sent a request, and when.
#[derive(Debug)]
pub(crate) struct Caller {
    pub(crate) token: String,
    pub(crate) address: Option<IpAddr>,
    pub(crate) now_s: u64,
}

#[derive(Debug)]
pub(crate) enum Reply {
    Json(Value),
    Download(Download),
}

#[derive(Debug)]
struct OpenQuestion {
    id: String,
    question: Question,
    renewed_s: u64,
}

/// A class, and the folder in which it is stored.
#[derive(Debug)]
pub struct Room {
    folder: PathBuf,
    roster: Roster,
    log: DiskFile,
    log_events: usize,
    /// The events that [`Self::commit`] has yet to write.
    unwritten: Vec<Vec<u8>>,
    /// The `host:port` at which learners reach the server.
    address: String,
    open_question: Option<OpenQuestion>,
    wrong_codes: Quota<Option<IpAddr>>,
    joins: Quota<Option<IpAddr>>,
    writes: Quota<u64>,
}

impl Room {
    /// Opens the class in a folder, or creates one. Learners will reach it at `address`.
    ///
    /// # Errors
    /// Why the folder cannot be used, as sentences.
    pub fn open(folder: &Path, address: String, language: Language) -> Result<Self, String> {
        let shown = folder.display();
        let unreadable = || {
            translate!(
                language,
                "{shown} is damaged or holds something other than a class. Restore it, or choose another --dir.",
                "{shown} est endommagé ou contient autre chose qu'une classe. Restaurez-le, ou changez de --dir."
            )
        };
        let unusable =
            |error| ServeError::Folder { path: folder.to_owned(), error }.explain(language);
        let log = DiskFile::open(folder, "class", language).map_err(|error| match error {
            ServeError::Folder { error, .. } => unusable(error),
            ServeError::FolderInUse(_) => translate!(
                language,
                "The class in {shown} is already running in another terminal.",
                "La classe de {shown} est déjà lancée dans un autre terminal."
            ),
            _ => unreadable(),
        })?;
        let events: Vec<Event> =
            serde_json::from_slice(&log.load().map_err(unusable)?).map_err(|_| unreadable())?;
        let mut room = Self {
            folder: folder.to_owned(),
            roster: Roster::default(),
            log,
            log_events: events.len(),
            unwritten: Vec::new(),
            address,
            open_question: None,
            wrong_codes: Quota::new(WRONG_CODES_PER_MINUTE),
            joins: Quota::new(JOINS_PER_MINUTE),
            writes: Quota::new(WRITES_PER_MINUTE),
        };
        if events.is_empty() {
            room.roster.code = secrets::random_code();
            room.roster.teacher_token = secrets::random_token();
            room.write_snapshot().map_err(unusable)?;
        }
        for event in events {
            room.roster.apply(event);
        }
        Ok(room)
    }

    /// What a learner types to join: the address and the code.
    #[must_use]
    pub fn join_address(&self) -> String {
        format!("{}/{}", self.address, self.roster.code)
    }

    /// The secret that opens the board.
    #[must_use]
    pub fn teacher_token(&self) -> &str {
        &self.roster.teacher_token
    }

    /// Makes all changes durable. No reply may be sent before this has succeeded.
    pub(crate) fn commit(&mut self) -> io::Result<()> {
        for record in self.unwritten.drain(..) {
            self.log.append(&record)?;
            self.log_events += 1;
        }
        if self.log_events > LOG_EVENTS_MAX { self.write_snapshot() } else { self.log.flush() }
    }

    fn write_snapshot(&mut self) -> io::Result<()> {
        self.log.append(&serde_json::to_vec(&Event::Snapshot(self.roster.clone()))?)?;
        self.log_events = 1;
        self.log.trim(1)
    }

    fn record(&mut self, learner: u64, change: Change) {
        let event = Event::Learner(learner, change);
        self.unwritten
            .push(serde_json::to_vec(&event).expect("an event has only strings and numbers"));
        self.roster.apply(event);
    }

    pub(crate) fn handle_teacher(
        &mut self,
        caller: &Caller,
        request: TeacherRequest,
    ) -> Result<Reply, ClassError> {
        if hash(&caller.token) != hash(&self.roster.teacher_token) {
            return Err(ClassError::NotJoined);
        }
        Ok(match request {
            TeacherRequest::Board { lang, has_names } => {
                let mut board =
                    board::render(&self.roster, has_names, Language::from_tag(&lang), caller.now_s);
                board["address"] = self.join_address().into();
                Reply::Json(board)
            }
            TeacherRequest::Question { question, is_open } => {
                Reply::Json(self.ask(question, is_open, caller.now_s))
            }
            TeacherRequest::Remove(learner) => {
                self.record(learner, Change::Removed);
                Reply::Json(json!({}))
            }
            TeacherRequest::Download => Reply::Download(Download::new(&self.folder, &self.roster)),
        })
    }

    /// Opens or closes a question, and counts its votes.
    fn ask(&mut self, question: Question, is_open: bool, now_s: u64) -> Value {
        let id = hash(&json!(question).to_string())[..16].to_owned();
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for answer in self.roster.present().filter_map(|learner| learner.votes.get(&id)) {
            *counts.entry(answer).or_default() += 1;
        }
        if is_open {
            self.open_question = Some(OpenQuestion { id, question, renewed_s: now_s });
        } else {
            self.open_question.take_if(|open| open.id == id);
        }
        json!({ "counts": counts, "present": self.roster.present().count() })
    }

    fn question_at(&self, now_s: u64) -> Option<&OpenQuestion> {
        self.open_question
            .as_ref()
            .filter(|open| now_s.abs_diff(open.renewed_s) <= QUESTION_LEASE_S)
    }

    /// Returns the open question, with this learner's own answer.
    pub(crate) fn handle_learner(
        &mut self,
        caller: &Caller,
        request: LearnerRequest,
    ) -> Result<Value, ClassError> {
        let now_s = caller.now_s;
        let owner = self.roster.owner_of(&hash(&caller.token));
        let member = owner
            .filter(|number| self.roster.learners[number].is_present)
            .ok_or(ClassError::NotJoined);
        match request {
            LearnerRequest::Join { code, name } => self.join(caller, owner, &code, &name)?,
            LearnerRequest::Poll(reports) => self.report(member?, reports, now_s)?,
            LearnerRequest::Vote { question, answer } => {
                self.vote(member?, question, &answer, now_s)?;
            }
            LearnerRequest::HandIn { lab, files } => self.hand_in(member?, lab, &files, now_s)?,
            LearnerRequest::Leave => self.record(member?, Change::Left),
        }
        let learner = owner.and_then(|number| self.roster.learners.get(&number));
        let question = self.question_at(now_s).map(|OpenQuestion { id, question, .. }| {
            let answer = learner.and_then(|learner| learner.votes.get(id));
            json!({ "id": id, "text": question.text, "choices": question.choices, "answer": answer })
        });
        Ok(json!({ "question": question }))
    }

    fn join(
        &mut self,
        caller: &Caller,
        owner: Option<u64>,
        code: &str,
        name: &str,
    ) -> Result<(), ClassError> {
        // Once the limit is reached, even the right code is refused. Otherwise a client could keep guessing.
        self.wrong_codes.check(&caller.address, caller.now_s)?;
        if hash(code) != hash(&self.roster.code) {
            self.wrong_codes.spend(caller.address, caller.now_s)?;
            return Err(ClassError::WrongCode);
        }
        self.joins.spend(caller.address, caller.now_s)?;
        if caller.token.len() < TOKEN_BYTES_MIN {
            return Err(ClassError::BadRequest);
        }
        let name = name.trim().to_owned();
        if !is_label(&name) || !name.contains(char::is_alphanumeric) {
            return Err(ClassError::BadName);
        }
        let key = grading::name_key(&name);
        let learners = &self.roster.learners;
        let namesake = learners
            .iter()
            .find(|(number, other)| other.name_key == key && Some(**number) != owner);
        let number = match (namesake, owner) {
            (Some((number, freed)), None) if freed.token_hash.is_none() => *number,
            (Some(_), _) => return Err(ClassError::NameTaken),
            (None, Some(number)) => number,
            (None, None) if learners.len() >= LEARNERS_MAX => return Err(ClassError::Full),
            (None, None) => learners.last_key_value().map_or(1, |(last, _)| last + 1),
        };
        self.record(number, Change::Joined { name, token_hash: hash(&caller.token) });
        Ok(())
    }

    /// An invalid report is dropped, because refusing it would block the later ones in the learner's queue.
    fn report(&mut self, number: u64, reports: Vec<Report>, now_s: u64) -> Result<(), ClassError> {
        for report in reports {
            let learner = &self.roster.learners[&number];
            let has_valid_rule =
                !matches!(&report.status, Status::Failing(rule) if !is_label(rule));
            let has_room = learner.labs.len() < LABS_MAX || learner.labs.contains_key(&report.lab);
            if report.serial > learner.last_serial
                && is_label(&report.lab)
                && has_valid_rule
                && has_room
            {
                self.writes.spend(number, now_s)?;
                self.record(number, Change::Reported { report, at_s: now_s });
            }
        }
        Ok(())
    }

    fn vote(
        &mut self,
        number: u64,
        question: String,
        answer: &str,
        now_s: u64,
    ) -> Result<(), ClassError> {
        let open = self
            .question_at(now_s)
            .filter(|open| open.id == question)
            .ok_or(ClassError::VoteClosed)?;
        let answer = answer.trim().to_lowercase();
        let is_valid = match open.question.choices.len() {
            0 => is_label(&answer),
            count => ('a'..='z').take(count).any(|letter| answer.chars().eq([letter])),
        };
        if !is_valid {
            return Err(ClassError::BadRequest);
        }
        self.writes.spend(number, now_s)?;
        self.record(number, Change::Voted { question, answer });
        Ok(())
    }

    fn hand_in(
        &mut self,
        number: u64,
        lab: String,
        files: &ProgramFiles,
        now_s: u64,
    ) -> Result<(), ClassError> {
        self.writes.spend(number, now_s)?;
        if !is_label(&lab) {
            return Err(ClassError::BadPath);
        }
        let bytes = hand_ins::measure(&lab, files)?;
        let stored = |learner: &Learner| {
            learner.hand_ins.values().map(|hand_in| hand_in.bytes).sum::<usize>()
        };
        let learner = &self.roster.learners[&number];
        let replaced = learner.hand_ins.get(&lab);
        let added = bytes.saturating_sub(replaced.map_or(0, |hand_in| hand_in.bytes));
        if (replaced.is_none() && learner.hand_ins.len() >= LABS_MAX)
            || stored(learner) + added > LEARNER_BYTES_MAX
            || self.roster.learners.values().map(stored).sum::<usize>() + added > CLASS_BYTES_MAX
        {
            return Err(ClassError::Full);
        }
        hand_ins::store(&self.folder, number, &lab, files).map_err(|_| ClassError::ServerDisk)?;
        self.record(number, Change::HandedIn { lab, hand_in: HandIn { at_s: now_s, bytes } });
        Ok(())
    }
}

/// True for a short line without characters that are invisible or reorder the text around them.
fn is_label(text: &str) -> bool {
    let is_hidden = |character: char| {
        character.is_control()
            || matches!(character, '\u{ad}' | '\u{200b}' | '\u{feff}')
            || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
    };
    (1..=LABEL_CHARACTERS_MAX).contains(&text.chars().count()) && !text.contains(is_hidden)
}

#[cfg(test)]
mod tests;
