//! [`Prepared`]: an interpreter with its globals set and its library loaded. Each call begins with a clone of it.
//!
//! The cache differs between replicas, so a clone must be exactly what a new interpreter would have become. Preparing
//! therefore depends only on its [`PreparedKey`], and a clone is charged its steps.

use alloc::sync::Arc;

use kernel::FormatVersion;
use lua::{Error, Lua, TableId, Value};

use super::{
    CLOCK, Digest, FOLLOWS_REDIS_7, RedisVersion, library::LibraryHost, prepare_library, set_redis,
};

/// The largest interpreter that is cached, in bytes.
const CACHED_BYTES_MAX: u64 = 512 << 10;

/// Whether a program is a script or a library.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ProgramKind {
    Script,
    Library,
}

/// The result of preparing an interpreter.
#[derive(Debug)]
pub(crate) struct Environment {
    /// The table `redis`.
    pub(crate) redis: TableId,
    /// The functions that the library has registered; none for a script.
    pub(crate) library: LibraryHost,
    /// The steps that preparing took.
    pub(crate) steps: u64,
    /// How many of the preparation steps `os.clock` counts.
    pub(crate) clock_steps: u64,
}

/// Everything that a prepared interpreter depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PreparedKey {
    pub(crate) digest: Digest,
    pub(crate) kind: ProgramKind,
    pub(crate) format: FormatVersion,
    pub(crate) counts_held_memory: bool,
    pub(crate) memory_bytes: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Prepared {
    pub(crate) lua: Lua,
    pub(crate) environment: Arc<Environment>,
}

impl Environment {
    /// Prepares a new interpreter. A library cannot reach `math.random` while it is loaded, so this needs no seed.
    pub(crate) fn create(
        lua: &mut Lua,
        kind: ProgramKind,
        format: FormatVersion,
    ) -> Result<Arc<Self>, Error> {
        let steps_at_start = lua.steps_left();
        if format >= FOLLOWS_REDIS_7 {
            lua.add_coroutines()?;
        }
        let steps_at_clock = lua.steps_left();
        if format >= crate::FOLLOWS_REDIS_7_4 {
            let os = lua.table()?;
            lua.set_field(os, "clock", Value::host(CLOCK))?;
            lua.protect(os);
            lua.set_global("os", Value::Table(os))?;
        }
        let version = RedisVersion::of_format(format);
        let mut library = LibraryHost::default();
        let redis = match kind {
            ProgramKind::Script => set_redis(lua, version, |name| name != "register_function")?,
            ProgramKind::Library => {
                let redis = prepare_library(lua, version)?;
                lua.run(&mut library)?;
                redis
            }
        };
        let steps = steps_at_start - lua.steps_left();
        let clock_steps = steps_at_clock - lua.steps_left();
        Ok(Arc::new(Self { redis, library, steps, clock_steps }))
    }
}

impl Prepared {
    /// A copy for the cache; `None` if it is too large, or if its steps ran out and so were not all counted.
    pub(crate) fn copy(lua: &Lua, environment: &Arc<Environment>) -> Option<Self> {
        (lua.size_bytes() <= CACHED_BYTES_MAX && lua.steps_left() > 0)
            .then(|| Self { lua: lua.clone(), environment: Arc::clone(environment) })
    }
}
