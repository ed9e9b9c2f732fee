package topic

import (
	"net/http"

	"dongne/internal/serve"
)

// checkNotElasticsearch rejects a request such as POST /queue/_bulk. It comes from an Elasticsearch
// client whose index is named queue, and which would take the queue's response for a success.
func checkNotElasticsearch(r *http.Request) error {
	switch name := r.PathValue("topic"); name {
	case "_bulk", "_doc", "_create", "_search", "_msearch", "_count", "_field_caps", "_mapping",
		"_refresh":
		return serve.Problem(http.StatusBadRequest, "topic-invalid",
			"%q is an Elasticsearch action, and cannot be a topic name; for an index named queue, "+
				"use /_bulk and name the index in each action, or rename the index", name)
	}
	return nil
}
