//! The data that is written to the stored folder of a new format: at least one example of everything that a system
//! stores. When you add a format, add an example here of what it introduces.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use client::{Value, json};
use harness::{Folder, Up, wait_until};

use crate::promises::requests::{IRC, REDIS, request, talk};

/// Writes with a serial. Later builds retry them, and the retries must have no effect.
const ONE_PUT: &str = r#"SERIAL 1 POST /kv {"key":"once","value":"1"}"#;
const ONE_TASK: &str = r#"SERIAL 1 POST /task {"type":"once","queue":"once","payload":1}"#;

/// Fills the new cluster at this address, and returns the requests that read its data back.
pub(crate) type Fill = fn(address: &str) -> Vec<&'static str>;

pub(crate) fn fill_kv(address: &str) -> Vec<&'static str> {
    let put = |key: &str, value: &str| {
        request(address, &format!("POST /kv {}", json!({ "key": key, "value": value })));
    };
    for number in 0..300 {
        if number == 148 {
            // The compaction below keeps history from this deletion on.
            request(address, "DELETE /kv/k020");
        }
        put(&format!("k{:03}", number % 100), &format!("v{number}-é"));
    }
    put("big", &"x".repeat(900_000));
    request(address, ONE_PUT);
    request(address, "DELETE /kv/k010");
    for line in [
        r#"POST /v3/lease/grant {"ID":"7","TTL":"8000000"}"#,
        r#"POST /v3/lease/keepalive {"ID":"7"}"#,
        r#"POST /v3/kv/put {"key":"bGVhc2Vk","value":"eA==","lease":"7"}"#,
        r#"POST /v3/kv/compaction {"revision":"150"}"#,
        r#"POST /v3/auth/role/add {"name":"r"}"#,
        r#"POST /v3/auth/role/grant {"name":"r","perm":{"permType":"READWRITE","key":"aw==","range_end":"bA=="}}"#,
        r#"POST /v3/auth/user/add {"name":"ann","password":"secret"}"#,
        r#"POST /v3/auth/user/grant {"user":"ann","role":"r"}"#,
    ] {
        request(address, line);
    }
    withdraw_from_lock(address);
    vec![
        "POST /v3/maintenance/hashkv {}",
        ONE_PUT,
        "GET /kv/k000",
        r#"POST /v3/lease/timetolive {"ID":"7","keys":true}"#,
        r#"POST /v3/auth/user/get {"name":"ann"}"#,
        r#"POST /v3/auth/role/get {"role":"r"}"#,
        "GET /members",
    ]
}

