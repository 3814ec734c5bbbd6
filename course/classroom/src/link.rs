//! [`ClassLink`]: the client of a class, for `archipel lab` and for the pages of `archipel learn`.

use std::{path::PathBuf, time::Duration};

use client::{ConnectOptions, Connection, Request, Response};
use node_tester::language::Language;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::{
    ClassError, ProgramFiles, Status, hand_ins,
    membership::{Access, MembershipFile},
    protocol::{LearnerRequest, Question, TeacherRequest},
    secrets::{hash, random_token},
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// Shorter than the 15 seconds for which the book's page waits for `archipel learn`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);

/// What `course/book/editor/class.js` and the slides send to `/learn/class`.
#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", rename_all_fields = "camelCase")]
enum PageRequest {
    Membership,
    Join { address: String, name: String },
    Leave,
    Report { lab: String, status: Status },
    Poll,
    Vote { question: String, answer: String },
    HandIn { lab: String, files: ProgramFiles },
    Question { question: Question, is_open: bool },
}

/// This user's connection to a class. It sends nothing unless they have joined or started one.
#[derive(Clone, Debug)]
pub struct ClassLink {
    file: MembershipFile,
}

impl ClassLink {
    /// The link that is stored in a user's state folder.
    #[must_use]
    pub fn below(folder: Option<PathBuf>) -> Self {
        Self { file: MembershipFile(folder.map(|folder| folder.join("archipel"))) }
    }

    /// Lets this user's slides ask their questions in the class at `server`.
    ///
    /// # Errors
    /// If that cannot be stored.
    pub fn teach(&self, server: String, token: String) -> Result<(), ClassError> {
        self.file.update(|membership| membership.taught = Some(Access { server, token })).map(drop)
    }

    /// Joins the class at an address such as `192.0.2.1:7600/K7MP4X`.
    ///
    /// # Errors
    /// If the class is unreachable, or refuses the code or the name.
    pub async fn join(&self, address: &str, name: &str) -> Result<(), ClassError> {
        let (server, code) = parse_address(address).ok_or(ClassError::BadAddress)?;
        let membership = self.file.update(|membership| {
            if membership.secret.is_empty() {
                membership.secret = random_token();
            }
        })?;
        // The token is derived from the class code, because the teacher's address may change from week to week.
        let access = Access { server, token: hash(&format!("{} {code}", membership.secret)) };
        post(&access, "/learner", &LearnerRequest::Join { code, name: name.to_owned() }).await?;
        self.file.update(|membership| {
            if membership.joined.as_ref().is_none_or(|old| old.token != access.token) {
                membership.unsent.clear();
            }
            membership.joined = Some(access);
            name.trim().clone_into(&mut membership.name);
        })?;
        Ok(())
    }

    /// Stops sending at once. Returns false if the class could not be told, and so still lists the learner.
    ///
    /// # Errors
    /// If that cannot be stored.
    pub async fn leave(&self) -> Result<bool, ClassError> {
        let Some(access) = self.file.load().joined else { return Ok(true) };
        self.file.update(|membership| {
            membership.joined = None;
            membership.unsent.clear();
        })?;
        let result = post(&access, "/learner", &LearnerRequest::Leave).await;
        Ok(matches!(result, Ok(_) | Err(ClassError::NotJoined)))
    }

    /// Stores a report for the next [`Self::poll`], without using the network. Returns false outside a class.
    #[must_use]
    pub fn queue_report(&self, lab: &str, status: Status) -> bool {
        self.file.load().joined.is_some()
            && self.file.update(|membership| membership.queue(lab, status)).is_ok()
    }

    /// Delivers the waiting reports, and returns the open question.
    ///
    /// # Errors
    /// If the class server does not confirm the reports. They then stay queued.
    pub async fn poll(&self) -> Result<Value, ClassError> {
        let reports = self.file.load().unsent;
        let last_serial = reports.last().map(|report| report.serial);
        let response = self.send(&LearnerRequest::Poll(reports)).await?;
        if let Some(last) = last_serial {
            self.file
                .update(|membership| membership.unsent.retain(|report| report.serial > last))?;
        }
        Ok(response)
    }

    /// Sends a program, which replaces the learner's earlier one for this lab.
    ///
    /// # Errors
    /// If the server does not confirm that the program is on the teacher's disk.
    pub async fn hand_in(&self, lab: String, files: ProgramFiles) -> Result<(), ClassError> {
        hand_ins::measure(&lab, &files)?;
        self.send(&LearnerRequest::HandIn { lab, files }).await.map(drop)
    }

    async fn send(&self, request: &LearnerRequest) -> Result<Value, ClassError> {
        post(&self.file.load().joined.ok_or(ClassError::NotJoined)?, "/learner", request).await
    }

    /// Carries out the request of a page. The response has the membership, and a `result` or an `error`.
    pub async fn respond_to_page(&self, fields: &Value) -> Value {
        let language = Language::from_tag(fields["lang"].as_str().unwrap_or_default());
        let result = self.carry_out(fields).await;
        let membership = self.file.load();
        json!({
            "name": membership.name,
            "server": membership.joined.map(|access| access.server),
            "error": result.as_ref().err().map(|error| error.explain(language)),
            "result": result.ok(),
        })
    }

    async fn carry_out(&self, fields: &Value) -> Result<Value, ClassError> {
        match PageRequest::deserialize(fields).map_err(|_| ClassError::BadRequest)? {
            PageRequest::Membership => Ok(Value::Null),
            PageRequest::Join { address, name } => {
                self.join(&address, &name).await.map(Value::from)
            }
            PageRequest::Leave => self.leave().await.map(Value::from),
            PageRequest::Report { lab, status } => Ok(self.queue_report(&lab, status).into()),
            PageRequest::Poll => self.poll().await,
            PageRequest::Vote { question, answer } => {
                self.send(&LearnerRequest::Vote { question, answer }).await
            }
            PageRequest::HandIn { lab, files } => self.hand_in(lab, files).await.map(Value::from),
            PageRequest::Question { question, is_open } => {
                let access = self.file.load().taught.ok_or(ClassError::NotJoined)?;
                post(&access, "/teacher", &TeacherRequest::Question { question, is_open }).await
            }
        }
    }
}

/// The `host:port` and the code, however they were copied from the projector.
fn parse_address(typed: &str) -> Option<(String, String)> {
    let address = typed.split_whitespace().collect::<String>().to_lowercase().replace('\\', "/");
    let (server, code) =
        address.trim_start_matches("http://").trim_end_matches(['/', '.']).split_once('/')?;
    let (host, port) = server.rsplit_once(':')?;
    let is_host = !host.is_empty()
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte));
    (is_host && port.parse::<u16>().is_ok()).then(|| (server.to_owned(), code.to_uppercase()))
}

