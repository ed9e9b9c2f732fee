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
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"
)

const usage = `The settings are environment variables, with these defaults:
  HOST, PORT   the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR     the data directory (` + defaultDir + `)
  USER_HEADER  the header in which your proxy names the user (X-User, only on localhost)
  ADMIN        the user who can upload borders (admin)`

const (
	defaultPort  = "8083"
	defaultDir   = "data/geo"
	maxBodyBytes = 64 << 20
	degree       = 10_000_000 // in the units of a point; one unit is at most 1.1 cm
)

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

// area returns square units, by the shoelace formula. It only ranks regions, so it may round.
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

// measure sets the bounding box and the area.
func (r *region) measure() {
	r.min = r.polygons[0][0][0]
	r.max = r.min
	for _, rings := range r.polygons {
		for _, p := range rings[0] {
			r.min = point{min(r.min.x, p.x), min(r.min.y, p.y)}
			r.max = point{max(r.max.x, p.x), max(r.max.y, p.y)}
		}
		r.area += rings[0].area()
		for _, hole := range rings[1:] {
			r.area -= hole.area()
		}
	}
}

// A dataset holds the regions of one upload. It never changes, so reading it needs no lock.
type dataset struct {
	byID   map[string]*region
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
	tenths, err := strconv.ParseInt(whole+(fraction + "00000000")[:8], 10, 64)
	rounded := math.Round(float64(tenths) / 10)
	return int64(rounded), err == nil && math.Abs(rounded) <= limit*degree
}

func toDegrees(units int64) float64 { return float64(units) / degree }

// UnmarshalJSON reads a GeoJSON position, and ignores its altitude.
func (p *point) UnmarshalJSON(data []byte) error {
	var numbers []json.Number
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
		Features []feature
		CRS      crs
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, fmt.Errorf("cannot read the file as one FeatureCollection: %w", err)
	}
	if file.Type != "FeatureCollection" || len(file.Features) == 0 {
		return nil, errors.New("the file must be a FeatureCollection with at least one feature")
	}

	d := &dataset{byID: map[string]*region{}}
	for i, f := range file.Features {
		id, idErr := f.property(u.IDProperty)
		name, nameErr := f.property(u.NameProperty)
		polygons, shapeErr := f.polygons()
		if err := cmp.Or(idErr, nameErr, shapeErr); err != nil {
			return nil, fmt.Errorf("features[%d]: %w", i, err)
		}
		if d.byID[id] != nil {
			return nil, fmt.Errorf("features[%d]: the ID %.100q is not unique", i, id)
		}

		r := &region{Layer: "neighbourhood", ID: id, Name: name, polygons: polygons}
		r.geometry = object{"type": f.Geometry.Type, "coordinates": f.Geometry.Coordinates}
		r.measure()
		d.byID[id] = r
	}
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
		err = cmp.Or(err, rings.validate())
	}
	return polygons, err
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
	for _, hole := range rings[1:] {
		if !slices.ContainsFunc(hole, rings[0].contains) || hole.area() > rings[0].area() {
			return errors.New("a hole is outside its polygon; use a MultiPolygon for islands")
		}
	}
	return nil
}

type service struct {
	admin, userHeader string
	active            atomic.Pointer[dataset] // nil before the first upload
	uploads           atomic.Int64            // the number of records in the journal

	mu      sync.Mutex // allows one upload at a time; lookups do not wait for it
	journal *journal
}

// activate stores an upload, replaces all regions in one step, and returns the upload's number.
func (s *service) activate(u upload) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, err := u.parse()
	if err != nil {
		return 0, problemf(400, "dataset-invalid", "%v", err)
	}
	if err := s.journal.append(u); err != nil {
		return 0, err
	}
	s.active.Store(d)
	return s.uploads.Add(1), nil
}

func (s *service) routes() []route {
	return []route{
		{"POST /datasets", s.postDataset, "id name activate force"},
		{"GET /runs/{id}", s.getRun, ""},
		{"GET /lookup", s.lookup, "lon lat"},
		{"GET /regions/{id}", s.getRegion, ""},
	}
}

type object = map[string]any

var errNoDataset = problemf(404, "no-dataset", "upload borders with POST /datasets first")

