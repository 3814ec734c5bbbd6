//! The lab `room`. The program is the sequencer n0 in the first scene, and n1 in the others.

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, abbreviate},
    rules,
    scenes::Stop,
    tell,
};

use crate::shared::chat::cluster::{Cluster, contains};

scenes! {
    "repeated-post", 3, repeated_post:
        "A client repeats a post, before and after a power cut.",
        "Un client renvoie un message, avant et après une coupure de courant.";
    "gap-and-copy", 3, gap_and_copy:
        "One `publish` is lost, and another arrives twice.", "Un `publish` se perd, et un autre arrive deux fois.";
    "last-one-lost", 3, last_one_lost:
        "The last `publish` is lost.", "Le dernier `publish` se perd.";
    "coming-back", 3, coming_back:
        "Two users come from other nodes: one is behind, and one is ahead.",
        "Deux utilisateurs viennent d'autres nœuds : l'un est en retard, l'autre en avance.";
    "post-during-join", 3, post_during_join:
        "A message is posted while a user joins.", "Un message est publié pendant qu'un utilisateur entre.";
    "own-users", 3, own_users:
        "A user joins and leaves, and the peers need to know.",
        "Un utilisateur entre puis sort, et les pairs doivent le savoir.";
    "silent-node", 3, silent_node:
        "A node reports its users, and then crashes.", "Un nœud annonce ses utilisateurs, puis tombe en panne.";
}

rules! {
    ONE_NUMBER = "one-number":
        "Posts get the numbers 1, 2, 3 and so on. A repeated post keeps its number, also after a crash.",
        "Les messages reçoivent les numéros 1, 2, 3, etc. Un message renvoyé garde son numéro, même après une panne.";
    IN_ORDER = "once-in-order":
        "A user gets the messages that follow `after`, each once and in order.",
        "Un utilisateur reçoit les messages qui suivent `after`, chacun une fois et dans l'ordre.";
    WITHHELD = "withheld-message":
        "A user gets each message within three seconds, if the sequencer is reachable.",
        "Un utilisateur reçoit chaque message en trois secondes, si le séquenceur est joignable.";
    REPORT = "report-users":
        "A node sends `present` with its own users to every peer, at least once a second.",
        "Un nœud envoie à chaque pair `present` avec ses propres utilisateurs, au moins une fois par seconde.";
    PRESENCE = "presence":
        "`who` lists a node's own users and those of each peer's last report, which counts for two to five seconds.",
        "`who` liste les utilisateurs du nœud et ceux de la dernière annonce de chaque pair, valable de deux à cinq \
         secondes.";
}

/// A user who has joined.
struct Reader {
    user: &'static str,
    client: String,
    after: usize,
}

fn post(cluster: &mut Cluster<'_, '_>, id: &str, expected: u64) -> Result<(), Stop> {
    let reply = cluster.ask(json!({ "type": "post", "id": id, "text": "hello" }))?;
    let number = abbreviate(&reply.body["number"], 40);
    tell!(
        cluster,
        "A client posted \"hello\" with the id `{id}`, and got the number {number}.",
        "Un client a publié « hello » avec l'id `{id}`, et a reçu le numéro {number}."
    );
    if reply.body["number"] == expected {
        return Ok(());
    }
    Err(fail!(
        cluster,
        ONE_NUMBER,
        "It should have got {expected}: the id alone says whether a post is new.",
        "Il aurait dû recevoir {expected} : seul l'id indique si un message est nouveau."
    ))
}

fn repeated_post(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    for (id, number) in [("a", 1), ("b", 2), ("a", 1), ("c", 3)] {
        post(cluster, id, number)?;
    }
    cluster.cut_power()?;
    [("b", 2), ("d", 4)].into_iter().try_for_each(|(id, number)| post(cluster, id, number))
}

/// The sequencer numbers a message, and returns its `publish`.
fn add_message(cluster: &mut Cluster<'_, '_>) -> Value {
    let number = cluster.room.len() + 1;
    let message = json!({ "number": number, "text": format!("text {number}") });
    cluster.room.push(message.clone());
    json!({ "type": "publish", "messages": [message] })
}

