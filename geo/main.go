// Command geo finds the neighborhood that contains a point. You upload the borders as GeoJSON,
// and it stores them on disk and serves lookups from memory.
//
// The invariant: every point of the land is in exactly one region, even on a border or a corner.
// Three rules ensure this:
//
//  1. Coordinates are integers, so two neighbors always agree on a point's side of their border.
//  2. Regions are half-open. A point on a border belongs to the side east of it, or to the side
//     north of it if the border is exactly horizontal. This includes coasts and holes.
//  3. Where the file's regions overlap, the smallest one wins.
//
// Here, p and q are in B, and r is in A. The sea is east of s, so s is in no region:
//
//	+-------+-------+
//	|   A   p   B   s
//	+---r---q-------+
//	|       C       |
//	+---------------+
//
// Start reading at ring.contains for the geometry, and at routes for the API.
package main

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"unicode"
	"unicode/utf8"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

//go:embed openapi.yaml
var openapi []byte

var usage = serve.Usage(defaultPort, defaultDir) + serve.UserHeaderUsage + `
  ADMIN            the user who can upload borders (admin)`

const (
	defaultPort     = "8083"
	defaultDir      = "data/geo"
	maxBodyBytes    = 64 << 20
	defaultPageSize = 100
	maxPageSize     = 1000
	degree          = 10_000_000 // in the units of a point; one unit is at most 1.1 cm
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	log := serve.SetUpProcess(ctx, stop, usage)
	serve.ExitOnError(run(ctx, os.Getenv, log))
}

// A point has a longitude x and a latitude y. In JSON, it is [longitude, latitude] in degrees.
type point struct{ x, y int64 }

// A ring is a closed line: its last point equals its first. It may run in either direction.
type ring []point

// contains casts a ray from p to the west. The ray ends outside the ring, so p is inside if the ray
// crosses an odd number of edges.
func (r ring) contains(p point) bool {
	inside := false
	for i := 1; i < len(r); i++ {
		low, high := r[i-1], r[i]
		if low.y > high.y {
			low, high = high, low
		}
		// An edge includes its lower end, but not its upper end. A ray through a vertex
		// therefore acts as if it passed just north of it, and never hits a horizontal edge.
		if p.y < low.y || p.y >= high.y {
			continue
		}
		// The ray hits the edge if p is on it or east of it. This compares two slopes without
		// dividing. A product is at most 360° × 180°, or 6.5e18, which fits in an int64.
		if (p.x-low.x)*(high.y-low.y) >= (high.x-low.x)*(p.y-low.y) {
			inside = !inside
		}
	}
	return inside
}

// area returns the ring's area in square units, by the shoelace formula. It only ranks regions, so
// rounding errors do no harm.
func (r ring) area() float64 {
	sum := 0.0
	for i := 1; i < len(r); i++ {
		sum += float64((r[i].x - r[i-1].x) * (r[i].y + r[i-1].y))
	}
	return math.Abs(sum) / 2
}

// A polygon is an outer ring, followed by its holes.
type polygon []ring

func (rings polygon) contains(p point) bool {
	for _, hole := range rings[1:] {
		if hole.contains(p) {
			return false
		}
	}
	return rings[0].contains(p)
}

// A region is a neighborhood. It has several polygons if it has islands.
type region struct {
	Layer string `json:"layer"`
	ID    string `json:"id"`
	Name  string `json:"name"`

	geometry object // as in the file
	polygons []polygon
	min, max point // the corners of its bounding box
	area     float64
}

// measure sets the bounding box and the area. It fails if a hole is larger than its outer ring, or
// has no point inside it. To avoid quadratic time, only the box decides once edgeBudget is spent.
func (r *region) measure(edgeBudget *int64) error {
	r.min = r.polygons[0][0][0]
	r.max = r.min
	for _, rings := range r.polygons {
		for _, p := range rings[0] {
			r.min = point{min(r.min.x, p.x), min(r.min.y, p.y)}
			r.max = point{max(r.max.x, p.x), max(r.max.y, p.y)}
		}
		mayContain := func(p point) bool {
			*edgeBudget -= int64(len(rings[0]))
			inBox := r.min.x <= p.x && p.x <= r.max.x && r.min.y <= p.y && p.y <= r.max.y
			return inBox && (*edgeBudget < 0 || rings[0].contains(p))
		}
		outerArea := rings[0].area()
		r.area += outerArea
		for _, hole := range rings[1:] {
			if !slices.ContainsFunc(hole, mayContain) || hole.area() > outerArea {
				return errors.New("a hole is outside its polygon; use a MultiPolygon for islands")
			}
			r.area -= hole.area()
		}
	}
	return nil
}

