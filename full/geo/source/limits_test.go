package source

import (
	"strings"
	"testing"
)

// TestPropertyBytesAreLimited checks the limit that keeps a small compressed file with huge
// properties from using all memory.
func TestPropertyBytesAreLimited(t *testing.T) {
	// Leave room for one feature with 20 bytes of properties.
	usage := &limitUsage{propertyBytes: maxPropertyBytes - featureBytes - 20}
	r := reader{scanner: newBytesScanner(nil), limitUsage: usage}
	f := feature{properties: `{"name":"새빛동"}`}
	r.retainFeature(&f, nil, nil)
	if r.err != nil {
		t.Errorf("retainFeature up to the limit of %d bytes: error %v, want none", maxPropertyBytes, r.err)
	}
	r.retainFeature(&f, nil, nil)
	if r.err == nil || !strings.Contains(r.err.Error(), "more than 268435456 bytes") {
		t.Errorf("retainFeature above the limit: error %v, want one that names the limit", r.err)
	}
}