async fn post(
    access: &Access,
    path: &str,
    request: &(impl Serialize + Sync),
) -> Result<Value, ClassError> {
    let body = serde_json::to_string(request).map_err(|_| ClassError::BadRequest)?;
    let mut bytes = Vec::new();
    let headers = format!("authorization: Bearer {}\r\n", access.token);
    Request::post(path, &body).write_to(&access.server, &headers, &mut bytes);
    let mut response = Response::default();
    let exchange = async {
        let mut connection =
            Connection::open(&access.server, &ConnectOptions::default(), CONNECT_TIMEOUT).await?;
        connection.exchange(&bytes, &mut response).await
    };
    let Ok(Ok(())) = timeout(REQUEST_TIMEOUT, exchange).await else {
        return Err(ClassError::Unreachable);
    };
    // A response that is not JSON comes from something else at this address, such as another network's login page.
    let json: Value =
        serde_json::from_slice(&response.body).map_err(|_| ClassError::Unreachable)?;
    match response.status {
        200 if ["question", "counts"].iter().any(|field| json.get(field).is_some()) => Ok(json),
        429 => Err(ClassError::TooFast),
        _ => Err(ClassError::deserialize(&json["code"]).unwrap_or(ClassError::Unreachable)),
    }
}

#[cfg(test)]
mod tests {
    use super::parse_address;

    #[test]
    fn an_address_is_read_as_people_type_it() {
        for typed in [
            "192.0.2.1:7600/K7MP4X",
            " HTTP://192.0.2.1:7600/k7m p4x/",
            r"192.0.2.1 : 7600\K7MP4X.",
        ] {
            assert_eq!(
                parse_address(typed),
                Some(("192.0.2.1:7600".into(), "K7MP4X".into())),
                "{typed}"
            );
        }
        for typed in ["", "K7MP4X", "192.0.2.1:7600/", "192.0.2.1/K7MP4X"] {
            assert_eq!(parse_address(typed), None, "{typed}");
        }
    }
}
