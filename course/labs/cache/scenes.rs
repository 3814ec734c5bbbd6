//! The node under test is first the cache n1, and in the last scenes the store n0.

use node_tester::{
    fail,
    scenes::{Link, Stage, Stop},
    tell,
};
use serde_json::json;

use super::{
    RETRY,
    messages::{KEYS, LEASE_MS, STORE, elapsed_ms, request},
    parties::{Parties, RECOVERY_MS, REPLY_MS},
};

const KEY: &str = KEYS[0];
/// Long enough for a node to react, but short enough that three such waits cause no timeout.
const MOMENT_MS: u64 = 50;

scenes! {
    "popular-key", 3, popular_key:
        "Clients read the same keys again and again.", "Des clients relisent sans cesse les mêmes clés.";
    "stampede", 3, stampede:
        "Many reads arrive while the store is slow.", "Les lectures affluent pendant que la base tarde.";
    "lost-fetch", 3, lost_fetch:
        "A cache cannot reach the store for a while.", "Un cache ne peut plus joindre la base pendant un moment.";
    "new-price", 3, new_price:
        "The store invalidates a copy.", "La base invalide une copie.";
    "late-fill", 3, late_fill:
        "An invalidation overtakes the reply to a fetch.", "Une invalidation double la réponse à un fetch.";
    "lease-ends", 3, lease_ends:
        "A cache misses an invalidation.", "Un cache manque une invalidation.";
    "two-copies", 3, two_copies:
        "The store gets a write for a key that two caches have.",
        "La base reçoit une écriture sur une clé que deux caches détiennent.";
    "lost-invalidation", 3, lost_invalidation:
        "The store cannot reach a cache that has a copy.", "La base ne peut pas joindre un cache qui a une copie.";
    "second-write", 3, second_write:
        "A write arrives while another one waits.", "Une écriture arrive pendant qu'une autre attend.";
    "late-acknowledgement", 3, late_acknowledgement:
        "A new fetch overtakes an acknowledgement.", "Un nouveau fetch double un acquittement.";
}

struct Cluster<'s, 'a> {
    stage: &'s mut Stage<'a>,
    parties: Parties,
}

impl<'s, 'a> Cluster<'s, 'a> {
    fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, parties: Parties::default() }
    }

    fn begin_as_cache(&mut self) -> Result<(), Stop> {
        self.stage.replace_node(1)?;
        tell!(self.stage, "You were the cache n1.", "Vous étiez le cache n1.");
        self.parties.set(self.stage, KEY, json!(500));
        Ok(())
    }

    /// Opens a scene in which the node is the store: a client writes a value, and the cache n1 fetches it.
    fn begin_as_store(&mut self) -> Result<(), Stop> {
        tell!(self.stage, "You were the store n0.", "Vous étiez la base n0.");
        self.write(500).finish(REPLY_MS)?;
        self.fetch("n1").finish(REPLY_MS)
    }

    fn read(&mut self, key: &str) -> &mut Self {
        self.parties.read(self.stage, key);
        self
    }

    fn write(&mut self, value: u64) -> &mut Self {
        self.parties.write(self.stage, KEY, json!(value));
        self
    }

    fn fetch(&mut self, cache: &str) -> &mut Self {
        self.parties.send(self.stage, cache, request("fetch", KEY));
        self
    }

    fn link(&mut self, peer: &str, link: Link) -> &mut Self {
        self.stage.set_link(peer, link);
        self
    }

    fn heal(&mut self) -> &mut Self {
        self.stage.heal();
        self.stage.release_all();
        self
    }

    fn wait_until(&mut self, milliseconds: u64, holds: fn(&Self) -> bool) -> Result<(), Stop> {
        let deadline_ns = self.stage.after_ms(milliseconds);
        loop {
            // The remaining messages of the turn are handled too, so that the story stays in order.
            let until_ns = if holds(self) { self.stage.now_ns() } else { deadline_ns };
            let Some(message) = self.stage.receive(until_ns)? else { return Ok(()) };
            self.parties.hear(self.stage, &message);
        }
    }

    fn wait(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.wait_until(milliseconds, |_| false)?;
        if milliseconds > MOMENT_MS {
            tell!(self.stage, "{milliseconds} ms passed.", "Il s'est écoulé {milliseconds} ms.");
        }
        Ok(())
    }

    /// Waits for a request of the node on a slow link.
    fn hold_reply(&mut self) -> Result<(), Stop> {
        self.wait_until(REPLY_MS, |cluster| !cluster.stage.held().is_empty())
    }

    /// Demands that the node answers all open requests within this time.
    fn finish(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.wait_until(milliseconds + MOMENT_MS, |cluster| cluster.parties.open.is_empty())?;
        self.parties.expect_replies(self.stage, milliseconds)
    }
}