// A dataset holds the regions of one upload. It never changes, so reading it needs no lock.
type dataset struct {
	byID   map[string]*region
	ids    []string  // sorted
	byArea []*region // smallest first; IDs break ties, so the file's order never matters
}

// locate returns the smallest region that contains p, or nil if there is none.
func (d *dataset) locate(p point) *region {
	if p.x == 180*degree {
		p.x = -180 * degree // This is the same meridian, and the land east of it starts here.
	}
	p.y = min(p.y, 90*degree-1) // No region is north of the North Pole.

	for _, r := range d.byArea {
		if p.x < r.min.x || p.x > r.max.x || p.y < r.min.y || p.y > r.max.y {
			continue
		}
		for _, polygon := range r.polygons {
			if polygon.contains(p) {
				return r
			}
		}
	}
	return nil
}

// parseDegrees converts a number from -limit to limit to the nearest unit. It rounds the decimal
// digits, because the error of a float64 could round an exact half up or down.
func parseDegrees(text string, limit float64) (units int64, ok bool) {
	value, err := strconv.ParseFloat(text, 64)
	if err != nil || strings.Trim(text, "+-.0123456789eE") != "" {
		return 0, false
	}
	if strings.ContainsAny(text, "eE") {
		text = strconv.FormatFloat(value, 'f', -1, 64)
	}
	whole, fraction, _ := strings.Cut(text, ".")
	// A unit has seven decimals, so eight give tenths of a unit.
	fraction = (fraction + "00000000")[:8]
	tenths, err := strconv.ParseInt(whole+fraction, 10, 64)
	rounded := math.Round(float64(tenths) / 10)
	return int64(rounded), err == nil && math.Abs(rounded) <= limit*degree
}

func toDegrees(units int64) float64 { return float64(units) / degree }

// UnmarshalJSON reads a GeoJSON position, and ignores its altitude.
func (p *point) UnmarshalJSON(data []byte) error {
	numbers := make([]json.Number, 0, 3) // Growing it would cost an allocation for each point.
	err := json.Unmarshal(data, &numbers)
	if err != nil || len(numbers) < 2 {
		return fmt.Errorf("got %.60s, want [longitude, latitude]", data)
	}
	x, validX := parseDegrees(numbers[0].String(), 180)
	y, validY := parseDegrees(numbers[1].String(), 90)
	if !validX || !validY {
		return fmt.Errorf("%.60s is not [longitude, latitude]; is it swapped, or in meters?", data)
	}
	*p = point{x, y}
	return nil
}

// A feature is a region in GeoJSON (RFC 7946).
type feature struct {
	ID         json.RawMessage
	Properties map[string]json.RawMessage
	CRS        crs
	Geometry   struct {
		Type        string
		Coordinates json.RawMessage
		CRS         crs
	}
}

// A crs names the coordinate system in older GeoJSON. Decoding fails unless that is WGS 84, because
// degrees in another system look valid, but can be hundreds of meters off.
type crs struct{}

var wgs84 = regexp.MustCompile(`(?i)^null$|\b(CRS:?84|4326)\b`)

func (*crs) UnmarshalJSON(data []byte) error {
	if !wgs84.Match(data) {
		return fmt.Errorf("the crs %.200s is not WGS 84; use ogr2ogr -t_srs EPSG:4326", data)
	}
	return nil
}

// An upload is a record of the journal: a file, and the properties that hold its IDs and names.
type upload struct {
	File, IDProperty, NameProperty string
}

