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
    NODE_STARTS: Notable, None, "systems/dht/src/node/mod.rs#new",
        "Node {0} starts. It knows a few addresses, but no other node knows it yet.",
        "Le nœud {0} démarre. Il connaît quelques adresses, mais aucun autre nœud ne le connaît encore.";
    NODE_DISAPPEARS: TurningPoint, Some(&ROUTING_TABLE), "",
        "Node {0} disappears without notice, and so does everything that it stored.",
        "Le nœud {0} disparaît sans prévenir, avec tout ce qu'il stockait.";
    JOINS_NETWORK: Notable, Some(&ROUTING_TABLE), "systems/dht/src/node/maintenance.rs#bootstrap",
        "Node {0} joins the network. It asks the nodes whose addresses it knows ({1}) for nodes near its own id.",
        "Le nœud {0} rejoint le réseau. Il demande aux nœuds dont il connaît l'adresse des nœuds proches de son propre \
         identifiant : {1}.";

    // Lookups.
    LOOKS_UP_NEIGHBOURS: Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/maintenance.rs#find_neighbours",
        "Node {0} looks up its own id to find its neighbours. It queries {1}.",
        "Le nœud {0} recherche son propre identifiant pour trouver ses voisins. Il interroge {1}.";
    REFRESHES_BUCKET: Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/maintenance.rs#refresh",
        "Node {0} refreshes a part of its routing table (a bucket) that has not changed for a long time. It looks up \
         the id {1}, and queries {2}.",
        "Le nœud {0} rafraîchit une partie de sa table de routage (un « bucket ») qui n'a pas changé depuis longtemps. \
         Il recherche l'identifiant {1}, et interroge {2}.";
    STARTS_LOOKUP: Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/tasks.rs#start_task",
        "Node {0} looks up {1}. It queries the nodes in its routing table that are nearest to the id {2}: {3}.",
        "Le nœud {0} recherche {1}. Il interroge les nœuds de sa table de routage les plus proches de l'identifiant \
         {2} : {3}.";
    STARTS_TO_STORE: Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#start_task",
        "Node {0} wants to store {1} on the nodes nearest to the id {2}. To find them, it queries {3}.",
        "Le nœud {0} veut stocker {1} sur les nœuds les plus proches de l'identifiant {2}. Pour les trouver, il \
         interroge {3}.";
    REPUBLISHES_VALUE: Notable, Some(&VALUES_EXPIRE), "systems/dht/src/node/maintenance.rs#republish",
        "Node {0} stores {1} again before it expires (republishing). To find the nodes that are nearest now, it \
         queries {2}.",
        "Le nœud {0} stocke de nouveau {1} avant son expiration (republication). Pour trouver les nœuds qui en sont \
         maintenant les plus proches, il interroge {2}.";
    CONTINUES_LOOKUP: Notable, Some(&ITERATIVE_LOOKUP), "systems/dht/src/lookup.rs#next_on_path",
        "Node {0} continues to look up {1}. It queries the next nearest nodes that it has heard of: {2}.",
        "Le nœud {0} continue de rechercher {1}. Il interroge les nœuds suivants les plus proches dont il a entendu \
         parler : {2}.";
    QUERY_TIMES_OUT: TurningPoint, Some(&ITERATIVE_LOOKUP), "systems/dht/src/node/queries.rs#fail_late_queries",
        "No response for two seconds: {1}. The lookup of node {0} continues with other nodes.",
        "Pas de réponse depuis deux secondes : {1}. La recherche du nœud {0} continue avec d'autres nœuds.";
    FINDS_NEIGHBOURS: Notable, Some(&ROUTING_TABLE), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded, so node {0} has found its neighbours. Nodes in its routing table: {1}.",
        "Les nœuds les plus proches ont tous répondu : le nœud {0} a trouvé ses voisins. Nœuds dans sa table de \
         routage : {1}.";
    FINDS_VALUE: TurningPoint, Some(&SIGNED_VALUES), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded. Node {0} has found {1}, and takes the value with the highest sequence \
         number and a valid signature.",
        "Les nœuds les plus proches ont tous répondu. Le nœud {0} a trouvé {1}, et retient la valeur de signature \
         valide dont le numéro de séquence est le plus élevé.";
    FINDS_NOTHING: TurningPoint, Some(&STORED_ON_NEAREST), "systems/dht/src/lookup.rs#is_done",
        "The nearest nodes have all responded, and none of them stores {1}. Node {0} reports that there is no value.",
        "Les nœuds les plus proches ont tous répondu, et aucun ne stocke {1}. Le nœud {0} répond qu'il n'y a pas de \
         valeur.";
    SENDS_PUTS: Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#store_on_nearest",
        "The lookup has found the nodes nearest to {1}. Node {0} sends the value to these nodes: {2}.",
        "La recherche a trouvé les nœuds les plus proches de {1}. Le nœud {0} envoie la valeur à ces nœuds : {2}.";
    STORES_VALUE_ITSELF: Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#is_among_nearest",
        "Node {0} is one of the nearest nodes itself, so it stores {1} too.",
        "Le nœud {0} est lui-même l'un des nœuds les plus proches : il stocke aussi {1}.";
    HAS_STORED_VALUE: TurningPoint, Some(&STORED_ON_NEAREST), "systems/dht/src/node/tasks.rs#handle_stored",
        "All nodes have responded: node {0} has stored {1}. Number of copies: {2}.",
        "Tous les nœuds ont répondu : le nœud {0} a stocké {1}. Nombre de copies : {2}.";

    // Queries of other nodes.
    SENDS_NODES: Notable, Some(&EIGHT_NEAREST_NODES), "systems/dht/src/node/serve.rs#respond",
        "Node {0} responds to node {1} with the nodes nearest to {2} in its routing table: {3}.",
        "Le nœud {0} répond au nœud {1} par les nœuds de sa table de routage les plus proches de {2} : {3}.";
    SENDS_VALUE: Notable, Some(&SIGNED_VALUES), "systems/dht/src/node/serve.rs#respond",
        "Node {0} stores {1}, and sends the value to node {2} together with the nodes nearest to it.",
        "Le nœud {0} stocke {1}, et envoie la valeur au nœud {2} avec les nœuds qui en sont les plus proches.";
    STORES_VALUE: Notable, Some(&WRITE_TOKEN), "systems/dht/src/node/serve.rs#store",
        "Node {0} stores {1}: node {2} has sent a valid token, and the signature is valid.",
        "Le nœud {0} stocke {1} : le nœud {2} a envoyé un jeton valide, et la signature est valide.";
    REJECTS_QUERY: TurningPoint, Some(&SIGNED_VALUES), "systems/dht/src/node/serve.rs#store",
        "Node {0} rejects a query from node {1}: {2}.",
        "Le nœud {0} rejette une requête du nœud {1} : {2}.";
    RESPONDS_TO_PING: Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/serve.rs#respond",
        "Node {0} responds to a ping from node {1}.",
        "Le nœud {0} répond à un ping du nœud {1}.";
    PINGS_BACK: Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/serve.rs#ping_back",
        "Node {0} does not know node {1} yet. It pings the node, because the address of a sender can be forged.",
        "Le nœud {0} ne connaît pas encore le nœud {1}. Il lui envoie un ping, car l'adresse d'un expéditeur peut être \
         falsifiée.";

    // The routing table, and values for new neighbours.
    ADDS_CONTACT: Routine, Some(&ROUTING_TABLE), "systems/dht/src/table/mod.rs#record_reply",
        "Node {1} has responded to node {0}, which adds it to its routing table.",
        "Le nœud {1} a répondu au nœud {0}, qui l'ajoute à sa table de routage.";
    RECEIVES_RESPONSE: Routine, Some(&ROUTING_TABLE), "systems/dht/src/node/queries.rs#handle_reply",
        "Node {0} receives a response from node {1}.",
        "Le nœud {0} reçoit une réponse du nœud {1}.";
    GETS_ERROR: Notable, None, "systems/dht/src/node/queries.rs#handle_error",
        "Node {1} rejects a query from node {0}: {2}.",
        "Le nœud {1} rejette une requête du nœud {0} : {2}.";
    PINGS_SILENT_NODES: Notable, Some(&ROUTING_TABLE), "systems/dht/src/node/maintenance.rs#ping_questionable",
        "Node {0} pings the nodes that it has not heard from for a quarter of an hour: {1}.",
        "Le nœud {0} envoie un ping aux nœuds dont il n'a rien reçu depuis un quart d'heure : {1}.";
    REMOVES_CONTACTS: Notable, Some(&ROUTING_TABLE), "systems/dht/src/table/bucket.rs#record_failure",
        "Node {0} no longer recommends these nodes to others, because they do not respond: {1}.",
        "Le nœud {0} n'indique plus ces nœuds aux autres, car ils ne répondent pas : {1}.";
    OFFERS_VALUE: Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/maintenance.rs#offer_values",
        "Node {1} is new, and near a value that node {0} stores. Node {0} asks whether node {1} already has that \
         value.",
        "Le nœud {1} est nouveau, et proche d'une valeur que stocke le nœud {0}. Le nœud {0} demande si le nœud \
         {1} l'a déjà.";
    COPIES_VALUE: Notable, Some(&STORED_ON_NEAREST), "systems/dht/src/node/maintenance.rs#hand_over",
        "Node {1} is new, and near a value that node {0} stores. Node {0} sends it a copy.",
        "Le nœud {1} est nouveau, et proche d'une valeur que stocke le nœud {0}. Le nœud {0} lui en envoie une copie.";
    SENDS_FALSE_REPLY: TurningPoint, Some(&DISJOINT_PATHS), "simulator/clusters/src/dht/byzantine_node.rs#false_reply",
        "Node {0} is hostile: it sends node {1} a false reply, which can lead to other hostile nodes.",
        "Le nœud {0} est hostile : il envoie au nœud {1} une fausse réponse, qui peut mener à d'autres nœuds hostiles.";
}
