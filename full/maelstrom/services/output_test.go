package services

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOutputFindsAddressAndLimitsSize(t *testing.T) {
	var file strings.Builder
	o := newOutput(&file)
	var addrs []string
	o.notifyListening(func(addr string) { addrs = append(addrs, addr) })
	// Only the first "listening" line counts. The last line has no newline. The loop writes one
	// byte at a time.
	printed := `{"msg":"starting"}` + "\n" + `{"msg":"listening","addr":"127.0.0.1:1"}` + "\n" +
		`{"msg":"listening","addr":"twice"}` + "\ncut o"
	for i := range printed {
		fmt.Fprint(o, printed[i:i+1])
	}
	o.Close()
	if diff := cmp.Diff([]string{"127.0.0.1:1"}, addrs); diff != "" {
		t.Errorf("reported addresses (-want +got):\n%s", diff)
	}
	if file.String() != printed {
		t.Errorf("the file has %q, want %q", file.String(), printed)
	}
	if diff := cmp.Diff(append(strings.Split(printed, "\n")[:3], "cut o"), o.lastLines()); diff != "" {
		t.Errorf("last lines (-want +got):\n%s", diff)
	}
	// Write twice as many lines as are kept, each twice as long as the limit.
	long := strings.Repeat("x", 2*maxLineBytes)
	for i := range 2 * maxTailLines {
		fmt.Fprintf(o, "%d%s\n", i, long)
	}
	tail := o.lastLines()
	if len(tail) != maxTailLines || !strings.HasPrefix(tail[0], fmt.Sprint(maxTailLines, "x")) ||
		len(tail[0]) != maxTailLineBytes {
		t.Errorf("lastLines() returned %d lines, the first with %d bytes (%.9q…), "+
			"want the last %d lines cut to %d bytes",
			len(tail), len(tail[0]), tail[0], maxTailLines, maxTailLineBytes)
	}
	o.bytesLeft = 2
	file.Reset()
	fmt.Fprint(o, "abc")
	if file.String() != "ab" {
		t.Errorf("a file with 2 bytes left received %q, want \"ab\"", file.String())
	}
}
