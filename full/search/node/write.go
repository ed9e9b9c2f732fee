package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/search/interpret"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

const (
	maxProposalBytes     = 1 << 20 // for one log slot; a larger batch uses several slots
	maxProposalWrites    = 10_000
	commandOverheadBytes = 3                // the log's overhead for each command
	writeTimeout         = 10 * time.Second // after this timeout, the outcome of a write is unknown
	activateWait         = 10 * time.Second
	regionField          = "region"
)

// propose appends a proposal to the log and returns its result.
func (n *Node) propose(ctx context.Context, prop *proposal) (proposalResult, error) {
	ctx, cancel := n.withTimeout(ctx, writeTimeout)
	defer cancel()
	result, err := n.log.Propose(ctx, prop)
	if err != nil {
		return result, err
	}
	return result, result.err
}

// proposeChange writes a change that does not depend on the current state.
func (n *Node) proposeChange(ctx context.Context, c *change) error {
	_, err := n.propose(ctx, &proposal{control: func(*state) ([]*change, error) { return []*change{c}, nil }})
	return err
}

// Write applies writes in order. If it succeeds, the writes are durable and visible to searches on
// this node. A large batch uses several log slots, so it might be partly applied after an error. A
// retry with the same idempotency key applies only the rest. If the key was used for other writes,
// Write returns ErrKeyReused.
func (n *Node) Write(ctx context.Context, key string, writes []Write) (WriteResult, error) {
	if err := n.fatalError(); err != nil {
		return WriteResult{}, err
	}
	ctx, cancel := n.withTimeout(ctx, writeTimeout)
	defer cancel()
	proposals := n.splitIntoProposals(key, writes)
	var waits []func(context.Context) (proposalResult, error)
	var writeErr error
	for _, prop := range proposals {
		wait, err := n.log.Enqueue(prop)
		writeErr = err
		if err != nil {
			break
		}
		waits = append(waits, wait)
	}
	lastSlot, replayed := uint64(0), len(waits) > 0
	for _, wait := range waits {
		result, err := wait(ctx)
		writeErr = errors.Join(writeErr, err, result.err)
		lastSlot = max(lastSlot, result.slot)
		replayed = replayed && result.replayed
	}
	if writeErr != nil && lastSlot > 0 { // only some of the proposals were written
		writeErr = &sharedlog.Error{Outcome: sharedlog.Unknown, Err: writeErr}
	}
	if writeErr != nil {
		return WriteResult{}, writeErr
	}
	return WriteResult{Position: strconv.FormatUint(endOfSlot(lastSlot), 36), Replayed: replayed}, nil
}

// splitIntoProposals encodes writes, and divides them into as many proposals as necessary.
func (n *Node) splitIntoProposals(key string, writes []Write) []*proposal {
	var proposals []*proposal
	var prop *proposal
	var buf []byte
	size := 0
	for i := range writes {
		buf = n.encode(buf[:0], &writes[i])
		if prop == nil || size+len(buf) > maxProposalBytes || len(prop.writes) == maxProposalWrites {
			prop, size = &proposal{}, 0
			proposals = append(proposals, prop)
		}
		prop.writes = append(prop.writes, bytes.Clone(buf))
		size += len(buf) + commandOverheadBytes
	}
	if key != "" {
		fingerprint := fingerprintOf(writes)
		for i, prop := range proposals {
			sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", i, key))
			prop.key, prop.fingerprint = new(digest(sum[:16])), fingerprint
		}
	}
	return proposals
}

// encode appends the log command for a write to buf. A listing without a location gets the center
// of its region as its location, and retains that location even if the region changes.
func (n *Node) encode(buf []byte, w *Write) []byte {
	if w.Document == nil {
		return append(append(buf, deleteCommand), w.ID...)
	}
	d := *w.Document
	d.ID = w.ID
	if !d.Placed {
		var r *shard.Region
		n.log.Read(func() { r = n.state.regionsByID[d.Region] })
		if r != nil {
			d.Placed, d.Lon, d.Lat = true, r.Lon, r.Lat
		}
	}
	return d.Append(append(buf, documentCommand))
}

// fingerprintOf returns a digest that identifies a batch of writes. It ignores creation times and derived
// regions, because they can differ in a retry. The digest is stored with the idempotency key, so
// its format must not change.
func fingerprintOf(writes []Write) digest {
	sum := sha256.New()
	var buf []byte
	for _, w := range writes {
		d := segment.Document{Price: -2} // an impossible price marks a deletion
		if w.Document != nil {
			d = *w.Document
		}
		d.ID, d.Created = w.ID, 0
		if d.Derived { // a derived region changes with the borders
			d.Region, d.Derived = "", false
		}
		buf = d.Append(buf[:0])
		sum.Write(buf)
	}
	return digest(sum.Sum(nil)[:16])
}

