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
    NODE_STARTS(node): Notable, None, "systems/dynamo/src/node/mod.rs#new",
        "Node {node} starts. It serves clients as soon as another node has sent a message.",
        "Le nœud {node} démarre. Il répond aux clients dès qu'un autre nœud lui a envoyé un message.";

    // Requests.
    READS(node, key, others): Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#start_read",
        "Node {node} reads {key}. It asks the nodes that store this key: {others}.",
        "Le nœud {node} lit {key}. Il interroge les nœuds qui stockent cette clé : {others}.";
    FORWARDS(node, key, others): Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/forward.rs#forward",
        "Node {node} does not store {key}. It forwards the write to a node that does: {others}.",
        "Le nœud {node} ne stocke pas {key}. Il transmet l'écriture à un nœud qui la stocke : {others}.";
    LOOKS_FOR_REPLICA(node, key, others):
        Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/forward.rs#route_change",
        "Node {node} does not store {key}. It first checks which of the key's replicas still responds: {others}.",
        "Le nœud {node} ne stocke pas {key}. Il cherche d'abord lequel des nœuds qui la stockent répond encore : \
         {others}.";
    WRITES(node, key): Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#make_change",
        "Node {node} writes {key} to its own disk.", "Le nœud {node} écrit {key} sur son propre disque.";
    SENDS_WRITE(node, key, others): Notable, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#take_own_part",
        "Node {node} sends the new value of {key} to other nodes: {others}.",
        "Le nœud {node} envoie la nouvelle valeur de {key} à d'autres nœuds : {others}.";
    ASKS_OTHERS(node, key, others):
        TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/coordinate.rs#handle_late",
        "Some nodes that store {key} have not responded to node {node}. It asks fallback nodes to store the value in \
         their place: {others}.",
        "Certains nœuds qui stockent {key} n'ont pas répondu au nœud {node}. Il demande à des nœuds de secours de \
         stocker la valeur à leur place : {others}.";
    RESPONDS(node, others): TurningPoint, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#respond_to_operation",
        "Enough nodes have taken part: {others}. Node {node} responds to its client.",
        "Assez de nœuds ont participé : {others}. Le nœud {node} répond à son client.";
    HAS_TOO_FEW(node, count, needed):
        TurningPoint, Some(&QUORUM), "systems/dynamo/src/node/coordinate.rs#end_operation",
        "Only {count} of the {needed} needed nodes have responded to node {node} in time.",
        "Seuls {count} des {needed} nœuds nécessaires ont répondu à temps au nœud {node}.";

    // What nodes store.
    STORES(node, key, peer): Notable, Some(&PREFERENCE_LIST), "systems/dynamo/src/node/coordinate.rs#join_objects",
        "Node {node} stores the value of {key} that node {peer} has sent.",
        "Le nœud {node} stocke la valeur de {key} que le nœud {peer} a envoyée.";
    KEEPS_HINT(node, key, others):
        TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/coordinate.rs#join_objects",
        "Node {node} does not store {key} itself. It keeps the value for nodes that cannot be reached: {others}. This \
         is a hint.",
        "Le nœud {node} ne stocke pas {key} lui-même. Il garde la valeur pour des nœuds injoignables : {others}. C'est \
         un « hint ».";
    HAS_SIBLINGS(node, key, siblings): TurningPoint, Some(&SIBLINGS), "systems/dynamo/src/value/mod.rs#join",
        "Node {node} now has several values for {key}: {siblings}. Their clients had not seen each other's write, so \
         no value replaces another.",
        "Le nœud {node} a maintenant plusieurs valeurs pour {key} : {siblings}. Leurs clients n'avaient pas vu \
         l'écriture de l'autre : aucune ne remplace une autre.";
    REPAIRS(node, key, others): TurningPoint, Some(&READ_REPAIR), "systems/dynamo/src/node/coordinate.rs#end_operation",
        "The read has shown that some nodes have an older version of {key}. Node {node} sends them the newer one: \
         {others}.",
        "La lecture a montré que certains nœuds ont une version plus ancienne de {key}. Le nœud {node} leur envoie la \
         plus récente : {others}.";

    // How replicas converge.
    FINDS_DIFFERENCE(node, peer):
        Notable, Some(&ANTI_ENTROPY), "systems/dynamo/src/node/anti_entropy.rs#compare_partitions",
        "Node {node} and node {peer} store the same keys, but their hashes differ. They look for the keys that differ.",
        "Le nœud {node} et le nœud {peer} stockent les mêmes clés, mais leurs empreintes diffèrent. Ils cherchent les \
         clés en cause.";
    SENDS_DIFFERENCE(node, key, peer):
        TurningPoint, Some(&ANTI_ENTROPY), "systems/dynamo/src/node/anti_entropy.rs#compare_keys",
        "Node {node} has a different version of {key} than node {peer}, and sends its own.",
        "Le nœud {node} a une autre version de {key} que le nœud {peer}, et lui envoie la sienne.";
    RETURNS_HINT(node, key, peer):
        TurningPoint, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/hand_off.rs#send_lacking",
        "Node {node} delivers its hint: it sends {key} to the node that should have it, node {peer}.",
        "Le nœud {node} livre son « hint » : il envoie {key} au nœud qui doit l'avoir, le nœud {peer}.";
    REMOVES_HINT(node, key): Notable, Some(&HINTED_HANDOFF), "systems/dynamo/src/node/hand_off.rs#take_hand_off",
        "All replicas of {key} have received the hint that node {node} kept for them, so node {node} deletes its copy.",
        "Tous les réplicas de {key} ont reçu le « hint » que le nœud {node} gardait pour eux : le nœud {node} supprime \
         donc sa copie.";
    SUSPECTS(node, others): Notable, Some(&FAILURE_DETECTION), "systems/dynamo/src/node/members.rs#is_suspected",
        "Node {node} has not heard from some nodes for three seconds: {others}. It stops sending them requests.",
        "Le nœud {node} n'a plus de nouvelles de certains nœuds depuis trois secondes : {others}. Il ne les interroge \
         plus.";
    HEARS_AGAIN(node, others): Notable, Some(&FAILURE_DETECTION), "systems/dynamo/src/node/members.rs#hear_from",
        "Node {node} hears again from nodes that were silent: {others}.",
        "Le nœud {node} a de nouveau des nouvelles de nœuds qui se taisaient : {others}.";
}
