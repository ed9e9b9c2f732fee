package elastic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"dongne/full/internal/serve"
	"dongne/full/logs/api"
	"dongne/full/logs/ship"
)

const maxSearches = 100 // in one _msearch

// multiSearch handles _msearch. Each search has a header line and a body line. If one search fails,
// its error takes the place of its result.
func (h *handlers) multiSearch(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(r)
	if err != nil {
		return err
	}
	lines := bytes.Split(bytes.TrimSuffix(body, []byte("\n")), []byte("\n"))
	if len(lines)%2 != 0 || len(lines) > 2*maxSearches {
		return illegalArgument("want 1 to %d searches, each preceded by a header line", maxSearches)
	}
	start := h.now()
	out := api.BeginResponse(w, ship.ElasticMediaType(r))
	out.WriteString(`{"responses":[`)
	for i := 0; i < len(lines); i += 2 {
		if i > 0 {
			out.WriteByte(',')
		}
		result, err := h.runWithHeader(r, lines[i], lines[i+1])
		if err != nil {
			e := toRequestError(err)
			if e == nil {
				e = &requestError{http.StatusInternalServerError, "exception", "the search failed"}
				serve.Logger(r.Context()).Error("a search failed", "error", err)
			}
			out.Write(api.AppendJSON(nil, e.response()))
			continue
		}
		result.Status = http.StatusOK
		result.write(out)
		h.release(result)
	}
	fmt.Fprintf(out, "],\"took\":%d}\n", h.now().Sub(start).Milliseconds())
	return out.Flush()
}

// runWithHeader runs one search of an _msearch.
func (h *handlers) runWithHeader(r *http.Request, header, body []byte) (*result, error) {
	var options map[string]json.RawMessage
	if len(bytes.TrimSpace(header)) > 0 {
		if err := decode(header, &options, "the header line of a search"); err != nil {
			return nil, err
		}
	}
	indices := nameList(r.PathValue("index"))
	for name, value := range options {
		if name == "index" {
			if err := decode(value, &indices, name); err != nil {
				return nil, err
			}
		} else if !slices.Contains(ignoredParameters, name) {
			return nil, illegalArgument("key [%s] is not supported in the metadata section", name)
		}
	}
	s, err := parseSearch(string(indices), r.URL.Query(), body, h.now())
	if err != nil {
		return nil, err
	}
	return h.runSearch(r.Context(), s)
}
