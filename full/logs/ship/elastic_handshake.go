package ship

import (
	"fmt"
	"net/http"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/logs/record"
)

// Before they send any lines, Elasticsearch shippers check the version and the license, and whether
// their index templates and lifecycle policies exist. Templates and policies have no meaning here,
// so the service reports that each of them exists.
const (
	elasticVersion = `{"name":"dongne","cluster_name":"dongne","cluster_uuid":"dongne",` +
		`"version":{"number":"8.19.0","build_flavor":"default",` +
		`"minimum_wire_compatibility_version":"7.17.0","minimum_index_compatibility_version":"7.0.0"}}`
	// elasticShards is the response to a refresh, which does nothing: lines are searchable immediately.
	elasticShards = `{"_shards":{"total":1,"successful":1,"failed":0}}`
)

var fixedElasticResponses = map[string]string{
	"_license":        `{"license":{"uid":"dongne","type":"basic","status":"active"}}`,
	"_cluster":        `{"cluster_name":"dongne","status":"green"}`,
	"_cat":            `[{"cluster":"dongne","status":"green"}]`,
	"_index_template": `{"index_templates":[]}`,
	"_data_stream":    `{"data_streams":[]}`,
	"_ilm":            `{}`,
	"_refresh":        elasticShards,
}

// elasticRoutes returns Elasticsearch's routes. The pattern /{index}/{action} covers all actions
// under an index. A specific pattern such as /{index}/_bulk cannot be used, because http.ServeMux
// would reject it as a conflict with the service's route /queue/{topic}.
func elasticRoutes(bulk, document serve.Handler, searchRoutes map[string]serve.Handler) map[string]serve.Handler {
	action := func(w http.ResponseWriter, r *http.Request) error {
		name := r.PathValue("action")
		if r.Method == http.MethodPost || r.Method == http.MethodPut {
			switch name {
			case "_bulk":
				return bulk(w, r)
			case "_doc", "_create":
				return document(w, r)
			}
		}
		if search := searchRoutes[r.Method+" /"+name]; search != nil {
			return search(w, r)
		}
		return writeFixedElasticResponse(w, r)
	}
	return map[string]serve.Handler{
		"POST /_bulk":                 bulk,
		"PUT /_bulk":                  bulk,
		"GET /{index}":                indexExists,
		"GET /{index}/{action}":       action,
		"POST /{index}/{action}":      action,
		"PUT /{index}/{action}":       action,
		"POST /{index}/{action}/{id}": action,
		"PUT /{index}/{action}/{id}":  action,
		"GET /_license":               writeFixedElasticResponse,
		"GET /_ilm/policy/{name}":     writeFixedElasticResponse,
		"POST /_refresh":              writeFixedElasticResponse,
	}
}

// indexExists handles HEAD /{index}. Every index exists, because any name can be written to and
// searched. The route is registered for GET, which includes HEAD. A pattern for HEAD would conflict
// with routes such as GET /search.
func indexExists(w http.ResponseWriter, r *http.Request) error {
	if r.Method == http.MethodHead {
		return WriteElasticVersion(w, r)
	}
	return writeFixedElasticResponse(w, r)
}

// createIndex handles PUT /{index}, which has no effect. It rejects any body other than settings
// and mappings, so that lines that are sent here by mistake are not acknowledged.
func createIndex(w http.ResponseWriter, r *http.Request, b *batch) error {
	var definition struct {
		Settings any `json:"settings"`
		Mappings any `json:"mappings"`
	}
	if b.body.Len() > 0 && serve.Unmarshal(b.body.Bytes(), &definition) != nil {
		return writeElasticError(w, http.StatusBadRequest, "parse_exception",
			"want a JSON object with only settings and mappings; to send lines, use POST /ingest")
	}
	return writeElasticJSON(w, r, http.StatusOK, []byte(`{"acknowledged":true,"shards_acknowledged":true}`))
}

// writeFixedElasticResponse finds the first segment of the path that is a key of
// fixedElasticResponses, and sends that response. If there is no such segment, it returns a 404
// error.
func writeFixedElasticResponse(w http.ResponseWriter, r *http.Request) error {
	for part := range strings.SplitSeq(r.URL.Path, "/") {
		response, ok := fixedElasticResponses[part]
		if ok && r.Method == http.MethodPut {
			response = `{"acknowledged":true}` // pretend that the template or policy was created
		}
		if ok {
			return writeElasticJSON(w, r, http.StatusOK, []byte(response))
		}
	}
	return serve.Problem(http.StatusNotFound, "not-found", "no route matches this path")
}

// WriteElasticVersion responds to GET / and HEAD / with Elasticsearch's version information.
func WriteElasticVersion(w http.ResponseWriter, r *http.Request) error {
	return writeElasticJSON(w, r, http.StatusOK, []byte(elasticVersion))
}

// MayBeElasticClient reports whether a request for / might be from an Elasticsearch client. It
// returns false only if the request accepts HTML, which shows that it is from a browser.
func MayBeElasticClient(r *http.Request) bool {
	return !strings.Contains(r.Header.Get("Accept"), "text/html")
}

// ElasticMediaType returns the media type that an Elasticsearch client requests. Some clients
// reject a response of any other type.
func ElasticMediaType(r *http.Request) string {
	accept := strings.ReplaceAll(r.Header.Get("Accept"), " ", "")
	for _, version := range []string{"8", "9"} {
		media := "application/vnd.elasticsearch+json;compatible-with=" + version
		if strings.Contains(accept, media) {
			return media
		}
	}
	return "application/json"
}

func writeElasticJSON(w http.ResponseWriter, r *http.Request, status int, body []byte) error {
	return writeElastic(w, status, ElasticMediaType(r), body)
}

// writeElastic writes a response with the header X-Elastic-Product, which Elastic's clients
// require.
func writeElastic(w http.ResponseWriter, status int, media string, body []byte) error {
	w.Header().Set("X-Elastic-Product", "Elasticsearch")
	return writeBody(w, status, media, body)
}

func writeElasticError(w http.ResponseWriter, status int, kind, reason string) error {
	body := record.AppendString([]byte(`{"error":{"type":`), kind)
	body = record.AppendString(append(body, `,"reason":`...), reason)
	return writeElastic(w, status, "application/json", fmt.Appendf(body, `},"status":%d}`, status))
}
