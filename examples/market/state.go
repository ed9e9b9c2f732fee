package main

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"time"

	"dongne/internal/serve"
)

// The statuses of a listing.
const (
	onSale   = "on_sale"
	reserved = "reserved"
	sold     = "sold"
	hidden   = "hidden"  // visible only to the seller
	deleted  = "deleted" // visible to no one
)

// The operations of a change. Their values are stored in the journal.
const (
	opCreate  = "offer"    // a seller creates a listing
	opEdit    = "edit"     // the seller replaces its offer
	opBump    = "lift"     // the seller moves it to the top of the newest listings
	opDelete  = "delete"   // the seller or an operator deletes it
	opReserve = "reserve"  // a buyer is about to pay
	opHold    = "paid"     // pay holds the buyer's money
	opCapture = "received" // the buyer has the item, and pay has paid the seller
	opRelease = "free"     // the payment failed, was refunded or expired
	opAddRoom = "room"     // a buyer has opened a chat room about the listing
	opAck     = "sent"     // a service has acknowledged a message from the outbox
)

// bumpInterval is the minimum time between two bumps of a listing.
const bumpInterval = 24 * time.Hour

var errListingUnknown = serve.Problem(http.StatusNotFound, "listing-unknown",
	"the listing does not exist or is no longer available")

// An Offer is the part of a listing that its seller provides.
type Offer struct {
	Title    string   `json:"title"`
	Text     string   `json:"text"`
	Price    int64    `json:"price"`
	Category string   `json:"category"`
	Photos   []string `json:"photos"`
	Lon      float64  `json:"lon"`
	Lat      float64  `json:"lat"`
	Status   string   `json:"status"`
}

// A Listing is an item for sale. Listings are immutable: a change replaces the listing with a
// modified copy, so handlers can use one without holding a lock.
type Listing struct {
	ID     string `json:"id"`
	Seller string `json:"seller"`
	Offer
	Region    string    `json:"region,omitempty"` // the neighborhood's name; empty if geo was down
	CreatedAt time.Time `json:"created_at"`
	BumpedAt  time.Time `json:"lifted_at"`
	Purchase  *Purchase `json:"purchase,omitempty"` // visible only to the seller and the buyer

	regionID string
	rooms    []room // the chat rooms about this listing
}

// A region is a neighborhood, as the geo service returns it.
type region struct{ ID, Name string }

// A Purchase is a buyer's escrow payment for a listing. It blocks all other buyers, even before
// pay has confirmed that it holds the money.
type Purchase struct {
	Buyer string `json:"buyer"`
	// Transfer is the ID of the transfer in pay. It is empty until pay has responded.
	Transfer string `json:"transfer,omitempty"`
	// At is when the buyer reserved the listing. It identifies the purchase within the listing.
	At time.Time `json:"at"`
}

// A change is an entry of the journal. It is only a request: apply decides whether it takes effect.
// The field names are part of the stored format.
type change struct {
	Do       string  // one of the op constants
	ID       string  // the listing's ID
	By       string  // the user who requested the change
	Transfer string  // the ID of a transfer in pay
	Room     string  // the ID of a room in chat
	To       string  // the service that acknowledged a message
	Seq      uint64  // the sequence number of that message
	Offer    *Offer  `json:",omitempty"`
	Region   *region `json:",omitempty"`
	Price    int64   // the price that the buyer saw
	// Began identifies the purchase that the change refers to (see Purchase.At).
	Began    time.Time `json:",omitzero"`
	Operator bool      // whether By may delete the listings of other users
}

// A result is the listing after a change, or the reason why the change was rejected.
type result struct {
	listing *Listing
	err     error
}

// state holds all listings, and the messages that other services have not acknowledged yet. Both
// are derived only from the journal, so no message is lost when the process is killed.
type state struct {
	listings map[string]*Listing
	outbox   map[string][]message // by service, oldest first
	lastSeq  uint64               // the sequence number of the newest message
}

func newState() *state {
	return &state{listings: map[string]*Listing{}, outbox: map[string][]message{}}
}

// conflict returns a problem with status 409.
func conflict(code, format string, args ...any) error {
	return serve.Problem(http.StatusConflict, code, format, args...)
}

// apply applies one change to the state. The journal calls it for every entry in order, and again
// at every start, so it must be deterministic.
func (s *state) apply(at time.Time, c change) result {
	// Sequence numbers become idempotency keys. They follow the journal's clock, so that no key
	// is reused after an older backup has been restored.
	s.lastSeq = max(s.lastSeq, uint64(at.UnixNano()))

	before := s.listings[c.ID]
	switch {
	case c.Do == opAck:
		s.acknowledge(c.To, c.Seq)
		return result{}
	case c.Do == opCreate && before == nil:
		created := &Listing{
			ID: c.ID, Seller: c.By, Offer: *c.Offer, CreatedAt: at, BumpedAt: at,
			Region: c.Region.Name, regionID: c.Region.ID,
		}
		s.put(nil, created)
		return result{listing: created}
	case before == nil || before.Status == deleted:
		return result{err: errListingUnknown}
	}

	after := *before
	var err error
	switch c.Do {
	case opCreate: // a retry of the request that created the listing
	case opEdit, opBump, opDelete:
		err = after.applySellerChange(at, &c)
	case opReserve:
		err = after.reserve(at, &c)
	case opHold, opCapture, opRelease:
		err = after.applyPayment(&c)
	case opAddRoom:
		after.addRoom(room{id: c.Room, buyer: c.By})
	}
	if err == nil {
		s.put(before, &after)
	}
	return result{listing: &after, err: err}
}

