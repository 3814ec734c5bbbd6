//! [`SystemKind`]: which system is simulated.

use std::{fmt, str::FromStr};

use super::ScenarioError;

/// The systems that can be simulated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SystemKind {
    /// The key/value store.
    #[default]
    Kv,
    /// The work queue.
    Queue,
    /// The Redis-compatible store.
    Store,
    /// The chat.
    Chat,
    /// The DHT.
    Dht,
    /// The shop and the bank.
    Market,
    /// The leaderless store.
    Dynamo,
}

impl SystemKind {
    /// All systems.
    pub const ALL: [Self; 7] =
        [Self::Kv, Self::Queue, Self::Store, Self::Chat, Self::Dht, Self::Market, Self::Dynamo];

    /// The value of `--system`.
    #[must_use]
    pub const fn option_value(self) -> &'static str {
        match self {
            Self::Store => "redis",
            Self::Market => "shop+bank",
            _ => self.name(),
        }
    }

    /// The name of the system's crate, which also identifies it in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Kv => "kv",
            Self::Queue => "queue",
            Self::Store => "store",
            Self::Chat => "chat",
            Self::Dht => "dht",
            Self::Market => "market",
            Self::Dynamo => "dynamo",
        }
    }
}

impl fmt::Display for SystemKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.option_value())
    }
}

impl FromStr for SystemKind {
    type Err = ScenarioError;

    fn from_str(name: &str) -> Result<Self, ScenarioError> {
        // The shop and the bank are only simulated together.
        let wanted = if matches!(name, "shop" | "bank") { Self::Market.name() } else { name };
        let is_named = |kind: &Self| kind.option_value() == wanted || kind.name() == wanted;
        let found = Self::ALL.into_iter().find(is_named);
        found.ok_or_else(|| {
            let names = Self::ALL.map(Self::option_value).join(", ");
            ScenarioError::new(format!("`{name}` is not a system; choose from: {names}"))
        })
    }
}
