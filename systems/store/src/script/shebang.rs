//! The first line of a script or a library: `#!lua flags=no-writes,allow-oom`, `#!lua name=counters`.

use alloc::{format, string::String};

/// What a script or a function may do, as bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ScriptFlags(pub(crate) u8);

impl ScriptFlags {
    pub(crate) const NO_WRITES: Self = Self(1);
    pub(crate) const ALLOW_OOM: Self = Self(1 << 1);

    /// The flags by their names. The last three concern replicas and clusters of Redis.
    pub(crate) const NAMES: [(&'static str, Self); 5] = [
        ("no-writes", Self::NO_WRITES),
        ("allow-oom", Self::ALLOW_OOM),
        ("allow-stale", Self(1 << 2)),
        ("no-cluster", Self(1 << 3)),
        ("allow-cross-slot-keys", Self(1 << 4)),
    ];

    pub(crate) const fn has(self, flag: Self) -> bool {
        self.0 & flag.0 != 0
    }

    /// Adds the flag with this name; false if there is none.
    pub(crate) fn add(&mut self, name: &[u8]) -> bool {
        let found = Self::NAMES.iter().find(|(known, _)| known.as_bytes() == name);
        found.inspect(|(_, flag)| self.0 |= flag.0).is_some()
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The words of the first line without `#!`; `None` if the source has no such line.
fn words(source: &[u8]) -> Option<impl Iterator<Item = &[u8]>> {
    let line = source.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    Some(line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()))
}

/// The flags of a script; `None` if it has no shebang line. Error messages match Redis.
pub(crate) fn script_flags(source: &[u8]) -> Result<Option<ScriptFlags>, String> {
    let Some(mut words) = words(source) else {
        return Ok(None);
    };
    if !source.contains(&b'\n') {
        return Err(String::from("ERR Invalid script shebang"));
    }
    let engine = words.next().unwrap_or_default();
    if engine != b"lua" {
        return Err(format!("ERR Unexpected engine in script shebang: #!{}", text(engine)));
    }
    let mut flags = ScriptFlags::default();
    for word in words {
        let Some(names) = word.strip_prefix(b"flags=") else {
            return Err(format!("ERR Unknown lua shebang option: {}", text(word)));
        };
        for name in names.split(|byte| *byte == b',').filter(|name| !name.is_empty()) {
            if !flags.add(name) {
                return Err(format!("ERR Unexpected flag in script shebang: {}", text(name)));
            }
        }
    }
    Ok(Some(flags))
}

pub(crate) const INVALID_NAME: &str = "ERR Library names can only contain letters, numbers, or underscores(_) and must \
                                       be at least one character long";

/// True for a valid name of a library or a function.
pub(crate) fn is_name(name: &[u8]) -> bool {
    !name.is_empty() && name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
}

/// The name of a library. Error messages match Redis.
pub(crate) fn library_name(source: &[u8], allows_quotes: bool) -> Result<&[u8], String> {
    let Some(mut words) = words(source) else {
        return Err(String::from("ERR Missing library metadata"));
    };
    if !source.contains(&b'\n') {
        return Err(String::from("ERR Invalid library metadata"));
    }
    let engine = words.next().unwrap_or_default();
    if !engine.eq_ignore_ascii_case(b"lua") {
        return Err(format!("ERR Engine '{}' not found", text(engine)));
    }
    let mut found = None;
    for word in words {
        let Some(name) = word.strip_prefix(b"name=") else {
            return Err(format!("ERR Invalid metadata value given: {}", text(word)));
        };
        let name = match name {
            [open @ (b'"' | b'\''), inside @ .., close] if allows_quotes && open == close => inside,
            name => name,
        };
        if found.replace(name).is_some() {
            return Err(String::from(
                "ERR Invalid metadata value, name argument was given multiple times",
            ));
        }
    }
    match found {
        None => Err(String::from("ERR Library name was not given")),
        Some(name) if is_name(name) => Ok(name),
        Some(_) => Err(String::from(INVALID_NAME)),
    }
}
