//! Subscribers of the chat.

use chat::{
    ChatMachine, ClaimNick, Command, EditMessage, Failure, Flag, MaskList, MessageKind, Mode,
    PostMessage, Response, Role, RoomChange,
};
use chat_service::{ChatService, ResumeFrom, SubscriptionEvent};
use kernel::{Bytes, ClientId, FormatVersion, Session};

use super::node::{Call, TestNode};

const USER: Bytes = Bytes::from_static(b"ann");

fn claim(name: Bytes) -> Command {
    Command::ClaimNick(ClaimNick {
        name,
        client: ClientId(1),
        password_hash: Bytes::new(),
        allow_multiple: true,
        reserve_ms: 60_000,
        address: None,
    })
}

fn post(room: &'static str) -> Command {
    Command::PostMessage(PostMessage {
        room: room.into(),
        user: USER,
        kind: MessageKind::Message,
        text: "hello".into(),
        reply_to: 0,
        fields: Vec::new(),
    })
}

#[test]
fn the_cost_of_a_message_does_not_grow_with_the_subscribers_of_other_rooms() {
    let cost = |count| {
        let mut node = TestNode::<ChatMachine>::new(FormatVersion::LATEST);
        let service = ChatService::start(node.local.clone());
        node.write(&claim(USER));
        for room in ["busy", "quiet"] {
            node.write(&Command::OpenRoom { room: room.into(), user: USER });
        }
        let subscribe = |number: usize| {
            let mut subscription = service.subscribe(&format!("user{number}").into());
            subscription.add_room(&"quiet".into());
            node.call(async move {
                while !matches!(subscription.next().await, SubscriptionEvent::Events(_)) {}
            })
        };
        let mut subscribers: Vec<_> = (0..count).map(subscribe).collect();
        let cost = node.cost_of_writes(|_| post("busy"));
        assert_eq!(subscribers.iter_mut().filter_map(Call::result).count(), 0);
        node.write(&post("quiet"));
        assert_eq!(subscribers.iter_mut().filter_map(Call::result).count(), count);
        cost
    };
    assert_eq!(cost(200), cost(1));
}

#[test]
fn a_guest_does_not_become_operator_in_a_format_where_that_would_delete_messages() {
    for (format, role) in
        [(FormatVersion(16), Role::Guest), (FormatVersion::LATEST, Role::Operator)]
    {
        let mut node = TestNode::<ChatMachine>::new(format);
        let service = ChatService::start(node.local.clone());
        let room = Bytes::from("den");
        node.write(&claim(USER));
        node.write(&Command::EnterRoom {
            room: room.clone(),
            user: USER,
            key: Bytes::new(),
            takes_operator: true,
        });
        node.write(&post("den"));
        let change = RoomChange::Modes(vec![
            Mode::Flag(Flag::InviteOnly, true),
            Mode::Mask(MaskList::Invited, "bob!*@*".into(), true),
            Mode::Operator(USER, false),
        ]);
        node.write(&Command::ChangeRoom { room: room.clone(), user: USER, change });
        node.wait_ms(1);
        node.write(&claim("bob".into()));
        let mut bob = service.subscribe(&"bob".into());
        let mut joining = node.call(async move {
            bob.join_room(&room, ResumeFrom::Now, Some(""), true, |_| String::new()).await
        });
        assert_eq!(joining.result().unwrap().unwrap().details.role, role);
    }
}

#[test]
fn without_space_for_idempotency_keys_a_message_is_deleted_once_but_not_posted_or_edited() {
    let mut node = TestNode::<ChatMachine>::new(FormatVersion::LATEST);
    let service = ChatService::start(node.local.clone());
    node.write(&claim(USER));
    node.write(&Command::OpenRoom { room: "den".into(), user: USER });
    node.write(&post("den"));
    node.refuse_keys();
    let mut write = |command: Command| {
        let service = service.clone();
        let session = Some(Session::new(ClientId(7), 1));
        node.call(async move { service.write(&command, session).await.ok() }).result().unwrap()
    };
    let edit = |text: &'static str| {
        Command::EditMessage(EditMessage {
            room: "den".into(),
            user: USER,
            number: 1,
            text: text.into(),
        })
    };
    assert_eq!([post("den"), edit("new")].map(&mut write), [None, None]);
    assert!(matches!(write(edit("")), Some(Response::Posted { number: 2, .. })));
    assert_eq!(write(edit("")), Some(Response::Failed(Failure::NoMessage)));
}
