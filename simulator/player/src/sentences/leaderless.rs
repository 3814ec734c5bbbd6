//! The sentences about events in the leaderless store.

use crate::explanation::{Importance, Rule, Sentence};

rules! {
    PREFERENCE_LIST: "Dynamo §4.3",
        "Each key is stored on three nodes, its replicas. The positions of the nodes on the ring decide which ones.",
        "Chaque clé est stockée sur trois nœuds, ses réplicas. Les positions des nœuds sur l'anneau décident \
         lesquels.";
    QUORUM: "Dynamo §4.5",
        "A client gets its response when two nodes have taken part. There is no leader whose permission is needed.",
        "Un client reçoit sa réponse dès que deux nœuds ont participé. Aucun leader ne doit donner son accord.";
    HINTED_HANDOFF: "Dynamo §4.6",
        "If a replica does not respond, a fallback node stores the value in its place, and delivers it later (hinted \
         handoff). So writes succeed on both sides of a partition.",
        "Si un réplica ne répond pas, un nœud de secours stocke la valeur à sa place et la lui remet plus tard \
         (« hinted handoff »). Les écritures réussissent donc des deux côtés d'une partition.";
    SIBLINGS: "Dynamo §4.4",
        "A write replaces only what its client has seen. Values that were written concurrently are kept side by side. \
         They are called siblings. A client that reads them can write one value that replaces them.",
        "Une écriture ne remplace que ce que son client a vu. Les valeurs écrites de façon concurrente restent côte à \
         côte. On les appelle « siblings ». Un client qui les lit peut écrire une valeur qui les remplace.";
    READ_REPAIR: "Dynamo §5",
        "After a read, the nodes with an older version get the newer one (read repair).",
        "Après une lecture, les nœuds qui ont une version plus ancienne reçoivent la plus récente (« read repair »).";
    ANTI_ENTROPY: "Dynamo §4.7",
        "Each second, two nodes compare hashes of the keys that both store, and exchange only what differs.",
        "Chaque seconde, deux nœuds comparent les empreintes des clés qu'ils stockent tous les deux, et n'échangent \
         que ce qui diffère.";
    FAILURE_DETECTION: "Dynamo §4.8",
        "Each node decides for itself which other nodes it suspects to be down. A suspected node remains a member.",
        "Chaque nœud décide lui-même quels autres nœuds il soupçonne d'être en panne. Aucun nœud n'est retiré pour \
         autant.";
}

