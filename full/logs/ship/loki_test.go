package ship

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"

	"dongne/full/logs/format"
	"dongne/full/logs/record"
)

// lokiLines are the lines that TestLokiJSON and TestLokiProto expect for their valid entries.
var lokiLines = []string{
	`{"msg":"plain \"text\"","time":"2024-12-18T01:25:53.123456789Z","app":"a","level":"info", "metadata.app":"m","user":"u1"}`,
	`{"time":1734485153000,"level":30,"msg":"kept","app":"a", "labels.level":"info"}`,
	`{"@timestamp":"2024-12-18T01:25:54Z","time":"soon" ,"app":"a","level":"info"}`,
	`{"msg":"{\"half\":","time":"2024-12-18T01:25:54Z"}`,
}

func TestLokiJSON(t *testing.T) {
	c, m := newTestService(t)
	// In the first stream, the first three values are valid, and the rest are malformed.
	const body = `{"streams":[{"stream":{"level":"info","app":"a"},"values":[
["1734485153123456789","plain \"text\"",{"user":"u1","app":"m"}],
["1734485153000000000","{\"time\":1734485153000,\"level\":30,\"msg\":\"kept\"}"],
["1734485154000000000","{\"time\":\"soon\" }"],["now","x"],["1"],7,[null,null],null,[]]},
{"values":[["1734485154000000000","{\"half\":"]]}]}`
	for range 2 { // the second request is a duplicate
		c.Post("/loki/api/v1/push", body).Want(400).
			WantText(`"4 lines were stored, and the rest were rejected; the first error is in line 4: want [\"Unix ns\",\"text\"]"`)
	}
	m.wantLines(t, lokiLines...)
	for body, want := range map[string]string{
		"{":                                      "unexpected end",
		`{"streams":[{"values":[["now","x"]]}]}`: `want [\"Unix ns\",\"text\"]`,
		`{"streams":[{"values":[["1","x",3]]}]}`: "want an object with structured metadata after the text",
		`{"streams":[{"values":"x"}]}`:           "unexpected JSON string",
		`{"stream":{}}`:                          "the request contains no lines; want",
	} {
		c.Post("/loki/api/v1/push", body).Want(400).WantText(want)
	}
}

func TestLokiProto(t *testing.T) {
	c, m := newTestService(t)
	// entry encodes an EntryAdapter. metadata alternates between names and values.
	entry := func(seconds, nanos int, text string, metadata ...string) []byte {
		encoded := protoMessage(1, protoMessage(1, seconds, 2, nanos), 2, text)
		for i := 0; i < len(metadata); i += 2 {
			encoded = appendBytesField(encoded, 3, protoMessage(1, metadata[i], 2, metadata[i+1]))
		}
		return encoded
	}
	// stream encodes a PushRequest with one stream. Concatenating two such messages gives a
	// PushRequest with both streams.
	stream := func(labels string, entries ...[]byte) []byte {
		encoded := protoMessage(1, labels)
		for _, e := range entries {
			encoded = appendBytesField(encoded, 2, e)
		}
		return protoMessage(1, encoded)
	}

	validPush := append(
		stream(`{app="a", level="info"}`,
			entry(1734485153, 123456789, `plain "text"`, "app", "m", "user", "u1"),
			entry(1734485153, 0, `{"time":1734485153000,"level":30,"msg":"kept"}`),
			entry(1734485154, 0, `{"time":"soon" }`)),
		stream("{}", entry(1734485154, 0, `{"half":`))...)
	c.Post("/loki/api/v1/push", snappyLiteral(validPush), protobufHeader...).Want(204)
	m.wantLines(t, lokiLines...)

	// Invalid labels affect only their own stream. The second stream's line is not UTF-8.
	invalidLabels := append(
		stream("{app=a}", entry(1, 0, "no such labels")),
		stream("{}", entry(1734485154, 0, "\xb0\xe1\xc1\xa6 17"))...)
	c.Post("/loki/api/v1/push", snappyLiteral(invalidLabels), protobufHeader...).Want(400).
		WantText("1 lines were stored, and the rest were rejected; the first error is in line 1: invalid protobuf data")
	m.wantLines(t, `{"msg":"\\xb0\\xe1\\xc1\\xa6 17","time":"2024-12-18T01:25:54Z"}`)
	for _, body := range []string{"", "x", snappyLiteral([]byte("x")), snappyLiteral(stream("{app=a}"))} {
		c.Post("/loki/api/v1/push", body, protobufHeader...).Want(400)
	}
}

