package ship

import (
	"fmt"
	"net/http"
	"strings"

	"dongne/internal/serve"
	"dongne/logs/record"
)

// What the shippers of Elasticsearch ask before they send anything. They look for a version, a licence, and the templates and policies
// that they would set up, which mean nothing here: those are there already, whatever their names.
const (
	elasticVersion = `{"name":"dongne","cluster_name":"dongne","cluster_uuid":"dongne","version":{"number":"8.19.0","build_flavor":"default",` +
		`"minimum_wire_compatibility_version":"7.17.0","minimum_index_compatibility_version":"7.0.0"}}`
	elasticShards = `{"_shards":{"total":1,"successful":1,"failed":0}}` // there is nothing to refresh: lines are found at once
)

var elasticAnswers = map[string]string{
	"_license":        `{"license":{"uid":"dongne","type":"basic","status":"active"}}`,
	"_cluster":        `{"cluster_name":"dongne","status":"green"}`,
	"_cat":            `[{"cluster":"dongne","status":"green"}]`,
	"_index_template": `{"index_templates":[]}`,
	"_data_stream":    `{"data_streams":[]}`,
	"_ilm":            `{}`,
	"_refresh":        elasticShards,
}

// elasticRoutes are those of Elasticsearch's. Below an index there is one for all actions: a mux that has /{index}/_bulk has no place for
// another like /queue/{topic}. An action that is none of sending may be one of searches.
func elasticRoutes(bulk, document serve.Handler, searches map[string]serve.Handler) map[string]serve.Handler {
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
		if search := searches[r.Method+" /"+name]; search != nil {
			return search(w, r)
		}
		return elasticQuestion(w, r)
	}
	return map[string]serve.Handler{
		"POST /_bulk": bulk, "POST /{index}/{action}": action,
		"PUT /_bulk": bulk, "PUT /{index}/{action}": action,
		"POST /{index}/{action}/{id}": action, "PUT /{index}/{action}/{id}": action,
		"GET /_license": elasticQuestion, "GET /{index}/{action}": action, "GET /_ilm/policy/{name}": elasticQuestion,
		"POST /_refresh": elasticQuestion,
	}
}

// elasticQuestion answers by the part of the path that is a name of Elasticsearch's.
func elasticQuestion(w http.ResponseWriter, r *http.Request) error {
	for part := range strings.SplitSeq(r.URL.Path, "/") {
		answer, ok := elasticAnswers[part]
		if ok && r.Method == http.MethodPut {
			answer = `{"acknowledged":true}` // as if it had been set up
		}
		if ok {
			return elasticJSON(w, r, http.StatusOK, []byte(answer))
		}
	}
	return serve.Problem(http.StatusNotFound, "not-found", "no route matches this path")
}

// Elastic answers GET / (and HEAD) as Elasticsearch does, with a version.
func Elastic(w http.ResponseWriter, r *http.Request) error {
	return elasticJSON(w, r, http.StatusOK, []byte(elasticVersion))
}

// IsElastic says whether GET / is from a client of Elasticsearch, or from another program: browsers ask for HTML.
func IsElastic(r *http.Request) bool { return !strings.Contains(r.Header.Get("Accept"), "text/html") }

// ElasticMedia returns the media type that a client of Elasticsearch asks for. Some read no other.
func ElasticMedia(r *http.Request) string {
	asked := strings.ReplaceAll(r.Header.Get("Accept"), " ", "")
	for _, version := range []string{"8", "9"} {
		media := "application/vnd.elasticsearch+json;compatible-with=" + version
		if strings.Contains(asked, media) {
			return media
		}
	}
	return "application/json"
}

func elasticJSON(w http.ResponseWriter, r *http.Request, status int, body []byte) error {
	return writeElastic(w, status, ElasticMedia(r), body)
}

// writeElastic names the product in the response, because Elastic's clients accept no other.
func writeElastic(w http.ResponseWriter, status int, media string, body []byte) error {
	w.Header().Set("X-Elastic-Product", "Elasticsearch")
	return writeBody(w, status, media, body)
}

func elasticError(w http.ResponseWriter, status int, kind, reason string) error {
	body := record.AppendString([]byte(`{"error":{"type":`), kind)
	body = record.AppendString(append(body, `,"reason":`...), reason)
	return writeElastic(w, status, "application/json", fmt.Appendf(body, `},"status":%d}`, status))
}
