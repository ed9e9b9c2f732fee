package geo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	lookupTimeout = 5 * time.Second
	// A point within nearMeters of a region counts as inside it. This helps along the coast.
	nearMeters = 500
	// defaultLayer is the layer that provides the regions. If geo has no such layer, the layer with
	// the smallest regions is used. Geo chooses the layer for its list of regions in the same way.
	defaultLayer    = "neighbourhood"
	maxLookupPoints = 10_000 // geo's limit for one request
)

// A Service is a client for a geo service.
type Service struct {
	url    *url.URL
	client *http.Client
}

// New returns a client for the geo service at the given URL.
func New(endpoint *url.URL, client *http.Client) *Service { return &Service{endpoint, client} }

// Regions returns the region that contains each point, or "" for a point outside all regions. A
// point is a longitude and a latitude. The method can be used as a node.Places function.
func (s *Service) Regions(ctx context.Context, points [][2]float64) (regions []string, err error) {
	for batch := range slices.Chunk(points, maxLookupPoints) {
		more, err := s.lookup(ctx, batch)
		if err != nil {
			return nil, fmt.Errorf("geo: %w", err)
		}
		regions = append(regions, more...)
	}
	return regions, nil
}

func (s *Service) lookup(ctx context.Context, points [][2]float64) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	body, err := json.Marshal(map[string]any{"points": points, "near_m": nearMeters})
	if err != nil {
		return nil, err
	}
	var found struct {
		Items  []struct{ IDs []*string }
		Layers []string
	}
	if err := s.call(ctx, http.MethodPost, s.url.JoinPath("lookup:batch"), body, &found); err != nil {
		return nil, err
	}
	if len(found.Items) != len(points) {
		return nil, fmt.Errorf("geo returned %d results for %d locations", len(found.Items), len(points))
	}
	// Use the first layer, which has the smallest regions, if defaultLayer is missing.
	layer := max(0, slices.Index(found.Layers, defaultLayer))
	regions := make([]string, len(points))
	for i, item := range found.Items {
		if layer < len(item.IDs) && item.IDs[layer] != nil {
			regions[i] = *item.IDs[layer]
		}
	}
	return regions, nil
}

// call sends a request with an optional JSON body, and decodes the response into result. It returns
// errNoDataset if geo has no data set.
func (s *Service) call(ctx context.Context, method string, endpoint *url.URL, body []byte, result any) error {
	r, err := http.NewRequestWithContext(ctx, method, endpoint.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	response, err := s.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(result)
	case http.StatusNotFound:
		return errNoDataset
	}
	return errors.New(response.Status)
}
