package serve

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ReadLimit returns the query parameter limit, or a Problem unless that is from 1 to maxLimit.
func ReadLimit(r *http.Request, defaultLimit, maxLimit int) (int, error) {
	limit, err := strconv.Atoi(cmp.Or(r.URL.Query().Get("limit"), strconv.Itoa(defaultLimit)))
	if err != nil || limit < 1 || limit > maxLimit {
		return 0, Errorf(400, "query-invalid", "limit must be a number from 1 to %d", maxLimit)
	}
	return limit, nil
}

// ReadBody returns the request's body, or a Problem if it is too large, incomplete or rejected.
func ReadBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, Errorf(413, "body-too-large", "the body exceeds %d bytes", tooLarge.Limit)
	}
	if p, ok := errors.AsType[Problem](err); ok { // The gateway checks the token again.
		return nil, p
	}
	if err != nil {
		return nil, Errorf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

// IsJSON reports whether a request declares its body as JSON.
func IsJSON(r *http.Request) bool {
	return strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json")
}

// ReadJSON decodes the request's body into value, or returns a Problem that names the cause.
func ReadJSON(r *http.Request, value any) error {
	body, err := ReadBody(r)
	switch {
	case err != nil:
		return err
	case !IsJSON(r):
		return Errorf(415, "content-type", "Content-Type must be application/json")
	case !utf8.Valid(body):
		return Errorf(400, "json-encoding", "the body is not UTF-8")
	}
	err = DecodeStrictly(body, value)
	_, isSyntax := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case err == nil:
		return nil
	case isSyntax:
		return Errorf(400, "json-syntax", "the body is not valid JSON: %v", err)
	case errors.Is(err, json.ErrUnknownName):
		return Errorf(400, "json-unknown-field", "%v", err)
	}
	return Errorf(400, "json-type", "%v", err)
}

var requestJSON = json.JoinOptions(
	json.RejectUnknownMembers(true),
	json.MatchCaseInsensitiveNames(true),
	jsonv1.MatchCaseSensitiveDelimiter(true), // Otherwise "bo_dy" would match "body".
	jsontext.AllowInvalidUTF8(true),          // JavaScript's slice can leave half of an emoji.
)

// DecodeStrictly decodes a client's JSON, whose names can be in any case. It fails for an unknown or
// repeated field, so that none is ignored.
func DecodeStrictly(data []byte, value any) error { return json.Unmarshal(data, value, requestJSON) }

// ComposeHangul joins Hangul letters into syllables, so that equal texts from clients compare as
// equal. A macOS file name can have 책 as the three letters ㅊ, ㅐ and ㄱ. The arithmetic is from the
// Unicode Standard, section 3.12.
func ComposeHangul(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return 0x1100 <= r && r <= 0x11FF }) {
		return text
	}
	out := make([]rune, 0, len(text))
	var last rune
	for _, r := range text {
		switch {
		case 0x1100 <= last && last <= 0x1112 && 0x1161 <= r && r <= 0x1175: // consonant and vowel
			out[len(out)-1] = '가' + ((last-0x1100)*21+r-0x1161)*28
		case '가' <= last && last <= '힣' && (last-'가')%28 == 0 && 0x11A8 <= r && r <= 0x11C2:
			out[len(out)-1] += r - 0x11A7 // The syllable gets its final consonant.
		default:
			out = append(out, r)
		}
		last = out[len(out)-1]
	}
	return string(out)
}
