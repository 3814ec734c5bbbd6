//! The host name in a request, and which names a node accepts.

use std::{
    fs,
    sync::{LazyLock, Once},
};

use hyper::{Method, Version, header::HOST, http::request::Parts};
use kernel::Membership;

use super::{ALLOW_ORIGINS_OPTION, browser::may_be_browser, log_first_refusal};
use crate::error::ApiError;

/// Domains that do not exist in public DNS (RFC 6761, 6762 and 8375), so they cannot be used for DNS rebinding.
const LOCAL_DOMAINS: [&str; 6] =
    [".localhost", ".local", ".internal", ".svc", ".home.arpa", ".test"];

/// Health checks are allowed with any host name, because load balancers use their own. They only reveal whether the
/// node is healthy.
const PROBE_PATHS: [&str; 4] = ["/health", "/livez", "/ready", "/readyz"];

/// The file with the DNS search domains of the system.
const RESOLVER: &str = "/etc/resolv.conf";

/// The Kubernetes namespace in which this process runs.
static NAMESPACE: LazyLock<Option<String>> =
    LazyLock::new(|| namespace(&fs::read_to_string(RESOLVER).ok()?).map(str::to_owned));

/// The host name in a request that a browser may have sent. Only browsers are vulnerable to DNS rebinding, and they use
/// HTTP/2 only with TLS.
pub(super) fn requested_host(head: &Parts) -> Option<&str> {
    let is_checked = head.version < Version::HTTP_2 && may_be_browser(&head.headers);
    if !is_checked {
        return None;
    }
    let host = head.headers.get(HOST)?;
    // A header that is not text becomes an invalid name, which is refused.
    let host = host.to_str().map_or("?.?", without_port);
    Some(host).filter(|host| !host.is_empty())
}

/// The host in `host:port`, for IPv6 without brackets.
pub(super) fn without_port(authority: &str) -> &str {
    let host = match authority.strip_prefix('[') {
        Some(address) => address.split(']').next(),
        None => authority.split(':').next(),
    };
    host.unwrap_or_default().trim_end_matches('.')
}

/// True for IP addresses, and for names that exist only in a local network.
pub(super) fn is_local(host: &str) -> bool {
    let last = host.rsplit('.').next().unwrap_or_default();
    let is_address = host.contains(':') || last.bytes().all(|byte| byte.is_ascii_digit());
    let is_below = |domain: &&str| {
        let end = host.len().checked_sub(domain.len()).and_then(|start| host.get(start..));
        end.is_some_and(|end| end.eq_ignore_ascii_case(domain))
    };
    is_address || last == host || LOCAL_DOMAINS.iter().any(is_below)
}

/// True if a member has this name or address.
pub(super) fn is_member(host: &str, membership: &Membership) -> bool {
    let mut names = membership.members.values().flat_map(|member| {
        [&member.client_address, &member.peer_address]
            .map(|address| without_port(address))
            .into_iter()
            .chain([&*member.name])
    });
    let service = NAMESPACE.as_ref().and_then(|namespace| in_namespace(host, namespace));
    names.any(|name| {
        name.eq_ignore_ascii_case(host)
            || service.is_some_and(|service| is_service_of(service, name))
    })
}

/// Removes the namespace: `archipel.shop` becomes `archipel` in the namespace `shop`.
fn in_namespace<'a>(host: &'a str, namespace: &str) -> Option<&'a str> {
    host.strip_suffix(namespace)?.strip_suffix('.')
}

/// True if the pod belongs to the service, as `archipel-0` does to `archipel`. Accepting any name that ends in the
/// namespace would be unsafe, because a name such as `evil.shop` may be a public domain.
fn is_service_of(service: &str, pod: &str) -> bool {
    pod.strip_prefix(service).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

/// The namespace in the search domains of a Kubernetes pod, such as `shop` in `shop.svc.cluster.local`.
fn namespace(resolver: &str) -> Option<&str> {
    let mut domains = resolver
        .lines()
        .filter_map(|line| line.strip_prefix("search "))
        .flat_map(str::split_whitespace);
    domains.find_map(|domain| domain.split_once(".svc.").map(|(namespace, _)| namespace))
}

/// True for health checks.
pub(super) fn is_probe(head: &Parts) -> bool {
    matches!(head.method, Method::GET | Method::HEAD) && PROBE_PATHS.contains(&head.uri.path())
}

pub(super) fn unknown_host(host: &str) -> ApiError {
    let host: String = host.chars().take(255).collect();
    let message = format!(
        "Browsers may not reach this node by the name {host:?}. If that is a name of the node, start it with \
         {ALLOW_ORIGINS_OPTION} {host}. A program that is not a browser can also send the header Sec-Program."
    );
    static FIRST: Once = Once::new();
    FIRST.call_once(|| log_first_refusal(&message));
    ApiError::new(hyper::StatusCode::FORBIDDEN, "host", message)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use kernel::{Member, Membership, NodeId};

    use super::{in_namespace, is_local, is_member, is_service_of, namespace, without_port};

    #[test]
    fn local_addresses_and_names_are_distinguished_from_public_ones() {
        for local in [
            "127.0.0.1:3001",
            "192.0.2.7",
            "[::1]:3001",
            "[2001:db8::1]",
            "127.1",
            "localhost:3001",
            "LOCALHOST",
            "shop.localhost",
            "node1:3000",
            "raft-node1",
            "mac.local",
            "host.docker.internal:3000",
            "archipel:3000",
            "archipel.shop.svc.cluster.local:3000",
            "archipel.shop.svc",
            "db.Home.Arpa:3000",
            "db.test",
        ] {
            assert!(is_local(without_port(local)), "{local}");
        }
        for public in [
            "evil.example.org",
            "evil.example.org:3001",
            "127.0.0.1.evil.org",
            "localhost.evil.org",
            "evil.org.",
            "1.2.3.x.com",
            "db.myhome.arpa",
            "db.contest",
        ] {
            assert!(!is_local(without_port(public)), "{public}");
        }
    }

    #[test]
    fn a_host_matches_a_member_by_name_or_address() {
        let member = Member {
            name: "db1.example.org".to_owned(),
            client_address: "db1.client.example.org:3000".to_owned(),
            peer_address: "db1.peer.example.org:4000".to_owned(),
            disk: kernel::DiskId(0),
        };
        let membership = Membership::of_voters(BTreeMap::from([(NodeId(1), member)]));
        let is_member = |host| is_member(host, &membership);
        assert!(is_member("db1.example.org") && is_member("DB1.client.example.org"));
        assert!(is_member("db1.peer.example.org") && !is_member("example.org"));
    }

    #[test]
    fn a_service_of_kubernetes_is_known_by_its_short_name() {
        let resolver = "nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local\n";
        assert_eq!(namespace(resolver), Some("shop"));
        assert_eq!(namespace("search example.org\n"), None);
        assert_eq!(in_namespace("archipel.shop", "shop"), Some("archipel"));
        assert_eq!(in_namespace("workshop", "shop"), None);
        assert!(is_service_of("archipel", "archipel-0") && is_service_of("a-0.nodes", "a-0.nodes"));
        assert!(!is_service_of("evil", "archipel-0") && !is_service_of("arch", "archipel-0"));
    }
}
