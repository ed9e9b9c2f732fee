package loki

import (
	"encoding/json"
	"maps"
	"math"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/logs/logql/metric"
)

// categorizeFlag is sent by clients that want each line's metadata and parsed labels returned with
// that line. For other clients, the metadata and parsed labels are merged into the stream's labels.
const categorizeFlag = "categorize-labels"

// encodingFlags returns the flags that the client sent and that this package supports.
func (r *request) encodingFlags() []string {
	if strings.Contains(r.http.Header.Get("X-Loki-Response-Encoding-Flags"), categorizeFlag) {
		return []string{categorizeFlag}
	}
	return nil
}

func writeJSON(w http.ResponseWriter, body any) error {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	return json.NewEncoder(w).Encode(body)
}

// writeData writes a successful response.
func writeData(w http.ResponseWriter, data any) error {
	return writeJSON(w, struct {
		Status string `json:"status"`
		Data   any    `json:"data"`
	}{"success", data})
}

// writeResult writes the result of a query. The order of the JSON members matters. Grafana decodes
// the response as it arrives, so it needs resultType and encodingFlags before result.
func (r *request) writeResult(w http.ResponseWriter, resultType string, result any) error {
	var flags []string
	if resultType == "streams" {
		flags = r.encodingFlags()
	}
	summary := map[string]any{
		"execTime":            r.server.now().Sub(r.startTime).Seconds(),
		"totalBytesProcessed": r.bytesRead,
	}
	return writeData(w, struct {
		ResultType    string         `json:"resultType"`
		EncodingFlags []string       `json:"encodingFlags,omitempty"`
		Result        any            `json:"result"`
		Stats         map[string]any `json:"stats"`
	}{resultType, flags, result, map[string]any{"summary": summary}})
}

// pointJSON is encoded as a JSON array of the time in Unix seconds and the value as a string.
type pointJSON metric.Point

// MarshalJSON implements json.Marshaler.
func (p pointJSON) MarshalJSON() ([]byte, error) {
	return appendPoint(nil, metric.Point(p)), nil
}

// pointsJSON is encoded like a []pointJSON, but faster, because it needs only one call of
// MarshalJSON.
type pointsJSON []metric.Point

// MarshalJSON implements json.Marshaler. The list must not be empty.
func (points pointsJSON) MarshalJSON() ([]byte, error) {
	text := append(make([]byte, 0, 24*len(points)), '[')
	for _, p := range points {
		text = append(appendPoint(text, p), ',')
	}
	text[len(text)-1] = ']'
	return text, nil
}

func appendPoint(text []byte, p metric.Point) []byte {
	text = appendNumber(append(text, '['), float64(p.Time/1e6)/1e3)
	text = appendNumber(append(text, `,"`...), p.Value)
	return append(text, `"]`...)
}

func appendNumber(text []byte, n float64) []byte {
	if n >= 1 && n < 1<<53 && n == math.Trunc(n) { // AppendInt is faster.
		return strconv.AppendInt(text, int64(n), 10)
	}
	return strconv.AppendFloat(text, n, 'f', -1, 64)
}

type seriesJSON struct {
	Metric map[string]string `json:"metric"`
	Value  *pointJSON        `json:"value,omitempty"`
	Values pointsJSON        `json:"values,omitempty"`
}

func matrixJSON(series []metric.Series) []seriesJSON {
	result := make([]seriesJSON, len(series))
	for i, s := range series {
		result[i].Metric = maps.Collect(s.Labels.All())
		result[i].Values = s.Points
	}
	return result
}

// vectorJSON returns the JSON form of series that have one point each.
func vectorJSON(series []metric.Series) []seriesJSON {
	result := make([]seriesJSON, len(series))
	for i, s := range series {
		result[i] = seriesJSON{Metric: maps.Collect(s.Labels.All()), Value: new(pointJSON(s.Points[0]))}
	}
	return result
}

type streamJSON struct {
	Labels map[string]string `json:"stream"`
	Values [][]any           `json:"values"` // the time, the text and optionally a categoriesJSON
}

type categoriesJSON struct {
	Parsed   map[string]string `json:"parsed,omitempty"`
	Metadata map[string]string `json:"structuredMetadata,omitempty"`
}
