package topic

import "testing"

// Existing queues store the fingerprint of each send, so it must not change, or retries would fail
// after an upgrade.
func TestFingerprintIsStable(t *testing.T) {
	if got, want := (keySource{fixed: "a", field: "b"}).fingerprint([]byte(`{"b":1}`)),
		uint64(6238435701197563392); got != want {
		t.Errorf("fingerprint() = %d, want %d", got, want)
	}
}
