package api

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"dongne/full/geo/archive"
	"dongne/full/geo/source"
	"dongne/full/internal/charset"
	"dongne/full/internal/serve"
)

// datasets lists the datasets, the timeline and the recent runs.
func (h *handlers) datasets(w http.ResponseWriter, _ *http.Request) error {
	runs := h.archive.Runs()
	for i := range runs {
		replaceNilCollections(&runs[i])
	}
	return serve.JSON(w, http.StatusOK, struct {
		Items    []archive.Version `json:"items"`
		Timeline []archive.Entry   `json:"timeline"`
		Runs     []archive.Run     `json:"runs"`
		Damaged  map[string]string `json:"damaged,omitempty"`
	}{h.archive.Versions(), h.timeline(), runs, h.archive.Damaged()})
}

// timeline returns the entries of the timeline. The result is never nil.
func (h *handlers) timeline() []archive.Entry {
	return append([]archive.Entry{}, h.archive.View().Entries...)
}

// replaceNilCollections replaces the nil collections of a run with empty ones, so that its JSON has no null.
func replaceNilCollections(r *archive.Run) {
	r.Stages = append([]archive.Stage{}, r.Stages...)
	if r.Findings == nil {
		r.Findings = map[string]int{}
	}
}

// sendRun responds with a run. If err is not nil, it writes nothing and returns err.
func sendRun(w http.ResponseWriter, status int, r archive.Run, err error) error {
	if err != nil {
		return err
	}
	replaceNilCollections(&r)
	return serve.JSON(w, status, r)
}

// upload stores a file and queues a run that builds a dataset from it.
func (h *handlers) upload(w http.ResponseWriter, r *http.Request) error {
	o, err := parseUploadQuery(r)
	if err != nil {
		return err
	}
	if strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/") {
		return serve.Problem(http.StatusUnsupportedMediaType, "content-type",
			"multipart forms are not supported; send the file as the request body, "+
				"for example with curl --data-binary @FILE")
	}
	_, typeParams, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	o.Charset = charset.Label(typeParams["charset"]).String()
	o.SHA256, err = parseDigest(r.Header.Get("Content-Digest"))
	if err != nil {
		return err
	}
	o.Bytes = max(r.ContentLength, 0)
	if o.Bytes > archive.MaxUploadBytes {
		return fmt.Errorf("%w: it has %d bytes, but the limit is %d (1 GiB); compress it with gzip, "+
			"or run \"geo build FILE -out land.geo\" and upload land.geo",
			archive.ErrTooLarge, o.Bytes, archive.MaxUploadBytes)
	}
	serve.LimitBody(r, archive.MaxUploadBytes+1) // the archive enforces the limit
	run, err := h.archive.Add(r.Body, o)
	return sendRun(w, http.StatusAccepted, run, err)
}

// parseUploadQuery returns the options in the URL of an upload.
func parseUploadQuery(r *http.Request) (archive.Options, error) {
	values, err := serve.Parameters(r,
		[]string{"valid_from", "id", "name", "layers", "crs", "source", "activate", "force"})
	if err != nil {
		return archive.Options{}, err
	}
	activate, activateErr := parseBool(values, "activate")
	force, forceErr := parseBool(values, "force")
	return archive.Options{
		Source:    values.Get("source"),
		ValidFrom: values.Get("valid_from"),
		ID:        values.Get("id"),
		Name:      values.Get("name"),
		Layers:    values.Get("layers"),
		CRS:       values.Get("crs"),
		Activate:  activate,
		Force:     force,
	}, cmp.Or(activateErr, forceErr)
}

// parseBool returns the value of a Boolean query parameter, which defaults to false.
func parseBool(values url.Values, name string) (bool, error) {
	if values.Get(name) == "" {
		return false, nil
	}
	value, err := strconv.ParseBool(values.Get(name))
	if err != nil {
		return false, serve.Invalid(name, "%.100q must be true or false", values.Get(name))
	}
	return value, nil
}

// parseDigest returns the hexadecimal SHA-256 in a Content-Digest header (RFC 9530), or "" if the
// header has none.
func parseDigest(header string) (string, error) {
	for part := range strings.SplitSeq(header, ",") {
		text, ok := strings.CutPrefix(strings.TrimSpace(part), "sha-256=:")
		if !ok {
			continue
		}
		sum, err := base64.StdEncoding.DecodeString(strings.TrimSuffix(text, ":"))
		if err != nil || len(sum) != 32 {
			return "", serve.Problem(http.StatusBadRequest, "digest-invalid",
				"Content-Digest: %.100q is invalid; want sha-256=:BASE64:", header)
		}
		return hex.EncodeToString(sum), nil
	}
	return "", nil
}

