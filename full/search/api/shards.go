package api

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/search/node"
	"dongne/full/search/shard"
)

const maxRegionsBytes = 8 << 20

func (h *handlers) regions(w http.ResponseWriter, _ *http.Request) error {
	return serve.List(w, h.engine.Regions(), "")
}

func (h *handlers) setRegions(w http.ResponseWriter, r *http.Request) error {
	serve.LimitBody(r, maxRegionsBytes)
	var body struct {
		Items []struct {
			shard.Region
			Lon *float64 `json:"lon"`
			Lat *float64 `json:"lat"`
		} `json:"items"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	regions := make([]shard.Region, len(body.Items))
	for i, item := range body.Items {
		if item.Lon == nil || item.Lat == nil {
			return serve.Problem(http.StatusBadRequest, "regions-invalid",
				"items[%d]: lon or lat is missing", i)
		}
		regions[i] = item.Region
		regions[i].Lon, regions[i].Lat = *item.Lon, *item.Lat
	}
	if err := h.engine.SetRegions(r.Context(), regions); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (h *handlers) shards(w http.ResponseWriter, r *http.Request) error {
	shards, err := h.engine.Shards(r.Context())
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, shards)
}

func (h *handlers) plan(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		K       int           `json:"k"`
		Weights shard.Weights `json:"weights"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	plan, err := h.engine.Plan(r.Context(), body.K, body.Weights)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, plan)
}

func (h *handlers) plans(w http.ResponseWriter, _ *http.Request) error {
	return serve.List(w, h.engine.Plans(), "")
}

// livePlan is the plan ID under which the API shows the shard table that is currently active.
const livePlan = "live"

// parseWeights reads the weights of documents, queries and users from the URL. They determine how
// the load of a plan's shards is measured. extraParams lists the other parameters that are allowed.
func parseWeights(r *http.Request, extraParams ...string) (w shard.Weights, err error) {
	values, err := serve.Parameters(r, append([]string{"documents", "queries", "users"}, extraParams...))
	if err != nil {
		return w, err
	}
	fields := map[string]*float64{"documents": &w.Documents, "queries": &w.Queries, "users": &w.Users}
	for name, field := range fields {
		if text := values.Get(name); text != "" {
			*field, err = strconv.ParseFloat(text, 64)
			if err != nil || !(*field >= 0 && *field <= 1e9) {
				return w, serve.Invalid(name, "must be a number from 0 to 1e9, got %.100q", text)
			}
		}
	}
	return w, nil
}

// lookUpPlan returns the plan whose ID is in the path. If the ID is livePlan, it builds a plan from
// the active shard table and the current regions. extraParams lists the query parameters that are
// allowed besides the weights.
func (h *handlers) lookUpPlan(r *http.Request, extraParams ...string) (*shard.Plan, error) {
	w, err := parseWeights(r, extraParams...)
	if err != nil {
		return nil, err
	}
	id := r.PathValue("id")
	if id == livePlan {
		shards, err := h.engine.Shards(r.Context())
		if err != nil {
			return nil, err
		}
		regions := h.engine.Regions()
		if len(regions) == 0 {
			return nil, fmt.Errorf("%w: there are no regions yet", node.ErrPlanUnknown)
		}
		p := shards.Table.Plan(regions, w)
		p.ID = livePlan
		return p, nil
	}
	for _, p := range h.engine.Plans() {
		if p.ID == id {
			return p, nil
		}
	}
	return nil, fmt.Errorf("%w: %q", node.ErrPlanUnknown, id)
}

func (h *handlers) showPlan(w http.ResponseWriter, r *http.Request) error {
	plan, err := h.lookUpPlan(r)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, plan)
}

// planMap serves a plan as SVG, or as GeoJSON if the client accepts JSON.
func (h *handlers) planMap(w http.ResponseWriter, r *http.Request) error {
	plan, err := h.lookUpPlan(r, "version") // the page sets version to bypass the browser's cache
	if err != nil {
		return err
	}
	draw, contentType := shard.SVG, "image/svg+xml"
	if strings.Contains(r.Header.Get("Accept"), "json") {
		draw, contentType = shard.GeoJSON, "application/geo+json"
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Vary", "Accept")
	// The SVG contains region names, which are untrusted, so forbid scripts in it.
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
	_, err = w.Write(draw(h.engine.Regions(), plan))
	return err
}

func (h *handlers) activate(w http.ResponseWriter, r *http.Request) error {
	if err := h.engine.Activate(r.Context(), r.PathValue("id")); err != nil {
		return err
	}
	return h.shards(w, r)
}

func (h *handlers) rollback(w http.ResponseWriter, r *http.Request) error {
	if err := h.engine.Rollback(r.Context()); err != nil {
		return err
	}
	return h.shards(w, r)
}

// routing returns a routing value for a region. If a client indexes its listings in Elasticsearch
// or OpenSearch with these values, that cluster groups the regions into the same shards as this
// service does.
func (h *handlers) routing(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"region"})
	if err != nil {
		return err
	}
	region := values.Get("region")
	if region == "" {
		return serve.Invalid("region", "a region ID is required")
	}
	shards, err := h.engine.Shards(r.Context())
	if err != nil {
		return err
	}
	shardCount := len(shards.Table.Shards)
	shardNumber := shards.Table.Shard(region)
	return serve.JSON(w, http.StatusOK, struct {
		Region  string `json:"region"`
		Shard   int    `json:"shard"`
		Shards  int    `json:"shards"`
		Routing string `json:"routing"`
	}{region, shardNumber, shardCount, shard.RoutingValue(shardNumber, shardCount)})
}
