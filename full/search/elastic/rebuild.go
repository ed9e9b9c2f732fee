package elastic

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"dongne/full/search/shard"
)

// RebuildResult describes a finished rebuild.
type RebuildResult struct {
	Listings    int64 // the number of listings that were copied
	Duplicates  int64 // the number of older copies that were skipped
	AlreadyDone bool  // an earlier call finished the rebuild, and nothing was changed
}

// Rebuild copies the listings, regions and synonyms of the index at config.Address into a new index
// of the current format. It blocks writes to the old index, so that no write is lost, and otherwise
// leaves that index unchanged. It reports its progress by calling progress with the number of
// listings copied so far.
//
// Open rejects the new index until the copy is complete. If Rebuild is interrupted, the next call
// starts over.
func Rebuild(
	ctx context.Context, config Config, target string, progress func(listings int64),
) (RebuildResult, error) {
	c, name, err := connect(config)
	if err != nil {
		return RebuildResult{}, err
	}
	if !indexNamePattern.MatchString(target) {
		return RebuildResult{}, fmt.Errorf("invalid index name %q; "+
			"use up to 100 lowercase letters, digits, dots, hyphens and underscores", target)
	}
	old, err := c.describeIndex(ctx, name)
	if isIndexMissing(err) {
		return RebuildResult{}, fmt.Errorf("the index %s does not exist; check ENGINE", name)
	}
	if err != nil {
		return RebuildResult{}, err
	}
	if err := old.checkKnown(); err != nil {
		return RebuildResult{}, err
	}
	meta := currentMeta()
	meta.RebuiltFrom = old.setting("uuid")
	done, err := c.clearTarget(ctx, target, meta, old)
	if done || err != nil {
		return RebuildResult{AlreadyDone: done}, err
	}

	meta.Incomplete = true
	if err := c.createIndex(ctx, target, old.shards(), meta); err != nil {
		return RebuildResult{}, fmt.Errorf("create %s: %w", target, err)
	}
	if err := c.blockWrites(ctx, old.name); err != nil {
		return RebuildResult{}, fmt.Errorf("block writes to %s: %w", old.name, err)
	}
	result, err := c.copyListings(ctx, old.name, target, progress)
	if err != nil {
		return RebuildResult{}, fmt.Errorf("copy the listings: %w", err)
	}
	if err := c.copySettings(ctx, old, name, target); err != nil {
		return RebuildResult{}, fmt.Errorf("copy the regions and synonyms: %w", err)
	}
	if err := c.checkCount(ctx, target, result.Listings); err != nil {
		return RebuildResult{}, err
	}
	meta.Incomplete = false
	finish := request{method: http.MethodPut, path: target + "/_mapping", body: object{"_meta": meta}}
	return result, c.call(ctx, finish, nil)
}

// clearTarget checks whether an index with the target name already exists:
//
//   - If it is an incomplete copy of the old index, clearTarget deletes it. No service can have
//     used it, because Open rejects it.
//   - If it is a finished copy, done is true.
//   - If it is any other index, clearTarget fails.
func (c *cluster) clearTarget(
	ctx context.Context, target string, finishedMeta indexMeta, old *indexInfo,
) (done bool, _ error) {
	existing, err := c.describeIndex(ctx, target)
	if isIndexMissing(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	meta := existing.Mappings.Meta
	if meta.Incomplete && meta.RebuiltFrom == finishedMeta.RebuiltFrom {
		return false, c.call(ctx, request{method: http.MethodDelete, path: existing.name}, nil)
	}
	// If writes to the old index are no longer blocked, it may have listings that the copy lacks.
	if meta == finishedMeta && old.writeBlocked() {
		return true, nil
	}
	return false, fmt.Errorf("the index %s already exists; choose another name", target)
}

// blockWrites returns once the index rejects writes and all earlier writes are searchable.
func (c *cluster) blockWrites(ctx context.Context, index string) error {
	block := request{method: http.MethodPut, path: index + "/_block/write"}
	if err := c.call(ctx, block, nil); err != nil {
		return err
	}
	return c.refresh(ctx, index)
}

// copyListings copies the newest version of each listing. An index with mapping version 1 could
// store a listing several times, on different shards.
func (c *cluster) copyListings(
	ctx context.Context, from, to string, progress func(int64),
) (RebuildResult, error) {
	var result RebuildResult
	previousID := ""
	body := object{"query": isListing(), "sort": []object{{"id": "asc"}, {"written": "desc"}}}
	err := c.scan(ctx, from, nil, body, func(hits []hit) error {
		var actions []action
		for _, h := range hits {
			d := h.Source.document()
			if d.ID == previousID {
				result.Duplicates++
				continue
			}
			previousID = d.ID
			converted := newSource(&d, h.Source.Written)
			actions = append(actions, action{Index: &documentRef{ID: d.ID}, source: converted})
		}
		copied, err := c.bulk(ctx, to, actions)
		result.Listings += int64(copied)
		progress(result.Listings)
		return err
	})
	return result, err
}

// copySettings copies the regions and synonyms to the target index. configuredName is the old
// index's name in ENGINE, which can be an alias.
func (c *cluster) copySettings(ctx context.Context, old *indexInfo, configuredName, target string) error {
	if old.Mappings.Meta.Mapping == 1 {
		regions, err := c.readVersion1Regions(ctx, configuredName)
		if err != nil || len(regions) == 0 {
			return err
		}
		_, err = c.bulk(ctx, target, []action{storeSetting(regionsID, regions)})
		return err
	}
	var actions []action
	for _, id := range []string{regionsID, synonymsID} {
		stored, err := c.get(ctx, old.name, id, withSource)
		if err != nil {
			return err
		}
		if stored.Found {
			actions = append(actions, action{Index: &documentRef{ID: id}, source: stored.Source})
		}
	}
	_, err := c.bulk(ctx, target, actions)
	return err
}

// readVersion1Regions reads the regions of an index with mapping version 1. That version stored
// them in a separate index called NAME-regions.
func (c *cluster) readVersion1Regions(ctx context.Context, name string) ([]shard.Region, error) {
	stored, err := c.get(ctx, name+"-regions", "table", withSource)
	if isIndexMissing(err) {
		return nil, nil
	}
	if err != nil || !stored.Found {
		return nil, err
	}
	var table struct{ Regions []shard.Region }
	err = json.Unmarshal(stored.Source, &table)
	return table.Regions, err
}

// checkCount fails unless the index has the given number of listings.
func (c *cluster) checkCount(ctx context.Context, index string, want int64) error {
	if err := c.refresh(ctx, index); err != nil {
		return err
	}
	got, err := c.countListings(ctx, index)
	if err == nil && got != want {
		return fmt.Errorf("the index %s has %d listings, want %d; run the command again", index, got, want)
	}
	return err
}
