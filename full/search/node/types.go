package node

import (
	"errors"

	"dongne/full/internal/text"
	"dongne/full/search/index"
	"dongne/full/search/query"
	"dongne/full/search/rank"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

// These are the errors of a node. A node also returns the errors of package query for an invalid
// query, segment.ErrTooExpensive for an expensive one, and a *sharedlog.Error for a failed write.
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

// Write creates, replaces or deletes one listing.
type Write struct {
	ID       string
	Document *segment.Document // nil deletes the listing
}

// WriteResult is the result of a batch of writes.
type WriteResult struct {
	Position string `json:"position"` // for Search.MinPosition, on any node
	Replayed bool   `json:"-"`        // the writes were already applied under the same idempotency key
}

// Search is a search request. Its string fields are unparsed, exactly as the client sent them.
type Search struct {
	Q       string
	Match   text.Mode
	Filter  string
	Regions []string
	// If Regions and Near are nil, all listings are searched.
	Near                                       *segment.Near
	Facets                                     []string
	Sort                                       segment.Sort
	Limit                                      int
	Cursor                                     string
	Count, Highlight, Explain, RequireComplete bool
	MinPosition                                string

	// IgnorePrice is copied to rank.Scoring.
	IgnorePrice bool `json:",omitempty"`
}

// SearchResult is the result of a search.
type SearchResult struct {
	Items     []Item
	Next      string // the cursor for the next page, or empty on the last page
	Total     int64  // the number of matches, or -1 if they were not counted
	Facets    map[string][]segment.Facet
	Coverage  Coverage
	Corrected bool     // nothing matched as typed, so other words were used
	Places    []string // the query words that were used as places
}

// FillPage builds a page from the results of package interpret. The element results[0] has the
// matches. The element results[1], if present, has the guesses, which only a wider query finds. If
// the matches end on this page, FillPage fills the rest of the page with guesses. Before it calls
// build for the guesses, it lowers s.Limit to the number of items that still fit, which can be 0.
func FillPage[R any](s *Search, results []R, build func(R) (SearchResult, error)) (SearchResult, error) {
	page, err := build(results[0])
	if err != nil || page.Next != "" || len(results) == 1 {
		return page, err
	}
	s.Limit -= len(page.Items)
	guesses, err := build(results[1])
	page.Items = append(page.Items, guesses.Items...)
	page.Next, page.Coverage = guesses.Next, guesses.Coverage
	return page, err
}

// Item is a listing that matches a search.
type Item struct {
	Document    segment.Document
	Score       float64
	Km          float64                 // the distance from Near, or -1
	Highlights  map[string][]query.Span // for "title" and "body"
	Explanation []rank.Part
	Lacks       []string // the query words that the listing does not contain
	Guess       bool     // found only by a wider query, and not in Total; see package interpret

	MoreBySeller int64 // the number of other matches with the same seller and title
}

// NewItem returns the item for a listing, with its distance and highlights if s requests them.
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

// Coverage reports how much of the collection a search examined.
type Coverage struct {
	Regions     int     `json:"regions"` // the number of requested regions; 0 means all
	ShardsTotal int     `json:"shards_total"`
	Answered    int     `json:"answered"`
	Failed      int     `json:"failed"`
	TimedOut    int     `json:"timed_out"`
	DocShare    float64 `json:"doc_share"` // the fraction of the needed shards' listings that was searched
	Complete    bool    `json:"complete"`
	Table       uint64  `json:"table"`
}

// Shards describes the shards and the nodes that store them.
type Shards struct {
	Table  *shard.Table `json:"table"`  // the table that searches use
	Shards []Shard      `json:"shards"` // in the order of Table
	Tables []TableState `json:"tables"` // all live tables
}

// TableState describes a live table, which is being prepared, is active, or was recently replaced.
type TableState struct {
	Version uint64   `json:"version"`
	State   string   `json:"state"` // "preparing", "active", "old"
	Shards  int      `json:"shards"`
	Ready   []string `json:"ready"` // the nodes that have all their shards
}

// Shard is the state of one shard on the responding node.
type Shard struct {
	State     string  `json:"state"` // "live", "building", "elsewhere"
	Documents int64   `json:"documents"`
	Bytes     int64   `json:"bytes"`    // the size on disk, if this node stores the shard
	Searches  int64   `json:"searches"` // the number of searches on this node since it started
	Load      float64 `json:"load"`     // Documents divided by the mean of all shards
}
