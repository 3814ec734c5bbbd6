//! The sentences about events in the hash table.

use crate::explanation::{Importance, Rule, Sentence};

rules! {
    ITERATIVE_LOOKUP: "Kademlia §2.3",
        "A lookup asks the nodes nearest to an id for nodes that are even nearer, until it finds no nearer node. The \
         distance between two ids is their exclusive or, so ids are near if they begin with the same bits.",
        "Une recherche demande aux nœuds les plus proches d'un identifiant des nœuds encore plus proches, jusqu'à ce \
         qu'il n'y en ait plus. La distance entre deux identifiants est leur OU exclusif : ils sont proches s'ils \
         commencent par les mêmes bits.";
    EIGHT_NEAREST_NODES: "BEP 5",
        "A node responds to a lookup query with the eight nodes in its routing table that are nearest to the id.",
        "À une requête de recherche, un nœud répond par les huit nœuds de sa table de routage les plus proches de \
         l'identifiant.";
    STORED_ON_NEAREST: "systems/dht, promise 1",
        "A value is stored on the eight nodes nearest to its id that respond. Any node can find it there.",
        "Une valeur est stockée sur les huit nœuds les plus proches de son identifiant qui répondent. N'importe quel \
         nœud peut l'y trouver.";
    SIGNED_VALUES: "systems/dht, promise 2",
        "A value is signed with the key under which it is stored. The value with the highest sequence number replaces \
         all others. Nodes neither store nor accept values without a valid signature.",
        "Une valeur est signée avec la clé sous laquelle elle est stockée. Celle qui a le numéro de séquence le plus \
         élevé remplace toutes les autres. Les nœuds ne stockent et n'acceptent aucune valeur sans signature valide.";
    WRITE_TOKEN: "systems/dht, promise 3",
        "To store something on a node, a sender must return a token that this node sent to its address within the last \
         ten minutes. This proves that the address is not forged.",
        "Pour stocker quelque chose sur un nœud, un expéditeur doit renvoyer un jeton que ce nœud a envoyé à son \
         adresse dans les dix dernières minutes. Cela prouve que l'adresse n'est pas falsifiée.";
    ROUTING_TABLE: "systems/dht, promise 4",
        "A node enters the routing table once it has responded. It is removed if it fails to respond twice in a row \
         and another node needs its place.",
        "Un nœud entre dans la table de routage dès qu'il a répondu. Il en est retiré s'il ne répond pas deux fois de \
         suite et qu'un autre nœud a besoin de sa place.";
    VALUES_EXPIRE: "docs/servers/dht.md, Values",
        "A value expires two hours after it was last stored.",
        "Une valeur expire deux heures après avoir été stockée pour la dernière fois.";
    DISJOINT_PATHS: "S/Kademlia §4.4",
        "A lookup follows several paths that share no node (disjoint paths). A hostile node can mislead only the path \
         that it is on.",
        "Une recherche suit plusieurs chemins sans nœud commun (chemins disjoints). Un nœud hostile ne peut fausser \
         que le chemin sur lequel il se trouve.";
}

