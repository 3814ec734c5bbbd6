//! [`Capabilities`]: the IRCv3 capabilities that a client has enabled with `CAP REQ`.

/// The supported capabilities and their values.
const SUPPORTED: [(&str, &str); 11] = [
    ("message-tags", ""),
    ("server-time", ""),
    ("batch", ""),
    ("echo-message", ""),
    ("away-notify", ""),
    ("draft/chathistory", ""),
    ("sasl", "PLAIN"),
    ("draft/account-registration", ""),
    ("multi-prefix", ""),
    ("cap-notify", ""),
    ("userhost-in-names", ""),
];

/// The enabled capabilities, one bit for each.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Capabilities(u16);

impl Capabilities {
    pub(crate) fn has(self, name: &str) -> bool {
        bit(name).is_some_and(|bit| self.0 & (1 << bit) != 0)
    }

    /// The index, from 0 to 3, of this client's message format: with or without `server-time` and `message-tags`.
    pub(crate) fn variant(self) -> usize {
        usize::from(self.has("server-time")) + 2 * usize::from(self.has("message-tags"))
    }

    /// All supported capabilities. Their values are included for clients that understand `CAP LS 302`.
    pub(crate) fn all(with_values: bool) -> String {
        let format_capability = |(name, value): &(&str, &str)| match *value {
            "" => (*name).to_owned(),
            value if with_values => format!("{name}={value}"),
            _ => (*name).to_owned(),
        };
        SUPPORTED.iter().map(format_capability).collect::<Vec<_>>().join(" ")
    }

    /// The enabled capabilities.
    pub(crate) fn names(self) -> String {
        let enabled = SUPPORTED.iter().map(|(name, _)| *name).filter(|name| self.has(name));
        enabled.collect::<Vec<_>>().join(" ")
    }

    /// Applies a capability request, in which `-` before a name disables the capability. Returns `None` if any name is
    /// unknown.
    pub(crate) fn with_request(mut self, names: &str) -> Option<Self> {
        for name in names.split_ascii_whitespace() {
            match name.strip_prefix('-') {
                Some(name) => self.0 &= !(1 << bit(name)?),
                None => self.0 |= 1 << bit(name)?,
            }
        }
        Some(self)
    }
}

fn bit(name: &str) -> Option<usize> {
    SUPPORTED.iter().position(|capability| capability.0 == name)
}

#[cfg(test)]
mod tests {
    use super::Capabilities;

    #[test]
    fn a_request_with_an_unknown_capability_changes_nothing() {
        let capabilities = Capabilities::default().with_request("server-time batch ").unwrap();
        assert!(
            capabilities.has("batch") && !capabilities.has("sasl") && !capabilities.has("unknown")
        );
        assert!(capabilities.with_request("sasl unknown").is_none());
        assert_eq!(capabilities.with_request("-batch sasl").unwrap().names(), "server-time sasl");
        assert!(
            Capabilities::all(true).contains("sasl=PLAIN")
                && !Capabilities::all(false).contains('=')
        );
    }
}
