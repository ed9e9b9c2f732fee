package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"dongne/full/maelstrom/history"
)

// A violation or a note about committed offsets requires at least this much evidence, so that a
// correct node is not blamed after a short or unlucky run.
const (
	minMissedCommits = 3           // replies that omit a commit
	minCommitAge     = time.Second // a note needs this much fault-free time between a commit and a listing
)

// A commit is a commit_offsets request for one key.
type commit struct {
	node    string
	offset  int64
	sent    time.Duration
	acked   bool
	ackedAt time.Duration
}

// A listing is a list_committed_offsets request with its reply.
type listing struct {
	node          string
	keys          []string
	offsets       map[string]int64
	sent, replied time.Duration
	localLimits   map[string]int64 // by key; see compareWithCommits
}

// A missedCommit is an acknowledged commit that a later listing did not reflect.
type missedCommit struct {
	key     string
	commit  *commit
	listing *listing
	age     time.Duration // the fault-free time from the acknowledgment to the listing
}

func (m missedCommit) String() string {
	returned := "no offset"
	if offset, ok := m.listing.offsets[m.key]; ok {
		returned = fmt.Sprint("offset ", offset)
	}
	return fmt.Sprintf("%s acknowledged a commit of offset %d for key %s at %s, but %s returned %s for that key at %s",
		m.commit.node, m.commit.offset, m.key, seconds(m.commit.ackedAt),
		m.listing.node, returned, seconds(m.listing.replied))
}

// commitRun holds the commits and listings of a run. The history does not record these requests, so
// they are read from the journal of all network messages.
type commitRun struct {
	*operations
	commits         map[string][]*commit // by key, in the order in which they were sent
	listings        []*listing
	anyOffsetListed bool // some listing returned an offset above the usual default of 0
	anyOffsetShared bool // some listed offset may have been committed on another node
}

// checkCommits finds nodes that invent or discard committed offsets, or do not share them.
//
// Upstream's workload says that servers should maintain a committed offset for each key
// (maelstrom/workload/kafka.clj). However, it sets no deadline, and its checker ignores committed
// offsets. Missing offsets therefore make a run invalid only if no reply ever reflects a commit,
// even long after the same node acknowledged it. Offsets that are not shared only get a note,
// because challenge 5a (fly.io/dist-sys/5a) lets a node omit the keys that it does not have.
func checkCommits(ops *operations, j *judge) {
	c := newCommitRun(ops, j.newRule("offsets", "bad-reply"))
	switch {
	case !c.anyOffsetListed:
		c.reportLost(j)
	case !c.anyOffsetShared:
		c.reportNotShared(j)
	}
}

// journalScopeText returns a phrase such as " in the first 5 s" if the journal was truncated, and
// "" if the journal covers the whole run.
func (c *commitRun) journalScopeText() string {
	if events := c.Journal.Events; c.Journal.Truncated && len(events) > 0 {
		return " in the first " + seconds(events[len(events)-1].Time)
	}
	return ""
}

// reportNotShared handles a run in which each node returned only the offsets that were committed on
// that node. It adds a note if there is enough evidence.
func (c *commitRun) reportNotShared(j *judge) {
	missed := c.findMissed(minCommitAge, func(l *listing, key string, req *commit) bool {
		return req.node != l.node && req.offset > l.localLimits[key]
	})
	if len(missed) < minMissedCommits {
		return
	}
	j.noteRule("commits-not-shared", "no node returned an offset that was committed only on other "+
		"nodes (other than 0)%s, although %d replies could have. For example, %s. The nodes do not "+
		"share commits, or do so too slowly for this run to show it, so a client that moves to "+
		"another node would process messages again",
		c.journalScopeText(), len(missed), oldestMissed(missed))
}

// reportLost handles a run in which no listing returned an offset above 0. Nodes usually return 0
// for a key without a commit, so that offset proves nothing.
func (c *commitRun) reportLost(j *judge) {
	missed := c.findMissed(minCommitAge, func(_ *listing, _ string, req *commit) bool {
		return req.offset > 0
	})
	if len(missed) < minMissedCommits {
		return
	}
	summary := fmt.Sprintf("list_committed_offsets never returned a committed offset above 0%s, "+
		"although %d replies could have", c.journalScopeText(), len(missed))
	overdue := c.findMissed(c.maxReplyTime(), func(l *listing, _ string, req *commit) bool {
		return req.node == l.node && req.offset > 0 &&
			!wasKilledOrPaused(c.faults, req.node, req.sent, l.replied)
	})
	if len(overdue) == 0 {
		j.noteRule("commits-lost",
			"%s. For example, %s. The nodes discard commits, or apply them too slowly "+
				"for this run to show it", summary, oldestMissed(missed))
		return
	}
	j.newRule("", "commits-lost").record("", "committed offsets are lost: %s. For example, %s",
		summary, oldestMissed(overdue))
	if c.compat {
		j.note("upstream does not check committed offsets, so losing them does not affect the --compat verdict")
	}
}