/// Cancels a call for the lock `l`. The call's key `l/9` was already put once, so it remains, with a withdrawal count
/// of 1.
fn withdraw_from_lock(address: &str) {
    for line in [
        r#"POST /v3/lease/grant {"ID":"8","TTL":"8000000"}"#,
        r#"POST /v3/lease/grant {"ID":"9","TTL":"8000000"}"#,
        r#"POST /v3/lock/lock {"name":"bA==","lease":"8"}"#,
        r#"POST /v3/kv/put {"key":"bC85","lease":"9"}"#,
    ] {
        request(address, line);
    }
    let mut call = TcpStream::connect(address).unwrap();
    let body = r#"{"name":"bA==","lease":"9"}"#;
    let head =
        format!("POST /v3/lock/lock HTTP/1.1\r\nhost: localhost\r\ncontent-length: {}", body.len());
    write!(call, "{head}\r\n\r\n{body}").unwrap();
    let key = || request(address, r#"POST /v3/kv/range {"key":"bC85"}"#);
    wait_until("the call waits", || key()["kvs"][0]["version"] == "2");
    let applied = || request(address, "GET /status")["applied"].as_u64().unwrap();
    let before = applied();
    drop(call);
    wait_until("the call is withdrawn", || applied() > before);
}

pub(crate) fn fill_queue(address: &str) -> Vec<&'static str> {
    let put = |task| request(address, &format!("POST /task {task}"));
    request(address, r#"PUT /queues/slow {"maxLength":7}"#);
    for number in 0..50 {
        put(
            json!({ "type": "email", "queue": "jobs", "payload": { "n": number, "text": "Grüße €" } }),
        );
    }
    // Delays follow the wall clock, so this one ends in the next century.
    put(
        json!({ "type": "later", "queue": "jobs", "payload": null, "delayMs": 3_000_000_000_000_u64 }),
    );
    let dead =
        json!({ "type": "dead", "queue": "dead", "payload": 3, "maxRetries": 1, "key": "again" });
    put(dead.clone());
    for (queue, how) in [("jobs", "complete"), ("dead", "fail")] {
        let task = request(address, &format!("GET /dequeue?queue={queue}"));
        let id = task["id"].as_str().expect("a task has an id");
        let body = match how {
            "complete" => json!({ "lease": task["lease"], "result": { "sent": true } }),
            _ => json!({ "lease": task["lease"], "error": "böse" }),
        };
        request(address, &format!("POST /{how}/{id} {body}"));
    }
    put(dead);
    request(address, ONE_TASK);
    vec![
        ONE_TASK,
        "GET /stats?queue=jobs",
        "GET /queues",
        "GET /queues/slow",
        "GET /dead?queue=dead",
        "GET /task/1",
        "GET /peek?queue=jobs",
        "GET /peek?queue=dead",
    ]
}

/// One value of each type, some of them larger than a tree node.
pub(crate) fn fill_store(address: &str) -> Vec<&'static str> {
    request(address, r#"PUT /key/text {"n":1,"text":"Grüße"}"#);
    // These databases are large enough that flushing or swapping them reassigns their namespaces.
    let many: String = (0..600).map(|number| format!(" k{number} v")).collect();
    let mut lines = format!("select 1\r\nmset{many}\r\nflushdb\r\nmset{many}\r\nselect 0\r\n");
    lines += "move text 1\r\nswapdb 0 1\r\n";
    for number in 0..400 {
        lines += &format!(
            "rpush list {number}\r\nhset hash f{number} v{number}\r\nsadd set m{number}\r\n"
        );
        lines += &format!(
            "zadd sorted {} m{number}\r\nxadd stream {}-1 f v{number}\r\n",
            number % 7,
            number + 1
        );
    }
    lines +=
        "lpop list 50\r\nhdel hash f1 f2\r\nzincrby sorted 2.5 m9\r\nxtrim stream maxlen 30\r\n";
    lines += "xgroup create stream workers 375-1\r\nxreadgroup group workers ann count 9 streams stream >\r\n";
    lines += "xreadgroup group workers bob count 5 streams stream >\r\nxack stream workers 376-1 386-1\r\n";
    lines +=
        "hexpireat hash 4000000000 fields 2 f3 f4\r\nhsetex hash ex 2000000000 fields 1 f5 new\r\n";
    lines +=
        "xgroup createconsumer stream workers eve\r\nxackdel stream workers acked ids 1 377-1\r\n";
    lines += "msetex 1 compared old\r\nset compared new ifeq old\r\n";
    lines += "pfadd sketch a b c\r\ngeoadd places 13.361389 38.115556 Palermo\r\n";
    lines += "spublish news hello\r\n";
    lines += "setrange long 200000 end\r\nset date x exat 4000000000\r\nselect 3\r\nset other 3\r\nselect 0\r\n";
    lines += "script load \"return redis.call('get', KEYS[1])\"\r\nconfig set maxmemory-policy allkeys-lru\r\n";
    lines += "function load \"#!lua name=stored\\nredis.register_function('stored', function(_, args) \
              return args[1] end)\"\r\n";
    lines += "eval \"return 1\" 0\r\n";
    lines += "importing 86400 place\r\n";
    // This value is larger than a log entry, so it is written in chunks.
    let set = |number: u32| format!("set m:{:05} {}\r\n", number % 5000, "x".repeat(90));
    lines += &format!("multi\r\n{}exec\r\n", (0..20_000).map(set).collect::<String>());
    talk(address, REDIS, &lines);
    vec![
        "GET /key/text",
        "REDIS get k599",
        "REDIS strlen m:04999",
        "REDIS lrange list 0 -1",
        "REDIS hget hash f399",
        "REDIS hlen hash",
        "REDIS hexpiretime hash fields 3 f2 f3 f6",
        "REDIS hexpire hash 9 nx fields 1 f5",
        "REDIS get compared",
        "REDIS evalsha e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0",
        "REDIS scard set",
        "REDIS sismember set m77",
        "REDIS zrange sorted 0 -1 withscores",
        "REDIS xrange stream - +",
        "REDIS xpending stream workers",
        "REDIS xinfo groups stream",
        "REDIS pfcount sketch",
        "REDIS geohash places Palermo",
        "REDIS strlen long",
        "REDIS expiretime date",
        "REDIS dbsize",
        "REDIS evalsha 4e6d8fc8bb01276962cce5371fa795a7763657ae 1 date",
        "REDIS config get maxmemory-policy",
        "REDIS fcall stored 0 7",
    ]
}

pub(crate) fn fill_chat(address: &str) -> Vec<&'static str> {
    let mut lines = String::from("NICK ann\r\nUSER ann 0 * :Ann\r\nJOIN #room\r\n");
    for number in 0..20 {
        lines += &format!("PRIVMSG #room :line {number}, Grüße\r\n");
    }
    lines += "TOPIC #room :what it is about\r\nMODE #room +smlb 9 troll!*@*\r\nAWAY :at lunch\r\n";
    lines += "JOIN #open\r\nPRIVMSG #open :inherited\r\nPART #open\r\n";
    talk(address, IRC, &lines);
    let mut visitors = 0..;
    let mut take_over = |commands: &str| {
        wait_until("a visitor becomes the operator", || {
            let nick = format!("visitor{}", visitors.next().unwrap());
            let lines = format!(
                "NICK {nick}\r\nUSER v 0 * :V\r\nJOIN #open\r\n{commands}\r\nPART #open\r\n"
            );
            talk(address, IRC, &lines).contains(&format!("@{nick}"))
        });
    };
    // Edited and deleted messages, and bans.
    send_json(
        address,
        &[
            json!({ "type": "login", "user": "web", "client": "a secret" }),
            json!({ "type": "register", "password": "sesame-seed" }),
            json!({ "type": "join", "room": "edits" }),
            json!({ "type": "message", "room": "edits", "content": "one\ntwo" }),
            json!({ "type": "message", "room": "edits", "content": "a secret" }),
            json!({ "type": "edit", "room": "edits", "sequence": 1, "content": "one\n2" }),
            json!({ "type": "delete", "room": "edits", "sequence": 2 }),
            json!({ "type": "ban", "room": "edits", "user": "ann", "address": true }),
            json!({ "type": "ban", "room": "edits", "range": "192.0.2.0/24" }),
        ],
    );
    // A message that is hidden from the second visitor, but that an account can still read. The room records that it
    // was taken over, and the visits of these guests.
    take_over("MODE #open +iII visitor*!*@* web!*@*\r\nPRIVMSG #open :hidden");
    take_over("MODE #open -i");
    vec![
        "GET /rooms/room/messages?limit=50",
        "GET /rooms/edits/messages?limit=50",
        "GET /rooms/open/messages",
    ]
}

