//! Tests of a class's rules, with the time passed in as a value.

use harness::Folder;
use serde_json::{Value, from_value, json};

use super::{Caller, ClassError, Language, Reply, Room, TeacherRequest};

struct Class {
    room: Room,
    folder: Folder,
    now_s: u64,
}

impl Class {
    fn new() -> Self {
        Self::open(Folder::new("class"), 1000)
    }

    fn open(folder: Folder, now_s: u64) -> Self {
        Self {
            room: Room::open(folder.path(), "host:1".into(), Language::English).unwrap(),
            folder,
            now_s,
        }
    }

    fn restart(mut self) -> Self {
        self.room.commit().unwrap();
        drop(self.room);
        Self::open(self.folder, self.now_s)
    }

    fn caller(&self, machine: u8) -> Caller {
        Caller {
            token: format!("{machine:032}"),
            address: Some([192, 0, 2, machine].into()),
            now_s: self.now_s,
        }
    }

    fn send(&mut self, machine: u8, request: Value) -> Result<Value, ClassError> {
        self.room.handle_learner(&self.caller(machine), from_value(request).unwrap())
    }

    fn join(&mut self, machine: u8, name: &str) -> Result<Value, ClassError> {
        self.send(machine, json!({ "join": { "code": self.room.roster.code, "name": name } }))
    }

    fn fail(&mut self, machine: u8, serial: u64, rule: &str) -> Result<Value, ClassError> {
        self.send(
            machine,
            json!({ "poll": [{ "serial": serial, "lab": "echo", "status": { "failing": rule } }] }),
        )
    }

    fn hand_in(&mut self, machine: u8, lab: &str, bytes: usize) -> Result<Value, ClassError> {
        self.send(
            machine,
            json!({ "hand-in": { "lab": lab, "files": { "main.py": "#".repeat(bytes) } } }),
        )
    }

    fn teach(&mut self, request: Value) -> Value {
        let caller = Caller { token: self.room.teacher_token().to_owned(), ..self.caller(0) };
        match self.room.handle_teacher(&caller, from_value(request).unwrap()) {
            Ok(Reply::Json(json)) => json,
            other => panic!("{other:?}"),
        }
    }

    fn board(&mut self, has_names: bool) -> Value {
        self.teach(json!({ "board": { "lang": "en", "hasNames": has_names } }))
    }
}

#[test]
fn the_board_groups_by_failure_and_survives_restarts_and_snapshots() {
    let mut class = Class::new();
    for (machine, name, rule) in [(1, "Ann", "hang"), (2, "Bob", "Ann is slow"), (3, "Cy", "hang")]
    {
        class.join(machine, name).unwrap();
        class.fail(machine, 5, rule).unwrap();
        class.now_s += 60;
    }
    class.fail(1, 6, "hang").unwrap();
    class.fail(3, 4, "a report that was overtaken").unwrap();
    let board = class.board(true);
    let stuck = json!([{ "name": "Ann", "minutes": 3 }, { "name": "Cy", "minutes": 1 }]);
    assert_eq!(board["labs"][0]["groups"][0]["members"], stuck);
    let projected = class.board(false).to_string();
    assert!(projected.contains("hang") && !projected.contains("Ann"), "{projected}");

    let mut class = class.restart();
    assert_eq!(class.board(true), board);
    class.room.write_snapshot().unwrap();
    assert_eq!(class.restart().board(true), board);
}

#[test]
fn a_name_with_hand_ins_is_reserved_until_the_teacher_frees_it() {
    let mut class = Class::new();
    class.join(1, "Zoë Lee").unwrap();
    class.hand_in(1, "echo", 1).unwrap();
    class.send(1, json!("leave")).unwrap();
    assert_eq!(class.fail(1, 1, "exit"), Err(ClassError::NotJoined));
    assert_eq!(class.join(2, "LEE, zoe"), Err(ClassError::NameTaken));
    assert_eq!(class.join(2, "Zo\u{200b}ë Lee"), Err(ClassError::BadName));
    class.join(1, "Zoë Lee").unwrap();
    class.teach(json!({ "remove": 1 }));
    class.join(2, "Zoë Lee").unwrap();
    assert_eq!(class.hand_in(1, "echo", 1), Err(ClassError::NotJoined));
    assert_eq!(class.board(true)["learners"][0]["handIns"], json!(["echo"]));
}

#[test]
fn a_learners_token_does_not_give_teacher_access() {
    let mut class = Class::new();
    class.join(1, "Ann").unwrap();
    let reply = class.room.handle_teacher(&class.caller(1), TeacherRequest::Download);
    assert_eq!(reply.unwrap_err(), ClassError::NotJoined);
}

#[test]
fn a_limit_stops_only_the_learner_who_reaches_it() {
    let mut class = Class::new();
    for _ in 0..10 {
        assert_eq!(
            class.send(1, json!({ "join": { "code": "A", "name": "Ann" } })),
            Err(ClassError::WrongCode)
        );
    }
    assert_eq!(class.join(1, "Ann"), Err(ClassError::TooFast));
    class.join(2, "Bob").unwrap();
    class.now_s += 60;
    class.join(1, "Ann").unwrap();
    assert_eq!((1..100).filter(|serial| class.fail(1, *serial, "exit").is_ok()).count(), 60);

    assert_eq!(class.hand_in(2, "echo", 600_000), Err(ClassError::TooLarge));
    assert_eq!(
        (0..10).filter(|lab| class.hand_in(2, &lab.to_string(), 500_000).is_ok()).count(),
        8
    );
    class.hand_in(2, "0", 500_000).unwrap();
}

#[test]
fn a_learner_has_one_vote_while_the_slide_is_shown() {
    let mut class = Class::new();
    let ask = json!({ "question": { "question": { "text": "Why?", "choices": ["x", "y"] }, "isOpen": true } });
    class.teach(ask.clone());
    let id = class.join(1, "Ann").unwrap()["question"]["id"].take();
    let vote = |answer: &str| json!({ "vote": { "question": id, "answer": answer } });
    class.send(1, vote("a")).unwrap();
    class.send(1, vote("b")).unwrap();
    assert_eq!(class.send(1, vote("c")), Err(ClassError::BadRequest));
    class.now_s += 60;
    assert_eq!(class.send(1, vote("a")), Err(ClassError::VoteClosed));
    assert_eq!(class.restart().teach(ask)["counts"], json!({ "b": 1 }));
}
