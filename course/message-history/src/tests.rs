//! Plays short stories into a [`History`], and reads the report that the page would get.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{
    Event, History, MessageId, Observation, ProcessState, SECOND, abridge, diagram::ROWS_MAX,
};

/// Three running nodes, each with an empty store.
struct Story {
    history: History,
    now: u64,
}

impl Story {
    fn new() -> Self {
        let mut story = Self { history: History::new(0, 3, BTreeMap::new()), now: 0 };
        for node in 0..3 {
            story.observe(node, Event::Process(ProcessState::Running));
            story.show(node, json!({ "data": {} }), &[]);
        }
        story
    }

    fn observe(&mut self, process: usize, event: Event) {
        self.now += 1000;
        self.history.observe(Observation { at: self.now, process, event });
    }

    fn show(&mut self, node: usize, state: Value, causes: &[MessageId]) {
        self.observe(
            node,
            Event::Shown { state, causes: causes.to_vec(), is_on_timer: causes.is_empty() },
        );
    }

    fn send(
        &mut self,
        from: usize,
        to: usize,
        body: &Value,
        cause: Option<MessageId>,
    ) -> MessageId {
        let id = self.now;
        self.observe(from, Event::Sent { id, to, body: body.clone(), cause });
        id
    }

    fn deliver(
        &mut self,
        from: usize,
        to: usize,
        body: Value,
        cause: Option<MessageId>,
    ) -> MessageId {
        let id = self.send(from, to, &body, cause);
        self.observe(to, Event::Received { id, from, body });
        self.observe(to, Event::Handling(id));
        id
    }

    fn request(&mut self, node: usize, mut body: Value) -> MessageId {
        let id = self.now;
        body["msg_id"] = 1.into();
        self.observe(
            node,
            Event::Requested { id, client: format!("c{id}"), body, tag: None, port: None },
        );
        id
    }

    fn reply(&mut self, node: usize, request: MessageId, mut body: Value) {
        body["in_reply_to"] = 1.into();
        let client = format!("c{request}");
        self.observe(
            node,
            Event::Replied { id: self.now, client, body, cause: None, is_delivered: true },
        );
    }

    fn book_unconfirmed(&mut self, node: usize, name: &str) -> MessageId {
        let request =
            self.request(node, json!({ "type": "write", "key": "table7", "value": name }));
        self.show(node, booked(name), &[request]);
        request
    }

    fn book(&mut self, node: usize, name: &str) {
        let request = self.book_unconfirmed(node, name);
        self.reply(node, request, json!({ "type": "write_ok" }));
    }

    fn copy(&mut self, from: usize, to: usize, name: &str) -> MessageId {
        let id = self.deliver(from, to, heartbeat(&booked(name)), None);
        self.show(to, booked(name), &[id]);
        id
    }

    /// The report after a moment in which nothing happens.
    fn report(&mut self) -> Value {
        self.history.tick(self.now);
        self.now += SECOND;
        self.history.tick(self.now);
        self.history.report(0).parse().unwrap()
    }

    fn lost_values(&mut self) -> Vec<Value> {
        self.report()["lostWrites"]
            .as_array()
            .unwrap()
            .iter()
            .map(|write| write["value"].clone())
            .collect()
    }

