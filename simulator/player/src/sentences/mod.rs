//! The sentences about events in a cluster, in English and French, each with its rule and its code.

use crate::explanation::{Importance, Rule, Sentence};

macro_rules! rules {
    ($($name:ident: $source:literal, $english:literal, $french:literal;)*) => {
        $(pub(crate) static $name: Rule = Rule { source: $source, text: [$english, $french] };)*
        /// All rules.
        #[cfg(test)]
        pub(crate) static RULES: &[&Rule] = &[$(&$name),*];
    };
}

rules! {
    PRE_VOTE: "Raft thesis §9.6",
        "Before a node starts an election, it checks that a majority would vote for it (pre-vote). So a node \
         that cannot win does not disturb the leader.",
        "Avant de lancer une élection, un nœud vérifie qu'une majorité voterait pour lui (pré-vote). \
         Ainsi, un nœud qui ne peut pas gagner ne dérange pas le leader.";
    LEADER_ACTIVE: "Raft thesis §4.2.3",
        "A node that has heard from its leader within the shortest election timeout grants no vote. So a node that has \
         lost its connection cannot depose a working leader.",
        "Un nœud qui a reçu un message de son leader depuis moins que le plus court délai d'élection n'accorde pas sa \
         voix. Ainsi, un nœud qui a perdu sa connexion ne peut pas faire tomber un leader qui fonctionne.";
    ONE_VOTE: "Raft §5.2",
        "Each node has one vote per term, and a leader needs the votes of a majority. So a term has at most one \
         leader.",
        "Chaque nœud a une voix par mandat, et un leader a besoin des voix d'une majorité. Il y a donc au plus un \
         leader par mandat.";
    LATER_TERM: "Raft §5.1",
        "A node that receives a message of a later term enters that term. A leader or candidate then becomes a \
         follower.",
        "Un nœud qui reçoit un message d'un mandat plus récent passe à ce mandat. Un leader ou un candidat redevient \
         alors suiveur.";
    UP_TO_DATE_LOG: "Raft §5.4.1",
        "A candidate gets a vote only if its log is at least as up to date as the voter's. The log whose last entry \
         has the later term is more up to date; if the terms are equal, the longer log is.",
        "Un candidat n'obtient une voix que si son journal est au moins aussi à jour que celui de l'électeur. Le \
         journal le plus à jour est celui dont la dernière entrée a le mandat le plus récent ; à mandat égal, c'est le \
         plus long.";
    LOG_MATCHING: "Raft §5.3",
        "A follower appends entries only if its log contains the entry before them. Where the logs differ, the \
         leader's entries replace the follower's.",
        "Un suiveur n'ajoute des entrées que si son journal contient celle qui les précède. Là où les journaux \
         diffèrent, les entrées du leader remplacent celles du suiveur.";
    COMMITMENT: "Raft §5.3 and §5.4.2",
        "An entry of the leader's own term is committed once a majority has it on disk, and so are all entries before \
         it. Every later leader has them in its log.",
        "Une entrée du mandat du leader est validée dès qu'une majorité l'a sur disque, et avec elle toutes celles qui \
         la précèdent. Tous les leaders suivants les ont dans leur journal.";
    OWN_TERM_ONLY: "Raft §5.4.2, figure 8",
        "A leader counts replicas only for entries of its own term. An entry of an earlier term can still be replaced, \
         even if a majority has it.",
        "Un leader ne compte les réplicas que pour les entrées de son propre mandat. Une entrée d'un mandat antérieur \
         peut encore être remplacée, même si une majorité l'a.";
    DURABLE_FIRST: "docs/contract.md, O2",
        "A node writes its term, its vote and its entries to disk before it sends a message that relies on them: a \
         vote, a vote request, an acknowledgement.",
        "Un nœud écrit son mandat, sa voix et ses entrées sur disque avant d'envoyer un message qui en dépend : une \
         voix, une demande de vote, un acquittement.";
    APPLY_COMMITTED: "docs/contract.md, O5",
        "Nodes apply only committed entries to their state machines.",
        "Les nœuds n'appliquent à leur machine à états que des entrées validées.";
    READ_INDEX: "docs/contract.md, O7",
        "Before a node responds to a read, a majority must confirm who the leader is, after the read has arrived. So \
         the read cannot miss a write that was already done.",
        "Avant qu'un nœud réponde à une lecture, une majorité doit confirmer qui est le leader, après l'arrivée de la \
         lecture. Ainsi, la lecture ne peut pas manquer une écriture déjà effectuée.";
    CHECK_QUORUM: "docs/contract.md, O8",
        "A leader steps down if it no longer hears from a majority, or if its disk hangs.",
        "Un leader se retire s'il ne reçoit plus de réponse d'une majorité, ou si son disque est bloqué.";
    DAMAGED_LOG: "docs/contract.md, The log",
        "If the end of a log is damaged, the node may have lost entries that it has acknowledged. Until it has caught \
         up, it neither votes nor becomes a candidate.",
        "Si la fin d'un journal est endommagée, le nœud a peut-être perdu des entrées qu'il a acquittées. Tant qu'il \
         n'a pas rattrapé son retard, il ne vote pas et ne devient pas candidat.";
    ONE_OUTCOME: "docs/contract.md, Outcomes of requests",
        "Every request has one of three outcomes: done, refused or unknown. Refused means that it did not take effect \
         and never will.",
        "Chaque requête a l'une de ces trois issues : effectuée, refusée ou inconnue. Refusée veut dire qu'elle n'a \
         pas pris effet et ne le fera jamais.";
    IDEMPOTENCY_KEY: "docs/contract.md, Outcomes of requests",
        "A client numbers its requests, and sends a retry with the same number. The nodes store these numbers with the \
         data, so a retry takes effect only once. Such a number is called an idempotency key.",
        "Un client numérote ses requêtes, et renvoie une requête avec le même numéro. Les nœuds stockent ces numéros \
         avec les données : une requête renvoyée ne prend donc effet qu'une fois. Un tel numéro s'appelle une clé \
         d'idempotence.";
    STALE_READ: "docs/contract.md, Reads",
        "A read returns the latest value unless the client accepts a stale one. The node then returns the value that \
         it has.",
        "Une lecture renvoie la dernière valeur, sauf si le client accepte une valeur périmée. Le nœud renvoie alors \
         celle qu'il a.";
}

