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

	"dongne/geo/plane"
)

// Media types, as headers have them.
var (
	typeJSON    = []string{"application/json"}
	typeLines   = []string{"application/x-ndjson"}
	typeGeoJSON = []string{"application/geo+json"}
	typeTile    = []string{"application/vnd.mapbox-vector-tile"}
	noStore     = []string{"no-store"}
)

// lookupBuffers are reused for what is answered all the time.
var lookupBuffers = sync.Pool{New: func() any { return new([]byte) }}

// maxAutoLengthBytes is the size up to which net/http says by itself how long an answer is.
const maxAutoLengthBytes = 2048

// send writes an answer.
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

// sendWithETag writes an answer that clients may keep, if they ask each time whether it is still right.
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

// marshal returns JSON in which <, > and & are not disguised.
func marshal(v any) ([]byte, error) {
	var body bytes.Buffer
	out := json.NewEncoder(&body)
	out.SetEscapeHTML(false)
	err := out.Encode(v)
	return bytes.TrimSuffix(body.Bytes(), []byte("\n")), err
}

// notModified sets the entity tag and Cache-Control. If the client already has that tag, it responds
// with 304 and returns true (RFC 9110, section 13.1.2).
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

// appendJSONString appends a JSON string.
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

// appendMeters appends a length to the tenth of a metre; null if it is infinite.
func appendMeters(buf []byte, meters float64) []byte {
	if math.IsInf(meters, 1) {
		return append(buf, "null"...)
	}
	tenths := int64(math.Round(meters * 10))
	return append(strconv.AppendInt(buf, tenths/10, 10), '.', byte('0'+tenths%10))
}

// round returns a number with so many digits behind its point.
func round(v float64, digits int) float64 {
	unit := math.Pow10(digits)
	return math.Round(v*unit) / unit
}

// geoJSONPosition returns a point as GeoJSON has it.
func geoJSONPosition(p plane.Point) [2]float64 {
	lon, lat := p.LonLat()
	return [2]float64{lon, lat}
}
