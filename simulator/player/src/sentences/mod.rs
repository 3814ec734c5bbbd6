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
    ($($name:ident: $importance:ident, $rule:expr, $code:literal, $english:literal, $french:literal;)*) => {
        $(pub(crate) static $name: Sentence = Sentence {
            name: stringify!($name),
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
    STARTS_PRE_VOTE: Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#start_pre_vote",
        "The election timeout of node {0} has expired. It asks the others whether they would vote for it.",
        "Le délai d'élection du nœud {0} a expiré. Il demande aux autres s'ils voteraient pour lui.";
    BECOMES_CANDIDATE: Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#campaign",
        "A majority would vote for node {0}. It becomes a candidate in term {1}, votes for itself and requests the \
         votes of the others.",
        "Une majorité voterait pour le nœud {0}. Il devient candidat pour le mandat {1}, vote pour lui-même et demande \
         leur voix aux autres.";
    BECOMES_CANDIDATE_BY_TRANSFER: Notable, Some(&PRE_VOTE), "core/raft/src/transfer.rs#on_timeout_now",
        "The leader transfers its leadership to node {0}, which becomes a candidate in term {1} at once.",
        "Le leader transfère son rôle au nœud {0}, qui devient aussitôt candidat pour le mandat {1}.";
    GRANTS_PRE_VOTE: Routine, Some(&PRE_VOTE), "core/raft/src/election.rs#on_pre_vote",
        "Node {0} would vote for node {1}.",
        "Le nœud {0} voterait pour le nœud {1}.";
    GRANTS_VOTE: Notable, Some(&DURABLE_FIRST), "core/raft/src/election.rs#on_vote",
        "Node {0} votes for node {1} in term {2}. It responds once the vote is on its disk.",
        "Le nœud {0} vote pour le nœud {1} dans le mandat {2}. Il répond dès que cette voix est sur son disque.";
    REJECTS_EARLIER_TERM: Notable, Some(&LATER_TERM), "core/raft/src/election.rs#on_earlier_term",
        "Node {0} does not vote for node {1}: the vote request is from an earlier term, and node {0} is in term {2}.",
        "Le nœud {0} ne vote pas pour le nœud {1} : la demande date d'un mandat antérieur, et le nœud {0} en est au \
         mandat {2}.";
    REJECTS_LEADER_ACTIVE: Notable, Some(&LEADER_ACTIVE), "core/raft/src/election.rs#hears_from_leader",
        "Node {0} does not support an election of node {1}: it has just heard from a leader.",
        "Le nœud {0} ne soutient pas l'élection du nœud {1} : il vient de recevoir un message d'un leader.";
    REJECTS_TERM_HAS_LEADER: Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote",
        "Node {0} does not vote for node {1}: this term already has a leader.",
        "Le nœud {0} ne vote pas pour le nœud {1} : ce mandat a déjà un leader.";
    REJECTS_ALREADY_VOTED: Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote",
        "Node {0} does not vote for node {1}: it has already voted for node {2} in this term.",
        "Le nœud {0} ne vote pas pour le nœud {1} : il a déjà voté pour le nœud {2} dans ce mandat.";
    REJECTS_LOG_UNCERTAIN: Notable, Some(&DAMAGED_LOG), "core/raft/src/election.rs#may_vote",
        "Node {0} does not vote for node {1}: its own log is damaged, or a snapshot is replacing it.",
        "Le nœud {0} ne vote pas pour le nœud {1} : son propre journal est endommagé, ou un instantané est en train de \
         le remplacer.";
    REJECTS_OUTDATED_LOG: Notable, Some(&UP_TO_DATE_LOG), "core/raft/src/election.rs#on_vote",
        "Node {0} does not vote for node {1}, because its own log is more up to date. Its last entry is {2} of term \
         {3}, and the candidate's last entry is {4} of term {5}.",
        "Le nœud {0} ne vote pas pour le nœud {1}, car son propre journal est plus à jour. Sa dernière entrée est la \
         {2}, du mandat {3}, et la dernière entrée du candidat est la {4}, du mandat {5}.";
    // Behaviour that only a mutant shows.
    SUPPORTS_DESPITE_LEADER: TurningPoint, Some(&LEADER_ACTIVE), "core/raft/src/election.rs#hears_from_leader",
        "This is the bug: node {0} supports node {1}, although it has just heard from a leader.",
        "C'est ici que le bug se voit : le nœud {0} soutient le nœud {1}, alors qu'il vient de recevoir un message \
         d'un leader.";
    SUPPORTS_OUTDATED_LOG: TurningPoint, Some(&UP_TO_DATE_LOG), "core/raft/src/election.rs#on_vote",
        "This is the bug: node {0} supports node {1}, although its own log is more up to date. Its last entry is \
         {2} of term {3}, and the candidate's last entry is {4} of term {5}.",
        "C'est ici que le bug se voit : le nœud {0} soutient le nœud {1}, alors que son propre journal est plus à \
         jour. Sa dernière entrée est la {2}, du mandat {3}, et la dernière entrée du candidat est la {4}, du mandat \
         {5}.";
    DECIDES_WRONGLY: TurningPoint, None, "core/raft/src/election.rs#on_vote",
        "This is the bug: node {0} does not respond to node {1} as correct code would.",
        "C'est ici que le bug se voit : le nœud {0} ne répond pas au nœud {1} comme le ferait du code correct.";
    LOSES_ELECTION: Notable, Some(&ONE_VOTE), "core/raft/src/election.rs#on_vote_reply",
        "A majority has rejected node {0}, so it becomes a follower again.",
        "Une majorité a refusé sa voix au nœud {0} : il redevient suiveur.";
    STARTS_PRE_VOTE_AGAIN: Notable, Some(&PRE_VOTE), "core/raft/src/election.rs#start_pre_vote",
        "Node {0} did not win the election of term {1} before its election timeout expired. It asks the others again \
         whether they would vote for it.",
        "Le nœud {0} n'a pas gagné l'élection du mandat {1} avant que son délai d'élection expire. Il redemande aux \
         autres s'ils voteraient pour lui.";
    BECOMES_LEADER: TurningPoint, Some(&ONE_VOTE), "core/raft/src/leader.rs#become_leader",
        "A majority has voted for node {0}. It becomes the leader of term {1}, and appends a no-op entry to its log.",
        "Une majorité a voté pour le nœud {0}. Il devient le leader du mandat {1}, et ajoute une entrée vide (no-op) à \
         son journal.";
    FOLLOWS_LEADER: Notable, Some(&ONE_VOTE), "core/raft/src/follower.rs#follow",
        "Node {0} learns that node {1} is the leader of term {2}, and follows it.",
        "Le nœud {0} apprend que le nœud {1} est le leader du mandat {2}, et le suit.";
    STEPS_DOWN_LATER_TERM: TurningPoint, Some(&LATER_TERM), "core/raft/src/election.rs#enter_term",
        "Node {0} learns of term {1}, and is no longer the leader.",
        "Le nœud {0} apprend que le mandat {1} a commencé, et n'est plus leader.";
    STEPS_DOWN_NO_QUORUM: TurningPoint, Some(&CHECK_QUORUM), "core/raft/src/leader.rs#hears_from_quorum",
        "Node {0} has not heard from a majority for the length of an election timeout. It steps down as leader.",
        "Le nœud {0} n'a pas reçu de réponse d'une majorité pendant la durée d'un délai d'élection. Il renonce à son \
         rôle de leader.";
    STEPS_DOWN_DISK_STALLED: TurningPoint, Some(&CHECK_QUORUM), "core/raft/src/leader.rs#is_disk_stalled",
        "The disk of node {0} hangs. It steps down as leader, so that another node can take over.",
        "Le disque du nœud {0} est bloqué. Il renonce à son rôle de leader, pour qu'un autre nœud puisse prendre le \
         relais.";

    RECEIVES_HEARTBEAT: Routine, Some(&LEADER_ACTIVE), "core/raft/src/follower.rs#on_heartbeat",
        "Node {0} receives a heartbeat from the leader, node {1}, and resets its election timeout.",
        "Le nœud {0} reçoit un battement de cœur du leader, le nœud {1}, et réinitialise son délai d'élection.";
    RECEIVES_RESPONSE: Routine, Some(&CHECK_QUORUM), "core/raft/src/replication.rs#record_contact",
        "Node {0} receives a response from node {1}.",
        "Le nœud {0} reçoit une réponse du nœud {1}.";

    // The log.
    LEADER_APPENDS: Notable, Some(&LOG_MATCHING), "core/raft/src/proposal.rs#propose_requests",
        "The leader, node {0}, appends entry {1} to its log and sends it to the followers.",
        "Le leader, le nœud {0}, ajoute l'entrée {1} à son journal et l'envoie aux suiveurs.";
    FORWARDS_REQUEST: Notable, Some(&LOG_MATCHING), "core/raft/src/proposal.rs#forward_requests",
        "Node {0} is not the leader, so it forwards the request to node {1}.",
        "Le nœud {0} n'est pas le leader : il transmet la requête au nœud {1}.";
    FOLLOWER_APPENDS: Notable, Some(&DURABLE_FIRST), "core/raft/src/follower.rs#on_append",
        "Node {0} appends entry {1} to its log. It sends an acknowledgement once the entry is on its disk.",
        "Le nœud {0} ajoute l'entrée {1} à son journal. Il envoie un acquittement dès qu'elle est sur son disque.";
    DELETES_ENTRIES: TurningPoint, Some(&LOG_MATCHING), "core/raft/src/follower.rs#append_missing",
        "Node {0} deletes its entries from index {1} on, because the leader has different ones there. They were never \
         committed.",
        "Le nœud {0} supprime ses entrées à partir de l'index {1}, car le leader en a d'autres à cet endroit. Elles \
         n'avaient jamais été validées.";
    REJECTS_ENTRIES: Notable, Some(&LOG_MATCHING), "core/raft/src/follower.rs#reject_append",
        "Node {0} rejects the leader's entries: its log does not contain the entry before them, {1} of term {2}.",
        "Le nœud {0} rejette les entrées du leader : son journal ne contient pas celle qui les précède, la {1} du \
         mandat {2}.";
    COMMITS: Notable, Some(&COMMITMENT), "core/raft/src/replication.rs#advance_commit",
        "A majority has entry {1} on disk, so the leader, node {0}, commits it.",
        "Une majorité a l'entrée {1} sur disque : le leader, le nœud {0}, la valide.";
    CANNOT_COMMIT: TurningPoint, Some(&OWN_TERM_ONLY), "core/raft/src/replication.rs#advance_commit",
        "A majority has entry {1}, but the leader does not commit it: it belongs to an earlier term, and can still be \
         replaced.",
        "Une majorité a l'entrée {1}, mais le leader ne la valide pas : elle date d'un mandat antérieur, et peut \
         encore être remplacée.";
    APPLIES: Routine, Some(&APPLY_COMMITTED), "core/raft/src/commitment.rs#apply_committed",
        "Node {0} applies entry {1}.",
        "Le nœud {0} applique l'entrée {1}.";
    RECOGNIZES_RETRY: Notable, Some(&IDEMPOTENCY_KEY), "core/replica/src/sessions.rs#check_duplicate",
        "Entry {1} is a retry: node {0} has already applied request #{2}. It changes nothing, and returns the first \
         response again.",
        "L'entrée {1} est une nouvelle tentative : le nœud {0} a déjà appliqué la requête #{2}. Il ne change rien, et \
         renvoie la première réponse.";
    VOTES_AGAIN: TurningPoint, Some(&DAMAGED_LOG), "core/raft/src/node.rs#clear_uncertain_tail",
        "Node {0} has recovered every entry that it may have acknowledged, so it can vote again.",
        "Le nœud {0} a retrouvé toutes les entrées qu'il avait pu acquitter : il peut de nouveau voter.";

    // Requests of clients.
    CONFIRMS_READ_INDEX: Notable, Some(&READ_INDEX), "core/raft/src/read.rs#finish_reads",
        "Node {0} treats the leader as confirmed, and responds to the read once it has applied entry {1}.",
        "Le nœud {0} tient le leader pour confirmé, et répond à la lecture dès qu'il a appliqué l'entrée {1}.";
    REFUSES_REQUEST: Notable, Some(&ONE_OUTCOME), "core/raft/src/proposal.rs#expire_tickets",
        "Node {0} refuses a request: {1}.",
        "Le nœud {0} refuse une requête : {1}.";
    OUTCOME_UNKNOWN: Notable, Some(&ONE_OUTCOME), "core/raft/src/proposal.rs#expire_tickets",
        "Node {0} cannot tell whether a request has taken or will take effect.",
        "Le nœud {0} ne peut pas savoir si une requête a pris effet ou le fera.";
    CLIENT_SENDS_REQUEST: Notable, None, "",
        "Client {0} {3}: it sends its request{2} to node {1}.",
        "Le client {0} {3} : il envoie sa requête{2} au nœud {1}.";
    CLIENT_FINDS_NO_NODE: Notable, None, "",
        "Client {0} finds no node to which it could send its request.",
        "Le client {0} ne trouve aucun nœud auquel envoyer sa requête.";
    CLIENT_GETS_RESPONSE: Notable, None, "",
        "Client {0} {1}, and gets the response: {2}.",
        "Le client {0} {1}, et reçoit la réponse : {2}.";
    CLIENT_IS_REFUSED: Notable, Some(&ONE_OUTCOME), "",
        "Client {0} {1}, but the request is refused: it did not take effect, and never will.",
        "Le client {0} {1}, mais la requête est refusée : elle n'a pas pris effet, et ne le fera jamais.";
    CLIENT_GETS_UNKNOWN: TurningPoint, Some(&ONE_OUTCOME), "",
        "Client {0} {1}, but cannot know whether the request took effect.",
        "Le client {0} {1}, mais ne peut pas savoir si la requête a pris effet.";

    // Events without other sentences.
    TIMER_FIRES: Routine, None, "core/raft/src/node.rs#on_timeout",
        "A timer of node {0} fires.",
        "Un minuteur du nœud {0} se déclenche.";
    HANDLES_EVENT: Routine, None, "core/raft/src/node.rs#handle",
        "Node {0} handles an event.",
        "Le nœud {0} traite un événement.";
    CLUSTER_STARTS: Notable, None, "",
        "A cluster of {0} nodes starts.",
        "Un cluster de {0} nœuds démarre.";

    // Recordings of a running cluster.
    RECORDING_BEGINS: Notable, None, "",
        "The recording begins here.", "L'enregistrement commence ici.";
    NODE_RECORDING_BEGINS: Notable, None, "",
        "The recording of node {0} begins here.", "L'enregistrement du nœud {0} commence ici.";
    RECORDING_ENDS: TurningPoint, None, "",
        "The recording of node {0} ends here, before those of the others.",
        "L'enregistrement du nœud {0} s'arrête ici, avant ceux des autres.";
    UNRECORDED_NODE_SENDS: Routine, None, "",
        "Node {0} sends a message to node {1}. Only the recording of node {1} shows it.",
        "Le nœud {0} envoie un message au nœud {1}. Seul l'enregistrement du nœud {1} le montre.";
    NODE_IS_SILENT: TurningPoint, None, "",
        "No message from node {0} arrives after this one. Its process has ended or hangs, or it is cut off from the \
         others.",
        "Plus aucun message du nœud {0} n'arrive après celui-ci. Son processus est arrêté ou bloqué, ou il est coupé \
         des autres.";
    PROCESS_ENDS: TurningPoint, None, "",
        "This is the last message from node {0} before its process ends. The node is restarted later.",
        "C'est le dernier message du nœud {0} avant l'arrêt de son processus. Le nœud redémarre plus tard.";
    UNRECORDED_NODE_RESTARTS: TurningPoint, None, "",
        "Node {0} has restarted, and sends messages again.",
        "Le nœud {0} a redémarré, et envoie de nouveau des messages.";
    NODE_BREAKS_INVARIANT: TurningPoint, None, "",
        "Node {0} breaks one of its own invariants, and stops: {1}.",
        "Le nœud {0} viole l'un de ses propres invariants, et s'arrête : {1}.";
    RECEIVES_REQUEST: Notable, None, "core/raft/src/node.rs#handle",
        "A client sends a request to node {0}: {1}.", "Un client envoie une requête au nœud {0} : {1}.";
    RECEIVES_REQUESTS: Notable, None, "core/raft/src/node.rs#handle",
        "Clients send {1} requests to node {0}: {2}.", "Des clients envoient {1} requêtes au nœud {0} : {2}.";
    RECEIVES_READS: Routine, None, "core/raft/src/read.rs#finish_reads",
        "A client reads from node {0}.", "Un client lit auprès du nœud {0}.";

    // Processes.
    NODE_CRASHES: TurningPoint, Some(&DURABLE_FIRST), "",
        "Node {0} is down. It may have lost writes that were not flushed to disk yet.",
        "Le nœud {0} est en panne. Il a peut-être perdu des écritures qui n'étaient pas encore sur son disque.";
    READS_LOG: Notable, None, "core/log/src/recovery.rs#finish",
        "Node {0} reads its log from disk.",
        "Le nœud {0} relit son journal sur son disque.";
    READS_TORN_LOG: TurningPoint, Some(&DURABLE_FIRST), "core/log/src/recovery.rs#finish",
        "Node {0} reads its log from disk. The last write is incomplete (a torn write). It was never acknowledged, so \
         the node removes it.",
        "Le nœud {0} relit son journal sur son disque. La dernière écriture est incomplète. Elle n'a jamais été \
         acquittée : le nœud la supprime.";
    READS_DAMAGED_LOG: TurningPoint, Some(&DAMAGED_LOG), "core/log/src/recovery.rs#finish",
        "Node {0} reads its log from disk, and the end of it is damaged. The node may have lost entries that it has \
         acknowledged, so it does not vote for now.",
        "Le nœud {0} relit son journal sur son disque, et la fin en est endommagée. Il a peut-être perdu des entrées \
         qu'il a acquittées : pour l'instant, il ne vote pas.";
    NODE_STARTS: Notable, None, "",
        "Node {0} has started, and waits for a leader.",
        "Le nœud {0} a démarré, et attend un leader.";
    LOG_LOST: TurningPoint, Some(&DAMAGED_LOG), "core/log/src/recovery.rs#finish",
        "Node {0} cannot start: its log is too damaged.",
        "Le nœud {0} ne peut pas démarrer : son journal est trop endommagé.";
    FINDING: TurningPoint, None, "",
        "The cluster has broken a guarantee: {0}.", "Le cluster a violé une garantie : {0}.";

    // Actions and faults. These sentences do not say who acted, because an action may come from the reader or from a
    // figure's scenario.
    ACTION_CUT_POWER: TurningPoint, None, "", "Node {0} loses power.", "Le courant du nœud {0} est coupé.";
    ACTION_START_NODE: TurningPoint, None, "", "Node {0} starts.", "Le nœud {0} démarre.";
    ACTION_PAUSE_NODE: TurningPoint, None, "",
        "Node {0} is paused. The node itself does not notice.",
        "Le nœud {0} est suspendu. Lui-même ne s'en rend pas compte.";
    ACTION_RESUME_NODE: TurningPoint, None, "", "Node {0} resumes.", "Le nœud {0} reprend là où il en était.";
    ACTION_EXPIRE_TIMEOUT: TurningPoint, None, "",
        "The election timeout of node {0} is cut short.",
        "Le délai d'élection du nœud {0} est écourté.";
    ACTION_CRASH_IN_WRITE: TurningPoint, None, "",
        "The power will fail during the next disk write of node {0}.",
        "Le courant sera coupé pendant la prochaine écriture du nœud {0} sur son disque.";
    ACTION_FAIL_WRITE: TurningPoint, None, "",
        "The next disk write of node {0} will fail.",
        "La prochaine écriture du nœud {0} sur son disque échouera.";
    ACTION_DELAY_TIMER: TurningPoint, None, "",
        "The timer of node {0} fires a second late, unless it is reset first.",
        "Le minuteur du nœud {0} se déclenche avec une seconde de retard, sauf s'il est réinitialisé avant.";
    ACTION_DELAY_WRITES: TurningPoint, None, "",
        "The disk writes in progress on node {0} finish a second late.",
        "Les écritures en cours sur le disque du nœud {0} se terminent avec une seconde de retard.";
    ACTION_STALL_DISK: TurningPoint, None, "",
        "The disk of node {0} hangs for ten seconds.",
        "Le disque du nœud {0} est bloqué pendant dix secondes.";
    ACTION_FILL_DISK: TurningPoint, None, "",
        "The disk of node {0} is full.", "Le disque du nœud {0} est plein.";
    ACTION_REPAIR_DISK: TurningPoint, None, "",
        "The disk of node {0} works again, and has free space.",
        "Le disque du nœud {0} fonctionne de nouveau, et a de l'espace libre.";
    ACTION_FLIP_BIT: TurningPoint, None, "",
        "A bit flips in the last data that node {0} wrote to disk.",
        "Un bit s'inverse dans les dernières données que le nœud {0} a écrites sur son disque.";
    ACTION_CUT_LINKS: TurningPoint, None, "", "The network is cut: {0}.", "Le réseau est coupé : {0}.";
    ACTION_DELAY_LINKS: TurningPoint, None, "",
        "Messages on {0} take 100 ms longer.",
        "Les messages sur {0} mettent 100 ms de plus.";
    ACTION_MAKE_LINKS_LOSSY: TurningPoint, None, "",
        "Half of the messages on {0} are lost.", "La moitié des messages sur {0} se perdent.";
    ACTION_HEAL_LINKS: TurningPoint, None, "", "The network is healed: {0}.", "Le réseau est rétabli : {0}.";
    ACTION_DELAY_MESSAGE: TurningPoint, None, "",
        "{0} is delayed by a second.", "{0} est retardé d'une seconde.";
    ACTION_DELIVER_MESSAGE: TurningPoint, None, "", "{0} is delivered now.", "{0} est livré maintenant.";
    ACTION_DROP_MESSAGE: TurningPoint, None, "", "{0} is lost.", "{0} est perdu.";
    ACTION_READ_STALE_VALUE: TurningPoint, Some(&STALE_READ), "",
        "A client {1} and accepts a stale value, so node {0} responds at once: {2}.",
        "Un client {1} et accepte une valeur périmée. Le nœud {0} lui répond donc aussitôt : {2}.";
    OPERATOR_REPLACES_NODE: TurningPoint, Some(&DAMAGED_LOG), "",
        "An operator replaces the lost node with a new one, node {0}.",
        "Un opérateur remplace le nœud perdu par un nouveau, le nœud {0}.";
    OPERATOR_CHANGES_MEMBERS: Notable, None, "",
        "The operator sends the next membership change to node {0}: {1}.",
        "L'opérateur envoie le prochain changement de composition du cluster au nœud {0} : {1}.";
    FAULT_OCCURS: TurningPoint, None, "", "A fault occurs: {0}.", "Une panne survient : {0}.";
}

/// The sentence for an action, by the action's name in a trace.
pub(crate) fn of_action(name: &str) -> Option<&'static Sentence> {
    Some(match name {
        "kill" => &ACTION_CUT_POWER,
        "start" => &ACTION_START_NODE,
        "pause" => &ACTION_PAUSE_NODE,
        "resume" => &ACTION_RESUME_NODE,
        "expire-timer" => &ACTION_EXPIRE_TIMEOUT,
        "torn-write" => &ACTION_CRASH_IN_WRITE,
        "fail-write" => &ACTION_FAIL_WRITE,
        "delay-timer" => &ACTION_DELAY_TIMER,
        "delay-writes" => &ACTION_DELAY_WRITES,
        "stall-disk" => &ACTION_STALL_DISK,
        "fill-disk" => &ACTION_FILL_DISK,
        "repair-disk" => &ACTION_REPAIR_DISK,
        "flip-bit" => &ACTION_FLIP_BIT,
        "cut" => &ACTION_CUT_LINKS,
        "slow" => &ACTION_DELAY_LINKS,
        "lossy" => &ACTION_MAKE_LINKS_LOSSY,
        "heal" => &ACTION_HEAL_LINKS,
        "delay" => &ACTION_DELAY_MESSAGE,
        "deliver" => &ACTION_DELIVER_MESSAGE,
        "drop" => &ACTION_DROP_MESSAGE,
        _ => return None,
    })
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

    #[test]
    fn figures_reword_only_sentences_that_exist() {
        let texts = include_str!("../../page/view-texts.js");
        let names = texts.lines().filter_map(|line| Some(line.trim().split_once(": ")?.0));
        let is_constant = |name: &&str| {
            name.chars().all(|character| character.is_ascii_uppercase() || character == '_')
        };
        let names: Vec<&str> = names.filter(is_constant).collect();
        assert!(names.len() > 40, "{names:?}");
        for name in names {
            assert!(sentences().any(|sentence| sentence.name == name), "{name}");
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
    fn both_languages_have_the_same_number_of_placeholders() {
        for sentence in sentences() {
            let placeholders = sentence.text.map(|text| text.matches('{').count());
            assert_eq!(placeholders[0], placeholders[1], "{}", sentence.text[0]);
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
