//! A store whose keys are divided among the nodes: where keys are placed, and that requests go there.

use serde_json::json;
use tester::{
    fail,
    message::{Message, node_name},
    rules,
    scenes::Stop,
    tell,
};

use crate::shared::store::cluster::{Answer, FORMAT, SERVE, TIMEOUT_MS, read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Vec<Message>>;

scenes! {
    "even-shares", 3, even_shares:
        "Many keys are placed on three nodes, and on six.",
        "De nombreuses clés sont placées sur trois nœuds, puis sur six.";
    "another-process", 3, another_process:
        "Two nodes are asked about the same keys.", "Deux nœuds sont interrogés sur les mêmes clés.";
    "fourth-node", 3, fourth_node:
        "The keys are placed again with a fourth node.",
        "Les clés sont placées de nouveau, avec un quatrième nœud.";
    "others-stopped", 3, others_stopped:
        "A client uses a key of this node while the others are stopped.",
        "Un client utilise une clé de ce nœud pendant que les autres sont arrêtés.";
    "foreign-key", 3, foreign_key:
        "A client writes a key of another node.", "Un client écrit une clé d'un autre nœud.";
}

rules! {
    BALANCE = "balance":
        "Every node owns at least half of its fair share of the keys.",
        "Chaque nœud possède au moins la moitié de sa juste part des clés.";
    SAME_OWNER = "same-owner":
        "The owner depends only on the key and the list of nodes, so that every process finds the same one.",
        "Le propriétaire ne dépend que de la clé et de la liste des nœuds : tout processus trouve le même.";
    FEW_MOVES = "few-moves":
        "When a fourth node joins three, at most 35% of the keys change their owner.",
        "Quand un quatrième nœud rejoint les trois autres, au plus 35 % des clés changent de propriétaire.";
    FORWARD = "forward-to-owner":
        "A node passes a request on to the owner of its key, and gives the client the owner's reply.",
        "Un nœud transmet la requête au propriétaire de la clé, et renvoie au client la réponse de celui-ci.";
}

/// With so many keys, chance keeps a ring with 100 points for each node more than three standard deviations away from
/// every bound.
const KEY_COUNT: usize = 600;
const MOVED_PERCENT_MAX: usize = 35;

fn key(number: usize) -> String {
    format!("user-{number}")
}

/// Asks which of the first `node_count` nodes owns a key.
fn ask_owner(cluster: &mut Cluster<'_, '_>, key: &str, node_count: usize) -> Result<usize, Stop> {
    let nodes: Vec<String> = (0..node_count).map(node_name).collect();
    let answer = cluster.ask(json!({ "type": "owner", "key": key, "nodes": nodes }))?;
    nodes.iter().position(|name| answer == Answer::of(name.as_str())).ok_or_else(|| {
        let (nodes, clause) = (json!(nodes), cluster.describe(&answer));
        fail!(
            cluster,
            FORMAT,
            "A client asked which of {nodes} owns `{key}`, and {clause}. `node` must be one of these names.",
            "Un client a demandé qui, parmi {nodes}, possède `{key}`, et {clause}. `node` doit être l'un de ces noms."
        )
    })
}

/// The owners of all keys. Each node must have its share of them.
fn place_keys(cluster: &mut Cluster<'_, '_>, node_count: usize) -> Result<Vec<usize>, Stop> {
    let owners = (0..KEY_COUNT).map(|number| ask_owner(cluster, &key(number), node_count));
    let owners = owners.collect::<Result<Vec<_>, _>>()?;
    let mut shares = vec![0; node_count];
    for owner in &owners {
        shares[*owner] += 1;
    }
    let list = shares.iter().enumerate().map(|(node, share)| format!("n{node} {share}"));
    let list = list.collect::<Vec<_>>().join(", ");
    tell!(
        cluster,
        "You placed {KEY_COUNT} keys on {node_count} nodes: {list}.",
        "Vous avez placé {KEY_COUNT} clés sur {node_count} nœuds : {list}."
    );
    let fair = KEY_COUNT / node_count;
    if let Some(node) = shares.iter().position(|share| *share < fair / 2) {
        let share = shares[node];
        return Err(fail!(
            cluster,
            BALANCE,
            "A fair share is {fair} keys, but n{node} got only {share}.",
            "La juste part est de {fair} clés, mais n{node} n'en a reçu que {share}."
        ));
    }
    Ok(owners)
}

fn even_shares(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    place_keys(cluster, 3)?;
    place_keys(cluster, 6).map(drop)
}

fn another_process(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let owners = (0..30).map(|number| ask_owner(cluster, &key(number), 3));
    let owners = owners.collect::<Result<Vec<_>, _>>()?;
    tell!(
        cluster,
        "As n0, you named the owners of 30 keys.",
        "En tant que n0, vous avez désigné les propriétaires de 30 clés."
    );
    cluster.become_node(1)?;
    // The opposite order exposes a program that hands out keys in turn and remembers them.
    for (number, first) in owners.into_iter().enumerate().rev() {
        let key = key(number);
        let second = ask_owner(cluster, &key, 3)?;
        if first != second {
            return Err(fail!(
                cluster,
                SAME_OWNER,
                "You placed `{key}` on n{second}, but n0 had placed it on n{first}. Your result depends on the \
                 process, as random numbers and Python's `hash` do.",
                "Vous avez placé `{key}` sur n{second}, alors que n0 l'avait placée sur n{first}. Votre résultat \
                 dépend du processus, comme les nombres aléatoires et le `hash` de Python."
            ));
        }
    }
    Ok(())
}

fn fourth_node(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let (before, after) = (place_keys(cluster, 3)?, place_keys(cluster, 4)?);
    let moves = || before.iter().zip(&after).filter(|(before, after)| before != after);
    let (moved, needless) = (moves().count(), moves().filter(|(_, after)| **after != 3).count());
    if moved * 100 <= KEY_COUNT * MOVED_PERCENT_MAX {
        return Ok(());
    }
    let percent = (moved * 100).div_ceil(KEY_COUNT);
    tell!(
        cluster,
        "{moved} keys changed their owner, which is {percent}%.",
        "{moved} clés ont changé de propriétaire, soit {percent} %."
    );
    Err(if needless == 0 {
        fail!(
            cluster,
            FEW_MOVES,
            "All of them went to n3, which got much more than a quarter of the keys.",
            "Toutes sont allées à n3, qui a reçu bien plus du quart des clés."
        )
    } else {
        fail!(
            cluster,
            FEW_MOVES,
            "{needless} of them went from one old node to another, as happens with a remainder (modulo).",
            "{needless} d'entre elles sont passées d'un ancien nœud à un autre, comme avec un modulo."
        )
    })
}

/// A key that the program places on this node.
fn find_key_of(cluster: &mut Cluster<'_, '_>, node: usize) -> Result<String, Stop> {
    for key in (0..KEY_COUNT).map(key) {
        if ask_owner(cluster, &key, 3)? == node {
            tell!(
                cluster,
                "You placed `{key}` on n{node}.",
                "Vous avez placé `{key}` sur n{node}."
            );
            return Ok(key);
        }
    }
    Err(fail!(
        cluster,
        BALANCE,
        "You placed none of {KEY_COUNT} keys on n{node}.",
        "Vous n'avez placé aucune des {KEY_COUNT} clés sur n{node}."
    ))
}

fn others_stopped(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    tell!(
        cluster,
        "You were n0. n1 and n2 were stopped.",
        "Vous étiez n0. n1 et n2 étaient arrêtés."
    );
    let key = find_key_of(cluster, 0)?;
    cluster.write(&key, "Ada")?;
    cluster.expect(read(&key), &Answer::of("Ada"), SERVE)
}

fn foreign_key(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let key = find_key_of(cluster, 2)?;
    let request = cluster.begin(write(&key, "Ada"));
    tell!(
        cluster,
        "A client sent you a write of this key.",
        "Un client vous a envoyé une écriture de cette clé."
    );
    let is_passed_on = |message: &&Message| {
        message.dest == "n2" && message.kind() == "write" && message.body["key"] == key
    };
    cluster
        .run_until(TIMEOUT_MS, |cluster| cluster.peers.iter().any(|sent| is_passed_on(&sent)))?;
    let Some(passed_on) = cluster.peers.iter().find(is_passed_on).cloned() else {
        return Err(fail!(
            cluster,
            FORWARD,
            "You did not pass the `write` on to n2.",
            "Vous n'avez pas transmis le `write` à n2."
        ));
    };
    cluster.run_for(5)?;
    if cluster.is_answered(&request) {
        return Err(fail!(
            cluster,
            FORWARD,
            "You passed it on, but answered the client before n2 had replied.",
            "Vous l'avez transmise, mais vous avez répondu au client avant la réponse de n2."
        ));
    }
    // With the client's name as `src`, the owner answers the client itself.
    if passed_on.src == request.client {
        return Ok(());
    }
    cluster.send("n2", passed_on.reply(json!({ "type": "write_ok" })).body);
    let answer = cluster.wait(&request)?;
    if answer == Answer::Done {
        return Ok(());
    }
    let clause = cluster.describe(&answer);
    Err(fail!(
        cluster,
        FORWARD,
        "You passed it on, and n2 confirmed it. To the client, {clause}.",
        "Vous l'avez transmise, et n2 l'a confirmée. Au client, {clause}."
    ))
}
