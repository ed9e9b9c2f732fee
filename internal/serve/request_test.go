package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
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

func TestAccess(t *testing.T) {
	proxied := map[string]string{"USER_HEADER": "X-Login", "ADMIN": "kim"}
	for _, test := range []struct {
		env                 map[string]string
		host, header, users string
		want, wantAdmin     string
	}{
		{nil, "localhost", "X-User", "admin", "admin", "ok"},
		{nil, "127.0.0.1:80", "X-User", "minji", "minji", "scope-missing"},
		{nil, "[::1]:80", "X-Login", "admin", "unauthenticated", "unauthenticated"},
		{nil, "localhost", "X-User", "admin admin", "user-invalid", "user-invalid"},
		{nil, "localhost", "X-User", "a/b", "user-invalid", "user-invalid"},
		// After DNS rebinding, a browser sends the website's name in Host.
		{nil, "localhost.example", "X-User", "admin", "host-not-loopback", "host-not-loopback"},
		{proxied, "shop.example", "X-Login", "kim", "kim", "ok"},
		{proxied, "shop.example", "X-Login", "admin", "admin", "scope-missing"},
		{proxied, "localhost", "X-User", "kim", "unauthenticated", "unauthenticated"},
	} {
		access := ReadAccess(func(name string) string { return test.env[name] })
		r := get("http://" + test.host + "/own")
		r.Header[test.header] = strings.Fields(test.users)
		got := outcome(r, access.WithUser(func(w http.ResponseWriter, _ *http.Request, user string) error {
			_, err := io.WriteString(w, user)
			return err
		}))
		gotAdmin := outcome(r, access.WithAdmin(func(w http.ResponseWriter, _ *http.Request) error {
			_, err := io.WriteString(w, "ok")
			return err
		}))
		if got != test.want || gotAdmin != test.wantAdmin {
			t.Errorf("WithUser and WithAdmin gave %s and %s for %+v", got, gotAdmin, test)
		}
	}
}

func TestProxyNeedsUserHeader(t *testing.T) {
	ok := func(w http.ResponseWriter, _ *http.Request) error { return WriteJSON(w, 200, 1) }
	for _, sign := range []string{
		"HTTP/1.0", "Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Proto", "X-Real-IP",
	} {
		r := get("http://127.0.0.1:8085/own")
		r.Header.Set("X-User", "admin")
		if sign == "HTTP/1.0" {
			r.ProtoMinor = 0
		} else {
			r.Header.Set(sign, "a")
		}
		socket := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.UnixAddr{})
		alone, proxied := Access{Admin: "admin"}, Access{UserHeader: "X-User", Admin: "admin"}
		got := fmt.Sprint(outcome(r, alone.WithAdmin(ok)), " ", outcome(r, proxied.WithAdmin(ok)), " ",
			outcome(r.WithContext(socket), alone.WithAdmin(ok)))
		if want := "host-not-loopback 1 1"; got != want {
			t.Errorf("with %s: alone, with USER_HEADER and at a socket, got %s, want %s", sign, got, want)
		}
	}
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
