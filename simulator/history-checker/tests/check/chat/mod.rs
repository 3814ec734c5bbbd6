//! Each rule of a chat has a history that violates it, and similar ones that do not.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

use archipel_history_checker::{
    Process,
    chat::{
        ChatHistory, ChatInput, ChatOutput, DisplayError, DisplayedMessages, Event, Guarantees,
        Rule, ShownMessage, check_chat,
    },
};

/// Reads a history with one operation a line. `?` at the end leaves the outcome unknown:
///
/// ```text
/// say TEXT NUMBER [REPLY-TO]              a message in the room with epoch 1
/// edit NUMBER TEXT NUMBER                 gives a message another text, which a message of its own records
/// forge NUMBER TEXT NUMBER                the same by another user
/// read AFTER FIRST [TEXT[@TIME][<REPLY-TO][~EDITED] ...]   a page, numbered from AFTER + 1, or from FIRST
/// hole AFTER FIRST LAST [NUMBER:TEXT ...]         a page with explicit numbers
/// born EPOCH TEXT NUMBER                  like say, in a room with another epoch
/// giveup                                  the owner deletes the room
/// last NODE [NAME ...]                    the last presence report of a node
/// people [NAME ...]                       the users shown as present
/// pass N                                  N reads without new information
/// ```
fn history(script: &str) -> ChatHistory {
    let mut history = ChatHistory::default();
    let mut processes = 0;
    let mut push = |call: ChatInput, response: Option<ChatOutput>| {
        processes += 1;
        history.push(Process(processes), Event::Invoke(call)).unwrap();
        let end = response.map_or(Event::Info, Event::Ok);
        history.push(Process(processes), end).unwrap();
    };
    for line in script.split('\n').map(str::trim).filter(|line| !line.is_empty()) {
        let mut tokens: Vec<&str> = line.split_whitespace().collect();
        let is_unknown = tokens.pop_if(|token| *token == "?").is_some();
        let number = |token: &str| token.parse::<u64>().unwrap();
        let room = b"r".to_vec();
        let (call, response) = match tokens[..] {
            [verb @ ("say" | "born" | "edit" | "forge"), ref rest @ ..] => post(verb, rest),
            ["read", after, first, ref lines @ ..] => {
                let after = number(after);
                let first = number(first);
                let numbered = ((after + 1).max(first)..).zip(lines);
                let lines: Vec<ShownMessage> =
                    numbered.map(|(number, token)| message(number, token)).collect();
                let last = lines.last().map_or(after, |line| line.number);
                (ChatInput::Read { room, after }, ChatOutput::Page { epoch: 1, first, last, lines })
            }
            ["hole", after, first, last, ref lines @ ..] => {
                let lines = lines.iter().map(|token| numbered_message(token)).collect();
                let first = number(first);
                let last = number(last);
                let page = ChatOutput::Page { epoch: 1, first, last, lines };
                (ChatInput::Read { room, after: number(after) }, page)
            }
            ["giveup"] => (ChatInput::DeleteRoom(room), ChatOutput::Done),
            ["last", node, ref names @ ..] => {
                let users = names.iter().map(|name| (room.clone(), (*name).into(), true)).collect();
                (
                    ChatInput::ReportPresence {
                        node: number(node),
                        incarnation: 9,
                        users,
                        is_last: true,
                    },
                    ChatOutput::Done,
                )
            }
            ["people", ref names @ ..] => (
                ChatInput::ListUsers(room),
                ChatOutput::Users(names.iter().map(|name| (*name).into()).collect()),
            ),
            ["pass", count] => {
                for _ in 0..number(count) {
                    push(ChatInput::ListUsers(b"other".to_vec()), Some(ChatOutput::Refused));
                }
                continue;
            }
            _ => panic!("{line}"),
        };
        push(call, (!is_unknown).then_some(response));
    }
    history
}

/// A message that is posted or edited, and the response.
fn post(verb: &str, tokens: &[&str]) -> (ChatInput, ChatOutput) {
    let room = b"r".to_vec();
    let number = |token: &str| token.parse::<u64>().unwrap();
    let posted = |epoch, at| ChatOutput::Posted { epoch, number: number(at) };
    match (verb, tokens) {
        ("say", [text, at, reply @ ..]) => {
            let reply_to = reply.first().map_or(0, |token| number(token));
            (ChatInput::PostMessage { room, text: (*text).into(), reply_to }, posted(1, at))
        }
        ("born", [epoch, text, at]) => {
            let call = ChatInput::PostMessage { room, text: (*text).into(), reply_to: 0 };
            (call, posted(number(epoch), at))
        }
        (_, [edited, text, at]) => {
            let number = number(edited);
            let text = (*text).into();
            let is_author = verb == "edit";
            (ChatInput::EditMessage { room, number, text, is_author }, posted(1, at))
        }
        _ => panic!("{verb} {tokens:?}"),
    }
}

fn numbered_message(token: &str) -> ShownMessage {
    let (number, text) = token.split_once(':').unwrap();
    message(number.parse().unwrap(), text)
}

fn message(number: u64, token: &str) -> ShownMessage {
    let (token, edits) = token.split_once('~').unwrap_or((token, "0"));
    let (token, reply_to) = token.split_once('<').unwrap_or((token, "0"));
    let (text, time) = token.split_once('@').unwrap_or((token, ""));
    let time_ms = time.parse().unwrap_or(number * 10);
    let [reply_to, edits] = [reply_to, edits].map(|token| token.parse().unwrap());
    ShownMessage { number, text: text.into(), reply_to, edits, time_ms }
}