macro_rules! sentences {
    ($(
        $name:ident($($parameter:ident),*): $importance:ident, $rule:expr, $code:literal,
        $english:literal, $french:literal;
    )*) => {
        $(pub(crate) static $name: Sentence = Sentence {
            name: stringify!($name),
            parameters: &[$(stringify!($parameter)),*],
            text: [$english, $french],
            importance: Importance::$importance,
            rule: $rule,
            code: $code,
        };)*
        /// All sentences.
        #[cfg(test)]
        pub(crate) static SENTENCES: &[&Sentence] = &[$(&$name),*];
    };
}

pub(crate) mod hash_table;
pub(crate) mod leaderless;

sentences! {
    // Elections.
    STARTS_PRE_VOTE(node, term): Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#start_pre_vote",
        "The election timeout of node {node} has expired. It asks the others whether they would vote for it.",
        "Le délai d'élection du nœud {node} a expiré. Il demande aux autres s'ils voteraient pour lui.";
    BECOMES_CANDIDATE(node, term): Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#campaign",
        "A majority would vote for node {node}. It becomes a candidate in term {term}, votes for itself and requests \
         the votes of the others.",
        "Une majorité voterait pour le nœud {node}. Il devient candidat pour le mandat {term}, vote pour lui-même et \
         demande leur voix aux autres.";
    BECOMES_CANDIDATE_BY_TRANSFER(node, term): Notable, Some(&PRE_VOTE), "core/raft/src/transfer.rs#on_timeout_now",
        "The leader transfers its leadership to node {node}, which becomes a candidate in term {term} at once.",
        "Le leader transfère son rôle au nœud {node}, qui devient aussitôt candidat pour le mandat {term}.";
    GRANTS_PRE_VOTE(node, candidate): Routine, Some(&PRE_VOTE), "core/raft/src/election.rs#on_pre_vote",
        "Node {node} would vote for node {candidate}.", "Le nœud {node} voterait pour le nœud {candidate}.";
    GRANTS_VOTE(node, candidate, term): Notable, Some(&DURABLE_FIRST), "core/raft/src/election.rs#on_vote",
        "Node {node} votes for node {candidate} in term {term}. It responds once the vote is on its disk.",
        "Le nœud {node} vote pour le nœud {candidate} dans le mandat {term}. Il répond dès que cette voix est sur son \
         disque.";
    REJECTS_EARLIER_TERM(node, candidate, term):
        Notable, Some(&LATER_TERM), "core/raft/src/election.rs#on_earlier_term",
        "Node {node} does not vote for node {candidate}: the vote request is from an earlier term, and node {node} is \
         in term {term}.",
        "Le nœud {node} ne vote pas pour le nœud {candidate} : la demande date d'un mandat antérieur, et le nœud \
         {node} en est au mandat {term}.";
    REJECTS_LEADER_ACTIVE(node, candidate):
        Notable, Some(&LEADER_ACTIVE), "core/raft/src/election.rs#hears_from_leader",
        "Node {node} does not support an election of node {candidate}: it has just heard from a leader.",
        "Le nœud {node} ne soutient pas l'élection du nœud {candidate} : il vient de recevoir un message d'un leader.";
    REJECTS_TERM_HAS_LEADER(node, candidate): Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote",
        "Node {node} does not vote for node {candidate}: this term already has a leader.",
        "Le nœud {node} ne vote pas pour le nœud {candidate} : ce mandat a déjà un leader.";
    REJECTS_ALREADY_VOTED(node, candidate, vote): Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote",
        "Node {node} does not vote for node {candidate}: it has already voted for node {vote} in this term.",
        "Le nœud {node} ne vote pas pour le nœud {candidate} : il a déjà voté pour le nœud {vote} dans ce mandat.";
    REJECTS_LOG_UNCERTAIN(node, candidate): Notable, Some(&DAMAGED_LOG), "core/raft/src/election.rs#may_vote",
        "Node {node} does not vote for node {candidate}: its own log is damaged, or a snapshot is replacing it.",
        "Le nœud {node} ne vote pas pour le nœud {candidate} : son propre journal est endommagé, ou un instantané est \
         en train de le remplacer.";
    REJECTS_OUTDATED_LOG(node, candidate, own_index, own_term, other_index, other_term):
        Notable, Some(&UP_TO_DATE_LOG), "core/raft/src/election.rs#on_vote",
        "Node {node} does not vote for node {candidate}, because its own log is more up to date. Its last entry is \
         {own_index} of term {own_term}, and the candidate's last entry is {other_index} of term {other_term}.",
        "Le nœud {node} ne vote pas pour le nœud {candidate}, car son propre journal est plus à jour. Sa dernière \
         entrée est la {own_index}, du mandat {own_term}, et la dernière entrée du candidat est la {other_index}, du \
         mandat {other_term}.";
    // Behaviour that only a mutant shows.
    SUPPORTS_DESPITE_LEADER(node, candidate):
        TurningPoint, Some(&LEADER_ACTIVE), "core/raft/src/election.rs#hears_from_leader",
        "This is the bug: node {node} supports node {candidate}, although it has just heard from a leader.",
        "C'est ici que le bug se voit : le nœud {node} soutient le nœud {candidate}, alors qu'il vient de recevoir un \
         message d'un leader.";
    SUPPORTS_OUTDATED_LOG(node, candidate, own_index, own_term, other_index, other_term):
        TurningPoint, Some(&UP_TO_DATE_LOG), "core/raft/src/election.rs#on_vote",
        "This is the bug: node {node} supports node {candidate}, although its own log is more up to date. Its last \
         entry is {own_index} of term {own_term}, and the candidate's last entry is {other_index} of term \
         {other_term}.",
        "C'est ici que le bug se voit : le nœud {node} soutient le nœud {candidate}, alors que son propre journal est \
         plus à jour. Sa dernière entrée est la {own_index}, du mandat {own_term}, et la dernière entrée du candidat \
         est la {other_index}, du mandat {other_term}.";
    DECIDES_WRONGLY(node, candidate): TurningPoint, None, "core/raft/src/election.rs#on_vote",
        "This is the bug: node {node} does not respond to node {candidate} as correct code would.",
        "C'est ici que le bug se voit : le nœud {node} ne répond pas au nœud {candidate} comme le ferait du code \
         correct.";
    LOSES_ELECTION(node): Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote_reply",
        "A majority has rejected node {node}, so it becomes a follower again.",
        "Une majorité a refusé sa voix au nœud {node} : il redevient suiveur.";
    STARTS_PRE_VOTE_AGAIN(node, term): Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#start_pre_vote",
        "Node {node} did not win the election of term {term} before its election timeout expired. It asks the others \
         again whether they would vote for it.",
        "Le nœud {node} n'a pas gagné l'élection du mandat {term} avant que son délai d'élection expire. Il redemande \
         aux autres s'ils voteraient pour lui.";
    BECOMES_LEADER(node, term): TurningPoint, Some(&ONE_VOTE), "core/raft/src/leader.rs#become_leader",
        "A majority has voted for node {node}. It becomes the leader of term {term}, and appends a no-op entry to its \
         log.",
        "Une majorité a voté pour le nœud {node}. Il devient le leader du mandat {term}, et ajoute une entrée vide \
         (no-op) à son journal.";
    FOLLOWS_LEADER(node, leader, term): Notable, Some(&ONE_VOTE), "core/raft/src/follower.rs#follow",
        "Node {node} learns that node {leader} is the leader of term {term}, and follows it.",
        "Le nœud {node} apprend que le nœud {leader} est le leader du mandat {term}, et le suit.";
    STEPS_DOWN_LATER_TERM(node, term): TurningPoint, Some(&LATER_TERM), "core/raft/src/election.rs#enter_term",
        "Node {node} learns of term {term}, and is no longer the leader.",
        "Le nœud {node} apprend que le mandat {term} a commencé, et n'est plus leader.";
    STEPS_DOWN_NO_QUORUM(node): TurningPoint, Some(&CHECK_QUORUM), "core/raft/src/leader.rs#hears_from_quorum",
        "Node {node} has not heard from a majority for the length of an election timeout. It steps down as leader.",
        "Le nœud {node} n'a pas reçu de réponse d'une majorité pendant la durée d'un délai d'élection. Il renonce à \
         son rôle de leader.";
    STEPS_DOWN_DISK_STALLED(node): TurningPoint, Some(&CHECK_QUORUM), "core/raft/src/leader.rs#is_disk_stalled",
        "The disk of node {node} hangs. It steps down as leader, so that another node can take over.",
        "Le disque du nœud {node} est bloqué. Il renonce à son rôle de leader, pour qu'un autre nœud puisse prendre le \
         relais.";

    RECEIVES_HEARTBEAT(node, leader): Routine, Some(&LEADER_ACTIVE), "core/raft/src/follower.rs#on_heartbeat",
        "Node {node} receives a heartbeat from the leader, node {leader}, and resets its election timeout.",
        "Le nœud {node} reçoit un battement de cœur du leader, le nœud {leader}, et réinitialise son délai d'élection.";
    RECEIVES_RESPONSE(node, sender): Routine, Some(&CHECK_QUORUM), "core/raft/src/replication.rs#record_contact",
        "Node {node} receives a response from node {sender}.", "Le nœud {node} reçoit une réponse du nœud {sender}.";

    // The log.
    LEADER_APPENDS(node, entries): Notable, Some(&LOG_MATCHING), "core/raft/src/proposal.rs#propose_requests",
        "The leader, node {node}, appends entry {entries} to its log and sends it to the followers.",
        "Le leader, le nœud {node}, ajoute l'entrée {entries} à son journal et l'envoie aux suiveurs.";
    FORWARDS_REQUEST(node, leader): Notable, Some(&LOG_MATCHING), "core/raft/src/proposal.rs#forward_requests",
        "Node {node} is not the leader, so it forwards the request to node {leader}.",
        "Le nœud {node} n'est pas le leader : il transmet la requête au nœud {leader}.";
    FOLLOWER_APPENDS(node, entries): Notable, Some(&DURABLE_FIRST), "core/raft/src/follower.rs#on_append",
        "Node {node} appends entry {entries} to its log. It sends an acknowledgement once the entry is on its disk.",
        "Le nœud {node} ajoute l'entrée {entries} à son journal. Il envoie un acquittement dès qu'elle est sur son \
         disque.";
    DELETES_ENTRIES(node, index): TurningPoint, Some(&LOG_MATCHING), "core/raft/src/follower.rs#append_missing",
        "Node {node} deletes its entries from index {index} on, because the leader has different ones there. They were \
         never committed.",
        "Le nœud {node} supprime ses entrées à partir de l'index {index}, car le leader en a d'autres à cet endroit. \
         Elles n'avaient jamais été validées.";
    REJECTS_ENTRIES(node, index, term): Notable, Some(&LOG_MATCHING), "core/raft/src/follower.rs#reject_append",
        "Node {node} rejects the leader's entries: its log does not contain the entry before them, {index} of term \
         {term}.",
        "Le nœud {node} rejette les entrées du leader : son journal ne contient pas celle qui les précède, la {index} \
         du mandat {term}.";
    COMMITS(node, index): Notable, Some(&COMMITMENT), "core/raft/src/replication.rs#advance_commit",
        "A majority has entry {index} on disk, so the leader, node {node}, commits it.",
        "Une majorité a l'entrée {index} sur disque : le leader, le nœud {node}, la valide.";
    CANNOT_COMMIT(node, index): TurningPoint, Some(&OWN_TERM_ONLY), "core/raft/src/replication.rs#advance_commit",
        "A majority has entry {index}, but the leader does not commit it: it belongs to an earlier term, and can still \
         be replaced.",
        "Une majorité a l'entrée {index}, mais le leader ne la valide pas : elle date d'un mandat antérieur, et peut \
         encore être remplacée.";
    APPLIES(node, entries): Routine, Some(&APPLY_COMMITTED), "core/raft/src/commitment.rs#apply_committed",
        "Node {node} applies entry {entries}.", "Le nœud {node} applique l'entrée {entries}.";
    RECOGNIZES_RETRY(node, index, serial):
        Notable, Some(&IDEMPOTENCY_KEY), "core/replica/src/sessions.rs#check_duplicate",
        "Entry {index} is a retry: node {node} has already applied request #{serial}. It changes nothing, and returns \
         the first response again.",
        "L'entrée {index} est une nouvelle tentative : le nœud {node} a déjà appliqué la requête #{serial}. Il ne \
         change rien, et renvoie la première réponse.";
    VOTES_AGAIN(node): TurningPoint, Some(&DAMAGED_LOG), "core/raft/src/node.rs#clear_uncertain_tail",
        "Node {node} has recovered every entry that it may have acknowledged, so it can vote again.",
        "Le nœud {node} a retrouvé toutes les entrées qu'il avait pu acquitter : il peut de nouveau voter.";

    // Requests of clients.
    CONFIRMS_READ_INDEX(node, index): Notable, Some(&READ_INDEX), "core/raft/src/read.rs#finish_reads",
        "Node {node} treats the leader as confirmed, and responds to the read once it has applied entry {index}.",
        "Le nœud {node} tient le leader pour confirmé, et répond à la lecture dès qu'il a appliqué l'entrée {index}.";
    REFUSES_REQUEST(node, reason): Notable, Some(&ONE_OUTCOME), "core/raft/src/proposal.rs#expire_tickets",
        "Node {node} refuses a request: {reason}.", "Le nœud {node} refuse une requête : {reason}.";
    OUTCOME_UNKNOWN(node): Notable, Some(&ONE_OUTCOME), "core/raft/src/proposal.rs#expire_tickets",
        "Node {node} cannot tell whether a request has taken or will take effect.",
        "Le nœud {node} ne peut pas savoir si une requête a pris effet ou le fera.";
    CLIENT_SENDS_REQUEST(client, node, serial, call): Notable, None, "",
        "Client {client} {call}: it sends its request{serial} to node {node}.",
        "Le client {client} {call} : il envoie sa requête{serial} au nœud {node}.";
    CLIENT_FINDS_NO_NODE(client): Notable, None, "",
        "Client {client} finds no node to which it could send its request.",
        "Le client {client} ne trouve aucun nœud auquel envoyer sa requête.";
    CLIENT_GETS_RESPONSE(client, call, result): Notable, None, "",
        "Client {client} {call}, and gets the response: {result}.",
        "Le client {client} {call}, et reçoit la réponse : {result}.";
    CLIENT_IS_REFUSED(client, call, result): Notable, Some(&ONE_OUTCOME), "",
        "Client {client} {call}, but the request is refused: it did not take effect, and never will.",
        "Le client {client} {call}, mais la requête est refusée : elle n'a pas pris effet, et ne le fera jamais.";
    CLIENT_GETS_UNKNOWN(client, call, result): TurningPoint, Some(&ONE_OUTCOME), "",
        "Client {client} {call}, but cannot know whether the request took effect.",
        "Le client {client} {call}, mais ne peut pas savoir si la requête a pris effet.";

    // Events without other sentences.
    TIMER_FIRES(node): Routine, None, "core/raft/src/node.rs#on_timeout",
        "A timer of node {node} fires.", "Un minuteur du nœud {node} se déclenche.";
    HANDLES_EVENT(node): Routine, None, "core/raft/src/node.rs#handle",
        "Node {node} handles an event.", "Le nœud {node} traite un événement.";
    CLUSTER_STARTS(count): Notable, None, "",
        "A cluster of {count} nodes starts.", "Un cluster de {count} nœuds démarre.";

    // Recordings of a running cluster.
    RECORDING_BEGINS(): Notable, None, "",
        "The recording begins here.", "L'enregistrement commence ici.";
    NODE_RECORDING_BEGINS(node): Notable, None, "",
        "The recording of node {node} begins here.", "L'enregistrement du nœud {node} commence ici.";
    RECORDING_ENDS(node): TurningPoint, None, "",
        "The recording of node {node} ends here, before those of the others.",
        "L'enregistrement du nœud {node} s'arrête ici, avant ceux des autres.";
    UNRECORDED_NODE_SENDS(node, receiver): Routine, None, "",
        "Node {node} sends a message to node {receiver}. Only the recording of node {receiver} shows it.",
        "Le nœud {node} envoie un message au nœud {receiver}. Seul l'enregistrement du nœud {receiver} le montre.";
    NODE_IS_SILENT(node): TurningPoint, None, "",
        "No message from node {node} arrives after this one. Its process has ended or hangs, or it is cut off from the \
         others.",
        "Plus aucun message du nœud {node} n'arrive après celui-ci. Son processus est arrêté ou bloqué, ou il est \
         coupé des autres.";
    PROCESS_ENDS(node): TurningPoint, None, "",
        "This is the last message from node {node} before its process ends. The node is restarted later.",
        "C'est le dernier message du nœud {node} avant l'arrêt de son processus. Le nœud redémarre plus tard.";
    UNRECORDED_NODE_RESTARTS(node): TurningPoint, None, "",
        "Node {node} has restarted, and sends messages again.",
        "Le nœud {node} a redémarré, et envoie de nouveau des messages.";
    NODE_BREAKS_INVARIANT(node, invariant): TurningPoint, None, "",
        "Node {node} breaks one of its own invariants, and stops: {invariant}.",
        "Le nœud {node} viole l'un de ses propres invariants, et s'arrête : {invariant}.";
    RECEIVES_REQUEST(node, request): Notable, None, "core/raft/src/node.rs#handle",
        "A client sends a request to node {node}: {request}.",
        "Un client envoie une requête au nœud {node} : {request}.";
    RECEIVES_REQUESTS(node, count, requests): Notable, None, "core/raft/src/node.rs#handle",
        "Clients send {count} requests to node {node}: {requests}.",
        "Des clients envoient {count} requêtes au nœud {node} : {requests}.";
    RECEIVES_READS(node): Routine, None, "core/raft/src/read.rs#finish_reads",
        "A client reads from node {node}.", "Un client lit auprès du nœud {node}.";

    // Processes.
    NODE_CRASHES(node): TurningPoint, Some(&DURABLE_FIRST), "",
        "Node {node} is down. It may have lost writes that were not flushed to disk yet.",
        "Le nœud {node} est en panne. Il a peut-être perdu des écritures qui n'étaient pas encore sur son disque.";
    READS_LOG(node): Notable, None, "core/log/src/recovery.rs#finish",
        "Node {node} reads its log from disk.", "Le nœud {node} relit son journal sur son disque.";
    READS_TORN_LOG(node): TurningPoint, Some(&DURABLE_FIRST), "core/log/src/recovery.rs#finish",
        "Node {node} reads its log from disk. The last write is incomplete (a torn write). It was never acknowledged, \
         so the node removes it.",
        "Le nœud {node} relit son journal sur son disque. La dernière écriture est incomplète. Elle n'a jamais été \
         acquittée : le nœud la supprime.";
    READS_DAMAGED_LOG(node): TurningPoint, Some(&DAMAGED_LOG), "core/log/src/recovery.rs#finish",
        "Node {node} reads its log from disk, and the end of it is damaged. The node may have lost entries that it has \
         acknowledged, so it does not vote for now.",
        "Le nœud {node} relit son journal sur son disque, et la fin en est endommagée. Il a peut-être perdu des \
         entrées qu'il a acquittées : pour l'instant, il ne vote pas.";
    NODE_STARTS(node): Notable, None, "",
        "Node {node} has started, and waits for a leader.", "Le nœud {node} a démarré, et attend un leader.";
    LOG_LOST(node): TurningPoint, Some(&DAMAGED_LOG), "core/log/src/recovery.rs#finish",
        "Node {node} cannot start: its log is too damaged.",
        "Le nœud {node} ne peut pas démarrer : son journal est trop endommagé.";
    FINDING(guarantee): TurningPoint, None, "",
        "The cluster has broken a guarantee: {guarantee}.", "Le cluster a violé une garantie : {guarantee}.";

    // Actions and faults. These sentences do not say who acted, because an action may come from the reader or from a
    // figure's scenario.
    ACTION_CUT_POWER(node): TurningPoint, None, "",
        "Node {node} loses power.", "Le courant du nœud {node} est coupé.";
    ACTION_START_NODE(node): TurningPoint, None, "",
        "Node {node} starts.", "Le nœud {node} démarre.";
    ACTION_PAUSE_NODE(node): TurningPoint, None, "",
        "Node {node} is paused. The node itself does not notice.",
        "Le nœud {node} est suspendu. Lui-même ne s'en rend pas compte.";
    ACTION_RESUME_NODE(node): TurningPoint, None, "",
        "Node {node} resumes.", "Le nœud {node} reprend là où il en était.";
    ACTION_EXPIRE_TIMEOUT(node): TurningPoint, None, "",
        "The election timeout of node {node} is cut short.", "Le délai d'élection du nœud {node} est écourté.";
    ACTION_CRASH_IN_WRITE(node): TurningPoint, None, "",
        "The power will fail during the next disk write of node {node}.",
        "Le courant sera coupé pendant la prochaine écriture du nœud {node} sur son disque.";
    ACTION_FAIL_WRITE(node): TurningPoint, None, "",
        "The next disk write of node {node} will fail.",
        "La prochaine écriture du nœud {node} sur son disque échouera.";
    ACTION_DELAY_TIMER(node): TurningPoint, None, "",
        "The timer of node {node} fires a second late, unless it is reset first.",
        "Le minuteur du nœud {node} se déclenche avec une seconde de retard, sauf s'il est réinitialisé avant.";
    ACTION_DELAY_WRITES(node): TurningPoint, None, "",
        "The disk writes in progress on node {node} finish a second late.",
        "Les écritures en cours sur le disque du nœud {node} se terminent avec une seconde de retard.";
    ACTION_STALL_DISK(node): TurningPoint, None, "",
        "The disk of node {node} hangs for ten seconds.", "Le disque du nœud {node} est bloqué pendant dix secondes.";
    ACTION_FILL_DISK(node): TurningPoint, None, "",
        "The disk of node {node} is full.", "Le disque du nœud {node} est plein.";
    ACTION_REPAIR_DISK(node): TurningPoint, None, "",
        "The disk of node {node} works again, and has free space.",
        "Le disque du nœud {node} fonctionne de nouveau, et a de l'espace libre.";
    ACTION_FLIP_BIT(node): TurningPoint, None, "",
        "A bit flips in the last data that node {node} wrote to disk.",
        "Un bit s'inverse dans les dernières données que le nœud {node} a écrites sur son disque.";
    ACTION_CUT_LINKS(links): TurningPoint, None, "",
        "The network is cut: {links}.", "Le réseau est coupé : {links}.";
    ACTION_DELAY_LINKS(links): TurningPoint, None, "",
        "Messages on {links} take 100 ms longer.", "Les messages sur {links} mettent 100 ms de plus.";
    ACTION_MAKE_LINKS_LOSSY(links): TurningPoint, None, "",
        "Half of the messages on {links} are lost.", "La moitié des messages sur {links} se perdent.";
    ACTION_HEAL_LINKS(links): TurningPoint, None, "",
        "The network is healed: {links}.", "Le réseau est rétabli : {links}.";
    ACTION_DELAY_MESSAGE(message, kind, route): TurningPoint, None, "",
        "{message} is delayed by a second.", "{message} est retardé d'une seconde.";
    ACTION_DELIVER_MESSAGE(message, kind, route): TurningPoint, None, "",
        "{message} is delivered now.", "{message} est livré maintenant.";
    ACTION_DROP_MESSAGE(message, kind, route): TurningPoint, None, "",
        "{message} is lost.", "{message} est perdu.";
    ACTION_READ_STALE_VALUE(node, client, call, result): TurningPoint, Some(&STALE_READ), "",
        "A client {call} and accepts a stale value, so node {node} responds at once: {result}.",
        "Un client {call} et accepte une valeur périmée. Le nœud {node} lui répond donc aussitôt : {result}.";
    OPERATOR_REPLACES_NODE(node): TurningPoint, Some(&DAMAGED_LOG), "",
        "An operator replaces the lost node with a new one, node {node}.",
        "Un opérateur remplace le nœud perdu par un nouveau, le nœud {node}.";
    OPERATOR_CHANGES_MEMBERS(node, change): Notable, None, "",
        "The operator sends the next membership change to node {node}: {change}.",
        "L'opérateur envoie le prochain changement de composition du cluster au nœud {node} : {change}.";
    FAULT_OCCURS(fault): TurningPoint, None, "",
        "A fault occurs: {fault}.", "Une panne survient : {fault}.";
}