// run responds with one run.
func (h *handlers) run(w http.ResponseWriter, r *http.Request) error {
	run, err := h.archive.Run(r.PathValue("id"))
	return sendRun(w, http.StatusOK, run, err)
}

// demo queues a run that builds the demo dataset.
func (h *handlers) demo(w http.ResponseWriter, _ *http.Request) error {
	run, err := Demo(h.archive)
	return sendRun(w, http.StatusAccepted, run, err)
}

// report responds with a dataset's build report.
func (h *handlers) report(w http.ResponseWriter, r *http.Request) error {
	d, err := h.archive.Dataset(r.PathValue("version"))
	if err != nil {
		return err
	}
	response := struct {
		Counts   map[string]int   `json:"counts"`
		Findings []source.Finding `json:"findings"`
		Repaired source.Repaired  `json:"repaired,omitzero"`
		Pictures []string         `json:"pictures"`
	}{map[string]int{}, source.WithTexts(d.Report.Findings), d.Report.Repaired, []string{}}
	if len(response.Repaired.Largest) > 0 {
		response.Repaired.Largest = source.WithTexts(response.Repaired.Largest)
	}
	maps.Copy(response.Counts, d.Report.Counts)
	for _, p := range d.Pictures {
		response.Pictures = append(response.Pictures, p.Name)
	}
	return serve.JSON(w, http.StatusOK, response)
}

// picture responds with an SVG image from a dataset. Each image shows one stage of the splitting of
// neighborhoods into blocks.
func (h *handlers) picture(w http.ResponseWriter, r *http.Request) error {
	d, err := h.archive.Dataset(r.PathValue("version"))
	if err != nil {
		return err
	}
	for _, p := range d.Pictures {
		if p.Name == r.PathValue("name") {
			// The SVG contains region names from an upload, so forbid scripts in case a name was
			// not escaped.
			w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
			w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
			return send(w, []string{"image/svg+xml"}, []byte(p.SVG))
		}
	}
	return serve.Problem(http.StatusNotFound, "unknown",
		"picture %.100q does not exist", r.PathValue("name"))
}

// diff responds with the changes between two datasets.
func (h *handlers) diff(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"from"})
	if err != nil {
		return err
	}
	to := r.PathValue("version")
	day, err := h.archive.StartDate(to)
	if err != nil {
		return err
	}
	from := cmp.Or(values.Get("from"), findPrevious(h.archive.View().Entries, to, day))
	if from == "" {
		return serve.Invalid("from",
			"no other dataset is active on %s; specify the version to compare with", day)
	}
	// Check that the version to compare with still exists. Otherwise, a 304 or the cached diff
	// would hide that it was deleted.
	if _, err := h.archive.StartDate(from); err != nil {
		return err
	}
	if notModified(w, r, `"`+from+"-"+to+`"`, "no-cache") {
		return nil
	}
	body, err := h.lastDiff.get(r.Context(), h.archive, from, to)
	if err != nil {
		return err
	}
	return send(w, typeJSON, body)
}

// findPrevious returns the version that would be active on a day if the given version were not in
// the timeline. It returns "" if there would be none.
func findPrevious(entries []archive.Entry, version, day string) (previous string) {
	for _, e := range entries {
		if e.ValidFrom <= day && e.Version != version {
			previous = e.Version
		}
	}
	return previous
}

// A diffCache holds the most recent diff. Comparing two datasets of an entire country takes about a
// second. The mutex lets only one diff be computed at a time, which leaves the other CPUs for
// lookups.
type diffCache struct {
	mu       sync.Mutex
	from, to string
	body     []byte
}

// get returns the diff between two versions as JSON.
func (c *diffCache) get(ctx context.Context, a *archive.Archive, from, to string) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from != c.from || to != c.to {
		changes, err := a.Diff(ctx, from, to)
		if err != nil {
			return nil, err
		}
		c.from, c.to, c.body = from, to, changes.Diff
	}
	return c.body, nil
}

// activate adds a dataset to the timeline, and responds with the new timeline.
func (h *handlers) activate(w http.ResponseWriter, r *http.Request) error {
	var request struct {
		Force bool `json:"force"`
	}
	if r.ContentLength != 0 {
		if err := serve.Decode(r, &request); err != nil {
			return err
		}
	}
	if err := h.archive.Activate(r.PathValue("version"), request.Force); err != nil {
		return err
	}
	return serve.List(w, h.timeline(), "")
}

// timelineHandler returns a handler that calls apply with the version in the request's path, and
// responds with the new timeline.
func (h *handlers) timelineHandler(apply func(a *archive.Archive, version string) error) serve.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := apply(h.archive, r.PathValue("version")); err != nil {
			return err
		}
		return serve.List(w, h.timeline(), "")
	}
}
