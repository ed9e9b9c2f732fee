package shop

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"dongne/internal/gateway"
	"dongne/internal/journal"
	"dongne/internal/serve"
)

const pinPricePerDay = 1000

// JSON would change a key that is not UTF-8, so a retry would not find its record.
var pinClientKey = regexp.MustCompile(`^[!-~]{1,100}$`)

var errPinKeyReused = serve.Errorf(422, "idempotency-key-reused", "another request has this key")

type pinID struct{ User, ClientKey string }

// A pinOrder is the request's body. A retry must have the same one.
type pinOrder struct {
	Listing string
	Days    int
}

// A pin is a record in the journal.
type pin struct {
	ID        pinID
	Order     pinOrder
	Payee     string
	Price     int64
	Key       string // for pay; never take it from a client, or send it to one
	State     string
	Rejection serve.Problem `json:",omitzero"`
	Until     time.Time     `json:",omitzero"`
}

// pins has two locks. A listing's lock covers all steps of a pin, and mu covers only the memory and
// the journal. Never call a service while you hold mu, or every pin would wait for a hung one.
type pins struct {
	mu      sync.Mutex // guards the fields below
	journal *journal.Journal[pin]
	byID    map[pinID]pin
	open    map[pinID]pin
	until   map[string]time.Time // by listing
}

func (p *pins) apply(record pin) {
	p.byID[record.ID] = record
	delete(p.open, record.ID)
	switch record.State {
	case saleOpen:
		p.open[record.ID] = record
	case saleSold:
		p.until[record.Order.Listing] = record.Until
	}
}

// store returns when a record is on disk. It checks the key again, because an order for another
// listing can have used it meanwhile.
func (p *pins) store(record pin) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if earlier, found := p.byID[record.ID]; found && earlier.Order != record.Order {
		return errPinKeyReused
	}
	return p.journal.Append(record)
}

func (p *pins) find(id pinID) pin {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byID[id]
}

func (p *pins) listOpen() []pin {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Values(p.open))
}

func (p *pins) pinnedUntil(listing string) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.until[listing]
}

func (s *shop) postPin(w http.ResponseWriter, r *http.Request, user string) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	id := pinID{user, r.Header.Get("Idempotency-Key")}
	var order pinOrder
	err = serve.DecodeStrictly(body, &order)
	switch {
	case err != nil:
		return invalidRequest("%.200v", err)
	case !pinClientKey.MatchString(id.ClientKey):
		return invalidRequest("the Idempotency-Key must match %s", pinClientKey)
	case !listingID.MatchString(order.Listing):
		return invalidRequest("the listing %.110q is not SELLER:KEY", order.Listing)
	case order.Days < 1 || order.Days > 30:
		return invalidRequest("days must be from 1 to 30, but is %d", order.Days)
	}
	return serve.NoContent(w, s.buyPin(r.Context(), id, order))
}

// buyPin returns nil if the user has paid for this order with this key, now or earlier.
func (s *shop) buyPin(ctx context.Context, id pinID, order pinOrder) error {
	unlock, err := s.lockListing(ctx, order.Listing)
	if err != nil {
		return err
	}
	defer unlock()
	earlier := s.pins.find(id)
	isRetry := earlier.State != ""
	if isRetry && earlier.Order != order {
		return errPinKeyReused
	}
	if !isRetry {
		if err := s.startPin(ctx, id, order); err != nil {
			return err
		}
	}
	if err := s.finishPin(ctx, id); err != nil {
		return err
	}
	if record := s.pins.find(id); record.State == saleCanceled {
		return record.Rejection
	}
	return nil
}

// startPin checks a new order, and stores it as open. The caller holds the listing's lock.
func (s *shop) startPin(ctx context.Context, id pinID, order pinOrder) error {
	// An open pin may already be paid, so finish it before any check such as "only one buyer".
	if err := s.finishPinsOf(ctx, order.Listing); err != nil {
		return err
	}
	// Check the kill switches only here, so that an open pin is still finished.
	if err := s.gateway.CheckOn("pay", "search"); err != nil {
		return err
	}
	err := s.callAs(ctx, id.User, "search", "GET /documents/"+order.Listing, "", "", nil)
	if err != nil {
		return err
	}
	seller, _, _ := strings.Cut(order.Listing, ":")
	if seller != id.User {
		return serve.Errorf(403, "forbidden", "you can pin only your own listing")
	}
	record := pin{ID: id, Order: order, Key: rand.Text(), State: saleOpen}
	record.Payee = "Fees"
	record.Price = int64(order.Days) * pinPricePerDay
	for _, user := range []string{id.User, record.Payee} {
		if err := s.openWallet(ctx, user); err != nil {
			return err
		}
	}
	return s.pins.store(record)
}

// finishPinsOf finishes a listing's open pins. The caller holds the listing's lock.
func (s *shop) finishPinsOf(ctx context.Context, listing string) error {
	for _, record := range s.pins.listOpen() {
		if record.Order.Listing != listing {
			continue
		}
		if err := s.finishPin(ctx, record.ID); err != nil {
			return err
		}
	}
	return nil
}

// finishPin completes or cancels a pin, if it is open. After an error, it is still open. The caller
// holds its listing's lock.
func (s *shop) finishPin(ctx context.Context, id pinID) error {
	record := s.pins.find(id)
	if record.State != saleOpen {
		return nil
	}
	err := s.transfer(ctx, id.User, record.Payee, record.Price, record.Key)
	if p, _ := errors.AsType[serve.Problem](err); p.Status == 404 || p.Status == 409 {
		record.State = saleCanceled // Pay has stored the rejection, so this key can never pay.
		record.Rejection = p
		return s.pins.store(record)
	}
	if err != nil {
		return err
	}
	start := time.Now().UTC()
	if until := s.pins.pinnedUntil(record.Order.Listing); until.After(start) {
		start = until
	}
	record.State = saleSold
	record.Until = start.AddDate(0, 0, record.Order.Days)
	return s.pins.store(record)
}

func (s *shop) getPins(w http.ResponseWriter, _ *http.Request, _ string) error {
	items := map[string]time.Time{}
	s.pins.mu.Lock()
	for listing, until := range s.pins.until {
		if until.After(time.Now()) {
			items[listing] = until
		}
	}
	s.pins.mu.Unlock()
	return serve.WriteJSON(w, 200, map[string]any{"items": items})
}

// loadPins reads the journal. The gateway finishes the open pins once all features are loaded.
func (s *shop) loadPins(ctx context.Context) (err error) {
	s.pins.byID = map[pinID]pin{}
	s.pins.open = map[pinID]pin{}
	s.pins.until = map[string]time.Time{}
	s.pins.journal, err = openFeatureJournal(s.gateway, "pins", s.pins.apply)
	if err != nil {
		return err
	}
	s.gateway.Repeat(func() { s.retryPins(ctx) })
	return nil
}

func (s *shop) retryPins(ctx context.Context) {
	for _, record := range s.pins.listOpen() {
		unlock, err := s.lockListing(ctx, record.Order.Listing)
		if err == nil {
			err = s.finishPin(ctx, record.ID)
			unlock()
		}
		if err != nil {
			s.log.Error("a pin is still open", "user", record.ID.User, "error", err)
		}
		if errors.Is(err, gateway.ErrServiceDown) {
			return // A timeout for each pin would delay a shutdown.
		}
	}
}