sentences! {
    NODE_STARTS: Notable, None, "systems/dynamo/src/node/mod.rs#new",
        "Node {0} starts. It serves clients as soon as another node has sent a message.",
        "Le nœud {0} démarre. Il répond aux clients dès qu'un autre nœud lui a envoyé un message.";

    // Requests.
    READS: Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#start_read",
        "Node {0} reads {1}. It asks the nodes that store this key: {2}.",
        "Le nœud {0} lit {1}. Il interroge les nœuds qui stockent cette clé : {2}.";
    FORWARDS: Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/forward.rs#forward",
        "Node {0} does not store {1}. It forwards the write to a node that does: {2}.",
        "Le nœud {0} ne stocke pas {1}. Il transmet l'écriture à un nœud qui la stocke : {2}.";
    LOOKS_FOR_REPLICA: Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/forward.rs#route_change",
        "Node {0} does not store {1}. It first checks which of the key's replicas still responds: {2}.",
        "Le nœud {0} ne stocke pas {1}. Il cherche d'abord lequel des nœuds qui la stockent répond encore : {2}.";
    WRITES: Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#make_change",
        "Node {0} writes {1} to its own disk.",
        "Le nœud {0} écrit {1} sur son propre disque.";
    SENDS_WRITE: Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#take_own_part",
        "Node {0} sends the new value of {1} to other nodes: {2}.",
        "Le nœud {0} envoie la nouvelle valeur de {1} à d'autres nœuds : {2}.";
    ASKS_OTHERS: TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/coordinate.rs#handle_late",
        "Some nodes that store {1} have not responded to node {0}. It asks fallback nodes to store the value in their \
         place: {2}.",
        "Certains nœuds qui stockent {1} n'ont pas répondu au nœud {0}. Il demande à des nœuds de secours de stocker \
         la valeur à leur place : {2}.";
    RESPONDS: TurningPoint, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#respond_to_operation",
        "Enough nodes have taken part: {1}. Node {0} responds to its client.",
        "Assez de nœuds ont participé : {1}. Le nœud {0} répond à son client.";
    HAS_TOO_FEW: TurningPoint, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#end_operation",
        "Only {1} of the {2} needed nodes have responded to node {0} in time.",
        "Seuls {1} des {2} nœuds nécessaires ont répondu à temps au nœud {0}.";

    // What nodes store.
    STORES: Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/coordinate.rs#join_objects",
        "Node {0} stores the value of {1} that node {2} has sent.",
        "Le nœud {0} stocke la valeur de {1} que le nœud {2} a envoyée.";
    KEEPS_HINT: TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/coordinate.rs#join_objects",
        "Node {0} does not store {1} itself. It keeps the value for nodes that cannot be reached: {2}. This is a hint.",
        "Le nœud {0} ne stocke pas {1} lui-même. Il garde la valeur pour des nœuds injoignables : {2}. C'est un \
         « hint ».";
    HAS_SIBLINGS: TurningPoint, Some(&SIBLINGS), "systems/dynamo/src/value/mod.rs#join",
        "Node {0} now has several values for {1}: {2}. Their clients had not seen each other's write, so no value \
         replaces another.",
        "Le nœud {0} a maintenant plusieurs valeurs pour {1} : {2}. Leurs clients n'avaient pas vu l'écriture de \
         l'autre : aucune ne remplace une autre.";
    REPAIRS: TurningPoint, Some(&READ_REPAIR), "systems/dynamo/src/node/coordinate.rs#end_operation",
        "The read has shown that some nodes have an older version of {1}. Node {0} sends them the newer one: {2}.",
        "La lecture a montré que certains nœuds ont une version plus ancienne de {1}. Le nœud {0} leur envoie la plus \
         récente : {2}.";

    // How replicas converge.
    FINDS_DIFFERENCE: Notable, Some(&ANTI_ENTROPY), "systems/dynamo/src/node/anti_entropy.rs#compare_partitions",
        "Node {0} and node {1} store the same keys, but their hashes differ. They look for the keys that differ.",
        "Le nœud {0} et le nœud {1} stockent les mêmes clés, mais leurs empreintes diffèrent. Ils cherchent les clés \
         en cause.";
    SENDS_DIFFERENCE: TurningPoint, Some(&ANTI_ENTROPY), "systems/dynamo/src/node/anti_entropy.rs#compare_keys",
        "Node {0} has a different version of {1} than node {2}, and sends its own.",
        "Le nœud {0} a une autre version de {1} que le nœud {2}, et lui envoie la sienne.";
    RETURNS_HINT: TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/hand_off.rs#send_lacking",
        "Node {0} delivers its hint: it sends {1} to the node that should have it, node {2}.",
        "Le nœud {0} livre son « hint » : il envoie {1} au nœud qui doit l'avoir, le nœud {2}.";
    REMOVES_HINT: Notable, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/hand_off.rs#take_hand_off",
        "All replicas of {1} have received the hint that node {0} kept for them, so node {0} deletes its copy.",
        "Tous les réplicas de {1} ont reçu le « hint » que le nœud {0} gardait pour eux : le nœud {0} \
         supprime donc sa copie.";
    SUSPECTS: Notable, Some(&FAILURE_DETECTION), "systems/dynamo/src/node/members.rs#is_suspected",
        "Node {0} has not heard from some nodes for three seconds: {1}. It stops sending them requests.",
        "Le nœud {0} n'a plus de nouvelles de certains nœuds depuis trois secondes : {1}. Il ne les interroge plus.";
    HEARS_AGAIN: Notable, Some(&FAILURE_DETECTION), "systems/dynamo/src/node/members.rs#hear_from",
        "Node {0} hears again from nodes that were silent: {1}.",
        "Le nœud {0} a de nouveau des nouvelles de nœuds qui se taisaient : {1}.";
}