// parse reads a FeatureCollection. One invalid feature fails the entire file, because skipping it
// would leave a gap in the map.
func (u upload) parse() (*dataset, error) {
	data := []byte(strings.TrimPrefix(u.File, "\uFEFF")) // Windows adds this byte order mark.
	if !utf8.Valid(data) {
		return nil, errors.New("the file is not UTF-8; decompress it, or convert it with iconv")
	}
	var file struct {
		Type     string
		Features json.RawMessage
		CRS      crs
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, fmt.Errorf("cannot read the file as one FeatureCollection: %w", err)
	}
	// Decoding all features first would need hundreds of bytes for each {} in the file.
	features := json.NewDecoder(bytes.NewReader(file.Features))
	first, _ := features.Token()
	if file.Type != "FeatureCollection" || first != json.Delim('[') || !features.More() {
		return nil, errors.New("the file must be a FeatureCollection with at least one feature")
	}

	d := &dataset{byID: map[string]*region{}}
	edgeBudget := 20 * int64(len(data)) // Visiting these edges takes less time than decoding.
	for i := 0; features.More(); i++ {
		var f feature
		decodeErr := features.Decode(&f)
		id, idErr := f.property(u.IDProperty)
		name, nameErr := f.property(u.NameProperty)
		polygons, shapeErr := f.polygons()
		if err := cmp.Or(decodeErr, idErr, nameErr, shapeErr); err != nil {
			return nil, fmt.Errorf("features[%d]: %w", i, err)
		}
		if d.byID[id] != nil {
			return nil, fmt.Errorf("features[%d]: the ID %.100q is not unique", i, id)
		}

		r := &region{Layer: "neighbourhood", ID: id, Name: name, polygons: polygons}
		r.geometry = object{"type": f.Geometry.Type, "coordinates": f.Geometry.Coordinates}
		if err := r.measure(&edgeBudget); err != nil {
			return nil, fmt.Errorf("features[%d]: %w", i, err)
		}
		d.byID[id] = r
	}
	d.ids = slices.Sorted(maps.Keys(d.byID))
	d.byArea = slices.SortedFunc(maps.Values(d.byID), func(a, b *region) int {
		return cmp.Or(cmp.Compare(a.area, b.area), cmp.Compare(a.ID, b.ID))
	})
	return d, nil
}

var integerPattern = regexp.MustCompile(`^-?\d+(\.0)?$`) // Spreadsheets write 11 as 11.0.

// property returns a string or integer as text. The key "id" can also mean the feature's own ID.
func (f feature) property(key string) (string, error) {
	value := f.Properties[key]
	if value == nil && key == "id" {
		value = f.ID
	}
	if integerPattern.Match(value) {
		return strings.TrimSuffix(string(value), ".0"), nil
	}

	var text string
	err := json.Unmarshal(value, &text)
	text = strings.TrimSpace(text)
	if err != nil || text == "" {
		return "", fmt.Errorf("the property %q is missing, or is not a string or integer", key)
	}
	if strings.ContainsRune(text, utf8.RuneError) || strings.ContainsFunc(text, unicode.IsControl) {
		return "", fmt.Errorf("%.100q has an invalid character, perhaps from a wrong encoding", text)
	}
	return text, nil
}

func (f feature) polygons() (polygons []polygon, err error) {
	switch f.Geometry.Type {
	case "Polygon":
		polygons = make([]polygon, 1)
		err = json.Unmarshal(f.Geometry.Coordinates, &polygons[0])
	case "MultiPolygon":
		err = json.Unmarshal(f.Geometry.Coordinates, &polygons)
	}
	if err != nil {
		return nil, fmt.Errorf("coordinates: %w", err)
	}
	if len(polygons) == 0 {
		return nil, errors.New("the geometry must be a Polygon or a nonempty MultiPolygon")
	}
	for _, rings := range polygons {
		if err := rings.validate(); err != nil {
			return nil, err
		}
	}
	return polygons, nil
}

// validate finds the defects that are cheap to detect. It does not notice edges that cross.
func (rings polygon) validate() error {
	if len(rings) == 0 {
		return errors.New("a polygon has no rings")
	}
	for _, r := range rings {
		if len(r) < 4 || r[0] != r[len(r)-1] {
			return errors.New("a ring must have at least four points, and end at its first point")
		}
		for i := 1; i < len(r); i++ {
			a, b := r[i-1], r[i]
			alongPole := a.y == b.y && max(a.y, -a.y) == 90*degree
			if max(a.x-b.x, b.x-a.x) > 180*degree && !alongPole {
				return errors.New("an edge spans more than 180°; cut it at the antimeridian")
			}
		}
	}
	return nil
}

type service struct {
	serve.Access
	active atomic.Pointer[dataset] // nil before the first upload

	mu      sync.Mutex // allows one upload at a time; lookups do not wait for it
	journal *journal.Journal[upload]
	last    *upload // the journal's last record, until its regions are active
}

// apply does not parse the upload, because startup needs only the last one.
func (s *service) apply(u upload) { s.last = &u }

// activate replaces all regions in one step. The dataset must come from the last upload.
func (s *service) activate(d *dataset) {
	s.active.Store(d)
	s.last = nil
}

// checkKept fails if next lacks one of these IDs, and d has it. Before the first upload, d is nil.
func (d *dataset) checkKept(next *dataset, ids []string) error {
	if d == nil {
		return nil
	}
	var lost []string
	for _, id := range ids {
		if d.byID[id] != nil && next.byID[id] == nil {
			lost = append(lost, id)
		}
	}
	if lost == nil {
		return nil
	}
	return serve.Errorf(409, "regions-in-use", "the file lacks the IDs of regions that are in use, "+
		"such as %q (%d in all); use those IDs in the file, or send keep=none to hide their data",
		lost[:min(10, len(lost))], len(lost))
}

