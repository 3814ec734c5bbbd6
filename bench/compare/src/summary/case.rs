//! [`Case`]: the loads that a server gets in one turn. The other comparisons measure them.

use std::path::Path;

use super::row::Side;
use crate::{
    chat,
    options::{Options, split},
    plan, queue,
    speed::Sample,
    store,
    waiters::{self, Waiters},
};

/// What the command line says about all cases.
pub(super) struct Settings<'a> {
    pub(super) rounds: u32,
    pub(super) keys: u64,
    pub(super) earlier: Option<&'a str>,
    seconds: u64,
    mixes: Vec<&'static str>,
    options: &'a Options<'a>,
}

impl<'a> Settings<'a> {
    pub(super) fn read(options: &'a Options<'a>) -> Result<Self, String> {
        let (rounds, earlier) = (options.count("--rounds", 5)?, options.text("--earlier"));
        if let Some(path) = earlier.filter(|path| !Path::new(path).is_file()) {
            return Err(format!("--earlier: there is no file {path}."));
        }
        Ok(Self {
            rounds,
            keys: options.number("--keys", 2_000_000)?,
            earlier,
            seconds: options.duration(4)?.as_secs(),
            mixes: options.choices("--mixes", &store::mix_names(), |name| name)?,
            options,
        })
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Case {
    Kv,
    Store,
    Queue,
    Chat,
    Pipelines,
    Mix(&'static str),
    Waiters((&'static str, Waiters)),
}

impl Case {
    pub(super) fn of_part(part: &str, settings: &Settings<'_>) -> Vec<Self> {
        match part {
            "kv" => vec![Self::Kv],
            "store" => vec![Self::Store],
            "queue" => vec![Self::Queue],
            "chat" => vec![Self::Chat],
            "pipelines" => vec![Self::Pipelines],
            "mixes" => settings.mixes.iter().copied().map(Self::Mix).collect(),
            _ => waiters::CASES.map(Self::Waiters).to_vec(),
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Pipelines => "pipelines",
            Self::Mix(name) | Self::Waiters((name, _)) => name,
            _ => self.system_and_peer().0,
        }
    }

    pub(super) const fn system_and_peer(self) -> (&'static str, &'static str) {
        match self {
            Self::Store | Self::Pipelines | Self::Mix(_) | Self::Waiters((_, Waiters::Pops(_))) => {
                ("store", "Redis")
            }
            Self::Kv | Self::Waiters(_) => ("kv", "etcd"),
            Self::Queue => ("queue", "beanstalkd"),
            Self::Chat => ("chat", "ngircd"),
        }
    }

    /// Measures one server once. The loads are in the same order for all servers.
    pub(super) fn measure(
        self,
        side: Side,
        settings: &Settings<'_>,
    ) -> Result<Vec<Sample>, String> {
        let args = self.args(side, settings);
        match self {
            Self::Kv => plan::samples(&args),
            Self::Store | Self::Pipelines | Self::Mix(_) => store::samples(&args),
            Self::Queue => queue::samples(&args),
            Self::Chat => chat::samples(&args, &settings.options.archipel()),
            Self::Waiters(case) => Ok(vec![waiters::sample(&args, case, side != Side::Peer)?]),
        }
    }

    /// The arguments for the comparison that measures this case.
    fn args(
        self,
        side: Side,
        Settings { keys, seconds, options, .. }: &Settings<'_>,
    ) -> Vec<String> {
        let has_etcd = matches!(self, Self::Kv | Self::Waiters(_));
        let server = match side {
            Side::Peer => &self.system_and_peer().1.to_lowercase(),
            Side::Valkey => "valkey",
            Side::Ours | Side::Earlier if has_etcd => "archipel",
            Side::Ours | Side::Earlier => "one",
        };
        let own = match self {
            Self::Kv => "--keys 0 --watchers 0",
            Self::Store => "--keys 0 --clients 1,64,256 --pipelines 1 --tests set,incr,lpush,get",
            Self::Queue => "--backlog 0",
            // So many speak that their rate limits do not decide the result. Nobody is idle: ngircd needs half a
            // minute for 800 more users who connect and reconnect.
            Self::Chat => "--people 200 --room 200 --speakers 200",
            Self::Pipelines => &format!("--pipelined --keys {keys}"),
            Self::Mix(name) => &format!("--mixes --tests {name} --keys 0"),
            Self::Waiters(_) => "",
        };
        let mut args = split(&format!("{own} --rounds 1 --seconds {seconds}"));
        for (name, value) in [
            ("--contestants", (!matches!(self, Self::Waiters(_))).then_some(server)),
            (
                "--archipel",
                options.text(if side == Side::Earlier { "--earlier" } else { "--archipel" }),
            ),
            ("--folder", options.text("--folder")),
            ("--etcd", options.text("--etcd").filter(|_| has_etcd)),
        ] {
            args.extend(value.into_iter().flat_map(|value| [name, value]).map(String::from));
        }
        args
    }
}

#[cfg(test)]
mod tests {
    use super::{Case, Options, Settings, Side, split};
    use crate::summary::HELP;

    #[test]
    fn each_side_gets_its_own_server() {
        let args = split("--archipel new --earlier Cargo.toml --etcd e");
        let options = Options::parse(HELP, &args).unwrap();
        let settings = Settings::read(&options).unwrap();
        for (case, side, end) in [
            (Case::Kv, Side::Ours, "--contestants archipel --archipel new --etcd e"),
            (Case::Queue, Side::Earlier, "--contestants one --archipel Cargo.toml"),
            (Case::Mix("rq"), Side::Peer, "--contestants redis --archipel new"),
        ] {
            assert!(case.args(side, &settings).join(" ").ends_with(end), "{end}");
        }
    }
}
