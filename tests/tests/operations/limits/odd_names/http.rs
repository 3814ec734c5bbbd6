//! Each parameter and field of each route in the OpenAPI documents, and the methods of etcd through its gateway.

use std::fs;

use client::encode;
use harness::http::Client;
use serde_json::{Value, json};

use super::{assert_unharmed, names, start};

/// The examples of the reference. They are valid, so that a request is not refused for something other than the name.
const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/reference/examples");

const SET_ADDRESSES: [(&str, &str); 3] =
    [("POST", "/members"), ("PUT", "/bank"), ("DELETE", "/bank")];

/// `NAME` stands for a name as text, and `BYTES` for one in Base64.
const ETCD_CALLS: &str = r#"kv/put {"key":BYTES,"value":BYTES}
kv/range {"key":BYTES,"range_end":BYTES}
kv/range {"key":"YQ==","range_end":BYTES,"revision":1}
kv/txn {"compare":[{"key":BYTES}],"failure":[{"request_put":{"key":BYTES}}]}
kv/deleterange {"key":BYTES}
lock/lock {"name":BYTES,"lease":7}
lock/unlock {"key":BYTES}
election/campaign {"name":BYTES,"lease":7}
election/leader {"name":BYTES}
election/proclaim {"leader":{"name":BYTES,"key":BYTES,"lease":7}}
election/resign {"leader":{"name":BYTES,"key":BYTES,"lease":7}}
kv/deleterange {"key":"AA==","range_end":"AA=="}
auth/role/add {"name":NAME}
auth/role/grant {"name":NAME,"perm":{"key":BYTES}}
auth/role/get {"role":NAME}
auth/user/add {"name":NAME,"options":{"no_password":true}}
auth/user/grant {"user":NAME,"role":NAME}
auth/user/get {"name":NAME}
auth/user/changepw {"name":NAME,"password":"secret"}
auth/authenticate {"name":NAME,"password":"secret"}
auth/user/revoke {"name":NAME,"role":NAME}
auth/role/revoke {"role":NAME,"key":BYTES}
auth/user/delete {"name":NAME}
auth/role/delete {"role":NAME}"#;

#[derive(Clone, Debug, Default)]
struct Request {
    method: String,
    path: String,
    query: Vec<String>,
    headers: Vec<(String, String)>,
    body: Option<Value>,
}

impl Request {
    /// Reads a line such as `200 PUT /basket/1 ann:secret {}`.
    fn of_example(line: &str) -> Option<Self> {
        let line = line.strip_prefix('2')?.replace("wait=30", "wait=0").replace("<id>", "1");
        let line = line.replace("<key>", "1");
        let (head, body) = line.split_at(line.find(['{', '[', '"']).unwrap_or(line.len()));
        let words: Vec<&str> = head.split_whitespace().collect();
        let (path, query) = words[2].split_once('?').unwrap_or((words[2], ""));
        Some(Self {
            method: words[1].into(),
            path: path.into(),
            query: query.split_terminator('&').map(String::from).collect(),
            headers: words.get(3).map(|credentials| basic(credentials)).into_iter().collect(),
            body: serde_json::from_str(body).ok(),
        })
    }

    /// Variants of the request, with `name` in each place that `operation` describes.
    fn variants(&self, template: &str, operation: &Value, name: &str) -> Vec<Self> {
        let mut all = Vec::new();
        let mut vary = |change: &dyn Fn(&mut Self)| {
            all.push(self.clone());
            change(all.last_mut().unwrap());
        };
        // A request head this long is refused before routing, and its connection is closed.
        let parameters =
            if name.len() < 10_000 { operation["parameters"].as_array() } else { None };
        for parameter in parameters.into_iter().flatten() {
            let key = parameter["name"].as_str().unwrap();
            let value = encode(name);
            match parameter["in"].as_str().unwrap() {
                "path" => vary(&|request| request.path = with_parameter(template, &value)),
                "header" => vary(&|request| request.headers.push((key.into(), value.clone()))),
                _ if key == "wait" => {}
                _ => vary(&|request| {
                    request.query.retain(|pair| !pair.starts_with(&format!("{key}=")));
                    request.query.push(format!("{key}={value}"));
                }),
            }
        }
        let fields = &operation["requestBody"]["content"]["application/json"]["schema"];
        for (key, schema) in fields["properties"].as_object().into_iter().flatten() {
            let value = match schema["type"].as_str() {
                Some("integer" | "boolean") => continue,
                Some("array") => json!([name]),
                Some("object") => json!({ name: { "counter": { "add": 1 } } }),
                _ => json!(name),
            };
            vary(&|request| request.body.get_or_insert_default()[key] = value.clone());
        }
        all
    }

