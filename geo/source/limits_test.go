package source

import (
	"strings"
	"testing"
)

// TestPropertyBytesAreLimited checks the limit that keeps a small compressed file with huge
// properties from using all memory.
func TestPropertyBytesAreLimited(t *testing.T) {
	r := reader{scanner: newBytesScanner(nil), limitUsage: &limitUsage{propertyBytes: maxPropertyBytes - featureBytes - 20}}
	f := feature{properties: `{"name":"새빛동"}`}
	if r.retainFeature(&f, nil, nil); r.err != nil {
		t.Errorf("properties of %d bytes: %v", maxPropertyBytes, r.err)
	}
	if r.retainFeature(&f, nil, nil); r.err == nil || !strings.Contains(r.err.Error(), "more than 268435456 bytes") {
		t.Errorf("more of them: %v", r.err)
	}
}