/// Sends messages to the chat over a WebSocket, in small frames masked with zeros, and waits until all were handled.
fn send_json(address: &str, messages: &[Value]) {
    let mut stream = TcpStream::connect(address).expect("the node serves");
    let head = "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                sec-websocket-version: 13\r\nsec-websocket-key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n";
    stream.write_all(head.as_bytes()).expect("the node takes it");
    for message in messages.iter().chain([&json!({ "type": "ping" })]) {
        let text = message.to_string();
        let length = u8::try_from(text.len()).expect("the message is short");
        assert!(length < 126, "{text}");
        let frame = [&[0x81, 0x80 | length, 0, 0, 0, 0], text.as_bytes()].concat();
        stream.write_all(&frame).expect("the node takes it");
    }
    let mut received = String::new();
    let mut part = [0; 4096];
    while !received.contains("\"pong\"") {
        let count = stream.read(&mut part).expect("the node replies");
        assert!(count > 0, "the node closed the connection: {received}");
        received += &String::from_utf8_lossy(&part[..count]);
    }
    assert!(!received.contains("\"error\""), "{received}");
}

/// A card whose number is known, with a payment that succeeded, one that was declined and a tombstone.
pub(crate) fn fill_bank(address: &str) -> Vec<&'static str> {
    open_card(address);
    let token = request(address, CARD_TOKEN)["card"].as_str().expect("a token").to_owned();
    for (number, amount) in [("one", 12_000), ("two", 90_000)] {
        let payment = json!({ "card": token, "amount": amount });
        request(address, &format!("PUT /payments/{number} {payment}"));
    }
    request(address, "DELETE /payments/late");
    vec![
        CARD_TOKEN,
        "GET /cards",
        "GET /payments",
        "DELETE /payments/late",
        "DELETE /payments/one",
        "DELETE /payments/two",
    ]
}

