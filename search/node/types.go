package node

import (
	"errors"

	"dongne/internal/text"
	"dongne/search/index"
	"dongne/search/query"
	"dongne/search/rank"
	"dongne/search/segment"
	"dongne/search/shard"
)

// Errors of a node. Those of package query say where a question is wrong, segment.ErrTooMuch that it asks for too much, and a
// *sharedlog.Error what is known of a write that failed.
var (
	ErrUnknown     = errors.New("no such listing")
	ErrKeyReused   = errors.New("this idempotency key was already used for a different request")
	ErrCursor      = errors.New("the cursor is invalid or belongs to a different search")
	ErrForgotten   = index.ErrForgotten // a cursor is too old
	ErrPosition    = errors.New("min_position is not a position that a write returned")
	ErrIncomplete  = errors.New("some shards are unavailable")
	ErrBusy        = errors.New("too many concurrent searches; try again later")
	ErrPlan        = errors.New("cannot compute a plan")
	ErrPlanUnknown = errors.New("no such plan")
	ErrRegions     = errors.New("invalid regions")
	ErrSynonyms    = errors.New("invalid synonyms")
)

// Write is a change of one document.
type Write struct {
	ID       string
	Document *segment.Document // nil: delete
}

// Written is what came of writes.
type Written struct {
	Position string `json:"position"` // for Search.MinPosition, on any node
	Replayed bool   `json:"-"`        // they were written before, under the same key
}

// Search is a question, every text as somebody gave it.
type Search struct {
	Q                                          string
	Match                                      text.Mode
	Filter                                     string
	Regions                                    []string
	Near                                       *segment.Near // Regions and Near nil: everywhere
	Facets                                     []string
	Sort                                       segment.Sort
	Limit                                      int
	Cursor                                     string
	Count, Highlight, Explain, RequireComplete bool
	MinPosition                                string

	// IgnorePrice is copied to rank.Scoring.
	IgnorePrice bool `json:",omitempty"`
}

// Found is the answer.
type Found struct {
	Items     []Item
	Next      string // cursor; empty: that was all
	Total     int64  // -1: not counted
	Facets    map[string][]segment.Facet
	Coverage  Coverage
	Corrected bool     // similar words were taken: nothing answered exactly
	Places    []string // words of the question that were taken as places
}

// Item is a document that was found.
type Item struct {
	Document    segment.Document
	Score       float64
	Km          float64                 // from Near; -1 without
	Highlights  map[string][]query.Span // of "title" and "body"
	Explanation []rank.Part
	Lacks       []string // words of the question that it has not

	MoreBySeller int64 // other documents of the same seller with the same title that answer, too
}

// NewItem returns the item for a document, with its distance and highlights if s asks for them.
func NewItem(d segment.Document, s *Search, q *query.Query) Item {
	item := Item{Document: d, Km: -1}
	if s.Near != nil && d.Placed {
		item.Km = segment.Distance(s.Near.Lon, s.Near.Lat, d.Lon, d.Lat)
	}
	if s.Highlight {
		item.Highlights = map[string][]query.Span{"title": q.Highlight(d.Title), "body": q.Highlight(d.Body)}
	}
	return item
}

// Coverage says what an answer rests on.
type Coverage struct {
	Regions     int     `json:"regions"` // asked for; 0: all
	ShardsTotal int     `json:"shards_total"`
	Answered    int     `json:"answered"`
	Failed      int     `json:"failed"`
	TimedOut    int     `json:"timed_out"`
	DocShare    float64 `json:"doc_share"` // of the documents of the shards that were needed, how many were looked at
	Complete    bool    `json:"complete"`
	Table       uint64  `json:"table"`
}

// Shards is where everything is.
type Shards struct {
	Table  *shard.Table `json:"table"`  // by which searches go
	Shards []Shard      `json:"shards"` // of Table, in its order
	Tables []TableState `json:"tables"` // all that are live
}

// TableState is a table that is live: being prepared, in force, or kept for a moment because another took its place.
type TableState struct {
	Version uint64   `json:"version"`
	State   string   `json:"state"` // "preparing", "active", "old"
	Shards  int      `json:"shards"`
	Ready   []string `json:"ready"` // nodes that hold all that they should
}

// Shard is one shard, as the node that was asked sees it.
type Shard struct {
	State     string  `json:"state"` // "live", "building", "elsewhere"
	Documents int64   `json:"documents"`
	Bytes     int64   `json:"bytes"`    // on disk, where it is held here
	Searches  int64   `json:"searches"` // that asked it here, since the start
	Load      float64 `json:"load"`     // documents; the mean of all shards is 1
}