fn find_violation(script: &str) -> Option<(Rule, Vec<usize>)> {
    check_chat(&history(script), &Guarantees { kept_messages_min: 3, page_messages_max: 1000 })
        .map(|violation| (violation.rule, violation.operations))
}

#[test]
fn a_history_that_can_be_explained_has_no_violation() {
    let consistent = [
        "say a 1\n say b 2 1\n read 0 1 a b<1\n read 1 1 b<1\n read 2 1",
        // A post of unknown outcome may be there, or not.
        "say a 1 ?\n read 0 1 a\n say b 2 ?\n say c 2\n read 1 1 c",
        // Three messages are kept.
        "say a 1\n say b 2\n say c 3\n say d 4\n read 0 2 b c d",
        // An edited message keeps its number, and the record of the edit has the present text.
        "say a 1\n edit 1 b 2\n read 0 1 b b~1\n edit 1 c 3\n read 0 1 c c~1 c~1",
        // An edit of unknown outcome may have taken effect, also after a later one.
        "say a 1\n edit 1 b 2 ?\n read 0 1 a\n edit 1 c 3\n read 0 1 b b~1 b~1",
        "last 1 anna\n last 2 bo\n people\n pass 300\n people anna bo",
        // A new room may take the name of a room that may have been deleted.
        "say a 1\n say b 2\n giveup ?\n hole 0 3 2\n born 2 c 1\n born 2 d 2",
    ];
    for script in consistent {
        assert_eq!(find_violation(script), None, "{script}");
    }
}

#[test]
fn each_rule_has_a_history_that_breaks_it() {
    let violations: &[(Rule, &[usize], &str)] = &[
        (Rule::NeverPosted, &[0], "read 0 1 a\n say a 1"),
        (Rule::TwoNumbers, &[0, 1], "say a 1\n read 0 1 a a"),
        (Rule::DuplicateNumber, &[0, 3], "say a 1\n say b 2 ?\n say c 2\n read 0 1 b"),
        (Rule::DuplicateNumber, &[0, 1], "say a 1\n say b 1"),
        (Rule::MissingMessage, &[3], "say a 1\n say b 2\n say c 3\n hole 0 1 3 1:a 3:c"),
        (Rule::MissingMessage, &[2], "say a 1\n say b 2\n hole 0 1 2 1:a"),
        (Rule::LostMessage, &[1, 2], "say a 1\n say b 2\n read 0 1 a"),
        (Rule::LostMessage, &[0, 1], "say a 1\n born 2 b 1"),
        (Rule::LostMessage, &[2, 3], "say a 1\n giveup\n born 2 b 1\n say c 2"),
        (Rule::DroppedEarly, &[3], "say a 1\n say b 2\n say c 3\n read 0 2 b c"),
        (Rule::ReplyFirst, &[0], "say a 1 1"),
        (Rule::ReplyFirst, &[1], "say a 1 ?\n read 0 1 a<2"),
        (Rule::TimeGoesBack, &[2], "say a 1\n say b 2\n read 0 1 a@20 b@20"),
        (Rule::OldText, &[1, 2], "say a 1\n edit 1 b 2\n read 0 1 a a~1"),
        (Rule::OldText, &[2, 3], "say a 1\n edit 1 b 2\n edit 1 c 3\n read 0 1 b b~1 b~1"),
        (Rule::TwoNumbers, &[2, 3], "say a 1\n say b 2\n edit 1 c 3\n read 0 1 c c c~1"),
        (Rule::DuplicateNumber, &[0, 1], "say a 1\n edit 1 b 1"),
        (Rule::ForeignEdit, &[1], "say a 1\n forge 1 b 2"),
        (Rule::NeverPosted, &[2], "say a 1\n forge 1 b 2 ?\n read 0 1 b b~1"),
        (Rule::WrongPresence, &[0, 301], "last 1 anna\n pass 300\n people anna ghost"),
        (Rule::WrongPresence, &[0, 301], "last 1 anna\n pass 300\n people"),
    ];
    for (rule, operations, script) in violations {
        assert_eq!(find_violation(script), Some((*rule, operations.to_vec())), "{script}");
    }
    for rule in Rule::ALL {
        assert!(violations.iter().any(|(broken, ..)| *broken == rule), "{rule:?}");
    }
}

#[test]
fn a_reader_gets_each_message_once_or_learns_that_some_are_missing() {
    let mut displayed = DisplayedMessages::after(1, 3);
    assert_eq!(displayed.check_complete(1, 1, 3), Ok(()));
    assert_eq!(displayed.check_complete(1, 1, 4), Err(DisplayError::Withheld));
    assert_eq!(displayed.show(1, 4), Ok(()));
    assert_eq!(displayed.show(1, 4), Err(DisplayError::Repeated));
    assert_eq!(displayed.show(1, 6), Err(DisplayError::Skipped));
    assert_eq!(
        displayed.show(2, 5),
        Err(DisplayError::Skipped),
        "that is another room of this name"
    );
    displayed.note_gap();
    assert_eq!(displayed.show(1, 4), Err(DisplayError::Repeated));
    assert_eq!(displayed.check_complete(2, 1, 0), Ok(()));
    assert_eq!(displayed.check_complete(2, 1, 1), Err(DisplayError::Withheld));
    assert_eq!(displayed.show(2, 1), Ok(()));
    assert_eq!(displayed.show(1, 5), Err(DisplayError::Repeated), "the room is no more");
}
