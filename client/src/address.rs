//! Normalizes node addresses, in the forms that people write, to `host:port`.

use crate::error::Error;

/// The port of a node if an address has none.
const DEFAULT_PORT: u16 = 3001;

/// Returns `host:port` for an address, a URL, a host without a port or a port without a host.
///
/// # Errors
/// [`Error::Invalid`] if the text is none of them.
pub fn address(text: &str) -> Result<String, Error> {
    normalize(text, &["http://", "https://"], DEFAULT_PORT)
}

/// As [`address`], for URLs with other schemes and another default port.
pub(crate) fn normalize(text: &str, schemes: &[&str], default_port: u16) -> Result<String, Error> {
    let text = text.trim();
    let text = schemes.iter().find_map(|scheme| text.strip_prefix(scheme)).unwrap_or(text);
    let text = text.trim_end_matches('/');
    if text.is_empty() || text.contains(['/', ' ']) {
        return Err(Error::Invalid(format!(
            "{text:?} is not an address; write host:port, for example 127.0.0.1:{default_port}."
        )));
    }
    if text.parse::<u16>().is_ok() {
        return Ok(format!("127.0.0.1:{text}"));
    }
    match text.rsplit_once(':') {
        None => Ok(format!("{text}:{default_port}")),
        Some((_, port)) if port.parse::<u16>().is_ok() => Ok(text.to_owned()),
        Some((_, port)) => {
            Err(Error::Invalid(format!("{port:?} in {text:?} is not a port (1 to 65535).")))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{address, normalize};

    #[test]
    fn an_address_may_be_written_in_several_ways() {
        assert_eq!(address("192.0.2.7:3001").unwrap(), "192.0.2.7:3001");
        assert_eq!(address(" http://node1:3000/").unwrap(), "node1:3000");
        assert_eq!(address("https://node1").unwrap(), "node1:3001");
        assert_eq!(address("node1").unwrap(), "node1:3001");
        assert_eq!(address("3002").unwrap(), "127.0.0.1:3002");
        assert_eq!(normalize("redis://node1/", &["redis://"], 6379).unwrap(), "node1:6379");
        for wrong in ["", "a b", "node1:port", "node1:70000", "x/y"] {
            assert!(address(wrong).is_err(), "{wrong}");
        }
    }
}
