package elastic

import (
	"context"
	"encoding/json"
	"fmt"

	"dongne/full/search/interpret"
	"dongne/full/search/node"
	"dongne/full/search/shard"
)

// These are the IDs of the documents that store settings instead of listings. They cannot collide
// with a listing's ID, which never contains a control character.
const (
	regionsID  = "\x1fregions"
	synonymsID = "\x1fsynonyms"
)

// These are values for the sourceFilter of cluster.get.
const (
	withSource    = true
	withoutSource = false
)

// isListing returns a query that matches all listings, but not the documents that store settings.
func isListing() object { return object{"exists": object{"field": "id"}} }

// setting is a stored setting: the regions or the synonyms.
type setting[T any] struct {
	value   T
	version int64 // the document's _seq_no plus 1, or 0 if it does not exist
}

type settingSource[T any] struct {
	Setting struct {
		Value T `json:"value"`
	} `json:"setting"`
}

func storeSetting[T any](id string, value T) action {
	var s settingSource[T]
	s.Setting.Value = value
	return action{Index: &documentRef{ID: id}, source: s}
}

// loadSetting returns the stored setting. If the cached setting is still current, it returns the
// cached one without downloading the value again.
func loadSetting[T any](
	ctx context.Context, c *cluster, index, id string, cached setting[T],
) (setting[T], error) {
	stored, err := c.get(ctx, index, id, withoutSource)
	if err != nil || !stored.Found {
		return setting[T]{}, err
	}
	if stored.SeqNo+1 == cached.version {
		return cached, nil
	}
	stored, err = c.get(ctx, index, id, withSource)
	if err != nil {
		return setting[T]{}, err
	}
	var s settingSource[T]
	if err := json.Unmarshal(stored.Source, &s); err != nil {
		return setting[T]{}, fmt.Errorf("decode the document %q: %w", id, err)
	}
	return setting[T]{value: s.Setting.Value, version: stored.SeqNo + 1}, nil
}

// Regions returns the regions as of the last sync.
func (e *Engine) Regions() []shard.Region { return e.snapshot.Load().regions.value }

// SetRegions replaces the regions. Other processes use them after their next sync.
func (e *Engine) SetRegions(ctx context.Context, regions []shard.Region) error {
	if err := shard.Check(regions); err != nil {
		return fmt.Errorf("%w: %w", node.ErrRegions, err)
	}
	return e.writeAndSync(ctx, storeSetting(regionsID, regions))
}

// Synonyms returns the custom synonyms as of the last sync.
func (e *Engine) Synonyms() [][]string { return e.snapshot.Load().synonyms.value }

// SetSynonyms replaces the custom synonyms. Other processes use them after their next sync.
func (e *Engine) SetSynonyms(ctx context.Context, groups [][]string) error {
	if err := interpret.CheckSynonyms(groups); err != nil {
		return fmt.Errorf("%w: %w", node.ErrSynonyms, err)
	}
	return e.writeAndSync(ctx, storeSetting(synonymsID, groups))
}

func (e *Engine) writeAndSync(ctx context.Context, a action) error {
	if _, err := e.write(ctx, []action{a}); err != nil {
		return err
	}
	return e.sync(ctx)
}
