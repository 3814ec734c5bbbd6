//! Subscribers of the chat.

use chat::{ChatMachine, ClaimNick, Command, MessageKind, PostMessage};
use chat_service::{ChatService, SubscriptionEvent};
use kernel::{Bytes, ClientId, FormatVersion};

use super::node::{Call, TestNode};

const USER: Bytes = Bytes::from_static(b"ann");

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
fn a_message_costs_the_same_beside_one_subscriber_of_another_room_and_beside_many() {
    let cost = |count| {
        let mut node = TestNode::<ChatMachine>::new(FormatVersion::LATEST);
        let service = ChatService::start(node.local.clone());
        node.write(&Command::ClaimNick(ClaimNick {
            name: USER,
            client: ClientId(1),
            password_hash: Bytes::new(),
            allow_multiple: true,
            reserve_ms: 60_000,
            address: None,
        }));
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
