// The texts of the figures' views in both languages. In the sentences about steps, `#` is the number of a node.

import { currentLanguage } from "./texts.js";

/** @typedef {(...values: (string | number | boolean)[]) => string} Template */

/** @satisfies {Record<string, string | string[] | Template | Record<string, string>>} */
const ENGLISH = {
  noSuchView: (name, names) => `this system has no view "${name}". Its views are: ${names}`,
  clientsWereTold: "What the clients were told", via: (node) => `via\u00a0node\u00a0${node}`,
  waiting: "no response yet", noResponse: "no response",
  noValue: "no value", stale: "stale", connected: "Nodes that can reach each other",
  unconfirmed: "Copies of unconfirmed writes",
  share: (count, all, isMajority) => `${count} of ${all}: ${isMajority ? "a majority" : "no majority"}`,
  election: (term, needed) => `Election of term ${term}: a majority is ${needed}`, noElection: "No election yet",
  votesFor: (node) => `for node ${node}`, elected: "elected", lastEntry: (index, term) => `${index} (term ${term})`,
  voterColumns: ["Node", "Term", "Voted for", "Last entry", "Timeout in"],
  logs: "The log of each node, by index", commitIndex: "commit index", notCommitted: "not known to be committed",
  shortTerm: (term) => `term ${term}`, boldIsTerm: "in bold: the term",
  memory: "In memory", disk: "On disk (✓\u00a0flushed)", notFlushed: "not flushed", perhapsLost: "may be lost",
  wiped: "wiped",
  taskStages: ["In the queue", "Leased", "Finished"], task: (name) => `task ${name}`,
  token: (token) => `token ${token}`, failures: (count) => `failures: ${count}`,
  /** @type {Record<string, string>} */
  taskStates: { ready: "ready", delayed: "ready in", reserved: "lease ends in", done: "completed",
    buried: "dead letter", expired: "expired" },
  workers: "Workers and their tokens", holdsLease: "holds the lease", leaseEnded: "lease has ended",
  room: (name) => `Chat room ${name}`, noRooms: "No chat room has a message yet",
  online: (users) => `Online: ${users}`, messageNumber: (number) => `no. ${number}`,
  shop: "Shop", outbox: "Outbox", bank: "Bank", purchase: (id) => `purchase ${id}`, payment: (id) => `payment ${id}`,
  toBank: "to the bank", makePayment: (id) => `make payment ${id}`,
  cancelPayment: (id) => `cancel payment ${id}`,
  /** @type {Record<string, string>} */
  paymentStates: { held: "waiting for the bank", cancelling: "being cancelled", paid: "paid", declined: "declined",
    cancelled: "cancelled" },
  hasNoLeader: "no leader", message: (way, kind) => `The message ${way} (${kind})`,
  leaderIsReady: "Node # is the leader, and is ready for requests.",
  diagram: "Messages between clients and nodes over time",
  /** @type {Record<string, string>} */
  arrows: { requests: "request or response", entries: "copy or acknowledgement", votes: "election",
    heartbeats: "heartbeat", lost: "lost" },
  /** @type {Record<string, string>} */
  messageKinds: { PreVote: "call for an election", PreVoteReply: "response", Append: "copy", Commit: "confirmation",
    ReadIndex: "question to the leader", ReadIndexReply: "response" },
  /** @type {Record<string, string>} */
  usualSteps: {
    start_pre_vote: "Node # has waited too long for a leader, and calls for an election.",
    campaign: "Node # asks the others to vote for it.",
    on_vote: "Node # responds to a node that wants to lead.",
    on_earlier_term: "Node # rejects a message from an earlier election.",
    on_vote_reply: "Node # has lost the election.",
    follow: "Node # learns who the leader is.",
    on_heartbeat: "Node # receives a heartbeat from the leader.",
    propose_requests: "The leader, node #, starts to store the change and sends a copy to any other nodes.",
    on_append: "Node # receives a copy from the leader, and acknowledges it once it is on disk.",
    reject_append: "Node # has missed earlier changes, and needs those first.",
    advance_commit: "A majority has the change on disk, so node # can confirm it.",
    apply_committed: "Node # updates its copy of the data.",
    check_duplicate: "Node # recognizes a retry by its number, and changes nothing.",
    finish_reads: "A majority has confirmed who leads. Node # responds to the read once its copy is up to date.",
    finish: "Node # reads what is on its disk.",
  },
  /** @type {Record<string, string>} */
  turningPoints: {
    become_leader: "A majority has voted for node #. It is now the leader.",
    enter_term: "Node # learns of a later election, and is no longer the leader.",
    hears_from_quorum: "Node # has not heard from a majority for too long. It steps down as leader.",
    append_missing: "Node # discards changes that were never confirmed, and takes the leader's instead.",
    advance_commit: "Node # cannot confirm a change from an earlier leader yet.",
  },
};

