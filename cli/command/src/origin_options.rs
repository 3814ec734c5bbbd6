//! [`OriginOptions`]: the option `--allow-origins` of all servers.

use clap::Args;
use framework::origin::{AllowedOrigin, Origins};

/// The host names and origins that a server accepts besides its own.
#[derive(Args, Clone, Debug, Default)]
pub struct OriginOptions {
    /// Additional host names under which the nodes can be reached (chat.example.org), and origins of other websites
    /// whose pages may send requests (`https://app.example.org`). IP addresses, names of a local network and the
    /// members' own names are always allowed.
    #[arg(
        long,
        env = "ARCHIPEL_ALLOW_ORIGINS",
        value_name = "NAME,ORIGIN,...",
        value_delimiter = ',',
        help_heading = "Security"
    )]
    pub allow_origins: Vec<AllowedOrigin>,
}

impl OriginOptions {
    /// The accepted host names and origins.
    pub fn origins(&self) -> Origins {
        Origins::new(&self.allow_origins)
    }

    /// The accepted host names and origins, as arguments for `archipel node`.
    pub fn args(&self) -> impl Iterator<Item = String> {
        self.allow_origins
            .iter()
            .map(|allowed| format!("{}={allowed}", framework::origin::ALLOW_ORIGINS_OPTION))
    }
}
