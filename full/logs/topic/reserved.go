package topic

import (
	"net/http"

	"dongne/full/internal/serve"
)

// rejectElasticsearch wraps a handler so that it rejects a request such as POST /queue/_bulk. Such
// a request comes from an Elasticsearch client whose index is named "queue". If the queue accepted
// it, the client would wrongly conclude that its lines were indexed.
func rejectElasticsearch(next serve.Handler) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		switch name := r.PathValue("topic"); name {
		case "_bulk", "_doc", "_create", "_search", "_msearch", "_count", "_field_caps", "_mapping",
			"_refresh":
			return serve.Problem(http.StatusBadRequest, "topic-invalid",
				"%q is an Elasticsearch action, and cannot be a topic name; for an index named queue, "+
					"use /_bulk and name the index in each action, or rename the index", name)
		}
		return next(w, r)
	}
}
