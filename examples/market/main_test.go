package main

import (
	"strings"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
)

// TestRoutes: openapi.yaml and the route table have the same routes.
func TestRoutes(t *testing.T) { servetest.Routes(t, openapi, (&market{}).service().Routes) }

const bicycle = `{"title":"접이식 자전거","text":"출퇴근에 썼어요","price":90000,"category":"sports","photos":["drawn:bike/205"],"lon":127.05312,"lat":37.04987}`

// TestOperator: who operates the market takes a listing away for good, also from its seller, and while somebody pays for it.
func TestOperator(t *testing.T) {
	s := &shelf{listings: map[string]*Listing{}, outbox: map[string][]message{}, changed: make(chan struct{})}
	s.apply(time.Now(), change{Do: "offer", ID: "l", By: "minji", Offer: &Offer{Title: "what nobody may sell", Price: 1, Status: onSale}, Region: &region{}})
	s.apply(time.Now(), change{Do: "reserve", ID: "l", By: "sora", Price: 1})
	for _, c := range []struct {
		by       string
		operator bool
		code     string
	}{{"junho", false, "not-yours"}, {"minji", false, "bought"}, {"admin", true, ""}, {"minji", false, "listing-unknown"}} {
		done := s.apply(time.Now(), change{Do: "delete", ID: "l", By: c.by, Operator: c.operator})
		if refused := done.refused; (refused == nil) != (c.code == "") || refused != nil && !strings.Contains(refused.Error(), c.code) {
			t.Errorf("%s deletes it: %v, want %q", c.by, refused, c.code)
		}
	}
	if _, err := s.get("l", "minji"); err == nil || len(s.outbox["search"]) != 2 {
		t.Errorf("its seller sees it (%v), or search was told %d times", err, len(s.outbox["search"]))
	}
}
