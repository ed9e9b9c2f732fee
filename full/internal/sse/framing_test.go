package sse

import (
	"strings"
	"testing"
)

// TestDataCannotInjectFields compares Append with a naive encoder. The inputs are all
// concatenations of up to five of the strings below. A client ends a line at \r, \n or \r\n, so
// each of these line ends must start a new data field.
func TestDataCannotInjectFields(t *testing.T) {
	lineEnds := strings.NewReplacer("\r\n", "\ndata: ", "\r", "\ndata: ", "\n", "\ndata: ")
	var check func(data string, depth int)
	check = func(data string, depth int) {
		want := "data: " + lineEnds.Replace(data) + "\n\n"
		if got := Append(nil, "", "", []byte(data)); string(got) != want {
			t.Fatalf("Append(%q) = %q, want %q", data, got, want)
		}
		if depth == 0 {
			return
		}
		for _, piece := range []string{"\r", "\n", " ", "id: 1", "\x00\xff\u2028"} {
			check(data+piece, depth-1)
		}
	}
	check("", 5)
}