fn publish(cluster: &mut Cluster<'_, '_>) -> Result<Value, Stop> {
    let (body, number) = (add_message(cluster), cluster.room.len());
    cluster.send("n0", body.clone());
    tell!(cluster, "n0 published message {number}.", "n0 a publié le message {number}.");
    cluster.run_for(5).map(|()| body)
}

fn lose_publish(cluster: &mut Cluster<'_, '_>) {
    add_message(cluster);
    let number = cluster.room.len();
    tell!(
        cluster,
        "The `publish` of message {number} was lost.",
        "Le `publish` du message {number} s'est perdu."
    );
}

fn join_request(cluster: &mut Cluster<'_, '_>, user: &str, after: usize) -> Value {
    tell!(
        cluster,
        "{user} joined, with `after` {after}.",
        "{user} a rejoint le salon, avec `after` à {after}."
    );
    json!({ "type": "join", "user": user, "after": after })
}

fn join(cluster: &mut Cluster<'_, '_>, user: &'static str, after: usize) -> Result<Reader, Stop> {
    let request = join_request(cluster, user, after);
    Ok(Reader { user, client: cluster.ask(request)?.dest, after })
}

/// After three seconds, a reader must have exactly the messages that follow `after`.
fn check_reader(cluster: &mut Cluster<'_, '_>, reader: &Reader) -> Result<(), Stop> {
    cluster.run_for(3000)?;
    let is_push = |it: &&Message| it.dest == reader.client && it.kind() == "message";
    let pushes: Vec<Value> =
        cluster.sent.iter().filter(is_push).map(|it| it.body.clone()).collect();
    let (user, mut next) = (reader.user, reader.after + 1);
    for push in pushes {
        let is_next = |it: &Value| it["number"] == push["number"] && it["text"] == push["text"];
        if cluster.room.get(next - 1).is_some_and(is_next) {
            next += 1;
            continue;
        }
        let found = abbreviate(&push, 100);
        return Err(match push["number"].as_u64() {
            Some(number) if number < next as u64 => fail!(
                cluster,
                IN_ORDER,
                "You sent {user} message {number}, which {user} already had.",
                "Vous avez envoyé à {user} le message {number}, déjà en sa possession."
            ),
            Some(number) if number > next as u64 => fail!(
                cluster,
                IN_ORDER,
                "You sent {user} message {number}, and skipped message {next}.",
                "Vous avez envoyé à {user} le message {number}, en sautant le message {next}."
            ),
            _ => fail!(
                cluster,
                IN_ORDER,
                "You sent {user} {found}. Expected were the `number` and `text` of message {next}.",
                "Vous avez envoyé {found} à {user}. Il fallait le `number` et le `text` du message {next}."
            ),
        });
    }
    if next > cluster.room.len() {
        return Ok(());
    }
    Err(fail!(
        cluster,
        WITHHELD,
        "Three seconds later, {user} still lacked message {next}, which n0 returns to any `fetch`.",
        "Trois secondes plus tard, il manquait encore à {user} le message {next}, que n0 fournit sur un `fetch`."
    ))
}

fn gap_and_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    let ada = join(cluster, "Ada", 0)?;
    let first = publish(cluster)?;
    lose_publish(cluster);
    publish(cluster)?;
    cluster.send("n0", first);
    tell!(cluster, "Message 1 arrived again.", "Le message 1 est arrivé de nouveau.");
    check_reader(cluster, &ada)
}

fn last_one_lost(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    let ada = join(cluster, "Ada", 0)?;
    publish(cluster)?;
    check_reader(cluster, &ada)?;
    lose_publish(cluster);
    tell!(cluster, "Nobody posted after that.", "Personne n'a plus rien publié.");
    check_reader(cluster, &ada)
}

fn coming_back(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    for _ in 0..3 {
        publish(cluster)?;
    }
    let ada = join(cluster, "Ada", 1)?;
    check_reader(cluster, &ada)?;
    lose_publish(cluster);
    let ben = join(cluster, "Ben", 4)?;
    publish(cluster)?;
    check_reader(cluster, &ben)?;
    check_reader(cluster, &ada)
}

