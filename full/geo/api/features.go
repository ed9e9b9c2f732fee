package api

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/geo/archive"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/serve"
)

// This file implements OGC API Features, part 1, with the conformance classes Core and GeoJSON.

const (
	defaultItemLimit = 10
	crs84            = "http://www.opengis.net/def/crs/OGC/1.3/CRS84"
	gregorian        = "http://www.opengis.net/def/uom/ISO-8601/0/Gregorian"
)

type link struct {
	Href  string `json:"href"`
	Rel   string `json:"rel"`
	Type  string `json:"type,omitempty"`
	Title string `json:"title,omitempty"`
}

// linkTo returns a link to a path of this service. The link is absolute, because many clients do
// not accept relative links.
func linkTo(r *http.Request, path, rel, mediaType, title string) link {
	return link{baseURL(r) + path, rel, mediaType, title}
}

// baseURL returns the URL at which the client reached this service. Behind a proxy, that is the
// proxy's URL.
func baseURL(r *http.Request) string {
	scheme, host, prefix := "http", r.Host, ""
	if serve.Proxied(r) {
		scheme = cmp.Or(r.Header.Get("X-Forwarded-Proto"), scheme)
		host = cmp.Or(r.Header.Get("X-Forwarded-Host"), host)
		prefix = r.Header.Get("X-Forwarded-Prefix")
	}
	return scheme + "://" + host + prefix
}

// home serves the map to browsers, and the OGC landing page to clients that accept only JSON.
func (h *handlers) home(w http.ResponseWriter, r *http.Request) error {
	w.Header().Set("Vary", "Accept")
	accepted := r.Header.Get("Accept")
	if strings.Contains(accepted, "html") || !strings.Contains(accepted, "json") {
		return h.page(w, r)
	}
	return serve.JSON(w, http.StatusOK, struct {
		Title       string `json:"title"`
		Description string `json:"description"`
		Links       []link `json:"links"`
	}{"dongne geo", "Neighborhoods and the regions that contain them.", []link{
		linkTo(r, "/", "self", typeJSON[0], "This document"),
		linkTo(r, "/", "alternate", "text/html", "Map"),
		linkTo(r, "/openapi.yaml", "service-desc", "application/vnd.oai.openapi;version=3.1", "OpenAPI spec"),
		linkTo(r, "/conformance", "conformance", typeJSON[0], "Conformance classes"),
		linkTo(r, "/collections", "data", typeJSON[0], "Layers"),
	}})
}

func (h *handlers) conformance(w http.ResponseWriter, _ *http.Request) error {
	const class = "http://www.opengis.net/spec/ogcapi-features-1/1.0/conf/"
	return serve.JSON(w, http.StatusOK, map[string][]string{
		"conformsTo": {class + "core", class + "geojson"},
	})
}

type collection struct {
	ID     string `json:"id"`
	Title  string `json:"title"`
	Extent struct {
		Spatial struct {
			Bbox [][4]float64 `json:"bbox"`
			CRS  string       `json:"crs"`
		} `json:"spatial"`
		Temporal struct {
			Interval [][2]*string `json:"interval"`
			TRS      string       `json:"trs"`
		} `json:"temporal"`
	} `json:"extent"`
	ItemType string   `json:"itemType"`
	CRS      []string `json:"crs"`
	Links    []link   `json:"links"`
}

// describeCollection describes a layer as an OGC collection. The collection's time interval starts
// on the date of the first timeline entry, and has no end.
func (q query) describeCollection(r *http.Request, entries []archive.Entry, layer int) collection {
	name := q.Coverage.Layers()[layer].Name
	path := "/collections/" + url.PathEscape(name)
	c := collection{ID: name, Title: name, ItemType: "feature", CRS: []string{crs84}}
	c.Links = []link{
		linkTo(r, path, "self", typeJSON[0], ""),
		linkTo(r, path+"/items", "items", typeGeoJSON[0], name),
	}
	c.Extent.Spatial.Bbox, c.Extent.Spatial.CRS = [][4]float64{bounds(q.Coverage)}, crs84
	start := entries[0].ValidFrom + "T00:00:00Z"
	c.Extent.Temporal.Interval, c.Extent.Temporal.TRS = [][2]*string{{&start, nil}}, gregorian
	return c
}

// bounds returns a coverage's bounding box as west, south, east and north.
func bounds(c *region.Coverage) [4]float64 {
	west, south := c.Box().Min.LonLat()
	east, north := c.Box().Max.LonLat()
	return [4]float64{west, south, east, north}
}

func (h *handlers) collections(w http.ResponseWriter, r *http.Request) error {
	view := h.archive.View()
	response := struct {
		Links       []link       `json:"links"`
		Collections []collection `json:"collections"`
	}{[]link{linkTo(r, "/collections", "self", typeJSON[0], "")}, []collection{}}
	edition, err := view.On("")
	if err != nil && !errors.Is(err, archive.ErrNoDataset) {
		return err
	}
	if err == nil {
		for layer := range edition.Coverage.Layers() {
			response.Collections = append(response.Collections,
				query{Edition: edition}.describeCollection(r, view.Entries, layer))
		}
	}
	return serve.JSON(w, http.StatusOK, response)
}

func (h *handlers) collection(w http.ResponseWriter, r *http.Request) error {
	view := h.archive.View()
	edition, err := view.On("")
	if err != nil {
		return err
	}
	layer, err := pathLayer(r, edition.Coverage)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, query{Edition: edition}.describeCollection(r, view.Entries, layer))
}