/** @type {typeof ENGLISH} */
const FRENCH = {
  noSuchView: (name, names) => `ce système n'a pas de vue « ${name} ». Ses vues sont : ${names}`,
  clientsWereTold: "Réponses reçues par les clients", via: (node) => `via\u00a0le\u00a0nœud\u00a0${node}`,
  waiting: "pas encore de réponse", noResponse: "pas de réponse",
  noValue: "vide", stale: "périmé", connected: "Nœuds qui peuvent se joindre",
  unconfirmed: "Copies d'écritures non confirmées",
  share: (count, all, isMajority) => `${count} sur ${all} : ${isMajority ? "une majorité" : "pas de majorité"}`,
  election: (term, needed) => `Élection du mandat ${term} : majorité à ${needed}`, noElection: "Pas encore d'élection",
  votesFor: (node) => `pour le nœud ${node}`, elected: "élu", lastEntry: (index, term) => `${index} (mandat ${term})`,
  voterColumns: ["Nœud", "Mandat", "A voté pour", "Dernière entrée", "Délai restant"],
  logs: "Le journal de chaque nœud, par index", commitIndex: "validé jusqu'à", notCommitted: "sans validation connue",
  shortTerm: (term) => `mdt ${term}`, boldIsTerm: "en gras : le mandat",
  memory: "En mémoire", disk: "Sur disque (✓\u00a0synchronisé)", notFlushed: "non synchronisé",
  perhapsLost: "peut-être perdu", wiped: "effacée",
  taskStages: ["Dans la file", "Sous bail", "Finies"], task: (name) => `tâche ${name}`,
  token: (token) => `jeton ${token}`, failures: (count) => `échecs : ${count}`,
  taskStates: { ready: "prête", delayed: "prête dans", reserved: "fin du bail dans", done: "terminée",
    buried: "lettre morte", expired: "expirée" },
  workers: "Les workers et leurs jetons", holdsLease: "détient le bail", leaseEnded: "bail terminé",
  room: (name) => `Salon ${name}`, noRooms: "Aucun salon n'a encore de message",
  online: (users) => `En ligne : ${users}`, messageNumber: (number) => `n° ${number}`,
  shop: "Boutique", outbox: "Boîte d'envoi", bank: "Banque", purchase: (id) => `achat ${id}`,
  payment: (id) => `paiement ${id}`, toBank: "pour la banque",
  makePayment: (id) => `effectuer le paiement ${id}`, cancelPayment: (id) => `annuler le paiement ${id}`,
  paymentStates: { held: "en attente de la banque", cancelling: "en cours d'annulation", paid: "payé",
    declined: "refusé", cancelled: "annulé" },
  hasNoLeader: "sans leader", message: (way, kind) => `Le message ${way} (${kind})`,
  leaderIsReady: "Le nœud # est le leader, prêt à recevoir des requêtes.",
  diagram: "Messages entre clients et nœuds au fil du temps",
  arrows: { requests: "requête ou réponse", entries: "copie ou acquittement", votes: "élection",
    heartbeats: "battement de cœur", lost: "perdu" },
  messageKinds: { PreVote: "appel à une élection", PreVoteReply: "réponse", Append: "copie", Commit: "confirmation",
    ReadIndex: "question au leader", ReadIndexReply: "réponse" },
  usualSteps: {
    start_pre_vote: "Le nœud # attend un leader depuis trop longtemps, et propose une élection.",
    campaign: "Le nœud # demande aux autres de voter pour lui.",
    on_vote: "Le nœud # répond à un nœud qui veut devenir leader.",
    on_earlier_term: "Le nœud # rejette un message d'une élection antérieure.",
    on_vote_reply: "Le nœud # a perdu l'élection.",
    follow: "Le nœud # apprend qui est le leader.",
    on_heartbeat: "Le nœud # reçoit un battement de cœur du leader.",
    propose_requests: "Le leader, le nœud #, enregistre la modification et en envoie une copie à tout autre nœud.",
    on_append: "Le nœud # reçoit une copie du leader, et l'acquitte dès qu'elle est sur disque.",
    reject_append: "Le nœud # a manqué des modifications, et doit d'abord les recevoir.",
    advance_commit: "Une majorité a la modification sur disque : le nœud # peut la confirmer.",
    apply_committed: "Le nœud # met à jour sa copie des données.",
    check_duplicate: "Le nœud # reconnaît à son numéro une requête répétée, et ne change rien.",
    finish_reads: "Une majorité a confirmé qui est leader. Le nœud # répond à la lecture dès que sa copie est à jour.",
    finish: "Le nœud # relit le contenu de son disque.",
  },
  turningPoints: {
    become_leader: "Une majorité a voté pour le nœud #. Il est désormais le leader.",
    enter_term: "Le nœud # apprend qu'une élection plus récente a eu lieu, et n'est plus leader.",
    hears_from_quorum: "Le nœud # est sans nouvelles d'une majorité depuis trop longtemps. Il renonce à être leader.",
    append_missing: "Le nœud # abandonne des modifications jamais confirmées, et reprend celles du leader.",
    advance_commit: "Le nœud # ne peut pas encore confirmer une modification d'un leader précédent.",
  },
};

/** The texts in the current language. */
export const viewTexts = () => (currentLanguage() === "fr" ? FRENCH : ENGLISH);
