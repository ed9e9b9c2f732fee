package edge

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
)

// corpusEntry is one entry of the corpus, which is the list of valid and invalid requests in
// testdata/requests.txt.
type corpusEntry struct {
	code string // "ok" or a refusal code
	// inBody means that the defect is in the body, not in the head.
	inBody bool
	bytes  string
}

func loadCorpus(t testing.TB) []corpusEntry {
	t.Helper()
	text, err := os.ReadFile("testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	var all []corpusEntry
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		code, quoted, _ := strings.Cut(line, " ")
		bytes, err := strconv.Unquote(quoted)
		if err != nil {
			t.Fatalf("testdata/requests.txt:%d: %v", i+1, err)
		}
		code, inBody := strings.CutPrefix(code, "body:")
		all = append(all, corpusEntry{code, inBody, bytes})
	}
	return all
}

// message is a request as parsed by the scanner or by a server.
type message struct {
	Method, Target, Host, Body string
}

// scanAll feeds a stream of requests to a scanner in pieces. The argument cut chooses the pieces:
// cut(n) returns the length of the next piece when n bytes remain. scanAll returns the complete
// requests, the number of bytes passed on, and the refusal code, which is "" if nothing was
// rejected.
func scanAll(stream string, cut func(n int) int) (messages []message, passed int, code string) {
	s, all := scanner{}, []byte(stream)
	var m message
	for fed := 0; fed < len(stream); {
		fed += cut(len(stream) - fed)
		for passed < fed && s.refused == nil {
			previous := s.state
			if previous == atStart {
				m = message{}
			}
			b := all[passed:fed]
			n := s.step(b)
			passed += n
			switch {
			case previous == inHead && n > 0:
				target, _, _ := bytes.Cut(b, []byte(" "))
				m.Method, m.Target = string(s.method[:s.methodLen]), string(target)
				m.Host = string(b[s.host.from:s.host.to])
				if s.authority.to > 0 {
					m.Host = string(b[s.authority.from:s.authority.to])
				}
			case previous == inBody, previous == inChunk:
				m.Body += string(b[:n])
			}
			if s.state == atStart && previous != atStart {
				messages = append(messages, m)
			}
			if n == 0 {
				break
			}
		}
		if s.refused != nil {
			return messages, passed, s.refused.Code
		}
	}
	return messages, passed, ""
}

func inOnePiece(n int) int { return n }

func TestScannerClassifiesTheCorpus(t *testing.T) {
	byteByByte := func(int) int { return 1 }
	inSevens := func(n int) int { return min(n, 7) }
	for _, r := range loadCorpus(t) {
		for _, cut := range []func(int) int{inOnePiece, byteByByte, inSevens} {
			messages, passed, code := scanAll(r.bytes, cut)
			if r.code == "ok" {
				if code != "" || passed != len(r.bytes) || len(messages) != 1 {
					t.Errorf("%q: code %q, %d of %d bytes passed, %d requests; want one request, passed completely",
						r.bytes, code, passed, len(r.bytes), len(messages))
				}
				continue
			}
			if code != r.code {
				t.Errorf("%q: refused with %q, want %q", r.bytes, code, r.code)
			}
			headBytes := strings.Index(r.bytes, "\r\n\r\n") + 4
			headPassed := passed >= headBytes && headBytes > 4
			if headPassed != r.inBody {
				t.Errorf("%q: %d bytes passed; want the head of %d bytes to pass "+
					"only if the defect is in the body", r.bytes, passed, headBytes)
			}
			methodBytes := strings.IndexAny(r.bytes, " \r") + 1
			if !r.inBody && passed > methodBytes {
				t.Errorf("%q: passed %q, want at most the method", r.bytes, r.bytes[:passed])
			}
		}
	}
}

func TestEachRefusalHasUniqueDetailAndExample(t *testing.T) {
	// These three codes have their examples in TestScannerSizeLimits.
	seen := map[string]bool{"head-too-large": true, "too-many-fields": true, "trailer-too-large": true}
	for _, r := range loadCorpus(t) {
		seen[r.code] = true
	}
	details := map[string]bool{}
	for _, r := range refusals {
		if details[r.Detail] {
			t.Errorf("two refusals have the detail %q", r.Detail)
		}
		details[r.Detail] = true
		if !seen[r.Code] {
			t.Errorf("testdata/requests.txt has no example of %q", r.Code)
		}
	}
}

