//! The routes, their parameters and their responses, as described by `archipel openapi`.

use client::Value;
use harness::{archipel, run};

use crate::promises::list::{List, check_promises};

#[test]
fn every_route_and_field_of_the_store_is_still_there() {
    check_promises("kv.txt", &today("kv"));
}

#[test]
fn every_route_and_field_of_the_queue_is_still_there() {
    check_promises("queue.txt", &today("queue"));
}

#[test]
fn every_route_and_field_of_the_other_systems_is_still_there() {
    for system in ["store", "chat", "shop", "bank", "market", "dynamo"] {
        check_promises(&format!("{system}.txt"), &today(system));
    }
}

fn today(system: &str) -> List {
    let output = run(archipel().args(["openapi", system])).success();
    let document: Value = serde_json::from_str(&output).expect("the document is JSON");
    let document = Document(&document);
    let mut list = List::default();
    for (path, methods) in fields(&document.0["paths"]) {
        for (method, route) in fields(methods) {
            document.add_route(&mut list, &format!("{} {path}", method.to_uppercase()), route);
        }
    }
    // Nearly all routes share this response, so it is listed once.
    document.add_response(
        &mut list,
        "a refusal",
        "body",
        &document.0["components"]["responses"]["Refusal"],
    );
    list
}

/// The fields of a JSON object; none for other values.
fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the document has a text here")
}

/// Request or response: both are listed in the same way.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Taken,
    Given,
}

struct Document<'a>(&'a Value);

impl<'a> Document<'a> {
    fn add_route(&self, list: &mut List, name: &str, route: &'a Value) {
        list.add_subject(name);
        for parameter in items(&route["parameters"]) {
            let position = format!("{} {}", text(&parameter["in"]), text(&parameter["name"]));
            if parameter["required"] == true {
                list.add_line(name, format!("needs {position}"));
            }
            self.add(list, name, Side::Taken, &position, &parameter["schema"]);
        }
        let body = &route["requestBody"];
        if body["required"] == true {
            list.add_line(name, "needs body".to_owned());
        }
        for (_, content) in fields(&body["content"]) {
            self.add(list, name, Side::Taken, "body", &content["schema"]);
        }
        for (status, response) in
            fields(&route["responses"]).filter(|(status, _)| status.starts_with('2'))
        {
            list.add_line(name, format!("answers {status}"));
            self.add_response(list, name, status, response);
        }
    }

    fn add_response(&self, list: &mut List, name: &str, position: &str, response: &'a Value) {
        for (header, _) in fields(&response["headers"]) {
            list.add_line(name, format!("gives {position} header {header}"));
        }
        for (kind, content) in fields(&response["content"]) {
            list.add_line(name, format!("gives {position} in {kind}"));
            self.add(list, name, Side::Given, position, &content["schema"]);
        }
    }

    /// Adds a schema at a position, with everything in it.
    fn add(&self, list: &mut List, name: &str, side: Side, position: &str, schema: &'a Value) {
        let schema = self.resolve(schema);
        if let Some(choices) = schema["anyOf"].as_array() {
            choices.iter().for_each(|choice| self.add(list, name, side, position, choice));
            return;
        }
        let (verb, needs) = match side {
            Side::Taken => ("takes", "needs"),
            Side::Given => ("gives", "always gives"),
        };
        let kind = schema["type"].as_str().unwrap_or("anything");
        list.add_line(name, format!("{verb} {position} as {kind}"));
        // The values of a field in a response are not promised: programs must accept unknown ones.
        if side == Side::Taken {
            for word in items(&schema["enum"]) {
                list.add_line(name, format!("takes {position} {word}"));
            }
        }
        for field in items(&schema["required"]) {
            list.add_line(name, format!("{needs} {position}.{}", text(field)));
        }
        for (field, inner) in fields(&schema["properties"]) {
            self.add(list, name, side, &format!("{position}.{field}"), inner);
        }
        if schema["items"].is_object() {
            self.add(list, name, side, &format!("{position}[]"), &schema["items"]);
        }
    }

    /// Resolves a reference to another schema.
    fn resolve(&self, schema: &'a Value) -> &'a Value {
        let Some(position) = schema["$ref"].as_str() else { return schema };
        let found = position.strip_prefix('#').and_then(|position| self.0.pointer(position));
        found.unwrap_or_else(|| panic!("the document refers to {position}, which it has not"))
    }
}
