package serve

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

// outcome returns the problem's code, or else the body.
func outcome(r *http.Request, handle HandlerFunc) string {
	w, _ := send(r, handle)
	var p Problem
	json.Unmarshal(w.Body.Bytes(), &p)
	return cmp.Or(p.Code, strings.TrimSpace(w.Body.String()))
}

func TestReadLimit(t *testing.T) {
	const invalid = "query-invalid"
	for query, want := range map[string]string{
		"": "5", "1": "1", "10": "10", "0": invalid, "11": invalid, "x": invalid,
	} {
		got := outcome(get("/own?limit="+query), func(w http.ResponseWriter, r *http.Request) error {
			limit, err := ReadLimit(r, 5, 10)
			if err != nil {
				return err
			}
			return WriteJSON(w, 200, limit)
		})
		if got != want {
			t.Errorf("limit=%s gave %s, want %s", query, got, want)
		}
	}
}

func TestReadJSON(t *testing.T) {
	post := func(contentType string, body io.Reader, want string) {
		t.Helper()
		r := httptest.NewRequest("POST", "/own", body)
		r.Header.Set("Content-Type", contentType)
		got := outcome(r, func(w http.ResponseWriter, r *http.Request) error {
			var body struct{ Text string }
			if err := ReadJSON(r, &body); err != nil {
				return err
			}
			return WriteJSON(w, 200, body.Text)
		})
		if got != want {
			t.Errorf("POST %s %q = %s, want %s", contentType, body, got, want)
		}
	}
	for body, want := range map[string]string{
		`{"text":"책"}`: `"책"`,
		"{}" + strings.Repeat(" ", maxBodyBytes-2): `""`,
		"{}" + strings.Repeat(" ", maxBodyBytes-1): "body-too-large",
		"{\"text\":\"\xff\"}":                      "json-encoding",
		``:                                         "json-syntax",
		`{}{}`:                                     "json-syntax",
		`{"other":1}`:                              "json-unknown-field",
		`{"text":1}`:                               "json-type",
		`{"TEXT":"a"}`:                             `"a"`,
		`{"text":"\ud83d"}`:                        "\"\uFFFD\"",
		`{"te_xt":"a"}`:                            "json-unknown-field",
		`{"text":"a","text":"b"}`:                  "json-syntax",
		`{"text":"a","TEXT":"b"}`:                  "json-syntax",
	} {
		post("Application/JSON; charset=utf-8", strings.NewReader(body), want)
	}
	post("text/plain", strings.NewReader("{}"), "content-type")
	post("application/json", iotest.ErrReader(io.ErrUnexpectedEOF), "body-unreadable")
}

// The order of the syllables in Unicode follows from their letters, so counting gives each result.
func TestComposeHangul(t *testing.T) {
	syllable := '가'
	for initial := '\u1100'; initial <= '\u1112'; initial++ {
		for vowel := '\u1161'; vowel <= '\u1175'; vowel++ {
			for final := '\u11A7'; final <= '\u11C2'; final++ {
				letters := strings.TrimSuffix(string([]rune{initial, vowel, final}), "\u11A7")
				if got := ComposeHangul("a" + letters); got != "a"+string(syllable) {
					t.Fatalf("ComposeHangul(a%+q) = %s, want a%c", letters, got, syllable)
				}
				syllable++
			}
		}
	}
	for text := range strings.FieldsSeq("\u1161 a\u1161 가\u1161 \u1100a \u1100가 \u1113\u1161 " +
		"\u1100\u1176 책\u11A8 가a 가가 가\u11A7 가\u11C3 \uABE4\u11A8 \uD7A4\u11A8") {
		if got := ComposeHangul(text); got != text {
			t.Errorf("ComposeHangul(%+q) = %+q, want no change", text, got)
		}
	}
}
