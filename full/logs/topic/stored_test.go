package topic

import (
	"testing"

	"dongne/full/internal/unicode15"
)

// Existing queues store the fingerprint of each send, so it must not change, or retries would fail
// after an upgrade.
func TestFingerprintIsStable(t *testing.T) {
	const want uint64 = 6238435701197563392
	keys := keySource{fixed: "a", field: "b"}
	if got := keys.fingerprint([]byte(`{"b":1}`), unicode15.Quote); got != want {
		t.Errorf("fingerprint() = %d, want %d", got, want)
	}
}