sentences! {
    // Nodes that join and leave.
    NODE_STARTS(node): Notable, None, "systems/dht/src/node/mod.rs#new",
        "Node {node} starts. It knows a few addresses, but no other node knows it yet.",
        "Le nœud {node} démarre. Il connaît quelques adresses, mais aucun autre nœud ne le connaît encore.";
    NODE_DISAPPEARS(node): TurningPoint, Some(&ROUTING_TABLE), "",
        "Node {node} disappears without notice, and so does everything that it stored.",
        "Le nœud {node} disparaît sans prévenir, avec tout ce qu'il stockait.";
    JOINS_NETWORK(node, others): Notable, Some(&ROUTING_TABLE), "systems/dht/src/node/maintenance.rs#bootstrap",
        "Node {node} joins the network. It asks the nodes whose addresses it knows ({others}) for nodes near its own \
         id.",
        "Le nœud {node} rejoint le réseau. Il demande aux nœuds dont il connaît l'adresse des nœuds proches de son \
         propre identifiant : {others}.";

    // Lookups.
    LOOKS_UP_NEIGHBOURS(node, others):
        Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/maintenance.rs#find_neighbours",
        "Node {node} looks up its own id to find its neighbours. It queries {others}.",
        "Le nœud {node} recherche son propre identifiant pour trouver ses voisins. Il interroge {others}.";
    REFRESHES_BUCKET(node, id, others): Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/maintenance.rs#refresh",
        "Node {node} refreshes a part of its routing table (a bucket) that has not changed for a long time. It looks \
         up the id {id}, and queries {others}.",
        "Le nœud {node} rafraîchit une partie de sa table de routage (un « bucket ») qui n'a pas changé depuis \
         longtemps. Il recherche l'identifiant {id}, et interroge {others}.";
    STARTS_LOOKUP(node, key, id, others): Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/tasks.rs#start_task",
        "Node {node} looks up {key}. It queries the nodes in its routing table that are nearest to the id {id}: \
         {others}.",
        "Le nœud {node} recherche {key}. Il interroge les nœuds de sa table de routage les plus proches de \
         l'identifiant {id} : {others}.";
    STARTS_TO_STORE(node, key, id, others):
        Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#start_task",
        "Node {node} wants to store {key} on the nodes nearest to the id {id}. To find them, it queries {others}.",
        "Le nœud {node} veut stocker {key} sur les nœuds les plus proches de l'identifiant {id}. Pour les trouver, il \
         interroge {others}.";
    REPUBLISHES_VALUE(node, key, others):
        Notable, Some(&VALUES_EXPIRE), "systems/dht/src/node/maintenance.rs#republish",
        "Node {node} stores {key} again before it expires (republishing). To find the nodes that are nearest now, it \
         queries {others}.",
        "Le nœud {node} stocke de nouveau {key} avant son expiration (republication). Pour trouver les nœuds qui en \
         sont maintenant les plus proches, il interroge {others}.";
    CONTINUES_LOOKUP(node, key, others): Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/lookup.rs#next_on_path",
        "Node {node} continues to look up {key}. It queries the next nearest nodes that it has heard of: {others}.",
        "Le nœud {node} continue de rechercher {key}. Il interroge les nœuds suivants les plus proches dont il a \
         entendu parler : {others}.";
    QUERY_TIMES_OUT(node, others):
        TurningPoint, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/queries.rs#fail_late_queries",
        "No response for two seconds: {others}. The lookup of node {node} continues with other nodes.",
        "Pas de réponse depuis deux secondes : {others}. La recherche du nœud {node} continue avec d'autres nœuds.";
    FINDS_NEIGHBOURS(node, others): Notable, Some(&ROUTING_TABLE), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded, so node {node} has found its neighbours. Nodes in its routing table: \
         {others}.",
        "Les nœuds les plus proches ont tous répondu : le nœud {node} a trouvé ses voisins. Nœuds dans sa table de \
         routage : {others}.";
    FINDS_VALUE(node, key): TurningPoint, Some(&SIGNED_VALUES), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded. Node {node} has found {key}, and takes the value with the highest \
         sequence number and a valid signature.",
        "Les nœuds les plus proches ont tous répondu. Le nœud {node} a trouvé {key}, et retient la valeur de signature \
         valide dont le numéro de séquence est le plus élevé.";
    FINDS_NOTHING(node, key): TurningPoint, Some(&STORED_ON_NEAREST), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded, and none of them stores {key}. Node {node} reports that there is no \
         value.",
        "Les nœuds les plus proches ont tous répondu, et aucun ne stocke {key}. Le nœud {node} répond qu'il n'y a pas \
         de valeur.";
    SENDS_PUTS(node, key, others): Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#store_on_nearest",
        "The lookup has found the nodes nearest to {key}. Node {node} sends the value to these nodes: {others}.",
        "La recherche a trouvé les nœuds les plus proches de {key}. Le nœud {node} envoie la valeur à ces nœuds : \
         {others}.";
    STORES_VALUE_ITSELF(node, key): Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#is_among_nearest",
        "Node {node} is one of the nearest nodes itself, so it stores {key} too.",
        "Le nœud {node} est lui-même l'un des nœuds les plus proches : il stocke aussi {key}.";
    HAS_STORED_VALUE(node, key, copies):
        TurningPoint, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#handle_stored",
        "All nodes have responded: node {node} has stored {key}. Number of copies: {copies}.",
        "Tous les nœuds ont répondu : le nœud {node} a stocké {key}. Nombre de copies : {copies}.";

    // Queries of other nodes.
    SENDS_NODES(node, peer, key, others): Notable, Some(&EIGHT_NEAREST_NODES), "systems/dht/src/node/serve.rs#respond",
        "Node {node} responds to node {peer} with the nodes nearest to {key} in its routing table: {others}.",
        "Le nœud {node} répond au nœud {peer} par les nœuds de sa table de routage les plus proches de {key} : \
         {others}.";
    SENDS_VALUE(node, key, peer): Notable, Some(&SIGNED_VALUES), "systems/dht/src/node/serve.rs#respond",
        "Node {node} stores {key}, and sends the value to node {peer} together with the nodes nearest to it.",
        "Le nœud {node} stocke {key}, et envoie la valeur au nœud {peer} avec les nœuds qui en sont les plus proches.";
    STORES_VALUE(node, key, peer): Notable, Some(&WRITE_TOKEN), "systems/dht/src/node/serve.rs#store",
        "Node {node} stores {key}: node {peer} has sent a valid token, and the signature is valid.",
        "Le nœud {node} stocke {key} : le nœud {peer} a envoyé un jeton valide, et la signature est valide.";
    REJECTS_QUERY(node, peer, reason): TurningPoint, Some(&SIGNED_VALUES), "systems/dht/src/node/serve.rs#store",
        "Node {node} rejects a query from node {peer}: {reason}.",
        "Le nœud {node} rejette une requête du nœud {peer} : {reason}.";
    RESPONDS_TO_PING(node, peer): Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/serve.rs#respond",
        "Node {node} responds to a ping from node {peer}.", "Le nœud {node} répond à un ping du nœud {peer}.";
    PINGS_BACK(node, peer): Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/serve.rs#ping_back",
        "Node {node} does not know node {peer} yet. It pings the node, because the address of a sender can be forged.",
        "Le nœud {node} ne connaît pas encore le nœud {peer}. Il lui envoie un ping, car l'adresse d'un expéditeur \
         peut être falsifiée.";

    // The routing table, and values for new neighbours.
    ADDS_CONTACT(node, peer): Routine, Some(&ROUTING_TABLE), "systems/dht/src/table/mod.rs#record_reply",
        "Node {peer} has responded to node {node}, which adds it to its routing table.",
        "Le nœud {peer} a répondu au nœud {node}, qui l'ajoute à sa table de routage.";
    RECEIVES_RESPONSE(node, peer): Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/queries.rs#handle_reply",
        "Node {node} receives a response from node {peer}.", "Le nœud {node} reçoit une réponse du nœud {peer}.";
    GETS_ERROR(node, peer, reason): Notable, None, "systems/dht/src/node/queries.rs#handle_error",
        "Node {peer} rejects a query from node {node}: {reason}.",
        "Le nœud {peer} rejette une requête du nœud {node} : {reason}.";
    PINGS_SILENT_NODES(node, others):
        Notable, Some(&ROUTING_TABLE), "systems/dht/src/node/maintenance.rs#ping_questionable",
        "Node {node} pings the nodes that it has not heard from for a quarter of an hour: {others}.",
        "Le nœud {node} envoie un ping aux nœuds dont il n'a rien reçu depuis un quart d'heure : {others}.";
    REMOVES_CONTACTS(node, others): Notable, Some(&ROUTING_TABLE), "systems/dht/src/table/bucket.rs#record_failure",
        "Node {node} no longer recommends these nodes to others, because they do not respond: {others}.",
        "Le nœud {node} n'indique plus ces nœuds aux autres, car ils ne répondent pas : {others}.";
    OFFERS_VALUE(node, peer): Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/maintenance.rs#offer_values",
        "Node {peer} is new, and near a value that node {node} stores. Node {node} asks whether node {peer} already \
         has that value.",
        "Le nœud {peer} est nouveau, et proche d'une valeur que stocke le nœud {node}. Le nœud {node} demande si le \
         nœud {peer} l'a déjà.";
    COPIES_VALUE(node, peer): Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/maintenance.rs#hand_over",
        "Node {peer} is new, and near a value that node {node} stores. Node {node} sends it a copy.",
        "Le nœud {peer} est nouveau, et proche d'une valeur que stocke le nœud {node}. Le nœud {node} lui en envoie \
         une copie.";
    SENDS_FALSE_REPLY(node, peer):
        TurningPoint, Some(&DISJOINT_PATHS), "simulator/clusters/src/dht/byzantine_node.rs#false_reply",
        "Node {node} is hostile: it sends node {peer} a false reply, which can lead to other hostile nodes.",
        "Le nœud {node} est hostile : il envoie au nœud {peer} une fausse réponse, qui peut mener à d'autres nœuds \
         hostiles.";
}