func TestScannerSizeLimits(t *testing.T) {
	const method, afterMethod = "GET ", "/ HTTP/1.1\r\nHost: a\r\n\r\n"
	headOfSize := func(n int) string { // a head with n bytes from the start of its target
		return method + "/" + strings.Repeat("x", n-len(afterMethod)) + afterMethod[1:]
	}
	// fields returns a head with n header fields, including Host.
	fields := func(n int) string {
		return method + afterMethod[:len(afterMethod)-2] + strings.Repeat("X: y\r\n", n-1) + "\r\n"
	}
	const chunked = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
	// extension and trailer return a request whose chunk size line or trailer section has n bytes.
	extension := func(n int) string { return chunked + "1;" + strings.Repeat("x", n-4) + "\r\nx\r\n0\r\n\r\n" }
	trailer := func(n int) string { return chunked + "0\r\nX: " + strings.Repeat("x", n-10) + "\r\n\r\n" }
	// want is the refusal code, or "" if the stream must be accepted.
	for _, c := range []struct{ name, stream, want string }{
		{"head", headOfSize(maxHeadBytes), ""},
		{"head", headOfSize(maxHeadBytes + 1), "head-too-large"},
		{"unterminated head", headOfSize(maxHeadBytes + 1)[:len(method)+maxHeadBytes], "head-too-large"},
		{"fields", fields(maxFields), ""},
		{"fields", fields(maxFields + 1), "too-many-fields"},
		{"chunk extension", extension(maxChunkLineBytes), ""},
		{"chunk extension", extension(maxChunkLineBytes + 1), "bad-chunk"},
		{"unterminated chunk size", extension(maxChunkLineBytes + 1)[:len(chunked)+maxChunkLineBytes], "bad-chunk"},
		{"trailer", trailer(maxTrailerBytes), ""},
		{"trailer", trailer(maxTrailerBytes + 1), "trailer-too-large"},
		{"unterminated trailer", trailer(maxTrailerBytes + 1)[:len(chunked)+maxTrailerBytes], "trailer-too-large"},
		{"largest length", "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9223372036854775807\r\n\r\n", ""},
		{"largest chunk", chunked + "7fffFFFF\r\n", ""},
	} {
		inThousands := func(n int) int { return min(n, 1000) }
		byteByByte := func(int) int { return 1 }
		for _, cut := range []func(int) int{inOnePiece, inThousands, byteByByte} {
			if _, _, code := scanAll(c.stream, cut); code != c.want {
				t.Errorf("%s of %d bytes: refused with %q, want %q", c.name, len(c.stream), code, c.want)
			}
		}
	}
}

// The scanner examines each byte a bounded number of times, even if the bytes arrive one by one.
func TestScanningIsLinear(t *testing.T) {
	s := scanner{}
	stream := []byte("GET /" + strings.Repeat("x", 60_000))
	steps := 0
	for fed, passed := 1, 0; fed <= len(stream); fed++ {
		searchedBefore := s.searched
		passed += s.scan(stream[passed:fed])
		steps += s.searched - searchedBefore
	}
	if steps > len(stream) {
		t.Errorf("a stream of %d bytes needed %d search steps, want at most one per byte", len(stream), steps)
	}
}

// findDisagreement uses net/http to parse the bytes that the scanner has passed on. It describes
// the first difference between net/http's requests and the scanner's messages, or returns "" if
// there is none.
func findDisagreement(passed string, messages []message) string {
	in := bufio.NewReader(strings.NewReader(passed))
	for i, want := range messages {
		req, err := http.ReadRequest(in)
		if err != nil {
			return fmt.Sprintf("request %d: net/http: %v", i, err)
		}
		body, err := io.ReadAll(req.Body)
		// net/http rejects a body with too many tiny chunks ("too much non-data"). That is a limit,
		// not a disagreement about framing.
		if err != nil && !strings.Contains(err.Error(), "non-data") {
			return fmt.Sprintf("request %d: net/http: body: %v", i, err)
		} else if err != nil {
			return ""
		}
		got := message{req.Method, req.RequestURI, req.Host, string(body)}
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Sprintf("request %d: scanner and net/http disagree (-scanner +net/http):\n%s", i, diff)
		}
	}
	return ""
}

// hasNoCompleteRequest reports whether net/http fails to read a complete request from rest.
func hasNoCompleteRequest(rest string) bool {
	req, err := http.ReadRequest(bufio.NewReader(strings.NewReader(rest)))
	if err != nil {
		return true
	}
	_, err = io.ReadAll(req.Body)
	return err != nil
}