// applySellerChange edits, bumps or deletes the listing. It fails if the user is not the seller or
// the listing has a purchase, unless the user is an operator. It also rejects an early bump.
func (l *Listing) applySellerChange(at time.Time, c *change) error {
	switch {
	case l.Seller != c.By && !c.Operator:
		return serve.Problem(http.StatusForbidden, "not-yours",
			"only the seller can change this listing")
	case l.Purchase != nil && !c.Operator:
		return conflict("bought",
			"the listing cannot be changed because a buyer is paying or has paid for it")
	}
	switch c.Do {
	case opDelete:
		l.Status = deleted
	case opEdit:
		l.Offer = *c.Offer
		l.Region, l.regionID = c.Region.Name, c.Region.ID
	case opBump:
		if at.Sub(l.BumpedAt) < bumpInterval {
			next := l.BumpedAt.Add(bumpInterval).Format(time.RFC3339)
			return conflict("lifted-already",
				"a listing can be bumped only once a day; try again at %s", next)
		}
		l.BumpedAt = at
	}
	return nil
}

// reserve starts a purchase, or returns why the user cannot buy the listing. Every purchase starts
// here, and the journal applies changes one at a time, so an item is never sold twice.
func (l *Listing) reserve(at time.Time, c *change) error {
	switch {
	case l.Purchase != nil && l.Purchase.Buyer == c.By:
		return nil // a retry
	case l.Status != onSale:
		return conflict("not-on-sale", "the listing is not on sale")
	case l.Seller == c.By:
		return conflict("your-own", "you cannot buy your own listing")
	case l.Price == 0:
		return conflict("free-of-charge", "the item is free, so there is nothing to pay")
	case l.Price != c.Price:
		return conflict("price-changed", "the price is now %d won, not %d", l.Price, c.Price)
	}
	l.Status = reserved
	l.Purchase = &Purchase{Buyer: c.By, At: at}
	return nil
}

// applyPayment updates the purchase to match the status of its transfer in pay. It fails if the
// change refers to a purchase that is no longer active.
func (l *Listing) applyPayment(c *change) error {
	p := l.Purchase
	sameTransfer := p != nil && p.Transfer == c.Transfer
	if sameTransfer && (c.Do == opHold || c.Do == opCapture && l.Status == sold) {
		return nil // already recorded
	}
	samePurchase := p != nil && p.At.Equal(c.Began) && (p.Transfer == "" || sameTransfer)
	if !samePurchase || l.Status == sold {
		return conflict("not-reserved", "the purchase was already completed or canceled")
	}

	if c.Do == opRelease {
		l.Status = onSale
		l.Purchase = nil
		return nil
	}
	if c.Do == opCapture {
		l.Status = sold
	}
	l.Purchase = &Purchase{Buyer: p.Buyer, Transfer: c.Transfer, At: p.At}
	return nil
}

// addRoom records a chat room, unless the listing already has it.
func (l *Listing) addRoom(added room) {
	if !slices.ContainsFunc(l.rooms, func(r room) bool { return r.id == added.id }) {
		l.rooms = append(slices.Clone(l.rooms), added)
	}
}

// put stores a listing, and queues the messages that report the change to search and chat. For a
// new listing, before is nil.
func (s *state) put(before, after *Listing) {
	s.listings[after.ID] = after

	document := after.searchDocument()
	switch {
	case reflect.DeepEqual(document, before.searchDocument()): // search is up to date
	case document != nil:
		s.enqueue("search", http.MethodPut, "/documents/"+after.ID, document)
	default:
		s.enqueue("search", http.MethodDelete, "/documents/"+after.ID, nil)
	}

	for _, r := range after.rooms {
		if n, ok := noticeFor(r, before, after); ok {
			s.enqueue("chat", http.MethodPost, "/rooms/"+r.id+"/messages", n)
		}
	}
}

// searchable reports whether the listing belongs in search results. l may be nil.
func (l *Listing) searchable() bool {
	return l != nil && (l.Status == onSale || l.Status == reserved)
}

// searchDocument returns the document that the search service indexes for the listing, or nil if
// the listing is not searchable.
func (l *Listing) searchDocument() map[string]any {
	if !l.searchable() {
		return nil
	}
	document := map[string]any{
		"title": l.Title, "body": l.Text, "category": l.Category, "price": l.Price,
		"lon": l.Lon, "lat": l.Lat, "created_at": l.BumpedAt.Format(time.RFC3339Nano),
		"fields": map[string]string{"seller": l.Seller, "from": "market"},
	}
	if l.regionID != "" { // otherwise search looks up the region when geo is available again
		document["region"] = l.regionID
		document["region_derived"] = true
	}
	return document
}

// list returns the matching listings that user may see, most recently bumped first.
func (s *state) list(user string, matches func(*Listing) bool) []*Listing {
	found := []*Listing{}
	for _, l := range s.listings {
		view := l.viewFor(user)
		if view != nil && matches(view) {
			found = append(found, view)
		}
	}
	slices.SortFunc(found, func(a, b *Listing) int {
		return cmp.Or(b.BumpedAt.Compare(a.BumpedAt), cmp.Compare(a.ID, b.ID))
	})
	return found
}

// viewFor returns a copy of the listing with only the fields that user may see. It returns nil if l
// is nil or user may not see the listing at all.
func (l *Listing) viewFor(user string) *Listing {
	if l == nil || l.Status == deleted || l.Status == hidden && l.Seller != user {
		return nil
	}
	view := *l
	if l.Purchase != nil && user != l.Seller && user != l.Purchase.Buyer {
		view.Purchase = nil
	}
	return &view
}