func newCommitRun(ops *operations, uncommitted *rule) *commitRun {
	type requestID struct {
		client string
		msgID  int64
	}
	c := &commitRun{operations: ops, commits: map[string][]*commit{}}
	commits, listings := map[requestID][]*commit{}, map[requestID]*listing{}
	for _, e := range ops.Journal.Events {
		var body struct {
			Type      string
			MsgID     int64 `json:"msg_id"`
			InReplyTo int64 `json:"in_reply_to"`
			Keys      []string
			Offsets   map[string]int64
		}
		withClient := history.IsClient(e.Src) || history.IsClient(e.Dest)
		if e.Received || !withClient || !bytes.Contains(e.Body, []byte("commit")) {
			continue
		}
		if err := json.Unmarshal(e.Body, &body); err != nil {
			continue // the client reports a malformed reply
		}
		// A node may forward a request with the client as its source, so the journal can contain
		// the same request twice. Only the first copy counts.
		request, reply := requestID{e.Src, body.MsgID}, requestID{e.Dest, body.InReplyTo}
		switch {
		case body.Type == "commit_offsets" && commits[request] == nil:
			for key, offset := range body.Offsets {
				req := &commit{node: e.Dest, offset: offset, sent: e.Time}
				c.commits[key] = append(c.commits[key], req)
				commits[request] = append(commits[request], req)
			}
		case body.Type == "commit_offsets_ok":
			for _, req := range commits[reply] {
				req.acked, req.ackedAt = true, e.Time
			}
		case body.Type == "list_committed_offsets" && listings[request] == nil:
			listings[request] = &listing{node: e.Dest, keys: body.Keys, sent: e.Time}
		case body.Type == "list_committed_offsets_ok" && listings[reply] != nil:
			l := listings[reply]
			l.offsets, l.replied = body.Offsets, e.Time
			c.checkCommitted(l, uncommitted)
			c.compareWithCommits(l)
			c.listings = append(c.listings, l)
			delete(listings, reply)
		}
	}
	return c
}

// checkCommitted records the offsets of a listing that exceed all commits so far.
func (c *commitRun) checkCommitted(l *listing, uncommitted *rule) {
	for _, key := range slices.Sorted(maps.Keys(l.offsets)) {
		var limit int64
		for _, req := range c.commits[key] {
			limit = max(limit, req.offset+1) // a node may return the next offset to read
		}
		if l.offsets[key] > limit {
			uncommitted.record(l.node, "list_committed_offsets returned an offset that no client "+
				"committed: %s returned %d for key %q at %s. Omit a key that has no commit",
				l.node, l.offsets[key], key, seconds(l.replied))
		}
	}
}

// compareWithCommits compares a listing with the commits that were sent before its reply. It sets
// c.anyOffsetListed, c.anyOffsetShared and l.localLimits.
//
// The local limit of a key is the highest offset that the node could return if it knew only the
// commits that were sent to it. The limit is one more than the highest of those commits, because a
// node may return the next offset to read.
func (c *commitRun) compareWithCommits(l *listing) {
	l.localLimits = map[string]int64{}
	for _, key := range l.keys {
		offset := l.offsets[key]
		committedHere, committedElsewhere := false, false
		for _, req := range c.commits[key] {
			if req.node == l.node {
				l.localLimits[key] = max(l.localLimits[key], req.offset+1)
				committedHere = committedHere || req.offset == offset
			} else {
				committedElsewhere = committedElsewhere || req.offset == offset
			}
		}
		if offset <= 0 {
			continue
		}
		c.anyOffsetListed = true
		if offset > l.localLimits[key] || committedElsewhere && !committedHere {
			c.anyOffsetShared = true
		}
	}
}

// findMissed returns at most one missed commit for each listing. It chooses the oldest commit for
// which the function matches returns true, and whose age at the time of the listing is at least
// minAge. A commit's age is counted from its acknowledgment or from the end of the last fault,
// whichever is later.
func (c *commitRun) findMissed(
	minAge time.Duration, matches func(*listing, string, *commit) bool,
) []missedCommit {
	var missed []missedCommit
	for _, l := range c.listings {
		healedAt := c.faultFreeSince(l.sent)
		var oldest missedCommit
		for _, key := range l.keys {
			for _, req := range c.commits[key] {
				age := l.sent - max(req.ackedAt, healedAt)
				if req.acked && age >= minAge && age > oldest.age && matches(l, key, req) {
					oldest = missedCommit{key, req, l, age}
				}
			}
		}
		if oldest.commit != nil {
			missed = append(missed, oldest)
		}
	}
	return missed
}

func oldestMissed(missed []missedCommit) missedCommit {
	return slices.MaxFunc(missed, func(a, b missedCommit) int { return cmp.Compare(a.age, b.age) })
}
