package shadow

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

const maxPointerBytes = 256 // for the JSON pointer in an Example

// A recordedResponse holds the parts of a response that are compared.
type recordedResponse struct {
	status      int
	contentType []string
	location    []string
	encoding    string // the Content-Encoding, or "" for identity
	isJSON      bool   // according to the Content-Type
	body        []byte
	tooLarge    bool // the body exceeds maxBodyBytes and was not recorded
}

// newRecordedResponse records a response without its body.
func newRecordedResponse(method string, r *http.Response) *recordedResponse {
	recorded := &recordedResponse{
		status:   r.StatusCode,
		location: slices.Clone(r.Header["Location"]),
		encoding: strings.ToLower(strings.Join(r.Header["Content-Encoding"], ",")),
	}
	for _, value := range r.Header["Content-Type"] {
		recorded.contentType = append(recorded.contentType, normalizeMediaType(value))
	}
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	recorded.isJSON = mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
	if recorded.encoding == "identity" || method == http.MethodHead {
		recorded.encoding = ""
	}
	return recorded
}

// normalizeMediaType returns a media type in a canonical form, so that the case of names, spaces
// and the order of parameters do not affect a comparison.
func normalizeMediaType(value string) string {
	mediaType, parameters, err := mime.ParseMediaType(value)
	if err != nil {
		return value
	}
	if charset, ok := parameters["charset"]; ok {
		parameters["charset"] = strings.ToLower(charset)
	}
	return mime.FormatMediaType(mediaType, parameters)
}

// compare returns the outcome for two responses, and the location of their first difference.
func compare(primary, shadow *recordedResponse) (Outcome, string) {
	switch {
	case primary.status != shadow.status:
		return Status, ""
	case !slices.Equal(primary.contentType, shadow.contentType):
		return Header, "Content-Type"
	case !slices.Equal(primary.location, shadow.location):
		return Header, "Location"
	case primary.tooLarge || shadow.tooLarge:
		return Uncompared, ""
	case primary.encoding == shadow.encoding && bytes.Equal(primary.body, shadow.body):
		return Same, ""
	}
	primaryBody, primaryOK := decodeBody(primary)
	shadowBody, shadowOK := decodeBody(shadow)
	if !primaryOK || !shadowOK {
		return Uncompared, ""
	}
	if where := diffBodies(primaryBody, shadowBody, primary.isJSON && shadow.isJSON); where != "" {
		return Body, where
	}
	return Same, ""
}

// decodeBody returns a response's decompressed body. It returns false if the encoding is
// unsupported, or if the body is invalid or expands to more than maxBodyBytes.
func decodeBody(r *recordedResponse) ([]byte, bool) {
	switch r.encoding {
	case "":
		return r.body, true
	case "gzip", "x-gzip":
		unzip, err := gzip.NewReader(bytes.NewReader(r.body))
		if err != nil {
			return nil, false
		}
		body, err := io.ReadAll(io.LimitReader(unzip, maxBodyBytes+1))
		return body, err == nil && len(body) <= maxBodyBytes
	}
	return nil, false
}

// diffBodies returns the location of the first difference between two bodies, or "" if they are
// equal. It compares them as JSON values if asJSON is set and both are valid.
func diffBodies(left, right []byte, asJSON bool) string {
	if asJSON {
		a, errA := parseJSON(left)
		b, errB := parseJSON(right)
		if errA == nil && errB == nil {
			return diffValues(nil, a, b)
		}
	}
	for i := range max(len(left), len(right)) {
		if i == len(left) || i == len(right) || left[i] != right[i] {
			return "byte " + strconv.Itoa(i)
		}
	}
	return ""
}

// parseJSON decodes a text that must be exactly one JSON value. It keeps numbers as json.Number.
func parseJSON(text []byte) (v any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return nil, err
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, fmt.Errorf("shadow: more than one JSON value")
	}
	return v, nil
}

// diffValues returns the JSON pointer of the first difference between the values a and b at path,
// or "" if they are equal. It visits an object's members in sorted order.
func diffValues(path []string, a, b any) string {
	switch a := a.(type) {
	case map[string]any:
		if b, ok := b.(map[string]any); ok {
			return diffObjects(path, a, b)
		}
	case []any:
		if b, ok := b.([]any); ok {
			return diffArrays(path, a, b)
		}
	case json.Number:
		if b, ok := b.(json.Number); ok && sameNumber(string(a), string(b)) {
			return ""
		}
	default: // a string, a bool or nil, so the comparison cannot panic
		if a == b {
			return ""
		}
	}
	return formatPointer(path)
}

func diffObjects(path []string, a, b map[string]any) string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		childPath := append(path, name)
		valueA, inA := a[name]
		valueB, inB := b[name]
		if !inA || !inB {
			return formatPointer(childPath)
		}
		if where := diffValues(childPath, valueA, valueB); where != "" {
			return where
		}
	}
	return ""
}

func diffArrays(path []string, a, b []any) string {
	for i := range max(len(a), len(b)) {
		childPath := append(path, strconv.Itoa(i))
		if i == len(a) || i == len(b) {
			return formatPointer(childPath)
		}
		if where := diffValues(childPath, a[i], b[i]); where != "" {
			return where
		}
	}
	return ""
}

// formatPointer formats a path as a JSON pointer, truncated to maxPointerBytes. For the root, it
// returns the word "whole" instead of the empty pointer, because "" means that there is no
// difference.
func formatPointer(path []string) string {
	if len(path) == 0 {
		return "whole"
	}
	var b strings.Builder
	for _, segment := range path {
		b.WriteByte('/')
		b.WriteString(strings.NewReplacer("~", "~0", "/", "~1").Replace(segment))
		if b.Len() > maxPointerBytes {
			return strings.ToValidUTF8(b.String()[:maxPointerBytes], "") + "…"
		}
	}
	return b.String()
}

// sameNumber reports whether two JSON numbers have exactly the same value, at any precision.
func sameNumber(a, b string) bool {
	if a == b {
		return true
	}
	aNegative, aDigits, aExponent, aOK := normalizeNumber(a)
	bNegative, bDigits, bExponent, bOK := normalizeNumber(b)
	return aOK && bOK && aNegative == bNegative && aDigits == bDigits && aExponent == bExponent
}

// normalizeNumber converts a JSON number to the form digits × 10^exponent, where digits has no
// leading or trailing zeros. Zero has no digits, sign or exponent. ok is false if the exponent is
// beyond ±2^30.
func normalizeNumber(number string) (negative bool, digits string, exponent int, ok bool) {
	number, negative = strings.CutPrefix(number, "-")
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		var err error
		exponent, err = strconv.Atoi(number[i+1:])
		if err != nil || max(exponent, -exponent) > 1<<30 {
			return false, "", 0, false
		}
		number = number[:i]
	}
	whole, fraction, _ := strings.Cut(number, ".")
	digits = strings.TrimLeft(whole+fraction, "0")
	exponent -= len(fraction)
	trimmed := strings.TrimRight(digits, "0")
	exponent += len(digits) - len(trimmed)
	if trimmed == "" {
		return false, "", 0, true
	}
	return negative, trimmed, exponent, true
}
