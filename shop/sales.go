// This file stores the sales.

package shop

import (
	"slices"
	"sync"
	"time"

	"dongne/internal/journal"
)

// A receipt is the part of a completed sale that its seller and buyer can see.
type receipt struct {
	Listing string    `json:"listing"`
	Title   string    `json:"title,omitzero"`
	Price   int64     `json:"price"`
	Seller  string    `json:"seller"`
	Buyer   string    `json:"buyer"`
	Time    time.Time `json:"time,omitzero"`
}

// sales is safe for concurrent use. Its methods wait for no service and no disk.
type sales struct {
	mu        sync.Mutex // guards the fields below
	journal   *journal.Journal[sale]
	byListing map[string]sale      // the last record of each
	receipts  map[string][]receipt // by user, in the journal's order
}

// add applies a record, and returns before it is on disk.
func (s *sales) add(record sale) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal.Add(record)
}

// apply adds a record of the journal to the state in memory.
func (s *sales) apply(record sale) {
	if record.State != saleOpen {
		record.Document = nil // Only the journal keeps it, to save memory.
	}
	s.byListing[record.Listing] = record
	if record.State == saleSold {
		r := receipt{
			record.Listing, record.Title, record.Price, record.Seller, record.Buyer, record.Time,
		}
		s.receipts[r.Seller] = append(s.receipts[r.Seller], r)
		s.receipts[r.Buyer] = append(s.receipts[r.Buyer], r)
	}
}

// last returns a listing's last record, or an empty one. Unless it is sold, it can change at any
// time, so call lockListing before you decide anything by it.
func (s *sales) last(listing string) sale {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byListing[listing]
}

// listOpen returns the IDs of the listings whose sale is open.
func (s *sales) listOpen() (ids []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, record := range s.byListing {
		if record.State == saleOpen {
			ids = append(ids, id)
		}
	}
	return ids
}

// listReceipts returns a user's latest receipts, the newest first.
func (s *sales) listReceipts(user string, limit int) []receipt {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.receipts[user]
	latest := append([]receipt{}, own[max(len(own)-limit, 0):]...) // never nil, for JSON
	slices.Reverse(latest)
	return latest
}
