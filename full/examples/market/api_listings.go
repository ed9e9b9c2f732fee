package main

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"

	"dongne/full/internal/serve"
)

// createListing creates a listing. The listing's ID is derived from the user and the idempotency
// key, so a retry gets the same ID and returns the existing listing.
func (m *market) createListing(r *http.Request, user string) (any, error) {
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256([]byte(user + "\n" + cmp.Or(key, rand.Text())))
	id := fmt.Sprintf("%x", hash[:8])
	offer, region, err := m.readOffer(r, m.listing(id))
	if err != nil {
		return nil, err
	}
	if err := m.offerLimit.take(r, user); err != nil {
		if existing := m.listing(id); existing != nil {
			return existing.retryCreate(offer) // the first attempt was within the limit
		}
		return nil, err
	}

	seller := m.asCaller(r)
	// The seller needs an account in pay to receive money. If pay is down, create the listing
	// anyway.
	if err := seller.openAccount(r.Context(), user); err != nil {
		go m.openAccountLater(seller, user)
	}

	c := change{Do: opCreate, ID: id, By: user, Offer: offer, Region: region}
	caller, _ := serve.Caller(r) // route has already authenticated the caller
	c.Person = caller.Claims != nil && caller.Claims.Session != ""
	return m.propose(r.Context(), c)
}

func (m *market) getListing(r *http.Request, user string) (any, error) {
	if m.repairOnView.Load() {
		m.repairPurchase(r, user)
	}
	return m.findListing(r.PathValue("id"), user)
}

// editListing replaces the offer of one of the user's listings.
func (m *market) editListing(r *http.Request, user string) (any, error) {
	c, err := versionedChange(r, opEdit, user)
	if err != nil {
		return nil, err
	}
	c.Offer, c.Region, err = m.readOffer(r, m.listing(c.ID).viewFor(user))
	if err != nil {
		return nil, err
	}
	if err := m.offerLimit.take(r, user); err != nil {
		return nil, err
	}
	return m.proposeAndAcceptChat(r, c)
}

// bumpListing moves one of the user's listings to the top of the newest listings.
func (m *market) bumpListing(r *http.Request, user string) (any, error) {
	return m.propose(r.Context(), change{Do: opBump, ID: r.PathValue("id"), By: user})
}

// deleteListing deletes one of the user's listings. An operator may delete any listing.
func (m *market) deleteListing(r *http.Request, user string) (any, error) {
	c, err := versionedChange(r, opDelete, user)
	if err != nil {
		return nil, err
	}
	c.Operator = isOperator(r)
	return m.propose(r.Context(), c)
}

// readOffer decodes and validates the offer in the request body, and looks up its neighborhood.
// If geo finds none, an existing listing that has not moved keeps its neighborhood.
func (m *market) readOffer(r *http.Request, existing *Listing) (*Offer, *region, error) {
	var offer Offer
	if err := serve.Decode(r, &offer); err != nil {
		return nil, nil, err
	}
	offer.normalize()
	if err := offer.validate(); err != nil {
		return nil, nil, err
	}

	type layerRegion struct {
		region
		Layer string
	}
	var found struct{ Regions []layerRegion } // the finest first
	path := fmt.Sprintf("/geo/lookup?lon=%v&lat=%v&near_m=500", offer.Lon, offer.Lat)
	err := m.asCaller(r).get(r.Context(), path, &found)
	switch {
	case len(found.Regions) > 0: // the same choice as neighborhoodIn in page/place.js
		named := slices.IndexFunc(found.Regions, func(r layerRegion) bool { return r.Layer == "neighbourhood" })
		finest := slices.IndexFunc(found.Regions, func(r layerRegion) bool { return r.Layer != "block" })
		return &offer, &found.Regions[max(named, finest, 0)].region, nil
	case existing != nil && existing.Lon == offer.Lon && existing.Lat == offer.Lat:
		return &offer, &region{existing.RegionID, existing.Region}, nil
	case err != nil: // geo is down or has no data, so search looks up the region later
		return &offer, &region{}, nil
	}
	return nil, nil, serve.Problem(http.StatusBadRequest, "place-unknown",
		"there is no neighborhood near lon %v, lat %v", offer.Lon, offer.Lat)
}