    #[track_caller]
    fn send(&self, client: &mut Client) {
        let path = format!("{}?{}", self.path, self.query.join("&"));
        let headers: Vec<_> =
            self.headers.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        let body = self.body.as_ref().map(Value::to_string).unwrap_or_default();
        let response = client.request(&self.method, &path, &headers, body.as_bytes());
        let result = response.map(|response| (response.status, response.text));
        let method = &self.method;
        assert!(matches!(result, Ok((..500, _))), "{method} {path:.400} {body:.400}: {result:?}");
    }
}

fn with_parameter(template: &str, value: &str) -> String {
    let parts = template.split('/').map(|part| if part.starts_with('{') { value } else { part });
    parts.collect::<Vec<_>>().join("/")
}

fn base64(text: &str) -> String {
    let message = etcd_messages::v3lockpb::LockResponse {
        header: None,
        key: text.as_bytes().to_vec().into(),
    };
    json!(message)["key"].as_str().unwrap_or_default().into()
}

fn basic(credentials: &str) -> (String, String) {
    ("Authorization".into(), format!("Basic {}", base64(credentials)))
}

/// Replaces references by their targets, down to `depth` levels.
fn resolve(document: &Value, value: &Value, depth: usize) -> Value {
    let inner = |value| resolve(document, value, depth - 1);
    match (value["$ref"].as_str(), value) {
        _ if depth == 0 => value.clone(),
        (Some(target), _) => inner(document.pointer(&target[1..]).unwrap()),
        (_, Value::Array(items)) => items.iter().map(inner).collect(),
        (_, Value::Object(map)) => {
            map.iter().map(|(key, field)| (key.clone(), inner(field))).collect()
        }
        _ => value.clone(),
    }
}

fn sweep_routes(system: &str, example_files: &[&str]) {
    let (cluster, port) = start(system, None);
    let client = &mut Client::new(port);
    if system == "market" {
        let own_bank = json!({ "at": cluster.nodes[0].address(), "posts": true }).to_string();
        assert_eq!(client.request("PUT", "/bank", &[], own_bank.as_bytes()).unwrap().status, 200);
    }
    let read = |file| fs::read_to_string(format!("{EXAMPLES}/{file}.txt")).unwrap();
    let examples: String = example_files.iter().map(read).collect();
    let mut examples: Vec<_> = examples.lines().filter_map(Request::of_example).collect();
    examples.retain(|example| !SET_ADDRESSES.contains(&(&example.method, &example.path)));
    examples.iter().for_each(|example| example.send(client));
    let document = client.get("/openapi.json").unwrap().json();
    let mut count = 0;
    for (template, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let method = method.to_uppercase();
            let operation = resolve(&document, operation, 9);
            if SET_ADDRESSES.contains(&(&method, template)) {
                continue;
            }
            let example = examples.iter().find(|example| {
                example.method == method
                    && example
                        .path
                        .split('/')
                        .any(|part| with_parameter(template, part) == example.path)
            });
            let plain =
                Request { method, path: with_parameter(template, "1"), ..Request::default() };
            for name in names() {
                let variants = example.unwrap_or(&plain).variants(template, &operation, &name);
                count += variants.len();
                variants.iter().for_each(|request| request.send(client));
            }
        }
    }
    for name in names().iter().filter(|name| name.len() < 10_000) {
        for example in &examples {
            let headers = vec![basic(&format!("{name}:secret"))];
            Request { headers, ..example.clone() }.send(client);
        }
    }
    assert!(count > 200, "only {count} requests were made for {system}");
    assert_unharmed(&cluster);
}

#[test]
fn a_queue_name_is_refused_if_its_length_does_not_fit_in_one_byte() {
    let (_cluster, port) = start("queue", None);
    let response = Client::new(port).get(&format!("/queues/{}", "n".repeat(256))).unwrap();
    assert_eq!(response.error(), (400, "bad_queue".to_owned()));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_routes_of_the_queue_the_stores_and_the_chat_survive_odd_names() {
    for system in ["queue", "kv", "store", "chat", "dynamo"] {
        sweep_routes(system, &[system]);
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_routes_of_the_shop_and_the_bank_survive_odd_names() {
    sweep_routes("market", &["bank", "shop"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_methods_of_etcd_survive_odd_names() {
    let (cluster, port) = start("kv", None);
    let mut client = Client::new(port);
    client.post("/v3/lease/grant", &json!({ "ID": 7, "TTL": 3600 })).unwrap();
    for name in names() {
        for (method, body) in ETCD_CALLS.lines().filter_map(|line| line.split_once(' ')) {
            let body = body.replace("NAME", &json!(name).to_string());
            let body = body.replace("BYTES", &json!(base64(&name)).to_string());
            let response = client.request("POST", &format!("/v3/{method}"), &[], body.as_bytes());
            // As in etcd, some refusals have the status 500. Only this error code indicates an internal error.
            let response = response.unwrap().json();
            assert_ne!(response["code"], tonic::Code::Internal as i32, "{method}: {response}");
        }
    }
    assert_unharmed(&cluster);
}
