package loki

import (
	"encoding/json"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"dongne/logs/logql/metric"
)

// categorizeFlag is sent by clients that want a line's metadata and parsed labels next to the line.
// For other clients, they are part of the stream's labels.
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

// writeResult writes the result of a query. The order of the members matters, because Grafana
// decodes the result as it reads it, and needs the type and the flags first.
func (r *request) writeResult(w http.ResponseWriter, resultType string, result any) error {
	var flags []string
	if resultType == "streams" {
		flags = r.encodingFlags()
	}
	summary := map[string]any{
		"execTime":            r.server.now().Sub(r.started).Seconds(),
		"totalBytesProcessed": r.bytesRead,
	}
	return writeData(w, struct {
		ResultType    string         `json:"resultType"`
		EncodingFlags []string       `json:"encodingFlags,omitempty"`
		Result        any            `json:"result"`
		Stats         map[string]any `json:"stats"`
	}{resultType, flags, result, map[string]any{"summary": summary}})
}

// pointJSON is encoded as Unix seconds, followed by the value as a string.
type pointJSON metric.Point

// MarshalJSON implements json.Marshaler.
func (p pointJSON) MarshalJSON() ([]byte, error) {
	text := strconv.AppendFloat([]byte("["), float64(p.Time/1e6)/1e3, 'f', -1, 64)
	text = append(text, `,"`...)
	text = strconv.AppendFloat(text, p.Value, 'f', -1, 64)
	return append(text, `"]`...), nil
}

type seriesJSON struct {
	Metric map[string]string `json:"metric"`
	Value  *pointJSON        `json:"value,omitempty"`
	Values []pointJSON       `json:"values,omitempty"`
}

func matrixJSON(series []metric.Series) []seriesJSON {
	result := make([]seriesJSON, len(series))
	for i, s := range series {
		result[i].Metric = maps.Collect(s.Labels.All())
		for _, point := range s.Points {
			result[i].Values = append(result[i].Values, pointJSON(point))
		}
	}
	return result
}

// vectorJSON returns series that have one point each.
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
