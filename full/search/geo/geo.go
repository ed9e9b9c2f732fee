// Package geo is search's client for the geo service. Service.Follow keeps the engine's regions in
// sync with geo's active dataset, and Service.Regions looks up the regions that contain given
// coordinates.
package geo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/search/node"
	"dongne/full/search/shard"
)

const (
	pollInterval    = 10 * time.Minute
	firstRetryDelay = time.Second // doubles after each failure, up to pollInterval
	listTimeout     = time.Minute // for fetching all pages of the list of regions

	regionsPerPage   = 1000
	maxRegions       = 20_000
	maxResponseBytes = 16 << 20
)

// Engine is the search engine whose regions Follow updates.
type Engine interface {
	Regions() []shard.Region
	SetRegions(context.Context, []shard.Region) error
	Relocate(ctx context.Context, places node.Places, all bool) (moved int, err error)
}

// Follow copies geo's regions to the engine, immediately and whenever they change, until ctx is
// done. Existing regions retain their numbers of documents, queries and users. After a change, it
// also updates the listings whose region was derived from their coordinates.
func (s *Service) Follow(ctx context.Context, engine Engine, log *slog.Logger) {
	f := follower{Service: s, engine: engine}
	for failures := 0; ctx.Err() == nil; {
		previousVersion := f.version
		err := f.syncRegions(ctx)
		if f.version != previousVersion {
			log.Info("regions loaded from geo", "regions", len(engine.Regions()), "version", f.version)
		}
		moved := 0
		if err == nil {
			moved, err = f.relocate(ctx)
		}
		if moved > 0 {
			log.Info("listings reassigned to regions after a border change",
				"documents", moved, "version", f.version)
		}
		if err == nil {
			failures = 0
			wait.Sleep(ctx, pollInterval)
			continue
		}
		delay := wait.Backoff{Min: firstRetryDelay, Max: pollInterval}.Delay(failures)
		failures++
		log.Log(ctx, logLevel(err), "cannot update the regions from geo",
			"error", err, "again_in", delay.String())
		wait.Sleep(ctx, delay)
	}
}

// errNoDataset means that geo has no regions yet.
var errNoDataset = errors.New("geo has no active dataset")

// logLevel returns the debug level for the errors that are normal during startup and shutdown, and
// otherwise the warning level.
func logLevel(err error) slog.Level {
	if errors.Is(err, errNoDataset) || errors.Is(err, node.ErrIncomplete) ||
		errors.Is(err, context.Canceled) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

type follower struct {
	*Service
	engine     Engine
	version    string // the version of the regions that the engine has
	passesLeft int    // the number of remaining Relocate calls for this version
}

// relocatePasses is the number of times that listings are relocated after a change. The second pass
// runs at the next poll. It covers listings that were written with the old borders in the meantime,
// and the shards of nodes that were down during the first pass.
const relocatePasses = 2

func (f *follower) relocate(ctx context.Context) (moved int, err error) {
	if f.passesLeft == 0 {
		return 0, nil
	}
	// The first pass covers only the shards for which this node is the first replica. The second
	// pass covers all shards on this node.
	allLocalShards := f.passesLeft < relocatePasses
	if moved, err = f.engine.Relocate(ctx, f.Regions, allLocalShards); err == nil {
		f.passesLeft--
	}
	return moved, err
}

// syncRegions fetches geo's regions and sets them in the engine, if their version has changed.
func (f *follower) syncRegions(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	first, err := f.fetchPage(ctx, "")
	if err != nil || first.Version == f.version {
		return err
	}
	items := first.Items
	for next := first.Next; next != ""; {
		p, err := f.fetchPage(ctx, next)
		switch {
		case err != nil:
			return err
		case p.Version != first.Version:
			return fmt.Errorf("geo's regions changed from version %s to %s while they were being read",
				first.Version, p.Version)
		case len(items)+len(p.Items) > maxRegions:
			return fmt.Errorf("geo has more than the limit of %d regions", maxRegions)
		}
		items, next = append(items, p.Items...), p.Next
	}
	current := f.engine.Regions()
	if regions := mergeRegions(current, items); !reflect.DeepEqual(current, regions) {
		if err := f.engine.SetRegions(ctx, regions); err != nil {
			return err
		}
	}
	f.version, f.passesLeft = first.Version, relocatePasses
	return nil
}

// A regionPage is one page of geo's list of regions.
type regionPage struct {
	Items   []regionItem
	Next    string
	Version string
}

type regionItem struct {
	ID, Name  string
	Parent    *parentRegion
	Lon, Lat  float64
	Neighbors []string
	Weight    float64 // the population, or 0 if unknown
}

// A parentRegion is a larger region that contains another.
type parentRegion struct {
	Name   string
	Parent *parentRegion
}

// fullName joins the names of p and its ancestors, the largest first.
func (p *parentRegion) fullName() string {
	if p == nil {
		return ""
	}
	return strings.TrimSpace(p.Parent.fullName() + " " + p.Name)
}

func (f *follower) fetchPage(ctx context.Context, cursor string) (p regionPage, err error) {
	endpoint := f.url.JoinPath("regions")
	query := url.Values{"limit": {strconv.Itoa(regionsPerPage)}}
	if cursor != "" {
		query.Set("cursor", cursor)
	}
	endpoint.RawQuery = query.Encode()
	err = f.call(ctx, http.MethodGet, endpoint, nil, &p)
	return p, err
}

// mergeRegions converts geo's regions to search's type. A region that already exists keeps its
// numbers of documents, queries and users. For a new region, all three numbers are set to its
// population.
func mergeRegions(current []shard.Region, items []regionItem) []shard.Region {
	known := make(map[string]shard.Region, len(current))
	for _, r := range current {
		known[r.ID] = r
	}
	regions := make([]shard.Region, len(items))
	for i, item := range items {
		r, ok := known[item.ID]
		if !ok {
			r.Documents, r.Queries, r.Users = item.Weight, item.Weight, item.Weight
		}
		r.ID, r.Name, r.Parent = item.ID, item.Name, item.Parent.fullName()
		r.Lon, r.Lat = item.Lon, item.Lat
		r.Neighbors = nil
		// An empty list must be nil, to compare equal to a region that was decoded from JSON.
		if len(item.Neighbors) > 0 {
			r.Neighbors = item.Neighbors
		}
		regions[i] = r
	}
	return regions
}
