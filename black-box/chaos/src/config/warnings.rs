//! Finds keys that have no effect in a valid file. They cause warnings and not errors, so that existing files keep
//! working.

use std::ops::Range;

use toml::Spanned;

use super::{
    Config, Mistake, Protocol,
    client::{patterns, request_types},
    file::{Client, File, KEYS_OF_CLIENT, KEYS_OF_FILE},
    node_name,
};
use crate::{template, workloads::WorkloadKind};

#[derive(Default)]
struct Warnings(Vec<Mistake>);

impl Warnings {
    /// Adds a warning if the key has no effect. `span` is `None` if the file does not contain the key.
    fn add(&mut self, has_no_effect: bool, key: &str, span: Option<Range<usize>>, reason: &str) {
        if has_no_effect && let Some(span) = span {
            self.0.push(Mistake(span, format!("`{key}` has no effect, because {reason}.")));
        }
    }
}

fn span<T>(value: Option<&Spanned<T>>) -> Option<Range<usize>> {
    value.map(Spanned::span)
}

/// Returns all warnings, sorted by their position in the file.
pub(super) fn find(file: &File, client: &Client, config: &Config) -> Vec<Mistake> {
    let mut warnings = Warnings::default();
    check_misplaced_keys(&mut warnings, file, client);
    check_cluster(&mut warnings, file, config);
    check_protocol(&mut warnings, client, config);
    check_headers(&mut warnings, client, config);
    check_responses(&mut warnings, client, config);
    warnings.0.sort_by_key(|Mistake(span, _)| span.start);
    warnings.0
}

/// Warns about settings that ended up in `[env]`, `[files]` or `[client.headers]`, which accept any key.
fn check_misplaced_keys(warnings: &mut Warnings, file: &File, client: &Client) {
    let variables = file.env.iter().chain(file.node.values().flat_map(|node| &node.env));
    let files = file.files.iter().chain(file.node.values().flat_map(|node| &node.files));
    let keys = variables
        .map(|(key, value)| (key, value.span(), "an environment variable"))
        .chain(files.map(|(key, value)| (key, value.span(), "the name of a file")))
        .chain(client.headers.iter().map(|(key, value)| (key, value.span(), "a header")));
    for (key, span, what) in keys {
        let is_ours = KEYS_OF_FILE.iter().chain(&KEYS_OF_CLIENT).any(|ours| ours == key);
        let reason = format!("it belongs to the last [table] above it, where it is read as {what}");
        warnings.add(is_ours, key, Some(span), &reason);
    }
}

fn check_cluster(warnings: &mut Warnings, file: &File, config: &Config) {
    let cluster = &config.cluster;
    let questions = config.ready.iter().chain(&config.leader);
    let texts = questions.flat_map(|question| {
        question
            .command
            .iter()
            .flatten()
            .chain(question.patterns.iter().map(|pattern| &pattern.text))
    });
    let texts = texts.chain(cluster.init.iter().flatten()).chain([&cluster.peer]);
    let used: Vec<&str> = texts
        .flat_map(|text| template::placeholders(text))
        .chain(cluster.nodes.iter().flat_map(|node| node.placeholders()))
        .collect();

    let has_list = used.contains(&"peers") || used.contains(&"cluster");
    let has_peer = (0..cluster.nodes.len()).any(|node| used.contains(&node_name(node).as_str()));
    let reason = "nothing uses {peers}, {cluster} or a node such as {n1}";
    warnings.add(!has_list && !has_peer, "peer", span(file.peer.as_ref()), reason);
    let reason = "nothing uses {peers} or {cluster}";
    warnings.add(!has_list, "separator", span(file.separator.as_ref()), reason);

    for name in file.ports.iter().filter(|name| name.get_ref() != "peer") {
        let key = name.get_ref();
        let prefix = format!("{}_", name.get_ref());
        let is_used =
            used.iter().flat_map(|name| name.split('.')).any(|name| name.starts_with(&prefix));
        warnings.add(!is_used, key, Some(name.span()), &format!("nothing uses {{{prefix}port}}"));
    }

    let is_overridden = |has_own: fn(&super::file::Node) -> bool| {
        file.node.values().filter(|node| has_own(node)).count() == cluster.nodes.len()
    };
    for (key, value, has_no_effect) in [
        ("command", &file.command, is_overridden(|node| node.command.is_some())),
        ("prepare", &file.prepare, is_overridden(|node| node.prepare.is_some())),
        ("sidecars", &file.sidecars, is_overridden(|node| node.sidecars.is_some())),
    ] {
        warnings.add(has_no_effect, key, span(value.as_ref()), "every node overrides it");
    }

    for (key, span) in [
        ("proxy", span(file.proxy.as_ref())),
        ("failover", span(file.failover.as_ref())),
        ("leader", span(file.leader.as_ref())),
    ] {
        warnings.add(cluster.nodes.len() == 1, key, span, "there is only one node");
    }
    let is_queue = config.workload == WorkloadKind::Queue;
    warnings.add(!is_queue, "lease", span(file.lease.as_ref()), "the `workload` is not \"queue\"");
}

