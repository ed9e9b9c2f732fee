package segment

import (
	"dongne/full/search/query"
	"dongne/full/search/rank"
)

// Sort is the order of hits. Ties are broken by the newest write.
type Sort uint8

// The sort orders.
const (
	Relevance Sort = iota // the highest score first
	Newest                // by Document.Created
	Cheapest              // by price; listings without a price come last
	MostExpensive
	Nearest // by distance from Near; listings without coordinates do not match
)

// Near is a circle around a point.
type Near struct {
	Lon, Lat float64 // degrees
	Km       float64
}

// A Request describes a search. It must not be modified while it is in use.
type Request struct {
	Query   *query.Query
	Filter  query.Filter
	Regions []string // restricts the search to these regions; nil means all
	Near    *Near    // restricts the search to this circle; nil means anywhere
	Sort    Sort
	Scoring rank.Scoring
	Limit   int
	After   *Key // returns only hits that sort after this key; nil for the first page
	Count   bool // counts all matches; Collector.Total is valid only with Count or Facets
	Facets  []string
	At      uint64 // the log position at which the search sees the listings

	Collapse   bool            // returns only the best match of each collapse group
	SkipGroups []uint64        // the collapse keys of groups to omit from the hits
	Groups     []CollapseGroup // if not nil, the search only counts the other matches in these groups
}

// A Key is the sort key of a hit. Hits are ordered by ascending Value, and then by descending Seq.
type Key struct {
	// Value depends on Sort. It is the negated score, the negated Unix time in ms, the price, the
	// negated price, or the distance in meters.
	Value int64
	Seq   uint64 // the log position at which the document was written
}

// A Hit is a document that a search found.
type Hit struct {
	Key
	Document    Document
	CollapseKey uint64 `json:"Offer,omitempty"` // set only if Request.Collapse is true
}

// Facet is a value of a field, and how many of the matches have it.
type Facet struct {
	Value string `json:"value"`
	Count int64  `json:"count"`
}

// MaxFacetValues is the maximum number of distinct values in a facet.
const MaxFacetValues = 10_000
