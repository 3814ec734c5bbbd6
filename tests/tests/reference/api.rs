//! The pages of the HTTP APIs, from the OpenAPI documents that the program prints.

use std::collections::BTreeSet;

use harness::{archipel, run};
use serde_json::Value;

use super::{examples::Example, table};

/// An operation of an OpenAPI document.
#[derive(PartialEq)]
pub(super) struct Route {
    method: String,
    path: String,
    operation: Value,
}

impl Route {
    fn title(&self) -> String {
        format!("{} {}", self.method, self.path)
    }

    /// A link to the route's section of a page, or of the current one if `page` is empty.
    fn link(&self, page: &str) -> String {
        let title = self.title();
        let anchor = title.to_lowercase().replace(['/', '{', '}', '.'], "").replace(' ', "-");
        format!("[`{title}`]({page}#{anchor})")
    }

    fn has(&self, example: &Example) -> bool {
        let patterns = self.path.split('/');
        let segments = example.path.split('/');
        self.method == example.method
            && patterns.clone().count() == segments.clone().count()
            && patterns
                .zip(segments)
                .all(|(pattern, segment)| pattern == segment || pattern.starts_with('{'))
    }
}

fn document(system: &str) -> Value {
    serde_json::from_str(&run(archipel().args(["openapi", system])).success()).unwrap()
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn routes(document: &Value) -> Vec<Route> {
    let mut routes = Vec::new();
    for (path, operations) in entries(&document["paths"]) {
        routes.extend(entries(operations).map(|(method, operation)| Route {
            method: method.to_uppercase(),
            path: path.clone(),
            operation: operation.clone(),
        }));
    }
    routes
}

/// The routes that do not depend on the system: those that two unrelated systems have in common.
pub(super) fn shared_routes() -> Vec<Route> {
    let of_bank = routes(&document("bank"));
    routes(&document("kv")).into_iter().filter(|route| of_bank.contains(route)).collect()
}

/// The page of the routes that every node has.
pub(super) fn shared_page(shared: &[Route], examples: &[Example]) -> String {
    page(&document("kv"), shared, examples, Described::default())
}

/// The page of a system's own, non-shared routes. Each of them needs an example.
pub(super) fn system_page(system: &str, shared: &[Route], examples: &[Example]) -> String {
    let document = document(system);
    let mut routes = routes(&document);
    routes.retain(|route| !shared.contains(route));
    for route in &routes {
        let has_example = examples.iter().any(|example| route.has(example));
        assert!(has_example, "add {} to examples/{system}.txt", route.title());
    }
    // A system may have its own variant of a shared route.
    let mut described = Described { page: "http.md", ..Described::default() };
    for route in shared {
        section(route, &mut Types::default(), &mut described);
    }
    page(&document, &routes, examples, Described { page: "", ..described })
}

fn page(
    document: &Value,
    routes: &[Route],
    examples: &[Example],
    mut described: Described,
) -> String {
    let overview =
        |route: &Route| vec![route.link(""), text(&route.operation["summary"]).to_owned()];
    let rows: Vec<_> = routes.iter().map(overview).collect();
    let mut page = format!("## Routes\n\n{}", table(&["route", "what it does"], &rows));
    let mut types = Types::default();
    for route in routes {
        page.push_str(&section(route, &mut types, &mut described));
        let own = examples.iter().filter(|example| route.has(example));
        let lines: String = own.map(|example| example.text.as_str()).collect();
        if !lines.is_empty() {
            page.push_str(&format!("```\n{lines}```\n\n"));
        }
    }
    page + &types.sections(&document["components"]["schemas"])
}

fn section(route: &Route, types: &mut Types, described: &mut Described) -> String {
    let operation = &route.operation;
    let mut section = format!("### `{}`\n\n{}.", route.title(), text(&operation["summary"]));
    let mut rows = Vec::new();
    for parameter in items(&operation["parameters"]) {
        let name = text(&parameter["name"]);
        let location = text(&parameter["in"]);
        if name == "X-Serial" {
            section.push_str("\nIt accepts an [idempotency key](http.md#idempotency-keys).");
        } else if location == "query" {
            let name = format!("?{name}");
            let row = types.row(&name, &parameter["schema"], parameter["required"] == true);
            rows.push(vec![row[0].clone(), row[1].clone(), text(&parameter["description"]).into()]);
        }
    }
    section.push_str("\n\n");
    let body = &operation["requestBody"]["content"]["application/json"]["schema"];
    rows.extend(types.fields("", body));
    section.push_str(&described.table(route, "request", &rows));
    for (status, response) in
        entries(&operation["responses"]).filter(|entry| entry.0.starts_with('2'))
    {
        let (media_type, content) = entries(&response["content"]).next().unzip();
        let schema = content.map_or(&Value::Null, |content| &content["schema"]);
        let body = match media_type.map(String::as_str) {
            Some("application/json") => types.name(schema),
            Some(other) => format!("`{other}`"),
            None => "no content".to_owned(),
        };
        let headers = entries(&response["headers"]).map(|(name, _)| format!(", header `{name}`"));
        section.push_str(&format!("Response {status}: {body}{}.\n\n", headers.collect::<String>()));
        section.push_str(&described.table(route, "field", &types.fields("", schema)));
    }
    section
}

/// The rows of a field and of the fields within it.
type Field = Vec<Vec<String>>;

/// The tables so far. A later route links to one of them instead of repeating its rows.
#[derive(Default)]
struct Described {
    /// The page that the next tables are on; empty for the current page.
    page: &'static str,
    /// The link to each table, the heading of its first column, and its fields.
    tables: Vec<(String, &'static str, Vec<Field>)>,
}

impl Described {
    /// The minimum number of rows to replace with a link. Fewer rows are repeated, which is quicker to read.
    const SHARED_ROWS_MIN: usize = 3;

    fn table(&mut self, route: &Route, heading: &'static str, rows: &[Vec<String>]) -> String {
        let is_nested = |row: &Vec<String>| row[0].contains('.');
        let mut fields: Vec<Field> =
            rows.chunk_by(|_, next| is_nested(next)).map(<[_]>::to_vec).collect();
        let mut sentences = String::new();
        for (link, _, known) in self.tables.iter().filter(|(_, other, _)| *other == heading) {
            let shared: Vec<&Field> = fields.iter().filter(|field| known.contains(field)).collect();
            // Fields without a description may differ in meaning even if their names are equal.
            let is_described =
                shared.iter().any(|field| field.iter().any(|row| !row[2].is_empty()));
            if is_described
                && shared.iter().map(|field| field.len()).sum::<usize>() >= Self::SHARED_ROWS_MIN
            {
                let names: Vec<&str> =
                    shared.iter().filter_map(|field| field[0][0].split(' ').next()).collect();
                sentences.push_str(&format!("As in {link}: {}.\n\n", names.join(", ")));
                fields.retain(|field| !known.contains(field));
            }
        }
        let rows = fields.concat();
        self.tables.push((route.link(self.page), heading, fields));
        if rows.is_empty() {
            sentences
        } else {
            sentences + &table(&[heading, "type", "meaning"], &rows)
        }
    }
}

/// Describes schemas, and collects the named schemas that the descriptions link to.
#[derive(Default)]
struct Types {
    linked: BTreeSet<String>,
}

impl Types {
    /// The type of a schema in a few words.
    fn name(&mut self, schema: &Value) -> String {
        if let Some(name) = text(&schema["$ref"]).strip_prefix("#/components/schemas/") {
            self.linked.insert(name.to_owned());
            return format!("[{name}](#{})", name.to_lowercase());
        }
        let mut variants: Vec<String> =
            items(&schema["anyOf"]).map(|variant| self.name(variant)).collect();
        variants.extend(items(&schema["enum"]).map(|value| format!("`{value}`")));
        variants.dedup();
        if !variants.is_empty() {
            return variants.join(" or ");
        }
        // Larger limits are just the ranges of the integer types.
        let limit = |name: &str| schema[name].as_u64().filter(|limit| *limit < u64::from(u32::MAX));
        let values = &schema["additionalProperties"];
        match (text(&schema["type"]), limit("maximum"), limit("maxLength")) {
            ("", ..) => "any JSON".to_owned(),
            ("array", ..) => format!("array of {}", self.name(&schema["items"])),
            ("object", ..) if values.is_object() => format!("map to {}", self.name(values)),
            (_, Some(maximum), _) => format!("integer, {} to {maximum}", schema["minimum"]),
            (_, _, Some(length)) => format!("string, length up to {length}"),
            (other, ..) => other.to_owned(),
        }
    }

    fn row(&mut self, name: &str, schema: &Value, is_required: bool) -> Vec<String> {
        let optional = if is_required { "" } else { " (optional)" };
        let meaning = text(&schema["description"]).to_owned();
        vec![format!("`{name}`{optional}"), self.name(schema), meaning]
    }

    /// A row for each field of a schema, and for those of the unnamed objects in it.
    fn fields(&mut self, path: &str, schema: &Value) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        let separator = if path.is_empty() { "" } else { "." };
        for (name, field) in entries(&schema["properties"]) {
            let path = format!("{path}{separator}{name}");
            let is_required = items(&schema["required"]).any(|required| required == name);
            rows.push(self.row(&path, field, is_required));
            rows.extend(self.fields(&path, field));
        }
        for variant in items(&schema["anyOf"]) {
            rows.extend(self.fields(path, variant));
        }
        for (key, suffix) in [("items", "[]"), ("additionalProperties", ".*")] {
            if schema[key].is_object() {
                rows.extend(self.fields(&format!("{path}{suffix}"), &schema[key]));
            }
        }
        rows
    }

    /// A section for each linked schema, including those to which these sections link.
    fn sections(mut self, schemas: &Value) -> String {
        let mut done = BTreeSet::new();
        let mut sections = String::new();
        while let Some(name) = self.linked.pop_first() {
            if !done.insert(name.clone()) {
                continue;
            }
            let schema = &schemas[&name];
            sections.push_str(&format!("### {name}\n\n"));
            if !schema["properties"].is_object() {
                sections.push_str(&format!("Type: {}.\n\n", self.name(schema)));
            }
            let rows = self.fields("", schema);
            if !rows.is_empty() {
                sections.push_str(&table(&["field", "type", "meaning"], &rows));
            }
        }
        if sections.is_empty() { sections } else { format!("## Types\n\n{sections}") }
    }
}
