// A linearizable key/value store, replicated with Raft: the solution of the labs from raft-vote to raft-snapshots.
// A § names a section of the Raft paper. The lab's page describes the messages.

package main

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	heartbeatInterval   = 50 * time.Millisecond
	electionTimeoutMin  = 150 * time.Millisecond
	electionTimeoutMax  = 300 * time.Millisecond
	entriesPerAppendMax = 64
	entriesShownMax     = 40
	// <optional raft-snapshots>

	entriesPerSnapshot = 16

// </optional raft-snapshots>
)

var (
	node = NewNode()
	disk = NewDisk(node)
)

// The body of a client's `read`, `write` or `cas`.
type Request struct {
	Type  string          `json:"type"`
	MsgID json.Number     `json:"msg_id,omitempty"`
	Key   json.RawMessage `json:"key,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
	From  json.RawMessage `json:"from,omitempty"`
	To    json.RawMessage `json:"to,omitempty"`
}

// A client's request, and the node that owes the reply.
type Op struct {
	Request Request `json:"request"`
	Client  string  `json:"client"`
	Node    string  `json:"node"`
}

type Entry struct {
	Term int `json:"term"`
	Op   *Op `json:"op"`
}

// The fields of all messages between nodes. Those that a message lacks are zero.
type PeerBody struct {
	Term      int     `json:"term"`
	LastIndex int     `json:"last_index"` // `request_vote`
	LastTerm  int     `json:"last_term"`  // `request_vote`
	Granted   bool    `json:"granted"`    // `vote`
	PrevIndex int     `json:"prev_index"` // `append`
	PrevTerm  int     `json:"prev_term"`  // `append`
	Entries   []Entry `json:"entries"`    // `append`
	Commit    int     `json:"commit"`     // `append`
	Success   bool    `json:"success"`    // `appended`
	Index     int     `json:"index"`      // `appended`
	Op        *Op     `json:"op"`         // `forward`
	// <optional raft-snapshots>

	Values   [][2]json.RawMessage `json:"values"`   // `snapshot`
	Sessions map[string]Session   `json:"sessions"` // `snapshot`
	// </optional raft-snapshots>
}

// Returns the same text for equal JSON values.
func canonical(text json.RawMessage) string {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&value) != nil {
		return "null" // The field is missing.
	}
	sorted, _ := json.Marshal(value)
	return string(sorted)
}

func randomDuration(shortest, longest time.Duration) time.Duration {
	return shortest + rand.N(longest-shortest)
}

// The state machine. All nodes apply the same operations in the same order, and so get the same results.
type Store struct {
	values map[string]json.RawMessage
	// <raft-clients>

	// <optional raft-snapshots>
	// : results map[string]Body
	sessions map[string]Session
}

type Session struct {
	MsgID  int64 `json:"msg_id"`
	Result Body  `json:"result"`
	// </optional raft-snapshots>
	// </raft-clients>
}

func newStore() *Store {
	store := &Store{values: map[string]json.RawMessage{}}
	// <raft-clients>
	// <optional raft-snapshots>
	//: store.results = map[string]Body{}
	store.sessions = map[string]Session{}
	// </optional raft-snapshots>
	// </raft-clients>
	return store
}

// Returns the reply to a committed operation.
func (s *Store) apply(op *Op) Body {
	// <raft-clients>
	//en: The log may hold a request twice. Execute it once, and give every copy the first result.
	//fr: Le journal peut contenir deux fois une requête. Exécutez-la une fois, et rendez toujours ce résultat.
	//: return s.execute(op.Request)
	// <optional raft-snapshots>
	//en: Keep only the last request of each client: its `msg_id` and its result. Skip an older request, which
	//en: gets no reply. `MsgID.Int64()` gives you a number to compare.
	//fr: Ne gardez que la dernière requête de chaque client : son `msg_id` et son résultat. Ignorez une requête
	//fr: plus ancienne, qui reste sans réponse. `MsgID.Int64()` donne un nombre à comparer.
	//: // A request that is in the log twice takes effect once (§8).
	//: requestID := op.Client + " " + op.Request.MsgID.String()
	//: if s.results[requestID] == nil {
	//: 	s.results[requestID] = s.execute(op.Request)
	//: }
	//: return s.results[requestID]
	// A request that is in the log twice takes effect once (§8).
	msgID, _ := op.Request.MsgID.Int64()
	session, isKnown := s.sessions[op.Client]
	if !isKnown || msgID > session.MsgID {
		session = Session{msgID, s.execute(op.Request)}
		s.sessions[op.Client] = session
	}
	if msgID < session.MsgID {
		return nil
	}
	return session.Result
	// </optional raft-snapshots>
	// </raft-clients>
}

func (s *Store) execute(request Request) Body {
	key := canonical(request.Key)
	value, exists := s.values[key]
	switch {
	case request.Type == "write":
		s.values[key] = request.Value
		return Body{"type": "write_ok"}
	case !exists:
		return Body{"type": "error", "code": KeyDoesNotExist, "text": "the key does not exist"}
	case request.Type == "read":
		return Body{"type": "read_ok", "value": value}
	case canonical(value) != canonical(request.From):
		return Body{"type": "error", "code": PreconditionFailed, "text": "the key has another value"}
	default:
		s.values[key] = request.To
		return Body{"type": "cas_ok"}
	}
}

// One member of the cluster.
type Raft struct {
	term       int
	votedFor   string // Empty if this node has not voted in this term.
	log        []Entry
	role       string
	leader     string          // Empty if no leader is known.
	timer      *Timer          // The next election or, in a leader, the next heartbeat.
	votes      map[string]bool // In a candidate: who has voted for it in this term.
	nextIndex  map[string]int  // In a leader: the next entry to send to each peer.
	matchIndex map[string]int  // In a leader: the last entry that each node has acknowledged.
	commit     int             // The entries up to this index are committed and applied.
	store      *Store
	shown      []any
	// <optional raft-snapshots>

	base int // The index of log[0]. A snapshot replaces the entries up to this one.
	// </optional raft-snapshots>
}

func newRaft() *Raft {
	return &Raft{
		log:        []Entry{{}}, // A placeholder, so that the first entry has index 1.
		role:       "follower",  // Or "candidate", or "leader".
		votes:      map[string]bool{},
		nextIndex:  map[string]int{},
		matchIndex: map[string]int{},
		store:      newStore(),
	}
}

func (r *Raft) lastIndex() int {
	// <optional raft-snapshots>
	// en: The slice will lose its beginning. Keep the index of its first item in `base`, and allow for it
	// en: wherever you use a position in the slice, or its length.
	// fr: La slice va perdre son début. Gardez dans `base` l'index de son premier élément, et tenez-en compte
	// fr: partout où vous utilisez une position dans la slice, ou sa longueur.
	// : return len(r.log) - 1
	return r.base + len(r.log) - 1
}

func (r *Raft) entry(index int) Entry {
	return r.log[index-r.base]
}

// A deleted entry was committed, so the leader has the same one.
func (r *Raft) hasEntry(index, term int) bool {
	return index < r.base || (index <= r.lastIndex() && r.entry(index).Term == term)
	// </optional raft-snapshots>
}

func (r *Raft) lastTerm() int {
	return r.log[len(r.log)-1].Term
}

func (r *Raft) majority() int {
	return len(node.IDs)/2 + 1
}

// Replaces the one timer of this node.
func (r *Raft) setTimer(delay time.Duration, action func()) {
	if r.timer != nil {
		r.timer.Cancel()
	}
	r.timer = node.After(delay, action)
	r.show()
}

// Shows the state in the player, with the terms of the last entries.
func (r *Raft) show() {
	summary := []any{r.role, r.term, r.commit, r.lastIndex(), r.lastTerm()}
	if slices.Equal(summary, r.shown) {
		return
	}
	r.shown = summary
	terms := []int{}
	for _, entry := range r.log[max(1, len(r.log)-entriesShownMax):] {
		terms = append(terms, entry.Term)
	}
	first := r.lastIndex() + 1 - len(terms)
	node.Show(Body{"role": r.role, "term": r.term, "commit": r.commit, "first_index": first, "log": terms})
}

// The state that a crash must not erase. It changes only through saveVote and saveEntries.

func (r *Raft) start() {
	// <raft-disk>
	//en: Load the term, the vote and the log from the disk. Become a follower only after that.
	//fr: Chargez le mandat, la voix et le journal depuis le disque. Ne devenez suiveur qu'ensuite.
	//: r.becomeFollower()
	disk.Load(r.recover)
}

func (r *Raft) recover(records []Record) {
	for _, record := range records {
		var change struct {
			Term     int     `json:"term"`
			VotedFor string  `json:"voted_for"`
			Index    int     `json:"index"`
			Entries  []Entry `json:"entries"`
			// <optional raft-snapshots>

			Snapshot *PeerBody `json:"snapshot"`
			// </optional raft-snapshots>
		}
		record.Decode(&change)
		// <optional raft-snapshots>
		// en: Load snapshots too. After a crash, older records may still come before one.
		// fr: Chargez aussi les instantanés. Après une panne, d'anciens enregistrements peuvent encore les précéder.
		if change.Snapshot != nil {
			r.restore(*change.Snapshot, change.Entries)
		}
		// </optional raft-snapshots>
		if change.Index > 0 {
			// <optional raft-snapshots>
			// : r.log = append(r.log[:change.Index], change.Entries...)
			r.log = append(r.log[:change.Index-r.base], change.Entries...)
			// </optional raft-snapshots>
		} else {
			r.term, r.votedFor = change.Term, change.VotedFor
		}
	}
	r.becomeFollower()
}

// A vote or an acknowledgement is a promise, which must hold after a crash.
func (r *Raft) sendAfterFlush(dest string, body Body) {
	disk.AfterFlush(func() { node.Send(dest, body) })
	// </raft-disk>
}

func (r *Raft) saveVote(term int, votedFor string) {
	r.term, r.votedFor = term, votedFor
	// <raft-disk>
	//en: Append a record of this change to the disk.
	//fr: Ajoutez au disque un enregistrement de ce changement.
	disk.Append(Body{"term": term, "voted_for": votedFor})
	// </raft-disk>
}

// Replaces the log from this index on.
func (r *Raft) saveEntries(index int, entries []Entry) {
	// <optional raft-snapshots>
	// : r.log = append(r.log[:index], entries...)
	r.log = append(r.log[:index-r.base], entries...)
	// </optional raft-snapshots>
	// <raft-disk>
	//en: Append a record of this change to the disk. It may replace entries.
	//fr: Ajoutez au disque un enregistrement de ce changement. Il peut remplacer des entrées.
	disk.Append(Body{"index": index, "entries": entries})
	// </raft-disk>
	r.show()
}

// Elections (§5.2)

func (r *Raft) onPeerMessage(message Message) {
	var body PeerBody
	message.Decode(&body)
	// <raft-vote>
	//en: If the message has a later term, adopt it, with no vote and no leader yet, and be a follower.
	//fr: Si le message porte un mandat plus récent, adoptez-le, sans voix ni leader, et soyez suiveur.
	if body.Term > r.term {
		r.saveVote(body.Term, "")
		r.leader = ""
		if r.role != "follower" {
			r.becomeFollower()
		}
	}
	// </raft-vote>
	switch message.Type {
	case "request_vote":
		r.onRequestVote(message.Src, body)
	case "vote":
		r.onVote(message.Src, body)
	case "append":
		r.onAppend(message.Src, body)
	case "appended":
		r.onAppended(message.Src, body)
	// <optional raft-snapshots>
	case "snapshot":
		r.onSnapshot(message.Src, body)
		// </optional raft-snapshots>
	}
	r.show()
}

func (r *Raft) becomeFollower() {
	r.role = "follower"
	r.resetElectionTimer()
}

// Plans the next campaign.
func (r *Raft) resetElectionTimer() {
	// <raft-vote>
	//en: Use setTimer, with a timeout between electionTimeoutMin and electionTimeoutMax.
	//fr: Utilisez setTimer, avec un délai compris entre electionTimeoutMin et electionTimeoutMax.
	// <short raft-vote>
	//en: (Session 9, step 1) Call `r.setTimer` with a `randomDuration` between electionTimeoutMin and
	//en: electionTimeoutMax, and with the action `r.campaign`.
	//fr: (Séance 9, étape 1) Appelez `r.setTimer` avec une durée tirée par `randomDuration` entre
	//fr: electionTimeoutMin et electionTimeoutMax, et avec l'action `r.campaign`.
	// With equal timeouts, the nodes would campaign at the same moment and split the vote again and again.
	r.setTimer(randomDuration(electionTimeoutMin, electionTimeoutMax), r.campaign)
	// </short raft-vote>
	// </raft-vote>
}

// Begins an election.
func (r *Raft) campaign() {
	// <raft-vote>
	//en: Become a candidate in the next term, vote for yourself, and send `request_vote` to all peers.
	//en: This election may have no winner.
	//fr: Devenez candidat du mandat suivant, votez pour vous, et envoyez `request_vote` à tous les pairs.
	//fr: Cette élection peut rester sans vainqueur.
	r.role, r.leader, r.votes = "candidate", "", map[string]bool{}
	term := r.term + 1
	r.saveVote(term, node.ID)
	r.resetElectionTimer()
	request := Body{"type": "request_vote", "term": term, "last_index": r.lastIndex(), "last_term": r.lastTerm()}
	// <raft-disk>
	//en: Your own vote may count only when it is durable.
	//fr: Votre propre voix ne peut compter qu'une fois durable.
	//: r.askForVotes(term, request)
	disk.AfterFlush(func() { r.askForVotes(term, request) })
	// </raft-disk>
}

func (r *Raft) askForVotes(term int, request Body) {
	for _, peer := range node.Peers {
		node.Send(peer, request)
	}
	r.onVote(node.ID, PeerBody{Term: term, Granted: true})
	// </raft-vote>
}

// Grants or refuses the vote.
func (r *Raft) onRequestVote(candidate string, body PeerBody) {
	// <raft-vote>
	//en: Answer with `vote`. You have one vote in each term.
	//fr: Répondez par `vote`. Vous avez une seule voix par mandat.
	// <short raft-vote>
	//en: (Session 9, step 3) Grant the vote if the request has your term, and you have voted for nobody else
	//en: in it.
	//fr: (Séance 9, étape 3) Accordez votre voix si la demande porte votre mandat, et que vous n'y avez voté
	//fr: pour personne d'autre.
	//: granted := false
	granted := body.Term == r.term && (r.votedFor == "" || r.votedFor == candidate)
	// </short raft-vote>
	// <raft-leaders>
	//en: Refuse a candidate whose log is less up to date than yours.
	//fr: Refusez un candidat dont le journal est moins à jour que le vôtre.
	// A candidate whose log is behind may lack a committed entry (§5.4.1).
	isUpToDate := body.LastTerm > r.lastTerm() || (body.LastTerm == r.lastTerm() && body.LastIndex >= r.lastIndex())
	granted = granted && isUpToDate
	// </raft-leaders>
	// <short raft-vote>
	//en: (Session 9, step 4) If you grant the vote, remember it with `r.saveVote`, and reset your
	//en: election timer.
	//fr: (Séance 9, étape 4) Si vous accordez votre voix, retenez-le avec `r.saveVote`, et relancez votre
	//fr: minuteur d'élection.
	if granted {
		r.saveVote(r.term, candidate)
		r.resetElectionTimer()
	}
	// </short raft-vote>
	// <raft-disk>
	//en: The vote must be durable before the candidate gets it.
	//fr: La voix doit être durable avant que le candidat la reçoive.
	//: node.Send(candidate, Body{"type": "vote", "term": r.term, "granted": granted})
	r.sendAfterFlush(candidate, Body{"type": "vote", "term": r.term, "granted": granted})
	// </raft-disk>
	// </raft-vote>
}

// Counts a vote.
func (r *Raft) onVote(voter string, body PeerBody) {
	// <raft-vote>
	//en: Call becomeLeader when a majority has voted for you. Votes can be refused, late or copied.
	//fr: Appelez becomeLeader quand une majorité a voté pour vous. Une voix peut être refusée, tardive ou copiée.
	// <short raft-vote>
	//en: (Session 9, step 2) If you are a candidate, and the vote has your term and is granted, add the voter
	//en: to `r.votes`. Call `r.becomeLeader` when they reach `r.majority()`.
	//fr: (Séance 9, étape 2) Si vous êtes candidat, et que la voix porte votre mandat et est accordée,
	//fr: ajoutez l'électeur à `r.votes`. Appelez `r.becomeLeader` quand elles atteignent `r.majority()`.
	if r.role == "candidate" && body.Term == r.term && body.Granted {
		r.votes[voter] = true
		if len(r.votes) >= r.majority() {
			r.becomeLeader()
		}
	}
	// </short raft-vote>
	// </raft-vote>
}

func (r *Raft) becomeLeader() {
	r.role, r.leader = "leader", node.ID
	// <raft-log>
	//en: Set nextIndex and matchIndex. No peer has acknowledged anything in this term; you have your whole log.
	//fr: Initialisez nextIndex et matchIndex. Aucun pair n'a rien acquitté ; vous avez tout votre journal.
	for _, peer := range node.Peers {
		r.nextIndex[peer], r.matchIndex[peer] = r.lastIndex()+1, 0
	}
	r.matchIndex[node.ID] = r.lastIndex()
	// </raft-log>
	r.sendHeartbeats()
}

// Keeps the followers from campaigning.
func (r *Raft) sendHeartbeats() {
	// <raft-vote>
	//en: Call sendAppend for every peer, now and then every heartbeatInterval, for as long as you lead.
	//fr: Appelez sendAppend pour chaque pair, maintenant puis à chaque heartbeatInterval, tant que vous êtes leader.
	for _, peer := range node.Peers {
		r.sendAppend(peer)
	}
	r.setTimer(heartbeatInterval, r.sendHeartbeats)
	// </raft-vote>
}

// Follows a leader, unless its term is over.
func (r *Raft) onAppend(leader string, body PeerBody) {
	// <raft-vote>
	//en: Refuse an earlier term. Otherwise follow this leader, and pass the body to acceptEntries.
	//en: Answer with `appended`.
	//fr: Refusez un mandat antérieur. Sinon, suivez ce leader, et passez le corps à acceptEntries.
	//fr: Répondez par `appended`.
	success, index := false, 0
	if body.Term == r.term {
		r.leader = leader
		r.becomeFollower()
		success, index = r.acceptEntries(body)
	}
	// <raft-disk>
	//en: The entries must be durable before the leader counts them.
	//fr: Les entrées doivent être durables avant que le leader les compte.
	//: node.Send(leader, Body{"type": "appended", "term": r.term, "success": success, "index": index})
	r.sendAfterFlush(leader, Body{"type": "appended", "term": r.term, "success": success, "index": index})
	// </raft-disk>
	// </raft-vote>
}

// Replication (§5.3).

// In a leader: adds an operation to the log.
func (r *Raft) propose(op *Op) {
	// <raft-log>
	//en: Save a new entry of your term, and send it to the peers. Your own copy counts towards the majority.
	//fr: Enregistrez une entrée de votre mandat, et envoyez-la aux pairs. Votre copie compte pour la majorité.
	r.saveEntries(r.lastIndex()+1, []Entry{{Term: r.term, Op: op}})
	for _, peer := range node.Peers {
		r.sendAppend(peer)
	}
	// The leader acknowledges its own entry like a follower.
	stored := PeerBody{Term: r.term, Success: true, Index: r.lastIndex()}
	// <raft-disk>
	//en: Your own copy may count only when it is durable.
	//fr: Votre propre copie ne peut compter qu'une fois durable.
	//: r.onAppended(node.ID, stored)
	disk.AfterFlush(func() { r.onAppended(node.ID, stored) })
	// </raft-disk>
	// </raft-log>
}

// In a leader: sends what the peer has not acknowledged, so a heartbeat makes up for a lost message.
func (r *Raft) sendAppend(peer string) {
	// <raft-log>
	//en: Send the entries from nextIndex on, with the index and the term of the entry before them.
	//fr: Envoyez les entrées à partir de nextIndex, avec l'index et le mandat de l'entrée qui les précède.
	//: entries := []Entry{}
	//: prevIndex, prevTerm := 0, 0
	first := r.nextIndex[peer]
	// <optional raft-snapshots>
	// en: If you have deleted the entry that the peer needs next, send `snapshot` instead.
	// fr: Si vous avez supprimé la prochaine entrée dont le pair a besoin, envoyez plutôt `snapshot`.
	// : entries := r.log[first:min(first+entriesPerAppendMax, len(r.log))]
	// : prevIndex, prevTerm := first-1, r.log[first-1].Term
	if first <= r.base {
		r.sendSnapshot(peer)
		return
	}
	entries := r.log[first-r.base : min(first-r.base+entriesPerAppendMax, len(r.log))]
	prevIndex, prevTerm := first-1, r.entry(first-1).Term
	// </optional raft-snapshots>
	// </raft-log>
	node.Send(peer, Body{
		"type": "append", "term": r.term, "commit": r.commit,
		"prev_index": prevIndex, "prev_term": prevTerm, "entries": entries,
	})
}

// In a follower: handles the entries of an `append`, and returns `success` and `index` for the answer.
func (r *Raft) acceptEntries(body PeerBody) (bool, int) {
	// <raft-log>
	//en: Reject entries that do not fit your log. Otherwise save the new ones, and follow the leader's `commit`.
	//fr: Rejetez les entrées qui ne se raccordent pas à votre journal. Sinon, enregistrez les nouvelles,
	//fr: et suivez le `commit` du leader.
	//: return true, 0
	previous, entries := body.PrevIndex, body.Entries
	// <short raft-log>
	//en: (Session 10, step 2) Refuse unless your log has an entry at `previous` whose term is `body.PrevTerm`.
	//en: Answer a refusal with the smaller of `previous - 1` and your last index.
	//fr: (Séance 10, étape 2) Refusez si votre journal n'a pas, à l'index `previous`, une entrée de mandat
	//fr: `body.PrevTerm`. Répondez alors par le plus petit de `previous - 1` et de votre dernier index.
	// <optional raft-snapshots>
	//en: A late `append` may begin among the entries that you have deleted. They are committed, so they match.
	//fr: Un `append` tardif peut commencer parmi les entrées supprimées. Elles sont validées, donc concordent.
	//: if previous > r.lastIndex() || r.log[previous].Term != body.PrevTerm {
	if !r.hasEntry(previous, body.PrevTerm) {
		// </optional raft-snapshots>
		return false, min(previous-1, r.lastIndex())
	}
	// </short raft-log>
	// <short raft-log>
	//en: (Session 10, step 3) The first of `entries` belongs at index `previous + 1`. Find the first one that
	//en: your log lacks, or has with another term. Store it and those after it with `r.saveEntries`.
	//en: Delete nothing else.
	//fr: (Séance 10, étape 3) La première des `entries` va à l'index `previous + 1`. Cherchez la première que
	//fr: votre journal n'a pas, ou a avec un autre mandat. Enregistrez-la, avec les suivantes, par
	//fr: `r.saveEntries`. N'effacez rien d'autre.
	// The log is cut only where it conflicts. Otherwise a late `append` would delete acknowledged entries.
	for offset, entry := range entries {
		index := previous + 1 + offset
		// <optional raft-snapshots>
		// : if index > r.lastIndex() || r.log[index].Term != entry.Term {
		if !r.hasEntry(index, entry.Term) {
			// </optional raft-snapshots>
			r.saveEntries(index, entries[offset:])
			break
		}
	}
	// </short raft-log>
	// Entries after `confirmed` may be those of an earlier leader.
	confirmed := previous + len(entries)
	// <short raft-log>
	//en: (Session 10, step 4) Call `r.commitThrough` with the leader's `commit`, but not beyond `confirmed`.
	//fr: (Séance 10, étape 4) Appelez `r.commitThrough` avec le `commit` du leader, sans dépasser `confirmed`.
	r.commitThrough(min(body.Commit, confirmed))
	// </short raft-log>
	return true, confirmed
	// </raft-log>
}

// In a leader: handles the answer to an `append`.
func (r *Raft) onAppended(peer string, body PeerBody) {
	// <raft-log>
	//en: After a rejection, try earlier entries. After a success, note the peer's progress, and commit
	//en: what a majority has. Answers can be late or copied.
	//fr: Après un rejet, essayez des entrées antérieures. Après un succès, notez l'avancée du pair, et validez
	//fr: ce qu'une majorité possède. Une réponse peut être tardive ou copiée.
	if r.role != "leader" {
		return
	}
	// <raft-leaders>
	//en: An answer from an earlier term is about a log that may have been replaced since.
	//fr: Une réponse d'un mandat antérieur parle d'un journal qui a pu être remplacé depuis.
	if body.Term != r.term {
		return
	}
	// </raft-leaders>
	if !body.Success {
		r.backUp(peer, body.Index)
	} else if body.Index > r.matchIndex[peer] {
		r.matchIndex[peer] = body.Index
		r.nextIndex[peer] = body.Index + 1
		r.advanceCommit()
	}
}

// Tries an earlier entry, but none that the peer has acknowledged: the rejection may be a late one.
func (r *Raft) backUp(peer string, hint int) {
	earlier := max(r.matchIndex[peer]+1, min(r.nextIndex[peer]-1, hint+1))
	if earlier < r.nextIndex[peer] {
		r.nextIndex[peer] = earlier
		r.sendAppend(peer)
	}
}

func (r *Raft) advanceCommit() {
	// <short raft-log>
	//en: (Session 10, step 1) `r.matchIndex` has the last index that each node has stored. Find the
	//en: highest index that `r.majority()` nodes have.
	//fr: (Séance 10, étape 1) `r.matchIndex` donne le dernier index stocké par chaque nœud. Trouvez le
	//fr: plus grand index que possèdent `r.majority()` nœuds.
	//: index := 0
	var stored []int
	for _, last := range r.matchIndex {
		stored = append(stored, last)
	}
	slices.Sort(stored)
	index := stored[len(stored)-r.majority()]
	// </short raft-log>
	// <raft-leaders>
	//en: A majority is not enough for an entry of an earlier term.
	//fr: Une majorité ne suffit pas pour une entrée d'un mandat antérieur.
	// An entry of an earlier term can still be replaced, even if a majority has it (§5.4.2, figure 8).
	// <optional raft-snapshots>
	//: if r.log[index].Term != r.term {
	if index <= r.commit || r.entry(index).Term != r.term {
		// </optional raft-snapshots>
		return
	}
	// </raft-leaders>
	r.commitThrough(index)
	// </raft-log>
}

// Applies the entries up to this index, each once, and answers the clients of this node.
func (r *Raft) commitThrough(index int) {
	// <raft-log>
	//en: Pass each `Op` that is not nil to store.apply. If its `Node` is you, call reply with the result.
	//fr: Passez chaque `Op` autre que nil à store.apply. Si son `Node` est vous, appelez reply avec le résultat.
	for r.commit < index {
		r.commit++
		// <optional raft-snapshots>
		// : if op := r.log[r.commit].Op; op != nil {
		if op := r.entry(r.commit).Op; op != nil {
			// </optional raft-snapshots>
			result := r.store.apply(op)
			// <optional raft-snapshots>
			// : if op.Node == node.ID {
			if op.Node == node.ID && result != nil {
				// </optional raft-snapshots>
				r.reply(op, result)
			}
		}
	}
	// </raft-log>
	// <optional raft-snapshots>
	//en: From time to time, save a snapshot, and delete the entries and the records that it replaces.
	//fr: De temps en temps, enregistrez un instantané, et supprimez les entrées et les enregistrements qu'il
	//fr: remplace.
	if r.commit-r.base >= entriesPerSnapshot {
		r.compact()
	}
}

// Snapshots (§7).

// Returns the state after the last applied entry.
func (r *Raft) snapshot() Body {
	values := [][2]json.RawMessage{}
	for key, value := range r.store.values {
		values = append(values, [2]json.RawMessage{json.RawMessage(key), value})
	}
	lastTerm := r.entry(r.commit).Term
	return Body{"last_index": r.commit, "last_term": lastTerm, "values": values, "sessions": r.store.sessions}
}

// Replaces the store and the log by a snapshot and the entries that follow it.
func (r *Raft) restore(snapshot PeerBody, entries []Entry) {
	r.store = newStore()
	for _, pair := range snapshot.Values {
		r.store.values[canonical(pair[0])] = pair[1]
	}
	for client, session := range snapshot.Sessions {
		r.store.sessions[client] = session
	}
	r.base, r.commit = snapshot.LastIndex, snapshot.LastIndex
	r.log = append([]Entry{{Term: snapshot.LastTerm}}, entries...)
}

// Replaces the applied entries by a snapshot, in memory and on the disk.
func (r *Raft) compact() {
	r.log = r.log[r.commit-r.base:]
	r.base = r.commit
	mark := disk.Mark()
	// One record holds everything, so a crash leaves all of it or nothing.
	disk.Append(Body{"snapshot": r.snapshot(), "entries": r.log[1:], "term": r.term, "voted_for": r.votedFor})
	// Until it is durable, the older records are the only copy.
	disk.AfterFlush(func() { disk.DropBefore(mark) })
}

func (r *Raft) sendSnapshot(peer string) {
	body := r.snapshot()
	body["type"], body["term"] = "snapshot", r.term
	node.Send(peer, body)
	// A snapshot is too large to repeat with each heartbeat. If it is lost, the peer rejects the next `append`.
	r.nextIndex[peer] = r.commit + 1
}

func (r *Raft) onSnapshot(leader string, body PeerBody) {
	success := body.Term == r.term
	if success {
		r.leader = leader
		r.becomeFollower()
		// A log that has the snapshot's last entry needs nothing from it, and may be further ahead.
		if !r.hasEntry(body.LastIndex, body.LastTerm) {
			r.restore(body, nil)
			r.compact()
		}
	}
	r.sendAfterFlush(leader, Body{"type": "appended", "term": r.term, "success": success, "index": body.LastIndex})
	// </optional raft-snapshots>
}

// Clients (§8). Every request goes through the log, also a read.

func (r *Raft) onRequest(message Message) {
	op := &Op{Client: message.Src, Node: node.ID}
	message.Decode(&op.Request)
	if r.role == "leader" {
		r.propose(op)
		return
	}
	// <raft-clients>
	//en: If another node leads, send it the operation in a `forward`.
	//fr: Si un autre nœud est leader, envoyez-lui l'opération dans un `forward`.
	if r.leader != "" {
		node.Send(r.leader, Body{"type": "forward", "op": op})
		return
	}
	// </raft-clients>
	node.Error(message, TemporarilyUnavailable, "this node does not lead")
	// <raft-clients>
}

func (r *Raft) onForward(message Message) {
	var body PeerBody
	message.Decode(&body)
	// Any other node drops it. An error would be wrong, because a copy may have reached the leader.
	if r.role == "leader" {
		r.propose(body.Op)
	}
	// </raft-clients>
}

func (r *Raft) reply(op *Op, result Body) {
	node.Reply(Message{Src: op.Client, MsgID: op.Request.MsgID}, result)
}

func main() {
	raft := newRaft()
	node.OnInit(raft.start)
	for _, kind := range []string{"request_vote", "vote", "append", "appended"} {
		node.On(kind, raft.onPeerMessage)
	}
	for _, kind := range []string{"read", "write", "cas"} {
		node.On(kind, raft.onRequest)
	}
	// <raft-clients>
	//en: Handle `forward`. It has no term, and the node that gets it may no longer lead.
	//fr: Traitez `forward`. Il ne porte pas de mandat, et le nœud qui le reçoit n'est peut-être plus leader.
	node.On("forward", raft.onForward)
	// </raft-clients>
	// <optional raft-snapshots>
	//en: Handle `snapshot` like an `append`, and answer with `appended`. It may be older than your own state.
	//fr: Traitez `snapshot` comme un `append`, et répondez par `appended`. Il peut être plus ancien que votre état.
	node.On("snapshot", raft.onPeerMessage)
	// </optional raft-snapshots>
	node.Run()
}
