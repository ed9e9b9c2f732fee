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

	"dongne/internal/wait"
	"dongne/search/node"
	"dongne/search/shard"
)

const (
	pollEvery       = 10 * time.Minute // until the next look
	firstRetryDelay = time.Second      // after a failure; then twice as long each time, at most every
	listTimeout     = time.Minute      // for all pages

	regionsPerPage   = 1000
	maxRegions       = 20_000
	maxResponseBytes = 16 << 20
)

// Engine is who has the regions.
type Engine interface {
	Regions() []shard.Region
	SetRegions(context.Context, []shard.Region) error
	Relocate(ctx context.Context, places node.Places, all bool) (moved int, err error)
}

// Follow gives the engine geo's regions, at once and whenever geo has others, until ctx ends. What is known of documents, queries and users
// in a region stays. Documents whose regions were derived from their places get those of today.
func (s *Service) Follow(ctx context.Context, engine Engine, log *slog.Logger) {
	f := follower{Service: s, engine: engine}
	for failures := 0; ctx.Err() == nil; {
		version := f.version
		err := f.syncRegions(ctx)
		if f.version != version {
			log.Info("regions loaded from geo", "regions", len(engine.Regions()), "version", f.version)
		}
		moved := 0
		if err == nil {
			moved, err = f.relocate(ctx)
		}
		if moved > 0 {
			log.Info("listings reassigned to regions after a border change", "documents", moved, "version", f.version)
		}
		if err == nil {
			failures = 0
			wait.Sleep(ctx, pollEvery)
			continue
		}
		delay := wait.Backoff{Min: firstRetryDelay, Max: pollEvery}.Delay(failures)
		failures++
		log.Log(ctx, logLevel(err), "cannot update the regions from geo", "error", err, "again_in", delay.String())
		wait.Sleep(ctx, delay)
	}
}

// errNoDataset: geo has no regions yet.
var errNoDataset = errors.New("geo has no active dataset")

func logLevel(err error) slog.Level {
	if errors.Is(err, errNoDataset) || errors.Is(err, node.ErrIncomplete) || errors.Is(err, context.Canceled) { // or a shard is not ready yet
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

type follower struct {
	*Service
	engine     Engine
	version    string // of the regions that the engine got last
	passesLeft int    // over the documents that these borders still need
}

// relocatePasses: the second pass, at the next look, is for what was written by the old borders meanwhile, and for nodes that were away during the first.
const relocatePasses = 2

func (f *follower) relocate(ctx context.Context) (moved int, err error) {
	if f.passesLeft == 0 {
		return 0, nil
	}
	if moved, err = f.engine.Relocate(ctx, f.Regions, f.passesLeft < relocatePasses); err == nil {
		f.passesLeft--
	}
	return moved, err
}

// syncRegions gives the engine the regions, if they are of another version.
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
	before := f.engine.Regions()
	if regions := mergeRegions(before, items); !reflect.DeepEqual(before, regions) {
		if err := f.engine.SetRegions(ctx, regions); err != nil {
			return err
		}
	}
	f.version, f.passesLeft = first.Version, relocatePasses
	return nil
}

// regionPage is a part of geo's list.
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
	Weight    float64 // people; 0: not known
}

// parentRegion is where a region lies.
type parentRegion struct {
	Name   string
	Parent *parentRegion
}

// fullName returns the names of it and all in which it lies, the largest first.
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

// mergeRegions returns geo's regions with what was known of them. Of one that is new all weights are the number of its people.
func mergeRegions(before []shard.Region, items []regionItem) []shard.Region {
	known := make(map[string]shard.Region, len(before))
	for _, r := range before {
		known[r.ID] = r
	}
	regions := make([]shard.Region, len(items))
	for i, item := range items {
		r, ok := known[item.ID]
		if !ok {
			r.Documents, r.Queries, r.Users = item.Weight, item.Weight, item.Weight
		}
		r.ID, r.Name, r.Lon, r.Lat, r.Parent, r.Neighbors = item.ID, item.Name, item.Lon, item.Lat, item.Parent.fullName(), nil
		if len(item.Neighbors) > 0 { // nil, as it is when the engine has read it again
			r.Neighbors = item.Neighbors
		}
		regions[i] = r
	}
	return regions
}