func (s *service) postDataset(w http.ResponseWriter, r *http.Request) error {
	user, err := caller(r, s.userHeader)
	query := r.URL.Query()
	switch {
	case err != nil:
		return err
	case user != s.admin:
		return problemf(403, "scope-missing", "only the user in ADMIN can upload borders")
	case query.Get("id") == "" || query.Get("name") == "":
		return problemf(400, "query-invalid", "id and name must each name a property in the file")
	case query.Get("activate") != "true" || query.Get("force") != "true":
		return problemf(400, "query-invalid", "add activate=true and force=true to replace all regions")
	case r.Header.Get("Content-Digest") != "":
		return problemf(400, "digest-invalid", "Content-Digest is not supported")
	}

	body, err := readBody(r)
	if err != nil {
		return err
	}
	number, err := s.activate(upload{string(body), query.Get("id"), query.Get("name")})
	if err != nil {
		return err
	}
	return writeJSON(w, 202, object{"id": fmt.Sprint(number), "state": "done"})
}

// getRun reports the state of an upload. The API lets an upload continue in the background, so
// clients poll this route. Here, every upload is done before it is acknowledged.
func (s *service) getRun(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	number, err := strconv.ParseInt(id, 10, 64)
	if err != nil || number < 1 || number > s.uploads.Load() {
		return problemf(404, "unknown", "run %.100q does not exist", id)
	}
	return writeJSON(w, 200, object{"id": id, "state": "done"})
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
		return problemf(400, "query-invalid", "lon must be from -180 to 180, lat from -90 to 90")
	}

	regions := []*region{}
	if found := d.locate(point{x, y}); found != nil {
		regions = append(regions, found)
	}
	return writeJSON(w, 200, object{"lon": toDegrees(x), "lat": toDegrees(y), "regions": regions})
}

func (s *service) getRegion(w http.ResponseWriter, r *http.Request) error {
	d := s.active.Load()
	if d == nil {
		return errNoDataset
	}
	id := r.PathValue("id")
	found := d.byID[id]
	if found == nil {
		return problemf(404, "unknown", "region %.100q does not exist", id)
	}

	w.Header().Set("Content-Type", "application/geo+json")
	body := object{"type": "Feature", "id": id, "properties": found, "geometry": found.geometry}
	return json.NewEncoder(w).Encode(body)
}

// run loads the data, and serves requests until ctx is canceled.
func run(ctx context.Context, getenv func(string) string, log *slog.Logger) error {
	dir := cmp.Or(getenv("DATA_DIR"), defaultDir)
	unlock, err := lockDir(dir, log)
	if err != nil {
		return err
	}
	defer unlock()

	s := &service{admin: cmp.Or(getenv("ADMIN"), "admin"), userHeader: getenv("USER_HEADER")}
	var last upload
	s.journal, err = openJournal(filepath.Join(dir, "journal"), log, func(u upload) {
		last = u
		s.uploads.Add(1)
	})
	if err != nil {
		return err
	}
	defer s.journal.file.Close()

	if s.uploads.Load() > 0 {
		d, err := last.parse()
		if err != nil {
			return fmt.Errorf("cannot load the last upload: %w", err)
		}
		s.active.Store(d)
	}
	return serve(ctx, getenv, log, s.routes())
}

// Plumbing: files and HTTP. Nothing below this line is specific to this service.

func main() {
	if len(os.Args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, os.Args[1]) {
		fmt.Println(usage)
		return
	}
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "ignoring %q: use environment variables (see -h)\n", os.Args[1:])
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	if os.Getenv("DONGNE_IGNORE_SIGNALS") != "" {
		signal.Ignore(os.Interrupt, syscall.SIGTERM) // The gateway's open requests need this service.
	}
	if os.Getenv("DONGNE_WATCH_STDIN") != "" {
		go func() {
			io.Copy(io.Discard, os.Stdin) // This returns when the gateway stops or is killed.
			stop()
		}()
	}
	if err := run(ctx, os.Getenv, slog.New(slog.NewJSONHandler(os.Stdout, nil))); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// rejectFullData fails if dir has files of the larger services, which this program would ignore.
