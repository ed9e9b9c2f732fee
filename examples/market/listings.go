package main

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"time"

	"dongne/internal/serve"
)

// The statuses of a listing. Only the seller sees a hidden one. paid is not a status but a stage (see stage).
const (
	onSale   = "on_sale"
	reserved = "reserved"
	sold     = "sold"
	hidden   = "hidden"
	deleted  = "deleted"
	paid     = "paid"
)

const liftEvery = 24 * time.Hour

// An Offer is what its seller says of a thing.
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

// A Listing is an offer and what became of it. None is ever changed: another one takes its place.
type Listing struct {
	ID     string `json:"id"`
	Seller string `json:"seller"`
	Offer
	Region    string    `json:"region,omitempty"` // name of its neighbourhood, unless geo was away
	CreatedAt time.Time `json:"created_at"`
	LiftedAt  time.Time `json:"lifted_at"`
	Purchase  *Purchase `json:"purchase,omitempty"` // only its two parties are told

	regionID string
	rooms    []room // in chat, where people talk about it
}

// A region is a neighbourhood of geo.
type region struct{ ID, Name string }

// A Purchase is somebody's who pays safely. Nobody else can have the thing, also while it is not known yet whether pay holds his money.
type Purchase struct {
	Buyer    string    `json:"buyer"`
	Transfer string    `json:"transfer,omitempty"` // in pay; "" until pay has answered
	At       time.Time `json:"at"`                 // when it began, which tells it from all others of the listing
}

// A change is what the journal keeps: what somebody wants to do. Whether it can be done is decided in apply.
type change struct {
	Do, ID, By         string
	Transfer, Room, To string  // in pay, in chat, and a service that took a message
	Seq                uint64  // of that message
	Offer              *Offer  `json:",omitempty"`
	Region             *region `json:",omitempty"`
	Price              int64
	Began              time.Time `json:",omitzero"` // of a purchase
	Operator           bool
}

type result struct {
	listing *Listing
	refused error
}

// A shelf holds all listings, and the messages that other services have not received yet. Both are
// derived only from the journal, so no message is lost when the process is killed.
type shelf struct {
	listings map[string]*Listing
	outbox   map[string][]message // by service, in order
	seq      uint64               // of the last message
}

func newShelf() *shelf {
	return &shelf{listings: map[string]*Listing{}, outbox: map[string][]message{}}
}

var errUnknown = serve.Problem(http.StatusNotFound, "listing-unknown", "there is no such listing, or not any more")

func refuse(code, format string, args ...any) error {
	return serve.Problem(http.StatusConflict, code, format, args...)
}

// apply is called with every change of the journal, in order, and at each start with the same ones again.
func (s *shelf) apply(at time.Time, c change) result {
	s.seq = max(s.seq, uint64(at.UnixNano())) // so no idempotency key is used again after an older backup was restored
	before := s.listings[c.ID]
	switch {
	case c.Do == "sent":
		s.outbox[c.To] = slices.DeleteFunc(s.outbox[c.To], func(m message) bool { return m.seq <= c.Seq })
		return result{}
	case c.Do == "offer" && before == nil:
		s.put(nil, &Listing{
			ID: c.ID, Seller: c.By, Offer: *c.Offer, CreatedAt: at, LiftedAt: at,
			Region: c.Region.Name, regionID: c.Region.ID,
		})
		return result{listing: s.listings[c.ID]}
	case before == nil || before.Status == deleted:
		return result{refused: errUnknown}
	}
	l := *before
	var refused error
	switch c.Do {
	case "offer": // the same request once more
	case "edit", "lift", "delete":
		refused = l.sell(at, &c)
	case "reserve":
		refused = l.reserve(at, &c)
	case paid, "received", "free":
		refused = l.follow(&c)
	case "room":
		if !slices.ContainsFunc(l.rooms, func(r room) bool { return r.id == c.Room }) {
			l.rooms = append(slices.Clone(l.rooms), room{id: c.Room, buyer: c.By})
		}
	}
	if refused == nil {
		s.put(before, &l)
	}
	return result{&l, refused}
}

