package api

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"dongne/full/geo/plane"
)

// Header values, as slices that can be assigned to an http.Header without allocating.
var (
	typeJSON    = []string{"application/json"}
	typeNDJSON  = []string{"application/x-ndjson"}
	typeGeoJSON = []string{"application/geo+json"}
	typeTile    = []string{"application/vnd.mapbox-vector-tile"}
	noStore     = []string{"no-store"}
)

// lookupBuffers holds reusable buffers for lookup responses.
var lookupBuffers = sync.Pool{New: func() any { return new([]byte) }}

// maxAutoLengthBytes is the body size up to which net/http sets Content-Length itself.
const maxAutoLengthBytes = 2048

// send writes a response. It forbids caching unless Cache-Control is already set.
func send(w http.ResponseWriter, contentType []string, body []byte) error {
	header := w.Header()
	header["Content-Type"] = contentType
	if len(body) > maxAutoLengthBytes {
		header["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	if header["Cache-Control"] == nil {
		header["Cache-Control"] = noStore
	}
	_, err := w.Write(body)
	return err
}

// sendWithETag writes a response that clients are allowed to cache, but must revalidate before each
// use.
func sendWithETag(w http.ResponseWriter, r *http.Request, contentType []string, body []byte) error {
	sum := sha256.Sum256(body)
	if notModified(w, r, `"`+hex.EncodeToString(sum[:8])+`"`, "no-cache") {
		return nil
	}
	return send(w, contentType, body)
}

func sendJSON(w http.ResponseWriter, r *http.Request, v any) error {
	body, err := marshal(v)
	if err != nil {
		return err
	}
	return sendWithETag(w, r, typeJSON, append(body, '\n'))
}

// marshal is like json.Marshal, but does not escape <, > and &.
func marshal(v any) ([]byte, error) {
	var body bytes.Buffer
	out := json.NewEncoder(&body)
	out.SetEscapeHTML(false)
	err := out.Encode(v)
	return bytes.TrimSuffix(body.Bytes(), []byte("\n")), err
}

// notModified sets the ETag and Cache-Control headers. If the request's If-None-Match header
// matches the tag, notModified responds with 304 and returns true (RFC 9110, section 13.1.2).
func notModified(w http.ResponseWriter, r *http.Request, tag, cacheControl string) bool {
	header := w.Header()
	header["Etag"], header["Cache-Control"] = []string{tag}, []string{cacheControl}
	for _, tags := range r.Header["If-None-Match"] {
		if tags == "*" || strings.Contains(tags, strings.TrimPrefix(tag, "W/")) {
			w.WriteHeader(http.StatusNotModified)
			return true
		}
	}
	return false
}

// appendJSONString appends s as a JSON string. It allocates only if s needs escaping.
func appendJSONString(buf []byte, s string) []byte {
	plain := utf8.ValidString(s)
	for i := 0; plain && i < len(s); i++ {
		plain = s[i] >= 0x20 && s[i] != '"' && s[i] != '\\'
	}
	if plain {
		return append(append(append(buf, '"'), s...), '"')
	}
	text, err := marshal(s)
	if err != nil {
		panic("geo: cannot encode a string as JSON: " + err.Error())
	}
	return append(buf, text...)
}

// appendMeters appends a length with one decimal place, or null if it is infinite.
func appendMeters(buf []byte, meters float64) []byte {
	if math.IsInf(meters, 1) {
		return append(buf, "null"...)
	}
	tenths := int64(math.Round(meters * 10))
	return append(strconv.AppendInt(buf, tenths/10, 10), '.', byte('0'+tenths%10))
}

// round rounds v to the given number of decimal places.
func round(v float64, digits int) float64 {
	unit := math.Pow10(digits)
	return math.Round(v*unit) / unit
}

// geoJSONPosition returns a point as longitude and latitude.
func geoJSONPosition(p plane.Point) [2]float64 {
	lon, lat := p.LonLat()
	return [2]float64{lon, lat}
}
