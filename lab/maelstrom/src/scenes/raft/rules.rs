//! The rules of Raft that the scenes check.

use crate::scenes::Rule;

macro_rules! rules {
    ($($constant:ident = $name:literal: $text:literal;)*) => {
        $(pub(super) const $constant: Rule = Rule { name: $name, text: [$text, $text] };)*
    };
}

rules! {
    FORMAT = "format": "Messages have the documented fields, so that nodes by different authors understand each other.";
    CAMPAIGN = "campaign": "A node that hears from no leader for 150 to 300 ms asks all peers for votes in a new term.";
    WIN = "win": "A candidate with the votes of a majority, its own included, leads and sends `append` at once.";
    HEARTBEAT = "heartbeat": "A leader sends `append` to every peer every 50 ms, so that none starts an election.";
    FOLLOW = "follow": "A node follows a leader whose term is at least its own, and does not campaign against it.";
    RANDOM_TIMEOUT = "random-timeout":
        "Election timeouts are random. Otherwise nodes campaign at the same moment and split the vote every time.";
    GRANT = "grant": "A node that has not voted in a term votes for a candidate whose log is up to date.";
    ONE_VOTE = "one-vote": "A node votes at most once in a term. Otherwise two candidates can both win it.";
    MAJORITY = "majority": "A leader needs votes that a majority of different nodes has granted for its own term.";
    OLD_TERM = "old-term": "A node refuses or ignores messages whose term is earlier than its own.";
    STEP_DOWN = "step-down": "A node that sees a later term in any message adopts it and becomes a follower.";
    REPLICATE = "replicate":
        "A leader sends its entries until every follower has them, and goes back after a rejection.";
    MATCH = "match":
        "A follower accepts entries only if its log has an entry at `prev_index` whose term is `prev_term`.";
    REJECT = "reject": "A follower rejects entries that do not fit its log, so that the leader sends earlier ones.";
    ACKNOWLEDGE = "acknowledge":
        "A follower stores entries that fit its log, and answers with the index of the last one that matches.";
    KEEP_ENTRIES = "keep-entries":
        "A follower deletes entries only where they conflict with the leader's. The leader counts on the others.";
    COMMIT_LIMIT = "commit-limit":
        "A follower commits no further than the last entry that the same `append` has confirmed.";
    COMMIT_MAJORITY = "commit-majority":
        "A leader commits an entry, and answers its client, only after a majority has acknowledged it in this term.";
    COMMIT_OWN_TERM = "commit-own-term":
        "A leader counts copies only for entries of its own term. Earlier ones can still be replaced (figure 8).";
    UP_TO_DATE = "up-to-date":
        "A node votes only for a log that is as up to date as its own: the last term decides, then the length.";
    DURABLE_VOTE = "durable-vote":
        "The term and the vote are flushed to the disk before a node acts on them, and are loaded after a crash.";
    DURABLE_LOG = "durable-log":
        "An entry is flushed to the disk before it is acknowledged or counted, and is loaded after a crash.";
    SERVE = "serve": "A leader that reaches a majority answers requests with the results of applying its log in order.";
    FORWARD = "forward":
        "A follower forwards a request to the leader, and answers the client when it applies that entry.";
    FRESH_READ = "fresh-read":
        "A read goes through the log. Without a majority, a node cannot tell whether its own data is out of date.";
    ONCE = "once": "A request takes effect once. Its copies have the same `client` and the same `msg_id`.";
}
