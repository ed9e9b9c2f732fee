package sse

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAppend(t *testing.T) {
	b := Append(nil, "7", "message", []byte("a\r\nid: 8\n\nb\r"))
	b = Append(b, "", "", nil)
	b = AppendID(b, "9")
	b = AppendRetry(b, 1500*time.Millisecond)
	b = AppendRetry(b, -time.Second)
	want := "id: 7\nevent: message\ndata: a\ndata: id: 8\ndata: \ndata: b\ndata: \n\n" +
		"data: \n\nid: 9\n\nretry: 1500\n\nretry: 0\n\n"
	if string(b) != want {
		t.Errorf("the Append functions wrote %q, want %q", b, want)
	}
}

func TestAppendPanicsAtLineBreakInField(t *testing.T) {
	for _, e := range []Event{{ID: "a\n"}, {ID: "\x00"}, {Name: "a\rb"}} {
		func() {
			defer func() { recover() }()
			Append(nil, e.ID, e.Name, nil)
			t.Errorf("Append(%q) did not panic", e)
		}()
	}
}

func TestReader(t *testing.T) {
	const maxBytes = 16
	for _, tt := range []struct {
		stream   string
		want     []Event
		tooLarge bool
	}{
		{ // CRLF line ends, and fields with two spaces, no space or no colon
			stream: "id: 1\r\nevent:e\r\ndata:  a\r\ndata\r\ndata: b:\r\n\r\n",
			want:   []Event{{ID: "1", Name: "e", Data: " a\n\nb:"}},
		},
		{ // a comment, a retry field and empty data are skipped
			stream: ": hi\n\nretry: 1\n\ndata:\n\nid: 2\n\ndata: x\n\n",
			want:   []Event{{ID: "2"}, {Data: "x"}},
		},
		{stream: "data: a\n\ndata: cut off\n", want: []Event{{Data: "a"}}},
		{stream: strings.Repeat("data: 1234\n", 4) + "\n", tooLarge: true}, // too much data
		{stream: strings.Repeat(":", maxBytes) + "\n\n", tooLarge: true},   // a line is too long
	} {
		r := NewReader(strings.NewReader(tt.stream), maxBytes)
		var got []Event
		e, err := r.Next()
		for ; err == nil; e, err = r.Next() {
			got = append(got, e)
		}
		if !slices.Equal(got, tt.want) || (err != io.EOF) != tt.tooLarge {
			t.Errorf("%q: got %q, %v; want %q", tt.stream, got, err, tt.want)
		}
	}
}
