package node

import (
	"testing"

	"dongne/full/pay/ledger"
)

// The expected value is the one that release 0.6.0 computes when it is built with Go 1.26. U+1FAE9
// is an emoji that only later versions of Go know.
func TestFilterChecksumIsStable(t *testing.T) {
	filter := ledger.Filter{Accounts: []string{"a", "b"}, Counterparty: "c", Reference: "자전거\U0001FAE9"}
	if got, want := filterChecksum(&filter), "49ddcf67"; got != want {
		t.Errorf("filterChecksum(%+v) = %s, want %s", filter, got, want)
	}
}