fn check_protocol(warnings: &mut Warnings, client: &Client, config: &Config) {
    use Protocol::{Etcd, Http, Lines, Redis, WebSocket};
    let protocol = config.client.protocol;
    for (key, span, protocols) in [
        ("serializable", span(client.serializable.as_ref()), &[Etcd][..]),
        ("headers", span(client.headers.values().next()), &[Http, Etcd, WebSocket]),
        ("path", span(client.path.as_ref()), &[WebSocket]),
        ("hello", span(client.hello.first()), &[WebSocket, Redis]),
        ("confirm", span(client.confirm.as_ref()), &[Redis]),
        ("reply", span(client.reply.as_ref()), &[WebSocket, Lines]),
    ] {
        warnings.add(!protocols.contains(&protocol), key, span, "this `protocol` does not use it");
    }

    let requests = &config.client.requests;
    let cas = client.cas.as_ref().filter(|cas| cas.get_ref().as_bool() != Some(false));
    let reason = match config.workload {
        WorkloadKind::Registers => {
            "with this `protocol`, its value must be a request template with {key}, {from} and {to}"
        }
        _ => "the `workload` is not \"registers\"",
    };
    warnings.add(!requests.contains_key("cas"), "cas", span(cas), reason);
    let reason = "readers use `join`";
    warnings.add(requests.contains_key("join"), "read", span(client.read.as_ref()), reason);
}

/// Warns about headers that are never sent, because no request can fill in their placeholders.
fn check_headers(warnings: &mut Warnings, client: &Client, config: &Config) {
    let types = request_types(config.workload).iter();
    let of_types = types.flat_map(|request| request.needed.iter().chain(request.optional));
    let known: Vec<&str> =
        of_types.copied().chain(["request", "name", "number", "index", "port"]).collect();
    // Any placeholder may be valid if it can name a field of the response to `setup` or `take`, so nothing is checked.
    if client.setup.is_some() || config.workload == WorkloadKind::Queue {
        return;
    }
    for (name, text) in &client.headers {
        if let Some(unknown) =
            template::placeholders(text.get_ref()).find(|name| !known.contains(name))
        {
            warnings.add(
                true,
                name,
                Some(text.span()),
                &format!("no request provides {{{unknown}}}"),
            );
        }
    }
}

fn check_responses(warnings: &mut Warnings, client: &Client, config: &Config) {
    let protocol = config.client.protocol;
    let requests = &config.client.requests;
    for (key, written, request) in [
        ("not-done", &client.not_done, None),
        ("unknown", &client.unknown, None),
        ("done", &client.done, None),
        ("missing", &client.missing, None),
        ("mismatch", &client.mismatch, Some("cas")),
        ("declined", &client.declined, Some("pay")),
    ] {
        let Some(written) = written else { continue };
        let has_status =
            patterns(written).is_ok_and(|all| all.iter().any(|pattern| pattern.status.is_some()));
        let reason = match request {
            _ if protocol == Protocol::Etcd && ["not-done", "unknown"].contains(&key) => continue,
            _ if protocol.has_fixed_meanings() => {
                "the responses of this `protocol` have fixed meanings".to_owned()
            }
            Some(request) if !requests.contains_key(request) => {
                format!("there is no request `{request}`")
            }
            _ if has_status && protocol != Protocol::Http => {
                "only HTTP has status codes, so a pattern that starts with a status code never matches".to_owned()
            }
            _ => continue,
        };
        warnings.add(true, key, Some(written.span()), &reason);
    }

    let fields: &[&str] = match config.workload {
        _ if protocol == Protocol::Etcd => &[],
        WorkloadKind::Registers => &["value"],
        WorkloadKind::Queue => &["task"],
        WorkloadKind::Room => &["number", "text"],
        WorkloadKind::Payments => &["balance"],
    };
    for name in client.fields.keys() {
        let is_read = fields.iter().any(|field| field.eq_ignore_ascii_case(name.get_ref().trim()));
        let key = format!("fields.{name}");
        let reason = "this `workload` and `protocol` do not use that field";
        warnings.add(!is_read, &key, Some(name.span()), reason);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::{Config, EXAMPLE};

    #[test]
    fn a_key_that_has_no_effect_causes_a_warning_with_its_line_number() {
        assert_eq!(Config::parse(EXAMPLE, Path::new(".")).unwrap().warnings(), []);
        for (old, new, key) in [
            ("missing = [404]", "cas = true", "cas"),
            ("missing = [404]", "serializable = true", "serializable"),
            ("missing = [404]", "mismatch = 409", "mismatch"),
            ("missing = [404]", "fields.task = 'a'", "fields.task"),
            ("missing = [404]", "headers.Id = '{reqest}'", "Id"),
            ("missing = [404]", "headers.read = 'GET /'", "read"),
            ("nodes = 3", "env.nodes = 5", "nodes"),
            ("nodes = 3", "lease = '1s'", "lease"),
            ("nodes = 3", "ports = ['bus']", "bus"),
        ] {
            let config = Config::parse(&EXAMPLE.replace(old, new), Path::new(".")).unwrap();
            let line = EXAMPLE.lines().position(|line| line.contains(old)).unwrap() + 1;
            let [warning] = config.warnings() else { panic!("{new}: {:?}", config.warnings()) };
            assert!(
                warning.line == line && warning.message.starts_with(&format!("`{key}`")),
                "{warning:?}"
            );
        }
    }
}