fn popular_key(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    // The second key was never written, so these reads also cover a missing key.
    for key in [[KEY; 4].to_vec(), KEYS.repeat(4)].concat() {
        cluster.read(key).finish(REPLY_MS)?;
    }
    Ok(())
}

fn stampede(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    for _ in 0..4 {
        cluster.link(STORE, Link::Slow).read(KEY).wait(5)?;
    }
    cluster.heal().finish(RECOVERY_MS)
}

fn lost_fetch(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    cluster.link(STORE, Link::Cut).read(KEY).read(KEY).read(KEY).wait(1800)?;
    if cluster.parties.lost_count == 1 {
        return Err(fail!(
            cluster.stage,
            RETRY,
            "You had still not retried your `fetch`.",
            "Vous n'aviez toujours pas renvoyé votre `fetch`."
        ));
    }
    cluster.heal().finish(RECOVERY_MS)
}

fn new_price(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    cluster.read(KEY).finish(REPLY_MS)?;
    cluster.write(400).finish(REPLY_MS)?;
    cluster.read(KEY).finish(REPLY_MS)
}

fn late_fill(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    cluster.link(STORE, Link::Slow).read(KEY).hold_reply()?;
    cluster.link(STORE, Link::Works).write(400).wait(MOMENT_MS)?;
    cluster.read(KEY).wait(MOMENT_MS)?;
    cluster.heal().wait(MOMENT_MS)?;
    cluster.read(KEY).finish(RECOVERY_MS)
}

/// The second read comes after the end of the lease, but less than two seconds after the reply.
fn lease_ends(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_cache()?;
    cluster.link(STORE, Link::Slow).read(KEY).hold_reply()?;
    let read_ns = cluster.stage.after_ms(LEASE_MS + MOMENT_MS);
    cluster.wait(3 * MOMENT_MS)?;
    cluster.heal().finish(RECOVERY_MS)?;
    let rest_ms = elapsed_ms(cluster.stage.now_ns(), read_ns);
    cluster.link(STORE, Link::Cut).write(400).wait(rest_ms)?;
    cluster.read(KEY).read(KEY).read(KEY).wait(1100)?;
    cluster.read(KEY).wait(MOMENT_MS)?;
    cluster.heal().finish(RECOVERY_MS)
}

fn two_copies(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_store()?;
    cluster.parties.send(cluster.stage, "n2", request("fetch", KEYS[1]));
    cluster.fetch("n2").finish(REPLY_MS)?;
    cluster.write(400).finish(REPLY_MS)?;
    cluster.fetch("n1").read(KEY).read(KEYS[1]).finish(REPLY_MS)
}

fn lost_invalidation(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_store()?;
    cluster.wait(1500)?;
    cluster.fetch("n1").finish(REPLY_MS)?;
    cluster.link("n1", Link::Cut).write(400).finish(RECOVERY_MS)
}

fn second_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_store()?;
    cluster.link("n1", Link::Slow).write(400).hold_reply()?;
    cluster.fetch("n2").write(300).wait(MOMENT_MS)?;
    cluster.heal().finish(RECOVERY_MS)?;
    cluster.read(KEY).finish(RECOVERY_MS)
}

fn late_acknowledgement(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.begin_as_store()?;
    cluster.link("n1", Link::Slow).write(400).hold_reply()?;
    cluster.fetch("n1").wait(MOMENT_MS)?;
    cluster.heal().finish(RECOVERY_MS)?;
    cluster.write(300).finish(RECOVERY_MS)
}