// SetRegions replaces the regions. The first time that there are at least as many regions as
// shards, it also computes and activates a plan that assigns the regions to shards.
func (n *Node) SetRegions(ctx context.Context, regions []shard.Region) error {
	if err := shard.Check(regions); err != nil {
		return fmt.Errorf("%w: %w", ErrRegions, err)
	}
	hasPlan := false
	_, err := n.propose(ctx, &proposal{control: func(s *state) ([]*change, error) {
		hasPlan = slices.ContainsFunc(s.active().Table.Shards, func(p shard.Placement) bool {
			return len(p.Regions) > 0
		})
		return []*change{{Regions: &regions}}, nil
	}})
	if err != nil || hasPlan || len(regions) < n.config.Shards {
		return err
	}
	p, err := n.Plan(ctx, n.config.Shards, shard.Weights{})
	if err != nil {
		return err
	}
	return n.Activate(ctx, p.ID)
}

// Regions returns the regions.
func (n *Node) Regions() (regions []shard.Region) {
	n.log.Read(func() { regions = n.state.Regions })
	return regions
}

// SetSynonyms replaces the custom synonym groups, which apply in addition to the built-in ones.
// Each node uses them as soon as it has applied the change. Invalid groups cause ErrSynonyms.
func (n *Node) SetSynonyms(ctx context.Context, groups [][]string) error {
	if err := interpret.CheckSynonyms(groups); err != nil {
		return fmt.Errorf("%w: %w", ErrSynonyms, err)
	}
	return n.proposeChange(ctx, &change{Synonyms: &groups})
}

// Synonyms returns the custom synonym groups.
func (n *Node) Synonyms() (groups [][]string) {
	n.log.Read(func() { groups = n.state.Synonyms })
	return groups
}

// Plan computes a plan with k shards and stores it on every node. If the collection has listings,
// the plan uses the actual number of listings in each region instead of the configured one.
func (n *Node) Plan(ctx context.Context, k int, w shard.Weights) (*shard.Plan, error) {
	regions := slices.Clone(n.Regions())
	counted, err := n.Search(ctx, Search{
		Facets:          []string{regionField},
		Limit:           1,
		Count:           true,
		RequireComplete: true,
	})
	if err == nil && counted.Total > 0 { // counting fails if there are too many regions, or a shard is down
		countByRegion := map[string]int64{}
		for _, f := range counted.Facets[regionField] {
			countByRegion[f.Value] = f.Count
		}
		for i := range regions {
			regions[i].Documents = float64(countByRegion[regions[i].ID])
		}
	}
	p, err := shard.Compute(regions, k, w, n.activeTable().Table)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrPlan, err)
	}
	return p, n.proposeChange(ctx, &change{Plan: p})
}

// Plans returns the latest plans, the oldest first.
func (n *Node) Plans() (plans []*shard.Plan) {
	n.log.Read(func() { plans = slices.Clone(n.state.Plans) })
	return plans
}

// activeTable returns the table that searches use. The caller may read only its fields Table and
// keys, because the other fields can change concurrently.
func (n *Node) activeTable() (t *table) {
	n.log.Read(func() { t = n.state.active() })
	return t
}

func (n *Node) newTable(s *state, p *shard.Plan) *shard.Table {
	var before *shard.Table
	if t := s.active(); t != nil {
		before = t.Table
	}
	nodes := slices.Sorted(slices.Values(append(n.cluster.Names(), n.config.Name)))
	return n.signed(shard.NewTable(s.Version+1, p, nodes, n.config.Replicas, before))
}

func (n *Node) signed(t *shard.Table) *shard.Table {
	t.Sign(n.deriveKey("table"))
	return t
}

// Activate starts to distribute the listings according to a plan. It returns when the plan is
// active, or after 10 s if the nodes are still building their new shards.
func (n *Node) Activate(ctx context.Context, plan string) error {
	return n.activate(ctx, func(s *state) (*shard.Table, error) {
		for _, p := range s.Plans {
			if p.ID == plan {
				return n.newTable(s, p), nil
			}
		}
		return nil, fmt.Errorf("%w: %q", ErrPlanUnknown, plan)
	})
}

// Rollback activates the previous table. It returns when that table is active, or after 10 s if the
// nodes are still building their shards.
func (n *Node) Rollback(ctx context.Context) error {
	return n.activate(ctx, func(s *state) (*shard.Table, error) {
		if s.Before == nil {
			return nil, fmt.Errorf("%w: there is no previous plan to roll back to", ErrPlanUnknown)
		}
		return n.signed(&shard.Table{Version: s.Version + 1, Shards: s.Before.Shards}), nil
	})
}

func (n *Node) activate(ctx context.Context, buildTable func(*state) (*shard.Table, error)) error {
	var t *shard.Table
	_, err := n.propose(ctx, &proposal{control: func(s *state) (changes []*change, err error) {
		if t, err = buildTable(s); err != nil {
			return nil, err
		}
		return []*change{{Table: t}}, nil
	}})
	if err != nil {
		return err
	}
	waitCtx, cancel := n.withTimeout(ctx, activateWait)
	defer cancel()
	n.await(waitCtx, func() bool {
		current := n.state.table(t.Version)
		return current == nil || current.State != preparing
	})
	return ctx.Err()
}