// snappyLiteral encodes text as a Snappy block with a single literal.
func snappyLiteral(text []byte) string {
	n := len(text)
	header := appendVarintField(nil, 0, uint64(n))[1:] // the length as a varint, without the tag
	// The tag 62 introduces a literal whose length minus one is in the next three bytes.
	tag := []byte{62 << 2, byte(n - 1), byte((n - 1) >> 8), byte((n - 1) >> 16)}
	return string(header) + string(tag) + string(text)
}

func TestDecodeSnappy(t *testing.T) {
	reserve := func(int) error { return nil }
	for _, test := range []struct{ block, want string }{
		{"\x00", ""},
		{"\x03\x08abc", "abc"},                             // a literal with its length in the tag
		{"\x03\xf0\x02abc", "abc"},                         // a literal with its length after the tag
		{"\x0a\x08abc\x0d\x03", "abcabcabca"},              // a copy with an 11-bit offset
		{"\x0c\x04ab\x26\x02\x00", "abababababab"},         // a copy with a 2-byte offset
		{"\x0c\x04ab\x27\x02\x00\x00\x00", "abababababab"}, // a copy with a 4-byte offset
	} {
		if got, err := decodeSnappy([]byte(test.block), reserve); string(got) != test.want || err != nil {
			t.Errorf("decodeSnappy(%q) = %q, %v; want %q", test.block, got, err, test.want)
		}
	}
	for _, block := range []string{
		"",                     // no length
		"\xff",                 // a truncated length
		"\x03",                 // no elements
		"\x03\x08ab",           // a truncated literal
		"\x02\x08abc",          // more output than the length
		"\x04\x08abc",          // less output than the length
		"\x08\x08abc\x05\x00",  // the offset 0
		"\x08\x08abc\x05\x04",  // an offset before the start
		"\x08\x08abc\x05",      // a missing offset
		"\x08\xf4",             // a missing literal length
		"\xff\xff\xff\xff\x0f", // a length over the limit
	} {
		if got, err := decodeSnappy([]byte(block), reserve); !errors.Is(err, errInvalidSnappy) {
			t.Errorf("decodeSnappy(%q) = %q, %v; want errInvalidSnappy", block, got, err)
		}
	}
	errFull := errors.New("full")
	if _, err := decodeSnappy([]byte("\x03\x08abc"), func(int) error { return errFull }); err != errFull {
		t.Errorf("decodeSnappy with a failing reserve returned %v, want that error", err)
	}
}

func FuzzLoki(f *testing.F) {
	f.Add([]byte(`{"a":{"b":1}, "time":"x"}`), "a")
	f.Add([]byte(`{"msg":"a=1 b=2 \\u00`), "a")
	f.Fuzz(func(t *testing.T, text []byte, name string) {
		b := &batch{check: discardStore{}.Check, totalReserved: new(atomic.Int64), reader: new(format.Reader)}
		fields := []record.Field{record.StringField(name, "v")}
		err := b.addRecord(record.Event{Time: 1, Text: text, Labels: fields, Metadata: fields}, "")
		if err != nil && len(text) < 100_000 {
			t.Errorf("addRecord(%q) with the label %q = %v, want nil", text, name, err)
		}
		document := bytes.TrimSpace(escapeJSON(text))
		isObject := b.isObject(document)
		err = b.addDocument(document, bulkAction{index: name}.metadata(), "")
		if isObject != (err == nil) {
			t.Errorf("addDocument(%q) = %v, but isObject = %t; want an error only for a non-object",
				document, err, isObject)
		}
	})
}