// pathLayer returns the number of the layer that the request's path names.
func pathLayer(r *http.Request, c *region.Coverage) (int, error) {
	name := r.PathValue("layer")
	if i := c.LayerNumber(name); i >= 0 {
		return i, nil
	}
	return 0, unknownLayerError(c, name)
}

func unknownLayerError(c *region.Coverage, name string) error {
	return serve.Problem(http.StatusNotFound, "unknown",
		"unknown layer %.100q; available: %s", name, strings.Join(layerNames(c), ", "))
}

// items responds with a page of a layer's regions as a GeoJSON FeatureCollection.
func (h *handlers) items(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"bbox", "datetime", "limit", "cursor"})
	if err != nil {
		return err
	}
	view := h.archive.View()
	day, err := parseDatetime(values.Get("datetime"), view.Today)
	if err != nil {
		return err
	}
	edition, err := view.On(day)
	if err != nil {
		return err
	}
	q := query{Values: values, Edition: edition}
	layer, err := pathLayer(r, q.Coverage)
	if err != nil {
		return err
	}
	boxes, err := parseBBox(q.Get("bbox"))
	if err != nil {
		return err
	}
	offset := q.cursorOffset()
	if q.err != nil {
		return q.err
	}
	limit := defaultItemLimit
	if text := q.Get("limit"); text != "" {
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 {
			return serve.Invalid("limit", "%.100q is not a positive integer", text)
		}
	}
	return q.sendItems(w, r, layer, boxes, offset, min(limit, maxRegionLimit))
}

// sendItems responds with one page of the regions whose bounding box intersects one of the boxes.
func (q query) sendItems(
	w http.ResponseWriter, r *http.Request, layer int, boxes []plane.Box, offset, limit int,
) error {
	var matched []int32
	for number := range int32(len(q.Coverage.Layers()[layer].Regions)) {
		if slices.ContainsFunc(boxes, q.Coverage.Measurements(layer, number).Box.Intersects) {
			matched = append(matched, number)
		}
	}
	numbers, next := paginate(q, matched, offset, limit)
	path := "/collections/" + url.PathEscape(r.PathValue("layer"))
	links := []link{
		linkTo(r, path+"/items?"+q.Encode(), "self", typeGeoJSON[0], ""),
		linkTo(r, path, "collection", typeJSON[0], ""),
	}
	if next != "" {
		q.Set("cursor", next)
		links = append(links, linkTo(r, path+"/items?"+q.Encode(), "next", typeGeoJSON[0], ""))
	}
	linksJSON, err := marshal(links)
	if err != nil {
		return err
	}
	body := fmt.Appendf(nil,
		`{"type":"FeatureCollection","links":%s,"numberMatched":%d,"numberReturned":%d,"version":"%s","features":[`,
		linksJSON, len(matched), len(numbers), q.Version)
	for i, number := range numbers {
		if i > 0 {
			body = append(body, ',')
		}
		if body, err = q.appendFeature(body, layer, number, 0); err != nil {
			return err
		}
	}
	return sendWithETag(w, r, typeGeoJSON, append(body, "]}\n"...))
}

// parseDatetime returns the date that a datetime parameter selects:
//
//   - An interval such as 2026-01-01/2026-02-01 selects its end.
//   - An open interval such as 2026-01-01/.. selects its start or today, whichever is later.
//   - A value that is not an interval is returned unchanged.
func parseDatetime(interval, today string) (string, error) {
	from, to, ok := strings.Cut(interval, "/")
	if !ok {
		return from, nil
	}
	isOpen := func(end string) bool { return end == "" || end == ".." }
	_, dateErr := time.Parse(time.DateOnly, from)
	_, timeErr := time.Parse(time.RFC3339, from)
	switch {
	case !isOpen(from) && dateErr != nil && timeErr != nil:
		return "", fmt.Errorf("%q: %w", from, archive.ErrInvalidDate)
	case !isOpen(to):
		return to, nil
	case !isOpen(from):
		return max(from, today), nil
	}
	return today, nil
}

// parseBBox parses a bounding box of the form west,south,east,north. It also accepts the form
// west,south,bottom,east,north,top, and ignores the two heights. It returns two boxes if the area
// crosses the antimeridian. If text is empty, it returns one box that covers the entire plane.
func parseBBox(text string) ([]plane.Box, error) {
	box := func(west, south, east, north int32) plane.Box {
		return plane.Box{Min: plane.Point{X: west, Y: south}, Max: plane.Point{X: east, Y: north}}
	}
	if text == "" {
		return []plane.Box{box(plane.MinX, plane.MinY, plane.MaxX, plane.MaxY)}, nil
	}
	parts := strings.Split(text, ",")
	if len(parts) == 6 {
		parts = []string{parts[0], parts[1], parts[3], parts[4]}
	}
	var sides [4]int32
	for i, part := range parts {
		// The limit alternates between 180 for a longitude and 90 for a latitude.
		units, ok := parseCoordinate(part, float64(180-i%2*90))
		if !ok || len(parts) != len(sides) {
			return nil, serve.Invalid("bbox",
				"%.100q is invalid; want west,south,east,north in degrees", text)
		}
		sides[i] = int32(units)
	}
	west, south, east, north := sides[0], sides[1], sides[2], sides[3]
	switch {
	case south > north:
		return nil, serve.Invalid("bbox", "south must not be greater than north")
	case west > east:
		return []plane.Box{box(west, south, plane.MaxX, north), box(plane.MinX, south, east, north)}, nil
	}
	return []plane.Box{box(west, south, east, north)}, nil
}