    fn listed(&mut self) -> Vec<Value> {
        self.report()["rows"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(|row| row.get("message").cloned())
            .collect()
    }
}

fn booked(name: &str) -> Value {
    json!({ "data": { "table7": name } })
}

fn heartbeat(state: &Value) -> Value {
    json!({ "type": "heartbeat", "state": { "epoch": 2, "values": state["data"] } })
}

#[test]
fn a_write_overwritten_by_replication_is_reported_as_lost_along_with_the_overwriting_message() {
    let mut story = Story::new();
    story.book(0, "Ada");
    story.book(2, "Ben");
    assert!(story.lost_values().is_empty());
    let id = story.copy(2, 0, "Ben");
    assert_eq!(story.lost_values(), ["Ada"]);
    let era = json!({ "name": "epoch", "number": 2 });
    let cause = json!({ "id": id, "from": 2, "kind": "heartbeat", "era": era, "isLate": false });
    assert_eq!(
        story.report()["lostWrites"][0]["removal"],
        json!({
            "kind": "replaced", "process": 0, "key": "table7", "old": "Ada", "new": "Ben",
            "cause": cause, "suspects": [], "mayBeTimer": false,
        })
    );
    story.book(0, "Cleo");
    assert_eq!(story.lost_values(), ["Ada"], "a later write does not undo the loss");
}

#[test]
fn a_value_that_is_replaced_while_the_states_show_no_keys_is_reported_without_a_cause() {
    let mut story = Story::new();
    story.book(0, "Ada");
    story.book(2, "Ben");
    for role in ["leader", "follower"] {
        story.show(0, json!({ "role": role }), &[]);
    }
    assert!(story.lost_values().is_empty());
    story.show(0, booked("Ben"), &[]);
    let report = story.report();
    assert_eq!(
        report["lostWrites"][0]["removal"],
        json!({
            "kind": "replaced", "process": 0, "key": "table7", "old": "Ada", "new": "Ben",
            "cause": null, "suspects": [], "mayBeTimer": true,
        })
    );
    let last_row = report["rows"].as_array().unwrap().last().unwrap();
    assert_eq!(last_row["state"]["changes"][0]["old"], "Ada");
}

#[test]
fn a_write_that_a_client_overwrites_or_deletes_is_not_lost() {
    let mut story = Story::new();
    for name in ["Ada", "Ben", "Ada", "Ada", "Cleo"] {
        story.book(0, name);
        story.copy(0, 1, name);
    }
    story.book_unconfirmed(1, "Dan");
    story.copy(1, 0, "Dan");
    assert!(story.lost_values().is_empty());
    for body in [json!({ "type": "delete", "key": "table7" }), json!({ "type": "clear" })] {
        story.book(2, "Eve");
        let request = story.request(2, body);
        story.show(2, json!({ "data": {} }), &[request]);
        assert!(story.lost_values().is_empty());
    }
}

#[test]
fn a_refused_request_overwrites_nothing() {
    let mut story = Story::new();
    story.book(0, "Ada");
    let request =
        story.request(0, json!({ "type": "cas", "key": "table7", "from": "Eve", "to": "Dan" }));
    story.reply(0, request, json!({ "type": "error", "code": 22 }));
    story.copy(2, 0, "Ben");
    assert_eq!(story.lost_values(), ["Ada"]);
}

#[test]
fn no_loss_is_claimed_without_evidence() {
    let mut unconfirmed = Story::new();
    unconfirmed.book_unconfirmed(0, "Ada");
    unconfirmed.copy(2, 0, "Ben");
    assert!(unconfirmed.lost_values().is_empty());

    let mut never_shown = Story::new();
    let request =
        never_shown.request(0, json!({ "type": "write", "key": "table7", "value": "Ada" }));
    never_shown.reply(0, request, json!({ "type": "write_ok" }));
    assert!(never_shown.lost_values().is_empty());

    let mut too_large = Story::new();
    too_large.book(0, "Ada");
    too_large.show(
        0,
        abridge(&json!({ "data": { "é": "é".repeat(1 << 20), "table7": "Ada" } })),
        &[],
    );
    assert!(too_large.lost_values().is_empty());
}

#[test]
fn a_write_is_missing_only_while_its_node_is_down() {
    let mut story = Story::new();
    story.book(0, "Ada");
    story.observe(0, Event::Process(ProcessState::Paused));
    assert!(story.lost_values().is_empty());
    story.observe(0, Event::Process(ProcessState::Killed));
    assert_eq!(story.report()["lostWrites"][0]["stoppedHolders"], json!([0]));
    story.observe(0, Event::Process(ProcessState::Running));
    story.show(0, booked("Ada"), &[]);
    assert!(story.lost_values().is_empty());
}

/// Ada's booking on n0, and two heartbeats that n0 has handled since: an empty one, and one with Ben.
fn two_heartbeats() -> (Story, [MessageId; 2]) {
    let mut story = Story::new();
    story.book(0, "Ada");
    let empty = story.deliver(1, 0, heartbeat(&json!({ "data": {} })), None);
    let with_ben = story.deliver(2, 0, heartbeat(&booked("Ben")), None);
    (story, [empty, with_ben])
}

#[test]
fn a_state_that_reflects_several_messages_names_them_all_and_blames_none() {
    let (mut story, heartbeats) = two_heartbeats();
    story.show(0, booked("Ben"), &heartbeats);
    let removal = &story.report()["lostWrites"][0]["removal"];
    assert_eq!(removal["cause"], json!(null));
    assert_eq!(removal["suspects"], json!(heartbeats));
    let listed = story.listed();
    for id in heartbeats {
        let message = listed.iter().find(|message| message["id"] == id).unwrap();
        assert_eq!(message["changes"], json!([]));
        assert_eq!(message["after"], json!(null));
    }
}

#[test]
fn a_handler_is_not_blamed_alone_for_a_value_that_only_an_earlier_message_carries() {
    let (mut story, [_, with_ben]) = two_heartbeats();
    let ping = story.deliver(1, 0, json!({ "type": "ping" }), None);
    story.show(0, booked("Ben"), &[ping]);
    assert_eq!(story.report()["lostWrites"][0]["removal"]["suspects"], json!([with_ben, ping]));
}

#[test]
fn a_program_that_shows_its_state_only_on_a_timer_has_all_recent_messages_as_suspects() {
    let mut story = Story::new();
    let id = story.deliver(2, 0, heartbeat(&booked("Ben")), None);
    story.show(0, booked("Ben"), &[]);
    let report = story.report();
    let state = &report["rows"].as_array().unwrap().last().unwrap()["state"];
    assert_eq!(state["suspects"], json!([id]));
    assert_eq!(state["mayBeTimer"], true);
}

#[test]
fn a_client_that_keeps_counting_is_folded_but_the_message_that_erases_its_write_is_not() {
    let mut story = Story::new();
    for count in 10..60 {
        story.book(0, &count.to_string());
        story.copy(0, 1, &count.to_string());
    }
    assert!(story.listed().len() <= 6, "{:?}", story.listed());
    let id = story.copy(2, 0, "12");
    assert_eq!(story.listed().last().unwrap()["id"], id);
}

#[test]
fn a_role_ends_at_the_row_of_the_message_that_ends_it() {
    let mut story = Story::new();
    story.show(0, json!({ "role": "leader" }), &[]);
    let id = story.deliver(2, 0, heartbeat(&booked("Ben")), None);
    story.show(0, json!({ "role": "follower" }), &[id]);
    let sent_at = story.listed()[0]["sentAt"].clone();
    let report = story.report();
    let last = report["conditions"].as_array().unwrap().last().unwrap();
    assert_eq!(*last, json!([sent_at, { "kind": "ordinary", "process": 0 }]));
}

#[test]
fn a_message_that_was_sent_before_a_change_but_undoes_it_stands_below_that_change() {
    let mut story = Story::new();
    story.show(0, json!({ "role": "follower" }), &[]);
    let body = heartbeat(&booked("Ben"));
    let id = story.send(2, 0, &body, None);
    story.show(0, json!({ "role": "leader" }), &[]);
    let elected_at = story.now;
    story.observe(0, Event::Received { id, from: 2, body });
    story.observe(0, Event::Handling(id));
    story.show(0, json!({ "role": "follower" }), &[id]);
    let report = story.report();
    let row = report["rows"].as_array().unwrap().iter().find(|row| row["message"]["id"] == id);
    assert!(row.unwrap()["at"].as_u64().unwrap() > elected_at);
}

#[test]
fn heartbeats_are_folded_unless_they_change_the_receiver() {
    let mut story = Story::new();
    let mut last = 0;
    for count in 0..100 {
        last = story.deliver(0, 1, json!({ "type": "heartbeat", "count": count }), None);
    }
    assert_eq!(story.listed().len(), 1);
    story.show(1, booked("Ada"), &[last]);
    let rows = &story.report()["rows"];
    assert_eq!(rows[1]["fold"][0]["count"], 98);
    assert_eq!(rows[2]["message"]["before"], r#"{"data":{}}"#);
    assert_eq!(rows[2]["message"]["after"], booked("Ada").to_string());
}

#[test]
fn a_repeated_poll_is_listed_when_its_reply_is_new() {
    let mut story = Story::new();
    for task in [None, None, None, Some("pizza")] {
        let request = story.request(0, json!({ "type": "take" }));
        story.reply(0, request, json!({ "type": "take_ok", "task": task }));
    }
    let labels: Vec<_> = story.listed().iter().map(|message| message["label"].clone()).collect();
    assert_eq!(labels, ["take", "take_ok task=null", "take", "take_ok task=pizza"]);
}

#[test]
fn a_message_held_by_a_long_partition_stays_linked_to_its_request() {
    let mut story = Story::new();
    story.observe(0, Event::Links(vec![[0, 1]]));
    let request = story.book_unconfirmed(0, "Ada");
    let body = heartbeat(&booked("Ada"));
    let id = story.send(0, 1, &body, Some(request));
    for _ in 0..5000 {
        story.send(0, 1, &body, None);
    }
    story.observe(0, Event::Links(Vec::new()));
    story.observe(1, Event::Received { id, from: 0, body });
    let listed = story.listed();
    assert_eq!(
        listed.iter().map(|message| &message["fate"]).collect::<Vec<_>>(),
        ["sent", "held", "late"]
    );
    assert!(listed.iter().all(|message| message["request"] == request));
}

#[test]
fn a_replaced_entry_is_reported_with_both_commands_and_is_lost_only_if_it_was_confirmed() {
    let log =
        |terms: &[u64]| json!({ "role": "follower", "first_index": 1, "commit": 0, "log": terms });
    for is_confirmed in [false, true] {
        let mut story = Story::new();
        (0..3).for_each(|node| story.show(node, log(&[]), &[]));
        for (leader, term, name) in [(0, 1, "Ada"), (2, 2, "Ben")] {
            let write = json!({ "type": "write", "key": "table7", "value": name });
            let request = story.request(leader, write.clone());
            let entry = json!({ "term": term, "op": { "request": write, "client": format!("c{request}") } });
            let append =
                json!({ "type": "append", "term": term, "prev_index": 0, "entries": [entry] });
            let id = story.deliver(leader, 1, append, None);
            story.show(1, log(&[term]), &[id]);
            if is_confirmed {
                story.reply(leader, request, json!({ "type": "write_ok" }));
            }
        }
        let note = &story.report()["notes"][0]["note"];
        assert_eq!(note["old"]["command"], "write table7=Ada");
        assert_eq!(note["new"]["command"], "write table7=Ben");
        assert_eq!(story.history.commands(1, &log(&[2]))[&1], "write table7=Ben");
        assert_eq!(story.lost_values().len(), usize::from(is_confirmed));
    }
}

#[test]
fn the_history_stays_bounded_even_for_a_chatty_program() {
    let mut story = Story::new();
    for round in 0..5000_u32 {
        let letters: String =
            round.to_string().bytes().map(|digit| char::from(digit + 49)).collect();
        let body = json!({ "type": letters });
        story.send(0, 1, &body, None);
        story.send(0, 1, &body, None);
    }
    let report = story.report();
    assert!(story.history.traffic.is_within_limits());
    assert_eq!(report["rows"].as_array().unwrap().len(), ROWS_MAX);
    assert_eq!(report["rows"][0]["number"], report["firstNumber"]);
    let next: Value = story.history.report(report["revision"].as_u64().unwrap()).parse().unwrap();
    assert_eq!(next["rows"], json!([]));
}
