//! [`Permissions`]: which keys and channels a user may access. They are logged together with scripts, because the keys
//! that a script uses are known only when it runs.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FormatVersion, Reader, Wire, Writer};

/// From this format on, a batch may carry permissions.
pub const CARRIES_PERMISSIONS: FormatVersion = FormatVersion(6);

/// How a command uses a key or a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// It returns data.
    Read,
    /// It changes or deletes existing data.
    Write,
    /// Both.
    ReadWrite,
}

/// The keys and channels that a user may access, as patterns: a name, or a prefix followed by `*`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Permissions {
    /// Keys and channels to read.
    pub read: Vec<Bytes>,
    /// Keys and channels to write.
    pub write: Vec<Bytes>,
}

impl Permissions {
    /// True if the user may access all these names in this way. An empty name stands for all names.
    #[must_use]
    pub fn allow(&self, access: Access, names: &[Bytes]) -> bool {
        let match_all = |patterns: &[Bytes]| {
            names.iter().all(|name| patterns.iter().any(|pattern| matches(pattern, name)))
        };
        (access == Access::Write || match_all(&self.read))
            && (access == Access::Read || match_all(&self.write))
    }
}

fn matches(pattern: &[u8], name: &[u8]) -> bool {
    pattern.strip_suffix(b"*").map_or(pattern == name, |beginning| name.starts_with(beginning))
}

impl Wire for Permissions {
    fn encode(&self, writer: &mut Writer) {
        for patterns in [&self.read, &self.write] {
            writer.put_count(patterns.len());
            patterns.iter().for_each(|pattern| writer.put_bytes(pattern));
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut patterns = || -> Result<Vec<Bytes>, DecodeError> {
            let count = reader.take_u32()?;
            let mut patterns = Vec::new();
            for _ in 0..count {
                patterns.push(reader.take_bytes()?);
            }
            Ok(patterns)
        };
        Ok(Self { read: patterns()?, write: patterns()? })
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use bytes::Bytes;
    use kernel::Wire as _;

    use super::{Access, Permissions};

    #[test]
    fn patterns_are_names_or_prefixes() {
        let permissions = Permissions {
            read: vec!["app*".into(), "news".into()],
            write: vec!["app:log*".into(), "log".into()],
        };
        let may = |access, name: &'static str| permissions.allow(access, &[Bytes::from(name)]);
        assert!(may(Access::Read, "app") && may(Access::Read, "app:1"));
        assert!(may(Access::Read, "news") && !may(Access::Read, "news1"));
        assert!(may(Access::Write, "log") && !may(Access::Write, "app:1"));
        assert!(may(Access::ReadWrite, "app:log1") && !may(Access::ReadWrite, "log"));
        assert!(!may(Access::Read, ""), "a prefix does not permit all names");
        assert!(!permissions.allow(Access::Read, &["app".into(), "other".into()]));
        let everything = Permissions { read: vec!["*".into()], write: vec![] };
        assert!(everything.allow(Access::Read, &[Bytes::new()]));
        assert_eq!(Permissions::from_bytes(permissions.to_bytes()).unwrap(), permissions);
    }
}