// store writes a valid upload to the journal, and activates it.
func (s *service) store(u upload, keptIDs []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := u.parse()
	if err != nil {
		return serve.Errorf(400, "dataset-invalid", "%v", err)
	}
	if err := s.active.Load().checkKept(d, keptIDs); err != nil {
		return err
	}
	if err := s.journal.Append(u); err != nil {
		return err
	}
	s.activate(d)
	return nil
}

func (s *service) routes() []serve.Route {
	return []serve.Route{
		{Pattern: "POST /datasets", Handle: s.WithAdmin(s.postDataset), Query: "id name keep"},
		{Pattern: "GET /lookup", Handle: s.lookup, Query: "lon lat"},
		{Pattern: "GET /regions", Handle: s.listRegions, Query: "limit cursor"},
		{Pattern: "GET /regions/{id}", Handle: s.getRegion},
		{Pattern: "GET /metrics", Handle: s.WithOperator(serve.WriteMetrics)},
		serve.DebugRoute(s.WithOperator),
	}
}

type object = map[string]any

var errNoDataset = serve.Errorf(404, "no-dataset", "upload borders with POST /datasets first")

func (s *service) postDataset(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	if query.Get("id") == "" || query.Get("name") == "" {
		return serve.Errorf(400, "query-invalid", "id and name must each name a property in the file")
	}
	body, err := serve.ReadBody(r)
	if err != nil {
		return err
	}
	keptIDs := strings.Split(query.Get("keep"), ",")
	file := upload{string(body), query.Get("id"), query.Get("name")}
	return serve.NoContent(w, s.store(file, keptIDs))
}

func (s *service) lookup(w http.ResponseWriter, r *http.Request) error {
	d := s.active.Load()
	if d == nil {
		return errNoDataset
	}
	query := r.URL.Query()
	x, validX := parseDegrees(query.Get("lon"), 180)
	y, validY := parseDegrees(query.Get("lat"), 90)
	if !validX || !validY {
		return serve.Errorf(400, "query-invalid", "lon must be from -180 to 180, lat from -90 to 90")
	}

	regions := []*region{}
	if found := d.locate(point{x, y}); found != nil {
		regions = append(regions, found)
	}
	body := object{"lon": toDegrees(x), "lat": toDegrees(y), "regions": regions}
	return serve.WriteJSON(w, 200, body)
}

// listRegions responds with a page of regions, without their shapes. The cursor is the ID at which
// the page starts, so it stays valid after an upload.
func (s *service) listRegions(w http.ResponseWriter, r *http.Request) error {
	d := s.active.Load()
	if d == nil {
		return errNoDataset
	}
	limit, err := serve.ReadLimit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return err
	}
	start, _ := slices.BinarySearch(d.ids, r.URL.Query().Get("cursor"))
	end := min(start+limit, len(d.ids))
	items := []*region{}
	for _, id := range d.ids[start:end] {
		items = append(items, d.byID[id])
	}
	page := object{"items": items}
	if end < len(d.ids) {
		page["next"] = d.ids[end]
	}
	return serve.WriteJSON(w, 200, page)
}

func (s *service) getRegion(w http.ResponseWriter, r *http.Request) error {
	d := s.active.Load()
	if d == nil {
		return errNoDataset
	}
	id := r.PathValue("id")
	found := d.byID[id]
	if found == nil {
		return serve.Errorf(404, "unknown", "region %.100q does not exist", id)
	}

	w.Header().Set("Content-Type", "application/geo+json")
	body := object{"type": "Feature", "id": id, "properties": found, "geometry": found.geometry}
	return json.NewEncoder(w).Encode(body)
}

// run loads the data, and serves requests until ctx is canceled or a write fails.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir, err := journal.LockDir(cmp.Or(getenv("DATA_DIR"), defaultDir), "journal", log)
	if err != nil {
		return err
	}
	defer dir.Close()
	access, err := serve.OpenAccess(getenv, dir)
	if err != nil {
		return err
	}

	s := &service{Access: access}
	s.journal, err = journal.Open(dir, "journal", s.apply)
	if err != nil {
		return err
	}
	if s.last != nil {
		d, err := s.last.parse()
		if err != nil {
			return fmt.Errorf("cannot load the last upload: %w", err)
		}
		s.activate(d)
	}

	handler := serve.Handler(openapi, maxBodyBytes, s.routes())
	server := &http.Server{Addr: serve.Addr(getenv, defaultPort), Handler: handler}
	err = serve.ListenUntil(ctx, log, dir, server)
	return errors.Join(err, serve.Shutdown(server))
}