#[cfg(test)]
mod tests {
    use super::{RULES, SENTENCES, hash_table, leaderless};
    use crate::{
        excerpt,
        explanation::{Rule, Sentence},
    };

    fn sentences() -> impl Iterator<Item = &'static Sentence> {
        SENTENCES.iter().chain(hash_table::SENTENCES).chain(leaderless::SENTENCES).copied()
    }

    /// The names between braces in a text, in alphabetical order.
    fn placeholders(text: &str) -> Vec<&str> {
        let mut names: Vec<&str> =
            text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0)).collect();
        names.sort_unstable();
        names
    }

    fn assert_has_values(sentence: &Sentence, text: &str) {
        for name in placeholders(text) {
            assert!(sentence.parameters.contains(&name), "{} has no value `{name}`", sentence.name);
        }
    }

    #[test]
    fn figures_reword_only_sentences_that_exist_with_the_values_that_they_have() {
        let texts = include_str!("../../page/view-texts.js").replace(":\n      \"", ": \"");
        let is_constant = |(name, _): &(&str, &str)| {
            name.chars().all(|character| character.is_ascii_uppercase() || character == '_')
        };
        let fields = texts.lines().filter_map(|line| line.trim().split_once(": "));
        let rewordings: Vec<(&str, &str)> = fields.filter(is_constant).collect();
        assert!(rewordings.len() > 40, "{rewordings:?}");
        for (name, text) in rewordings {
            let sentence = sentences().find(|sentence| sentence.name == name).expect(name);
            assert_has_values(sentence, text);
        }
    }

    /// True if the source of a rule exists, as far as it is a file of this repository.
    fn has_source(rule: &Rule) -> bool {
        let contract = include_str!("../../../../docs/contract.md");
        let dht = include_str!("../../../../docs/servers/dht.md");
        let promises = include_str!("../../../../systems/dht/src/lib.rs");
        if let Some(section) = rule.source.strip_prefix("docs/contract.md, ") {
            return contract.contains(&format!("| {section} |"))
                || contract.contains(&format!("## {section}\n"));
        }
        if let Some(section) = rule.source.strip_prefix("docs/servers/dht.md, ") {
            return dht.contains(&format!("## {section}\n"));
        }
        let promise = rule.source.strip_prefix("systems/dht, promise ");
        promise.is_none_or(|number| promises.contains(&format!("//! {number}. ")))
    }

    #[test]
    fn both_languages_have_the_same_placeholders_and_each_has_a_value() {
        for sentence in sentences() {
            let [english, french] = sentence.text;
            assert_eq!(placeholders(english), placeholders(french), "{english}");
            assert_has_values(sentence, english);
        }
    }

    #[test]
    fn the_functions_and_sources_of_all_sentences_exist() {
        for sentence in sentences().filter(|sentence| !sentence.code.is_empty()) {
            assert!(excerpt(sentence.code).is_some(), "{} does not exist", sentence.code);
        }
        for rule in RULES.iter().chain(hash_table::RULES).chain(leaderless::RULES) {
            assert!(has_source(rule), "{} does not exist", rule.source);
        }
    }
}
