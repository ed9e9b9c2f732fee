package topic

import "testing"

// Queues have this number of each send: a retry must be known after an update.
func TestFingerprintIsStable(t *testing.T) {
	if got, want := (keySource{fixed: "a", field: "b"}).fingerprint([]byte(`{"b":1}`)), uint64(6238435701197563392); got != want {
		t.Errorf("print %d, want %d", got, want)
	}
}