func rejectFullData(dir string) error {
	service := "./" + filepath.Base(defaultDir)
	for _, mark := range []struct{ pattern, program string }{
		{"auth/store.json", "."},
		{"gateway/0000000000*.log", "."},
		{"store.json", service},
		{"timeline.json", service},
		{"*/0000000000*.log", service},
	} {
		if files, _ := fs.Glob(os.DirFS(dir), mark.pattern); len(files) > 0 {
			path, _ := filepath.Abs(dir)
			return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
				`"go run %s" in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
				filepath.Join(dir, files[0]), mark.program, path)
		}
	}
	return nil
}

// lockDir creates dir, and fails if it belongs to another process or program. Go has no portable
// file lock, so the owner listens on a socket in dir.
func lockDir(dir string, log *slog.Logger) (unlock func() error, err error) {
	if err := rejectFullData(dir); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	turn := filepath.Join(dir, "locking") // Only one process at a time may replace the socket.
	if err := os.Mkdir(turn, 0o700); errors.Is(err, os.ErrExist) {
		return nil, fmt.Errorf("DATA_DIR: another process is starting; if none is, remove %s", turn)
	}
	defer os.Remove(turn)
	path := filepath.Join(dir, "lock")
	if len(path) > 100 { // This is too long for a socket, so reach dir through a short link.
		link := filepath.Join(os.TempDir(), fmt.Sprint(time.Now().UnixNano()))
		target, _ := filepath.Abs(dir)
		os.Symlink(target, link) // If this fails, so does Listen.
		defer os.Remove(link)
		path = filepath.Join(link, "lock")
	}
	if conn, err := net.Dial("unix", path); err == nil {
		conn.Close()
		return nil, fmt.Errorf("DATA_DIR: another process is using %s; stop it, or set DATA_DIR", dir)
	}
	os.Remove(path) // A process that was killed leaves its socket behind.
	listener, err := net.Listen("unix", path)
	if err != nil { // Some file systems have no sockets.
		log.Warn("cannot lock DATA_DIR, so a second process would go unnoticed", "error", err)
		return func() error { return nil }, nil
	}
	go http.Serve(listener, http.NotFoundHandler())
	return listener.Close, nil
}

// A journal is a file with one record per line: the CRC-32 of its JSON in hex, a space, and that
// JSON. It is not safe for concurrent use.
type journal struct {
	file        *os.File
	size        int64 // after the last write
	isTemporary bool  // if so, the file may be deleted while it is open
}

// openJournal calls apply for each record. It drops an incomplete last line, which was never
// acknowledged, and fails for any other damage.
func openJournal[T any](path string, log *slog.Logger, apply func(T)) (*journal, error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		dir.Sync() // This makes a new file's name durable. Windows does not support it.
		dir.Close()
	}
	reader := bufio.NewReader(file)
	for offset := int64(0); ; {
		line, err := reader.ReadBytes('\n')
		if err == io.EOF {
			log.Info("journal loaded", "file", path, "bytes", offset, "dropped_bytes", len(line))
			return &journal{file: file, size: offset}, errors.Join(os.Truncate(path, offset), file.Sync())
		}
		_, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if err == nil && !bytes.Equal(line, journalLine(data)) {
			err = errors.New("wrong checksum; keep this file, and put back its damaged lines from a copy")
		}
		var record T
		if err := cmp.Or(err, decodeStrictly(bytes.NewReader(data), &record)); err != nil {
			file.Close()
			return nil, fmt.Errorf("cannot read %s at byte %d: %w", path, offset, err)
		}
		apply(record)
		offset += int64(len(line))
	}
}

// decodeStrictly rejects unknown fields. An older version of this program therefore stops at a
// newer one's data instead of misreading it, and no option in a request is ignored.
func decodeStrictly(r io.Reader, value any) error {
	decoder := json.NewDecoder(r)
	decoder.DisallowUnknownFields()
	return decoder.Decode(value)
}

func journalLine(data []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(data), data)
}

// append returns when the record is on disk. If the disk fails, it ends the process, because the
// file's content is unknown until the next start reads it.
func (j *journal) append(record any) error {
	data, err := json.Marshal(record)
	if err != nil {
		return err
	}
	j.exitIfChanged()
	written, err := j.file.Write(journalLine(data))
	j.size += int64(written)
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil && !errors.Is(err, os.ErrClosed) { // A shutdown closes the file.
		fmt.Fprintf(os.Stderr, "%v; check the disk, and start again\n", err)
		os.Exit(1)
	}
	return err
}

// exitIfChanged ends the process if the file has lost its name or its end. For example, sed -i
// replaces a file, and no start would then find the lines that are appended to the old one.
func (j *journal) exitIfChanged() {
	opened, err := j.file.Stat() // If this fails, so does the write.
	named, cause := os.Stat(j.file.Name())
	if err == nil && !j.isTemporary && (!os.SameFile(opened, named) || opened.Size() < j.size) {
		cause = cmp.Or(cause, fmt.Errorf("%s was replaced or shortened", j.file.Name()))
		fmt.Fprintf(os.Stderr, "the journal changed while in use: %v; check it, and start again\n", cause)
		os.Exit(1)
	}
}

//go:embed openapi.yaml
var openapi []byte

// A route's handler writes a response or returns an error. The client sees only errors from
// problemf. Any other error is logged, and becomes a 500. An error after the response has started
// breaks the connection.
type route struct {
	pattern string
	handle  func(http.ResponseWriter, *http.Request) error
	query   string // the names of the allowed query parameters, separated by spaces
}

// serve handles requests until ctx is canceled, and then lets the open ones finish.
func serve(ctx context.Context, getenv func(string) string, log *slog.Logger, routes []route) error {
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	server := &http.Server{
		Handler:      newMux(log, routes),
		ReadTimeout:  time.Minute,
		WriteTimeout: time.Minute,
		IdleTimeout:  3 * time.Minute, // longer than a proxy's, or a request could be lost
	}
	log.Info("listening", "addr", listener.Addr().String())
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	return server.Shutdown(ctx)
}

// newMux returns a handler that calls the routes, responds with their errors, and logs each request.
func newMux(log *slog.Logger, routes []route) http.HandlerFunc {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "openapi.yaml") // relative, because a proxy may add a prefix
		w.WriteHeader(302)
	})
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, 200, map[string]string{"status": "ok"})
	})
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi) // as text/plain, because a browser would download application/yaml
	})
	for _, route := range routes {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			w.(*recorder).err = route.call(w, r)
		})
	}

	return func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		result := &recorder{ResponseWriter: w, level: slog.LevelInfo}
		// This limits the body in a copy of r. If r.Body itself were replaced, net/http would wait
		// for a rejected upload that a client with "Expect: 100-continue" never sends.
		http.MaxBytesHandler(mux, maxBodyBytes).ServeHTTP(result, r)

		status := cmp.Or(result.status, 200)
		p := problemf(500, "internal", "see the server's log for the cause")
		if result.err != nil {
			errors.As(result.err, &p)
			status = p.Status
		}
		if status >= 500 {
			result.level = slog.LevelError
		}
		// The client's text is shortened, so that long requests cannot fill the disk.
		log.Log(r.Context(), result.level, "request",
			"method", fmt.Sprintf("%.20s", r.Method), "path", fmt.Sprintf("%.200s", r.URL.Path),
			"status", status, "seconds", time.Since(start).Seconds(), "error", result.err)

		if result.err != nil && result.status != 0 {
			panic(http.ErrAbortHandler) // The response has started, so it is too late for a problem.
		}
		if result.err != nil {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(p.Status)
			json.NewEncoder(w).Encode(p)
		}
	}
}

// A recorder holds the status that a handler wrote, or the error that it returned.
type recorder struct {
	http.ResponseWriter
	status int // 0 until the response has started
	err    error
	level  slog.Level // of the request's log line; a handler can lower it to omit the line
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.status = cmp.Or(r.status, 200)
	return r.ResponseWriter.Write(data)
}

// FlushError is called by http.ResponseController. A flush starts the response, even without data.
func (r *recorder) FlushError() error {
	r.status = cmp.Or(r.status, 200)
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// call checks the query and runs the handler. It turns a panic into an error.
func (route route) call(w http.ResponseWriter, r *http.Request) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
		}
	}()
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return problemf(400, "query-invalid", "%v", err)
	}
	for name, values := range query {
		if len(values) > 1 || !slices.Contains(strings.Fields(route.query), name) {
			return problemf(400, "query-invalid", "%q is repeated or is not supported", name)
		}
	}
	return route.handle(w, r)
}

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

// Error returns the text for the log. It shortens the detail, which can quote the request.
func (p problem) Error() string { return fmt.Sprintf("%d %s: %.300s", p.Status, p.Code, p.Detail) }

func problemf(status int, code, format string, args ...any) problem {
	return problem{status, code, fmt.Sprintf(format, args...)}
}

var (
	userPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	localHost   = regexp.MustCompile(`^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$`)
)

// caller returns the user that a proxy has put in the given header. Without a proxy, it trusts
// X-User, but only under a local name, so that a website cannot send it by DNS rebinding.
func caller(r *http.Request, header string) (string, error) {
	if header == "" && !localHost.MatchString(r.Host) {
		return "", problemf(421, "host-not-loopback", "use localhost, or a proxy with USER_HEADER")
	}
	header = cmp.Or(header, "X-User")
	user := strings.Join(r.Header.Values(header), ",")
	if user == "" {
		return "", problemf(401, "unauthenticated", "the header %s is missing; see USER_HEADER", header)
	}
	if !userPattern.MatchString(user) {
		return "", problemf(400, "user-invalid", "%s must match %s", header, userPattern)
	}
	return user, nil
}

func readBody(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, problemf(413, "body-too-large", "the body exceeds %d bytes", maxBodyBytes)
	}
	if err != nil {
		return nil, problemf(400, "body-unreadable", "cannot read the body: %v", err)
	}
	return body, nil
}

func writeJSON(w http.ResponseWriter, status int, value any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(value)
}
