//! [`Case`]: the loads that a server gets in one turn. The other comparisons measure them.

use super::{Settings, row::Side};
use crate::{
    chat, filled_kv,
    options::split,
    plan, queue,
    speed::Sample,
    store,
    waiters::{self, Waiters},
};

#[derive(Clone, Copy, Debug)]
pub(super) enum Case {
    FilledStore,
    FilledKv,
    Kv,
    Store,
    Queue,
    Chat,
    Pipelines,
    Mix(&'static str),
    Waiters((&'static str, Waiters)),
}

impl Case {
    pub(super) fn of_part(part: &str, settings: &Settings) -> Vec<Self> {
        match part {
            "filled-store" => vec![Self::FilledStore],
            "filled-kv" => vec![Self::FilledKv],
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
            Self::FilledStore => "filled-store",
            Self::FilledKv => "filled-kv",
            Self::Pipelines => "pipelines",
            Self::Mix(name) | Self::Waiters((name, _)) => name,
            _ => self.system_and_peer().0,
        }
    }

    pub(super) const fn system_and_peer(self) -> (&'static str, &'static str) {
        match self {
            Self::FilledStore
            | Self::Store
            | Self::Pipelines
            | Self::Mix(_)
            | Self::Waiters((_, Waiters::Pops(_))) => ("store", "Redis"),
            Self::FilledKv | Self::Kv | Self::Waiters(_) => ("kv", "etcd"),
            Self::Queue => ("queue", "beanstalkd"),
            Self::Chat => ("chat", "ngircd"),
        }
    }

    /// Measures one server once. The loads are in the same order for all servers.
    pub(super) fn measure(self, side: Side, settings: &Settings) -> Result<Vec<Sample>, String> {
        let args = self.args(side, settings);
        match self {
            Self::Kv => plan::samples(&args),
            Self::FilledKv => filled_kv::samples(&args),
            Self::FilledStore | Self::Store | Self::Pipelines | Self::Mix(_) => {
                store::samples(&args)
            }
            Self::Queue => queue::samples(&args),
            Self::Chat => chat::samples(&args, &settings.shared.archipel),
            Self::Waiters(case) => Ok(vec![waiters::sample(&args, case, side != Side::Peer)?]),
        }
    }

    /// The arguments for the comparison that measures this case.
    fn args(
        self,
        side: Side,
        Settings { keys, seconds, filled, filled_seconds, earlier, etcd, shared, .. }: &Settings,
    ) -> Vec<String> {
        let has_etcd = matches!(self, Self::FilledKv | Self::Kv | Self::Waiters(_));
        let is_filled = matches!(self, Self::FilledStore | Self::FilledKv);
        let seconds = if is_filled { filled_seconds } else { seconds };
        let server = match side {
            Side::Peer => &self.system_and_peer().1.to_lowercase(),
            Side::Valkey => "valkey",
            Side::Ours | Side::Earlier if has_etcd => "archipel",
            Side::Ours | Side::Earlier => "one",
        };
        let own = match self {
            Self::FilledStore => &format!("--filled {filled}"),
            Self::FilledKv => &format!("--keys {}", filled.div_ceil(4)),
            Self::Kv => "--keys 0 --watchers 0",
            Self::Store => "--keys 0 --clients 1,64,256 --pipelines 1 --tests set,incr,lpush,get",
            Self::Queue => "--backlog 0",
            // There are enough speakers that their rate limits do not cap the result. There are no idle users, because
            // ngircd needs half a minute for 800 more users to connect and reconnect.
            Self::Chat => "--people 200 --room 200 --speakers 200",
            Self::Pipelines => &format!("--pipelined --keys {keys}"),
            Self::Mix(name) => &format!("--mixes --tests {name} --keys 0"),
            Self::Waiters(_) => "",
        };
        let mut args = split(&format!("{own} --rounds 1 --seconds {seconds}"));
        if !matches!(self, Self::Waiters(_)) {
            args.extend(["--contestants", server].map(String::from));
        }
        let archipel = match earlier {
            Some(path) if side == Side::Earlier => path,
            _ => &shared.archipel,
        };
        let paths = [("--folder", &shared.folder), ("--archipel", archipel)];
        for (name, path) in paths.into_iter().chain(has_etcd.then_some(("--etcd", etcd))) {
            args.extend([name.to_owned(), path.display().to_string()]);
        }
        args
    }
}

#[cfg(test)]
mod tests {
    use super::{Case, Side, split};
    use crate::options::parse;

    #[test]
    fn each_side_gets_its_own_server() {
        let args = split("--archipel new --earlier Cargo.toml --etcd e --folder f");
        let settings = parse(&args).unwrap();
        for (case, side, end) in [
            (Case::Kv, Side::Ours, "--contestants archipel --folder f --archipel new --etcd e"),
            (Case::Queue, Side::Earlier, "--contestants one --folder f --archipel Cargo.toml"),
            (Case::Mix("rq"), Side::Peer, "--contestants redis --folder f --archipel new"),
        ] {
            assert!(case.args(side, &settings).join(" ").ends_with(end), "{end}");
        }
    }
}
