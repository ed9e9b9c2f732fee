package node

import (
	"encoding/hex"
	"testing"

	"dongne/full/search/segment"
)

// Logs store the digests of idempotency keys and of requests, so these digests must not change.
// Otherwise a retry would not be recognized after an upgrade.
func TestIdempotencyDigestsAreStable(t *testing.T) {
	writes := []Write{
		{ID: "a", Document: &segment.Document{
			Title: "자전거", Body: "거의 새 것", Region: "1", Price: 5000,
			Created: 7, Placed: true, Lon: 1, Lat: 2,
		}},
		{ID: "b"},
	}
	n := &Node{}
	prop := n.splitIntoProposals("k", writes)[0]
	got := hex.EncodeToString(prop.key[:]) + " " + hex.EncodeToString(prop.fingerprint[:])
	want := "27def429a31da03f1609321db90512ee d1f579ee35652a505fbd4e97af4999d2"
	if got != want {
		t.Errorf("key and fingerprint = %s, want %s", got, want)
	}
	derived := func(region string) *segment.Document {
		return &segment.Document{
			Title: "자전거", Region: region, Price: -1, Placed: true, Lon: 1, Lat: 2, Derived: true,
		}
	}
	before := fingerprintOf([]Write{{ID: "a", Document: derived("1")}})
	after := fingerprintOf([]Write{{ID: "a", Document: derived("2")}})
	got, want = hex.EncodeToString(before[:]), "7004e1555d6261eea31c9a4f14d1af6d"
	if got != want {
		t.Errorf("fingerprint = %s, want %s", got, want)
	}
	if before != after {
		t.Errorf("fingerprint with another derived region = %x, want %x", after, before)
	}
}

// A cursor contains this hash of JSON, and the next page may come from a process that was built
// with another version of Go.
func TestSearchFingerprintIsStable(t *testing.T) {
	s := Search{
		Q: "<자전거> & \"a\u2028b\"", Filter: "price:>5", Regions: []string{"\ufffd\b", "\U0001FAE9"},
		Near: &segment.Near{Lon: 126.98, Lat: -1e-7, Km: 6}, Sort: segment.Nearest,
	}
	sum := s.fingerprint()
	got, want := hex.EncodeToString(sum[:]), "b6c020dede6edbfc0aacb99c0bbd6484"
	if got != want {
		t.Errorf("fingerprint = %s, want %s", got, want)
	}
}
