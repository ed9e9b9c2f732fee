package main

// An index lets requests avoid a scan of all listings. It is not stored. Its idSets only grow until
// the next start, so they provide candidates that the caller must check.
type index struct {
	byUser     idSets          // the listings that each user sells, or has reserved or paid for
	transfers  idSets          // the transfers of each listing
	inProgress map[string]bool // the listings whose purchase is in progress
}

type idSets map[string]map[string]bool

func (sets idSets) add(key, id string) {
	if key == "" {
		return
	}
	if sets[key] == nil {
		sets[key] = map[string]bool{}
	}
	sets[key][id] = true
}

func (s *state) buildIndex() {
	s.index = index{idSets{}, idSets{}, map[string]bool{}}
	for _, l := range s.Listings {
		s.index.update(l)
	}
	for transfer, id := range s.ByTransfer {
		s.index.transfers.add(id, transfer)
	}
}

func (x index) update(l *Listing) {
	x.byUser.add(l.Seller, l.ID)
	x.byUser.add(l.Reservation.Buyer, l.ID)
	x.byUser.add(l.Purchase.Buyer, l.ID)
	for buyer := range l.Refunds {
		x.byUser.add(buyer, l.ID)
	}
	if l.Purchase.inProgress() {
		x.inProgress[l.ID] = true
	} else {
		delete(x.inProgress, l.ID)
	}
}

// filter returns the listings among ids for which matches returns true, in any order.
func (s *state) filter(ids map[string]bool, matches func(*Listing) bool) (found []*Listing) {
	for id := range ids {
		if l := s.Listings[id]; matches(l) {
			found = append(found, l)
		}
	}
	return found
}
