//! All mutants that a run can contain. The build applies the patch of each one, which may change only the bodies of
//! functions.

use super::Mutant;

macro_rules! mutants {
    ($($system:literal { $($name:literal: $english:literal, $french:literal;)* })*) => {
        /// All mutants, ordered by name.
        pub const MUTANTS: &[Mutant] = &[$($(
            Mutant { name: $name, system: $system, description: [$english, $french] },
        )*)*];
    };
}

mutants! {
    "raft" {
        "b01": "A node in a later term ignores a leader of an earlier term, instead of telling it about the later \
                term.",
            "Un nœud d'un mandat plus récent ignore un leader d'un mandat antérieur, au lieu de lui signaler le \
             nouveau mandat.";
        "b02": "A node in a later term does not answer a pre-vote request, so the candidate never hears of that term.",
            "Un nœud d'un mandat plus récent ne répond pas à une demande de pré-vote : le candidat n'entend jamais \
             parler de ce mandat.";
        "b03": "A leader that hears from nobody remains the leader.",
            "Un leader sans nouvelles des autres reste leader.";
        "b04": "A node that stops hearing from its leader starts an election at once, without asking whether it could \
                win.",
            "Un nœud sans nouvelles de son leader lance aussitôt une élection, sans demander s'il pourrait la gagner.";
        "b05": "A node supports any candidate, even while it hears from a leader, and even one with an outdated log.",
            "Un nœud soutient n'importe quel candidat, même s'il reçoit des nouvelles d'un leader, et même si le \
             journal du candidat est périmé.";
        "b06": "A new voter refuses to vote until it learns that it has become a voter.",
            "Un nouvel électeur refuse de voter tant qu'il n'a pas appris qu'il a le droit de vote.";
        "b07": "A candidate counts votes using an outdated list of members.",
            "Un candidat compte les voix d'après une liste de membres périmée.";
        "b08": "A candidate requests votes before its own vote is on its disk, and counts votes from before a crash.",
            "Un candidat demande des voix avant que la sienne ne soit sur son disque, et compte des voix d'avant une \
             panne.";
        "b08b": "The same as b08, without pre-vote, and without the assertion that would stop the node.",
            "La même erreur que b08, sans pré-vote, et sans l'assertion qui arrêterait le nœud.";
        "b09": "A late vote from an earlier term counts in the current one.",
            "Une voix en retard d'un mandat antérieur compte pour le mandat actuel.";
        "b10": "A leader hands over its role before its successor has the whole log on its disk.",
            "Un leader cède son rôle avant que son successeur n'ait tout le journal sur son disque.";
        "b11": "A leader keeps answering reads locally for a while, even during a leadership transfer.",
            "Un leader répond seul aux lectures pendant un moment, même pendant qu'il cède son rôle.";
        "b12": "All nodes use the same election timeout.",
            "Tous les nœuds utilisent le même délai d'élection.";
        "b13": "A leader whose disk hangs remains the leader.",
            "Un leader dont le disque est bloqué reste leader.";
        "b14": "A node asks the leader for the read index only once, and does not retry if the message is lost.",
            "Un nœud ne demande qu'une fois au leader l'index de lecture, et ne réessaie pas si le message se perd.";
        "b15": "A leader does not notice that a node has lost data which it had acknowledged.",
            "Un leader ne remarque pas qu'un nœud a perdu des données qu'il avait acquittées.";
        "b16": "A leader commits what one particular node has, instead of what a majority has.",
            "Un leader valide ce qu'un nœud précis possède, au lieu de ce qu'une majorité possède.";
        "b17": "A leader also commits entries of earlier terms as soon as a majority has them.",
            "Un leader valide aussi des entrées de mandats antérieurs, dès qu'une majorité les a.";
        "b18": "A follower truncates its log after the entries that it receives, even if nothing conflicts.",
            "Un suiveur supprime ce qui suit les entrées qu'il reçoit, même en l'absence de conflit.";
        "b19": "A late acknowledgement from an earlier term counts in the current one.",
            "Un acquittement en retard d'un mandat antérieur compte pour le mandat actuel.";
        "b20": "In an election, the longer log wins, even if its last entry is from an earlier term.",
            "Lors d'une élection, le journal le plus long l'emporte, même si sa dernière entrée date d'un mandat \
             antérieur.";
        "b21": "A single node commits entries alone, although a second one has already been added.",
            "Un nœud seul valide des entrées sans les autres, alors qu'un deuxième a déjà été ajouté.";
        "b22": "An entry that was deleted and one that never existed look the same.",
            "Une entrée supprimée et une entrée qui n'a jamais existé sont impossibles à distinguer.";
        "b23": "A leader never notices that a follower has received something, and stops sending at some point.",
            "Un leader ne remarque jamais qu'un suiveur a reçu quelque chose, et finit par ne plus rien envoyer.";
        "b24": "A node that needs deleted entries gets neither the entries nor a snapshot.",
            "Un nœud à qui il manque des entrées supprimées ne reçoit ni celles-ci, ni un instantané.";
        "b25": "An entry that replaces another one counts as stored before it is on the disk.",
            "Une entrée qui en remplace une autre passe pour enregistrée avant d'être sur le disque.";
        "b26": "If several disk writes complete together, some entries never count as stored.",
            "Quand plusieurs écritures se terminent ensemble, des entrées ne passent jamais pour enregistrées.";
        "b27": "The completion of an earlier disk write is mistaken for the completion of a later write.",
            "La fin d'une ancienne écriture est prise pour celle d'une nouvelle.";
        "b28": "After a failed disk read, the leader sends entries without saying what comes before them.",
            "Après un échec de lecture du disque, le leader envoie des entrées sans dire ce qui les précède.";
        "b29": "Entries are written to the disk before the term to which they belong.",
            "Des entrées sont écrites sur le disque avant le mandat auquel elles appartiennent.";
        "b30": "A node keeps running as a follower after a failed disk write.",
            "Un nœud continue après une écriture qui a échoué, comme suiveur.";
        "b31": "An entry that is too large for a message is never sent.",
            "Une entrée trop grande pour un message n'est jamais envoyée.";
        "b32": "A follower acknowledges entries before they are on its disk.",
            "Un suiveur acquitte des entrées avant qu'elles ne soient sur son disque.";
        "b35": "A node whose log is damaged votes as if nothing were missing.",
            "Un nœud dont le journal est endommagé vote comme s'il ne manquait rien.";
        "b37": "A node goes on after a failed write, as if it had succeeded.",
            "Un nœud continue après une écriture qui a échoué, comme si elle avait réussi.";
        "b40": "The tables may be stored before the log entries that produced them.",
            "Les tables peuvent être enregistrées avant le journal dont elles découlent.";
        "b42": "A new leader answers reads before it can know what is committed.",
            "Un nouveau leader répond aux lectures avant de pouvoir savoir ce qui est validé.";
        "b42b": "A node mistakes the response to an earlier request for the response to a later request.",
            "Un nœud prend la réponse à une ancienne requête pour la réponse à une nouvelle.";
        "b42c": "The answer to a heartbeat from an earlier term confirms that the leader still leads.",
            "La réponse à un battement de cœur d'un mandat antérieur confirme que le leader l'est toujours.";
        "b43": "A leader answers reads alone if it has heard from a majority within two seconds, by its own clock.",
            "Un leader répond seul aux lectures s'il a eu des nouvelles d'une majorité depuis moins de deux secondes, \
             d'après sa propre horloge.";
        "b44": "A leader answers reads from its tables, even if they lack a confirmed write.",
            "Un leader répond aux lectures d'après ses tables, même s'il y manque une écriture confirmée.";
        "b45": "Before a read, a leader asks one node too few whether it still leads.",
            "Avant une lecture, un leader demande à un nœud de moins que nécessaire s'il est toujours leader.";
        "b46": "A client is told that its write was refused, although it may still take effect.",
            "Un client apprend que son écriture a été refusée, alors qu'elle peut encore prendre effet.";
        "b51": "Entries are applied to the old tables while a snapshot is about to replace them.",
            "Des entrées sont appliquées aux anciennes tables, alors qu'un instantané va les remplacer.";
        "b52": "A node keeps entries after a snapshot that contradicts them.",
            "Un nœud garde des entrées qui suivent un instantané, alors que celui-ci les contredit.";
        "b52b": "After a snapshot, a node keeps its old list of members.",
            "Après un instantané, un nœud garde son ancienne liste de membres.";
        "b55": "When a snapshot arrives, a node forgets the clients that wait for an answer.",
            "Quand un instantané arrive, un nœud oublie les clients qui attendent une réponse.";
        "b56": "A node that may not vote yet acts as a voter after a restart.",
            "Un nœud qui n'a pas encore le droit de vote croit l'avoir après un redémarrage.";
        "b57": "If a leader crashes during a membership change, nobody completes the change.",
            "Si le leader tombe en panne pendant un changement de membres, personne ne le termine.";
        "b58": "A new leader changes the membership before it can know what is committed.",
            "Un nouveau leader change les membres avant de pouvoir savoir ce qui est validé.";
        "b59": "A membership change begins before the previous change is committed.",
            "Un changement de membres commence avant que le précédent ne soit validé.";
        "b60": "A node becomes a voter although its log is still empty.",
            "Un nœud reçoit le droit de vote alors que son journal est encore vide.";
        "b62": "If the entry that changed the membership is deleted, the change stays in effect.",
            "Si l'entrée qui a changé les membres est supprimée, le changement reste.";
        "b64": "A client whose request has an unknown outcome never gets an answer.",
            "Un client dont la requête a une issue inconnue ne reçoit jamais de réponse.";
        "b65": "An entry is committed only when every node has it, instead of a majority.",
            "Une entrée n'est validée que quand tous les nœuds l'ont, au lieu d'une majorité.";
        "b71": "A leader accepts a late request from its earlier term, although the client has sent it again since.",
            "Un leader accepte une requête en retard de son ancien mandat, alors que le client l'a renvoyée depuis.";
        "b72": "After a snapshot, a node reports requests as lost although they were executed.",
            "Après un instantané, un nœud déclare perdues des requêtes qui ont été exécutées.";
        "b80": "A leader whose disk is full remains the leader, although a majority has free space.",
            "Un leader dont le disque est plein reste leader, alors qu'une majorité a de la place.";
    }
    "queue" {
        "q01": "A worker may complete a task that another worker holds.",
            "Un worker peut terminer une tâche qu'un autre worker détient.";
        "q02": "Leases and delays follow the clock of one node instead of the time of the cluster.",
            "Les baux et les délais suivent l'horloge d'un seul nœud au lieu du temps du cluster.";
        "q03": "A dead letter that is retried gets its earlier fencing tokens again.",
            "Une lettre morte que l'on relance reçoit de nouveau ses anciens jetons.";
        "q04": "A failed task is ready again at once, without backoff.",
            "Une tâche qui a échoué est aussitôt prête de nouveau, sans pause.";
        "q05": "Tasks are not delivered in the order of their priorities.",
            "Les tâches ne sont pas livrées dans l'ordre de leurs priorités.";
        "q06": "A delayed task is ready up to a second too early.",
            "Une tâche différée est prête jusqu'à une seconde trop tôt.";
        "q07": "A task whose last attempt has failed is deleted, although it should be kept as a dead letter.",
            "Une tâche dont la dernière tentative a échoué est supprimée, alors qu'elle devrait rester comme lettre \
             morte.";
        "q08": "A node that has restarted takes back even the tasks that its workers hold now.",
            "Un nœud qui a redémarré reprend même les tâches que ses workers détiennent à présent.";
        "q09": "Once a task is completed, the same task is accepted a second time.",
            "Dès qu'une tâche est terminée, la même tâche est acceptée une deuxième fois.";
        "q11": "An expired lease does not count as a failed attempt.",
            "Un bail expiré ne compte pas comme une tentative échouée.";
        "q12": "A worker that takes from several queues also gets the tasks of paused queues.",
            "Un worker qui prend dans plusieurs files reçoit aussi les tâches des files en pause.";
        "q13": "A task is delivered even after its time to live.",
            "Une tâche est livrée même après sa durée de vie.";
        "q14": "A new leader lets leases expire although their holders could not extend them without a leader.",
            "Un nouveau leader laisse expirer des baux que leurs détenteurs ne pouvaient pas prolonger sans leader.";
        "q15": "A worker may complete a task after its lease has expired, as long as nobody else has taken it.",
            "Un worker peut terminer une tâche après l'expiration de son bail, tant que personne d'autre ne l'a prise.";
        "q16": "The extension of a lease is acknowledged, but does not happen.",
            "La prolongation d'un bail est confirmée, mais elle n'a pas lieu.";
        "q17": "A worker that takes from several queues gets the first queue's tasks before all others, whatever their \
                priorities.",
            "Un worker qui prend dans plusieurs files reçoit d'abord les tâches de la première, quelles que soient \
             leurs priorités.";
        "q18": "Of several tasks with the same priority, the newest is delivered first.",
            "De plusieurs tâches de même priorité, la plus récente est livrée la première.";
        "q19": "A task is tried one more time than its settings allow.",
            "Une tâche est tentée une fois de plus que ses réglages ne le permettent.";
        "q20": "The pause between two attempts never grows.",
            "La pause entre deux tentatives ne s'allonge jamais.";
        "q21": "A task that is put into a paused queue is acknowledged, but not stored.",
            "Une tâche déposée dans une file en pause est confirmée, mais elle n'est pas stockée.";
        "q22": "The completion of a task is acknowledged, but does not happen.",
            "La fin d'une tâche est confirmée, mais la tâche n'est pas terminée.";
    }
}