/// Animals, a customer with a basket, and orders of every result. The shop needs a bank only while it is filled.
pub(crate) fn fill_shop(address: &str) -> Vec<&'static str> {
    const BANK_PORT: u16 = 17_101;
    let folder = Folder::new("bank-of-shop");
    let port = BANK_PORT.to_string();
    let args = ["--system", "bank", "--port", &port, "--nodes", "1"];
    let bank = Up::start_on_fixed_ports(&folder.join("data"), BANK_PORT, 1, &args);
    open_card(&bank.addresses()[0]);
    let endpoint = json!({ "at": bank.addresses()[0], "posts": true });
    request(address, &format!("PUT /bank {endpoint}"));
    order_animals(address);
    bank.stop();
    ORDERS_OF_SHOP.to_vec()
}

/// The shop and the bank in one log.
pub(crate) fn fill_market(address: &str) -> Vec<&'static str> {
    open_card(address);
    request(address, &format!("PUT /bank {}", json!({ "at": address, "posts": false })));
    order_animals(address);
    [ORDERS_OF_SHOP, &["GET /cards", "GET /payments"]].concat()
}

const CARD_TOKEN: &str = r#"POST /tokens {"cardNumber":"4242424242424242"}"#;

const ORDERS_OF_SHOP: &[&str] = &[
    "GET /animals",
    "GET /orders",
    "GET /orders?customer=ann",
    "ANN GET /orders/1",
    "ANN GET /orders/3",
    "ANN GET /basket",
    ONE_ANIMAL,
];

const ONE_ANIMAL: &str =
    r#"SERIAL 1 POST /animals {"species":"fish","name":"Blub","price":100,"picture":"key"}"#;

fn open_card(address: &str) {
    request(address, r#"POST /cards {"cardNumber":"4242424242424242","balance":50000}"#);
}

/// The second of three orders is declined, which returns its animal to the basket.
fn order_animals(address: &str) {
    for (name, price) in [("Minou", 12_000), ("Rex", 90_000), ("Coco", 25_000)] {
        let animal = json!({ "species": "pet", "name": name, "price": price });
        request(address, &format!("POST /animals {animal}"));
    }
    request(address, ONE_ANIMAL);
    request(address, r#"POST /customers {"name":"ann","password":"secret"}"#);
    for (order, animal) in [(1, 1), (2, 2), (3, 3)] {
        request(address, &format!("ANN PUT /basket/{animal}"));
        if order == 3 {
            request(address, "ANN DELETE /basket/2");
        }
        let order = format!(r#"ANN POST /orders/{order} {{"cardNumber":"4242424242424242"}}"#);
        let result = request(address, &order);
        assert_ne!(result["state"], "held", "the bank responds");
    }
    request(address, "ANN PUT /basket/4");
}

/// Values of each kind: siblings, a tombstone, a map with all other kinds, and a bucket in which the last write wins.
pub(crate) fn fill_dynamo(address: &str) -> Vec<&'static str> {
    for number in 0..300 {
        request(address, &format!(r#"PUT /key/many-{number} {{"value": "{number:080}"}}"#));
    }
    // This many additions are folded into a running total.
    for _ in 0..20 {
        request(address, r#"POST /counter/hits {"add": 3}"#);
    }
    for line in [
        r#"PUT /key/color {"value": "red"}"#,
        r#"PUT /key/color {"value": "blue"}"#,
        r#"PUT /key/gone {"value": "soon"}"#,
        r#"DELETE /key/gone {}"#,
        r#"POST /counter/visits {"add": 7}"#,
        r#"POST /counter/visits {"add": -2}"#,
        r#"POST /set/tags {"insert": ["a", "b"]}"#,
        r#"POST /map/cart {"fields": {"apples": {"counter": {"add": 2}}, "notes": {"set": {"insert": ["ripe"]}}}}"#,
        r#"PUT /bucket/sessions {"lastWriteWins": true}"#,
        r#"PUT /key/sessions/ann {"value": "1"}"#,
        r#"PUT /key/sessions/ann {"value": "2"}"#,
        r#"DELETE /key/sessions/bob {}"#,
        r#"PUT /key/sessions/bob {"value": "back"}"#,
    ] {
        let response = request(address, line);
        assert!(response.get("error").is_none(), "{line}: {response}");
    }
    vec![
        "GET /key/color?r=3",
        "GET /key/many-0?r=3",
        "GET /key/many-299?r=3",
        "GET /key/sessions/ann?r=3",
        "GET /key/sessions/bob?r=3",
        "GET /counter/hits?r=3",
        "GET /counter/visits?r=3",
        "GET /set/tags?r=3",
        "GET /map/cart?r=3",
        "GET /members",
    ]
}