// sell does what a listing's seller wants.
func (l *Listing) sell(at time.Time, c *change) error {
	switch {
	case l.Seller != c.By && !c.Operator:
		return serve.Problem(http.StatusForbidden, "not-yours", "it is somebody else's")
	case l.Purchase != nil && !c.Operator:
		return refuse("bought", "somebody pays or has paid for it, so it stays as it is")
	case c.Do == "delete":
		l.Status = deleted
	case c.Do == "edit":
		l.Offer, l.Region, l.regionID = *c.Offer, c.Region.Name, c.Region.ID
	case at.Sub(l.LiftedAt) < liftEvery:
		return refuse("lifted-already", "once a day: again at %s", l.LiftedAt.Add(liftEvery).Format(time.RFC3339))
	default:
		l.LiftedAt = at
	}
	return nil
}

// reserve keeps a thing for who is about to pay. All purchases begin here, one after the other, so nothing is sold twice.
func (l *Listing) reserve(at time.Time, c *change) error {
	switch {
	case l.Purchase != nil && l.Purchase.Buyer == c.By:
		return nil // the same request once more
	case l.Status != onSale:
		return refuse("not-on-sale", "it is not for sale now")
	case l.Seller == c.By:
		return refuse("your-own", "it is yours")
	case l.Price == 0:
		return refuse("free-of-charge", "it costs nothing")
	case l.Price != c.Price:
		return refuse("price-changed", "it costs %d now", l.Price)
	}
	l.Status, l.Purchase = reserved, &Purchase{Buyer: c.By, At: at}
	return nil
}

// follow takes a purchase to where its payment is.
func (l *Listing) follow(c *change) error {
	p := l.Purchase
	switch {
	case p != nil && p.Transfer == c.Transfer && (c.Do == paid || c.Do == "received" && l.Status == sold):
		return nil // we knew
	case p == nil || !p.At.Equal(c.Began) || p.Transfer != "" && p.Transfer != c.Transfer || l.Status == sold:
		return refuse("not-reserved", "that purchase is over")
	case c.Do == "free":
		l.Status, l.Purchase = onSale, nil
		return nil
	case c.Do == "received":
		l.Status = sold
	}
	l.Purchase = &Purchase{Buyer: p.Buyer, Transfer: c.Transfer, At: p.At}
	return nil
}

// put replaces a listing, and writes into the outbox what others are to know of that.
func (s *shelf) put(before, l *Listing) {
	s.listings[l.ID] = l
	switch document := l.document(); {
	case reflect.DeepEqual(document, before.document()):
	case document != nil:
		s.send("search", http.MethodPut, "/documents/"+l.ID, document)
	default:
		s.send("search", http.MethodDelete, "/documents/"+l.ID, nil)
	}
	for _, r := range l.rooms {
		if n, ok := noticeFor(r, before, l); ok {
			s.send("chat", http.MethodPost, "/rooms/"+r.id+"/messages", n)
		}
	}
}

// document is what search is to know of a listing; nil if it is not to be found.
func (l *Listing) document() map[string]any {
	if l == nil || l.Status != onSale && l.Status != reserved {
		return nil
	}
	d := map[string]any{
		"title": l.Title, "body": l.Text, "category": l.Category, "price": l.Price,
		"lon": l.Lon, "lat": l.Lat, "created_at": l.LiftedAt.Format(time.RFC3339Nano),
		"fields": map[string]string{"seller": l.Seller, "from": "market"},
	}
	if l.regionID != "" { // else search asks geo, once that is back
		d["region"], d["region_derived"] = l.regionID, true
	}
	return d
}

// list returns the listings that fit, as a user may see them, the last one that was lifted first.
func (s *shelf) list(user string, fits func(*Listing) bool) []*Listing {
	found := []*Listing{}
	for _, l := range s.listings {
		if seen := l.seenBy(user); seen != nil && fits(seen) {
			found = append(found, seen)
		}
	}
	slices.SortFunc(found, func(a, b *Listing) int {
		return cmp.Or(b.LiftedAt.Compare(a.LiftedAt), cmp.Compare(a.ID, b.ID))
	})
	return found
}

// seenBy returns a listing as a user may see it; nil if he may not.
func (l *Listing) seenBy(user string) *Listing {
	if l == nil || l.Status == deleted || l.Status == hidden && l.Seller != user {
		return nil
	}
	seen := *l
	if l.Purchase != nil && user != l.Seller && user != l.Purchase.Buyer {
		seen.Purchase = nil
	}
	return &seen
}
