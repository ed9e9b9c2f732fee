package node

import (
	"fmt"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
)

func TestScanEventsStopsWhenPageIsFull(t *testing.T) {
	s := ledger.NewState(0, 1)
	for i := range 20 {
		open := ledger.Request{By: []string{"ana", "bo"}[i%2],
			Action: &ledger.OpenAccount{Account: fmt.Sprint("a", i), Currency: ledger.Currency{'K', 'R', 'W'}}}
		s.Apply(sharedlog.Position{Slot: uint64(i + 1), Time: int64(i + 1)}, []ledger.Request{open})
	}
	// Every second event belongs to bo, so finding one visible event takes two scanned events. The
	// index in the slice is the limit.
	for limit, want := range []int{0, 2, 4, 6} {
		if got := len(scanEvents(s, 0, "bo", limit)); got != want {
			t.Errorf("scanEvents with limit %d scanned %d events, want %d", limit, got, want)
		}
	}
}