fn post_during_join(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    publish(cluster)?;
    cluster.sent.clear();
    cluster.is_connected = false;
    let request = join_request(cluster, "Ada", 0);
    let ada = Reader { user: "Ada", client: cluster.request(request), after: 0 };
    cluster.run_for(20)?;
    let replies: Vec<Message> =
        cluster.sent.iter().filter_map(|message| cluster.reply_of_peer(message)).collect();
    publish(cluster)?;
    for reply in replies {
        cluster.send(&reply.src, reply.body);
        tell!(
            cluster,
            "Only then came the reply to your `fetch`, which n0 had sent before message 2 existed.",
            "La réponse à votre `fetch` n'est arrivée qu'ensuite. n0 l'avait envoyée avant que le message 2 n'existe."
        );
    }
    cluster.is_connected = true;
    cluster.run_for(20)?;
    publish(cluster)?;
    check_reader(cluster, &ada)
}

fn check_who(cluster: &mut Cluster<'_, '_>, user: &str, is_present: bool) -> Result<(), Stop> {
    match (cluster.ask_for_list("who", "users")?.contains(&json!(user)), is_present) {
        (true, false) => Err(fail!(
            cluster,
            PRESENCE,
            "Your reply to `who` still listed {user}.",
            "Votre réponse à `who` citait encore {user}."
        )),
        (false, true) => Err(fail!(
            cluster,
            PRESENCE,
            "Your reply to `who` lacked {user}.",
            "Il manquait {user} dans votre réponse à `who`."
        )),
        _ => Ok(()),
    }
}

fn check_reports(cluster: &mut Cluster<'_, '_>, users: &[&str]) -> Result<(), Stop> {
    let is_right = |list: &Value| {
        list.as_array().map_or(0, Vec::len) == users.len()
            && users.iter().all(|user| contains(list, *user))
    };
    for peer in ["n0", "n2", "n0", "n2"] {
        let is_report =
            |it: &Message| it.dest == peer && it.kind() == "present" && is_right(&it.body["users"]);
        if cluster.wait_for(1100, is_report)?.is_none() {
            let users = json!(users);
            return Err(fail!(
                cluster,
                REPORT,
                "A second passed in which you sent {peer} no `present` with `users` {users}.",
                "Une seconde a passé sans que vous envoyiez à {peer} un `present` avec `users` à {users}."
            ));
        }
    }
    Ok(())
}

fn own_users(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    join(cluster, "Ada", 0)?;
    check_who(cluster, "Ada", true)?;
    check_reports(cluster, &["Ada"])?;
    cluster.ask(json!({ "type": "leave", "user": "Ada" }))?;
    tell!(cluster, "Ada left.", "Ada a quitté le salon.");
    check_who(cluster, "Ada", false)?;
    check_reports(cluster, &[])
}

fn silent_node(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    cluster.send("n2", json!({ "type": "present", "users": ["Ben", "Eve"] }));
    cluster.run_for(1900)?;
    tell!(
        cluster,
        "n2 reported Ben and Eve. For almost two seconds, its next reports were lost.",
        "n2 a annoncé Ben et Eve. Pendant près de deux secondes, ses annonces suivantes se sont perdues."
    );
    check_who(cluster, "Ben", true)?;
    for _ in 0..12 {
        cluster.send("n2", json!({ "type": "present", "users": ["Ben"] }));
        cluster.run_for(500)?;
    }
    tell!(
        cluster,
        "For six seconds, n2 reported only Ben.",
        "Pendant six secondes, n2 n'a annoncé que Ben."
    );
    check_who(cluster, "Ben", true)?;
    check_who(cluster, "Eve", false)?;
    cluster.run_for(5000)?;
    tell!(
        cluster,
        "Then n2 crashed, and sent nothing for more than five seconds.",
        "Puis n2 est tombé en panne, et n'a rien envoyé pendant plus de cinq secondes."
    );
    check_who(cluster, "Ben", false)
}
