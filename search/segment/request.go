package segment

import (
	"dongne/search/query"
	"dongne/search/rank"
)

// Sort is the order of hits. Among equals the newest write comes first.
type Sort uint8

// Orders.
const (
	Relevance Sort = iota // the highest score first
	Newest                // by Document.Created
	Cheapest              // by price; those without one last
	MostExpensive
	Nearest // by distance from Near; those without a place are not found
)

// Near is a circle around a place.
type Near struct {
	Lon, Lat float64 // degrees
	Km       float64
}

// Request asks for documents. It does not change.
type Request struct {
	Query   *query.Query
	Filter  query.Filter
	Regions []string // documents of these; nil: of all
	Near    *Near    // and within this circle; nil: anywhere
	Sort    Sort
	Scoring rank.Scoring
	Limit   int
	After   *Key // only what comes behind this; nil: from the first on
	Count   bool // count all matches; without it and without Facets, Total says nothing
	Facets  []string
	At      uint64 // the position at which the documents are seen

	Collapse   bool            // of each offer only the first document is a hit
	SkipGroups []uint64        // offers of which none is
	Groups     []CollapseGroup // not nil: the other documents of these are counted, and nothing else is done
}

// Key is the place of a hit in its order: by Value, the lowest first, then by Seq, the highest first.
type Key struct {
	Value int64  // minus the score in units of package rank; Unix ms, negative; price or its negative; or meters
	Seq   uint64 // of the write that made the document
}

// Hit is a document that was found.
type Hit struct {
	Key
	Document    Document
	CollapseKey uint64 `json:",omitempty"` // if the request wants each once
}

// Facet is a value of a field, and how many of the matches have it.
type Facet struct {
	Value string `json:"value"`
	Count int64  `json:"count"`
}

// MaxFacetValues is the most different values that a field may have for a facet over it.
const MaxFacetValues = 10_000
