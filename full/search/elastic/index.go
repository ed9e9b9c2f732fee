package elastic

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"dongne/full/internal/text"
)

// mappingVersion is the version of the mapping in indexDefinition. In version 1, listings were
// routed by region, and the cluster split words into n-grams.
const mappingVersion = 2

// indexMeta is the _meta of the mapping.
type indexMeta struct {
	Mapping  int `json:"dongne_search"`
	Analysis int `json:"analysis"` // the text.Version that produced the stored words

	RebuiltFrom string `json:"rebuilt_from,omitempty"` // the UUID of the index that Rebuild copied
	Incomplete  bool   `json:"incomplete,omitempty"`   // Rebuild has not finished
}

func currentMeta() indexMeta { return indexMeta{Mapping: mappingVersion, Analysis: text.Version} }

func writeAlias(index string) string { return index + "-write" }

// indexDefinition returns the request body that creates an index. The fields are documented in the
// types source and searchFields.
func indexDefinition(name string, shards int, meta indexMeta) object {
	keyword := object{"type": "keyword"}
	long := object{"type": "long"}
	weight := object{"type": "float", "index": false}
	unindexed := object{"type": "text", "index": false}
	words := object{"type": "text", "analyzer": "whitespace", "norms": false}
	properties := object{
		"id":         keyword,
		"title":      unindexed,
		"body":       unindexed,
		"category":   keyword,
		"region":     keyword,
		"derived":    object{"type": "boolean"},
		"price":      long,
		"place":      object{"type": "geo_point"},
		"created_at": long,
		"fields":     unindexed,
		"written":    long,
		"search": object{"properties": object{
			"title":        words,
			"body":         words,
			"words":        keyword,
			"fields":       keyword,
			"title_weight": weight,
			"body_weight":  weight,
			"price_weight": weight,
		}},
		"setting": object{"type": "object", "enabled": false},
	}
	return object{
		"settings": object{"number_of_shards": shards},
		"aliases":  object{writeAlias(name): object{}},
		"mappings": object{"dynamic": "strict", "_meta": meta, "properties": properties},
	}
}

// indexInfo describes an existing index.
type indexInfo struct {
	name     string // the index's actual name, never an alias
	Aliases  map[string]struct{}
	Settings map[string]any
	Mappings struct {
		Meta indexMeta `json:"_meta"`
	}
}

func (i *indexInfo) setting(name string) string {
	value, _ := i.Settings["index."+name].(string)
	return value
}

func (i *indexInfo) shards() int {
	n, _ := strconv.Atoi(i.setting("number_of_shards"))
	return n
}

func (i *indexInfo) writeBlocked() bool {
	return i.setting("blocks.write") == "true" ||
		i.setting("blocks.read_only") == "true" ||
		i.setting("blocks.read_only_allow_delete") == "true"
}

// checkKnown fails if the index was not created by search, was created by a newer version, or is
// the target of an unfinished rebuild.
func (i *indexInfo) checkKnown() error {
	switch meta := i.Mappings.Meta; {
	case meta.Mapping == 0:
		return fmt.Errorf("the index %s was not created by search; "+
			"use a name that does not exist yet", i.name)
	case meta.Mapping > mappingVersion || meta.Analysis > text.Version:
		return fmt.Errorf("the index %s was created by a newer version of search; "+
			"upgrade search", i.name)
	case meta.Incomplete:
		return fmt.Errorf("the rebuild of the index %s did not finish; "+
			`set ENGINE to the old index and run "search rebuild %[1]s" again`, i.name)
	}
	return nil
}

// checkUsable fails unless the engine can serve the index.
func (i *indexInfo) checkUsable() error {
	if err := i.checkKnown(); err != nil {
		return err
	}
	if meta := i.Mappings.Meta; meta.Mapping != mappingVersion || meta.Analysis != text.Version {
		return fmt.Errorf("the index %s was created by an earlier version of search; "+
			`run "search rebuild %[1]s-2" to copy it into a new index, and then put that name in ENGINE`,
			i.name)
	}
	return nil
}

// describeIndex returns the index with the given name or alias.
func (c *cluster) describeIndex(ctx context.Context, name string) (*indexInfo, error) {
	var indexes map[string]*indexInfo
	query := url.Values{"flat_settings": {"true"}}
	err := c.call(ctx, request{method: http.MethodGet, path: name, query: query}, &indexes)
	if err != nil {
		return nil, err
	}
	for actualName, info := range indexes {
		if len(indexes) == 1 && info != nil {
			info.name = actualName
			return info, nil
		}
	}
	return nil, fmt.Errorf("%s refers to %d indexes, want exactly one", name, len(indexes))
}

func (c *cluster) createIndex(ctx context.Context, name string, shards int, meta indexMeta) error {
	slowClient := *c
	slowClient.timeout *= 5 // the cluster waits up to 30 seconds for the shards to start
	body := indexDefinition(name, shards, meta)
	return slowClient.call(ctx, request{method: http.MethodPut, path: name, body: body}, nil)
}

// prepareIndex creates the index if it does not exist, and fails if it is not usable.
func (c *cluster) prepareIndex(ctx context.Context, name string, shards int) error {
	info, err := c.describeIndex(ctx, name)
	if isIndexMissing(err) {
		err = c.createIndex(ctx, name, shards, currentMeta())
		if err != nil && !hasType(err, "resource_already_exists_exception") {
			return err
		}
		info, err = c.describeIndex(ctx, name)
	}
	if err != nil {
		return err
	}
	if err := info.checkUsable(); err != nil {
		return err
	}
	alias := writeAlias(info.name)
	if _, ok := info.Aliases[alias]; ok {
		return nil
	}
	// An index that was restored from a snapshot may lack the alias.
	return c.call(ctx, request{method: http.MethodPut, path: info.name + "/_alias/" + alias}, nil)
}

// shardStats describes the primary copy of a shard.
type shardStats struct {
	Routing struct{ Primary bool }
	Docs    struct{ Count int64 }
	Store   struct {
		Bytes int64 `json:"size_in_bytes"`
	}
	// SeqNo has the sequence numbers that a shard assigns to its writes. All copies of the shard
	// have applied the writes up to the global checkpoint.
	SeqNo struct {
		Max        int64 `json:"max_seq_no"`
		Checkpoint int64 `json:"global_checkpoint"`
	} `json:"seq_no"`
}

// indexStats contains the UUID of an index, and its available shards by number.
type indexStats struct {
	uuid   string
	shards map[int]shardStats
}

func (c *cluster) readStats(ctx context.Context, index string) (indexStats, error) {
	var response struct {
		Indices map[string]struct {
			UUID   string
			Shards map[int][]shardStats
		}
	}
	query := url.Values{"level": {"shards"}}
	r := request{method: http.MethodGet, path: index + "/_stats/docs,store", query: query}
	if err := c.call(ctx, r, &response); err != nil {
		return indexStats{}, err
	}
	stats := indexStats{shards: map[int]shardStats{}}
	for _, indexEntry := range response.Indices {
		stats.uuid = indexEntry.UUID
		for number, copies := range indexEntry.Shards {
			for _, shardCopy := range copies {
				if shardCopy.Routing.Primary {
					stats.shards[number] = shardCopy
				}
			}
		}
	}
	return stats, nil
}
