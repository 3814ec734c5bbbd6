//! Clients of etcd 3.4 and older send a whole URL as `:authority` if their endpoint is a URL, and clients of etcd 3.5.0
//! send a list of all endpoints: `#initially=[http://one:2379;http://two:2379]`. HTTP/2 forbids that, but Go's server
//! accepts it. This module replaces such a value with its first host and port before hyper sees it.

/// The host and port in a URL or in a list of endpoints, which may have no scheme. `None` for a valid authority.
pub(super) fn host_and_port(authority: &[u8]) -> Option<&[u8]> {
    let authority = str::from_utf8(authority).ok()?;
    let list = authority.strip_prefix("#initially=[").and_then(|list| list.strip_suffix(']'));
    let endpoint = list.map_or(authority, |list| list.split(';').next().unwrap_or_default());
    let url = endpoint.strip_prefix("http://").or_else(|| endpoint.strip_prefix("https://"));
    let address = url.or_else(|| list.is_some().then_some(endpoint))?;
    address.split('/').next().filter(|address| !address.is_empty()).map(str::as_bytes)
}

#[cfg(test)]
mod tests {
    use super::host_and_port;

    #[test]
    fn the_first_address_of_a_list_is_found() {
        for (list, address) in [
            ("https://host:2379/", "host:2379"),
            ("#initially=[http://host:2379;http://other:2379]", "host:2379"),
            ("#initially=[host:2379]", "host:2379"),
            ("#initially=[https://[::1]:2379/]", "[::1]:2379"),
            ("#initially=[[::1]:2379;host:2379]", "[::1]:2379"),
        ] {
            assert_eq!(host_and_port(list.as_bytes()), Some(address.as_bytes()), "{list}");
        }
        assert_eq!(host_and_port(b"host:2379"), None);
        assert_eq!(host_and_port(b"#initially=[]"), None);
    }
}