// checkAgreement checks that the scanner's result does not depend on how the stream is cut into
// pieces, and that net/http finds the same requests in the passed bytes.
func checkAgreement(t *testing.T, stream string, cut func(int) int) {
	t.Helper()
	messages, passed, code := scanAll(stream, cut)
	wholeMessages, wholePassed, wholeCode := scanAll(stream, inOnePiece)
	if diff := cmp.Diff(wholeMessages, messages); diff != "" || code != wholeCode || passed != wholePassed {
		t.Fatalf("%q: in pieces the code is %q, in one piece %q; %d and %d bytes passed; "+
			"want the same results (-whole +pieces):\n%s",
			stream, code, wholeCode, passed, wholePassed, diff)
	}
	if d := findDisagreement(stream[:passed], messages); d != "" {
		t.Fatalf("stream %q, refusal code %q: %s", stream, code, d)
	}
	// The bytes passed after the last complete request must not form another request for net/http.
	in := bufio.NewReader(strings.NewReader(stream[:passed]))
	for range messages {
		req, err := http.ReadRequest(in)
		if err != nil {
			return // reported above
		}
		io.Copy(io.Discard, req.Body)
	}
	rest, _ := io.ReadAll(in)
	if !hasNoCompleteRequest(string(rest)) {
		t.Fatalf("%q: net/http sees one more request, in %q", stream, rest)
	}
}

// inRandomPieces returns a cut function for scanAll that chooses random lengths.
func inRandomPieces(seed uint64) func(int) int {
	rng := rand.New(rand.NewPCG(seed, 1))
	return func(n int) int { return 1 + rng.IntN(min(n, 40)) }
}

func FuzzScannerAgreesWithNetHTTP(f *testing.F) {
	all := loadCorpus(f)
	for i, r := range all {
		f.Add([]byte(r.bytes), uint64(i))
		// Also add the request between two others, as if it were pipelined.
		f.Add([]byte(all[i%20].bytes+r.bytes+all[3].bytes), uint64(i))
	}
	f.Fuzz(func(t *testing.T, stream []byte, seed uint64) {
		checkAgreement(t, string(stream), inRandomPieces(seed))
	})
}

// Small mutations of the corpus produce requests near the boundary between valid and invalid.
func TestScannerAgreesWithNetHTTPOnMutants(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	all := loadCorpus(t)
	accepted := 0
	mutants := testsize.Fewer(16_000)
	for range mutants {
		stream := all[rng.IntN(len(all))].bytes
		for range rng.IntN(3) {
			stream = mutate(rng, stream)
		}
		stream += all[0].bytes
		checkAgreement(t, stream, inRandomPieces(rng.Uint64()))
		if _, _, code := scanAll(stream, inOnePiece); code == "" {
			accepted++
		}
	}
	if accepted < mutants/20 {
		t.Errorf("%d of %d mutants were accepted, want at least 5%% for the test to be meaningful",
			accepted, mutants)
	}
}

// mutate changes a few bytes.
func mutate(rng *rand.Rand, s string) string {
	words := []string{
		"\r\n", "\n", "\r", " ", "\t", "\x00", ":", ",", "chunked", "Content-Length: 1\r\n", "0",
		"5", "a", "%", "/", "Transfer-Encoding: chunked\r\n", "Host: a\r\n", "0\r\n\r\n", ";",
		"\x80", "HTTP/1.0", "_", "#", "@", "[", "http://a",
	}
	b := []byte(s)
	at := rng.IntN(len(b) + 1)
	word := words[rng.IntN(len(words))]
	switch rng.IntN(4) {
	case 0: // insert a word
		b = append(b[:at:at], append([]byte(word), b[at:]...)...)
	case 1: // delete up to four bytes
		b = append(b[:at:at], b[min(at+1+rng.IntN(4), len(b)):]...)
	case 2: // replace a byte with a word
		b = append(b[:at:at], append([]byte(word), b[min(at+1, len(b)):]...)...)
	case 3: // flip a bit
		if at < len(b) {
			b[at] ^= 1 << rng.IntN(8)
		}
	}
	return string(b)
}

// Wherever the scanner stops in a head, the substitute completes a request that net/http can parse
// and that contains the reason.
func TestSubstituteIsARequest(t *testing.T) {
	for _, r := range loadCorpus(t) {
		if r.code == "ok" || r.inBody {
			continue
		}
		s := scanner{}
		passed := s.scan([]byte(r.bytes))
		stream := s.substitute([]byte(r.bytes[:passed]))
		req, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(stream)))
		if err != nil {
			t.Errorf("%q becomes %q, which ReadRequest rejects: %v", r.bytes, stream, err)
			continue
		}
		if got := RejectionReason(req); got == nil || got.Code != r.code || !req.Close {
			t.Errorf("%q becomes %q: RejectionReason = %v, Close %v; want %q and true",
				r.bytes, stream, got, req.Close, r.code)
		}
	}
}
