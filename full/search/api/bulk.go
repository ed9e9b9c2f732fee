package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/charset"
	"dongne/full/internal/serve"
	"dongne/full/search/convert"
	"dongne/full/search/node"
)

const (
	maxBulkBytes  = 8 << 20
	maxRowsBytes  = 2 * maxBulkBytes // the size of CSV rows after conversion to JSON
	maxBulkLines  = 10_000           // not counting empty lines
	maxRejections = 100              // a response lists this many, but counts all rejections
)

// rejection describes a line that was not stored.
type rejection struct {
	Line   int64  `json:"line"`
	ID     string `json:"id,omitempty"`
	Reason string `json:"reason"`
}

// bulkResponse is the response to a bulk request.
type bulkResponse struct {
	Accepted int              `json:"accepted"`
	Rejected []rejection      `json:"rejected"`
	Total    int              `json:"rejected_total"`
	Skipped  int              `json:"skipped,omitempty"`
	Position string           `json:"position,omitempty"`
	Causes   []*convert.Cause `json:"causes,omitempty"`
	Columns  []string         `json:"columns,omitempty"`
	Fields   []string         `json:"fields,omitempty"`
	Warning  string           `json:"warning,omitempty"`
	TimeZone string           `json:"time_zone,omitempty"`
}

// bulkRequest is a parsed bulk request.
type bulkRequest struct {
	options convert.Options
	now     time.Time

	writes      []node.Write
	lineNumbers []int64 // lineNumbers[i] is the line that writes[i] came from
	rejections  []rejection
	skipped     int
	summary     *convert.Summary
	usesZone    bool // whether a date might have been read in the server's time zone
}

func (h *handlers) bulk(w http.ResponseWriter, r *http.Request) error {
	if coding := r.Header.Get("Content-Encoding"); coding != "" && coding != "identity" {
		return serve.Problem(http.StatusUnsupportedMediaType, "content-encoding",
			"Content-Encoding %q is not supported; send the body uncompressed", coding)
	}
	serve.LimitBody(r, maxBulkBytes)
	b, err := h.readBulk(r)
	if err != nil {
		return err
	}
	if len(b.writes)+len(b.rejections) == 0 {
		return serve.Problem(http.StatusBadRequest, "no-lines",
			"the body has no listings; send JSON lines, a JSON array, or CSV with at least one row")
	}
	writeErrs, err := h.deriveRegions(r.Context(), b.writes)
	if err != nil {
		return err
	}
	b.rejectWrites(writeErrs)
	var written node.WriteResult
	if len(b.writes) > 0 {
		written, err = h.write(w, r, b.writes)
		if err != nil {
			return err
		}
	}
	return serve.JSON(w, http.StatusOK, b.response(written.Position))
}

// An errorRecorder records the error that interrupted reading a request's body.
type errorRecorder struct {
	io.Reader
	err error
}

// Read implements io.Reader.
func (e *errorRecorder) Read(p []byte) (int, error) {
	n, err := e.Reader.Read(p)
	if err != nil && err != io.EOF {
		e.err = err
	}
	return n, err
}

// readBulk parses a request. It records each invalid line as a rejection and continues. It returns
// an error only if the request as a whole is invalid.
func (h *handlers) readBulk(r *http.Request) (*bulkRequest, error) {
	now := h.now()
	_, mediaParams, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	b := &bulkRequest{now: now, options: convert.Options{
		Zone:     now.Location(),
		Encoding: charset.Label(mediaParams["charset"]),
		Currency: h.currency,
		Prefix:   "?columns=",
	}}
	var optionNames []string
	for _, option := range convert.AllOptions {
		optionNames = append(optionNames, option.Name)
	}
	parameters, parameterErr := serve.Parameters(r, optionNames)
	for _, name := range optionNames {
		if err := b.options.Set(name, parameters.Get(name)); err != nil {
			return nil, serve.Invalid(name, "%v", err)
		}
	}

	body := &errorRecorder{Reader: r.Body}
	lines, err := convert.Open(body, &b.options)
	// Existing clients send JSON with unknown query parameters, such as ?pretty, so unknown
	// parameters are normally ignored. They are rejected if the body is CSV, or if the request also
	// has an import option. An unknown parameter is then probably a misspelled option, and ignoring
	// it would change how values are read.
	otherOptions := optionNames[1:] // all except "columns"
	hasOption := slices.ContainsFunc(otherOptions, r.URL.Query().Has)
	if parameterErr != nil && (err != nil || lines.Table || hasOption) {
		err = parameterErr
	}
	if err == nil {
		err = b.readLines(lines)
	}
	if body.err != nil {
		return nil, body.err
	}
	if _, isProblem := errors.AsType[*serve.Error](err); err != nil && !isProblem {
		return nil, serve.Problem(http.StatusBadRequest, "listings-invalid", "%v",
			charset.Explain(err, charset.HTTPOption))
	}
	return b, err
}

// readLines adds each line to the writes or the rejections. It fails if the body exceeds a limit,
// or if the unit of its prices is unclear.
func (b *bulkRequest) readLines(lines *convert.Reader) error {
	b.summary, b.usesZone = &lines.Summary, lines.HasDates
	size := 0
	for count := 1; ; count++ {
		line, err := lines.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		size += len(line.JSON)
		switch {
		case count > maxBulkLines:
			return serve.Problem(http.StatusRequestEntityTooLarge, "too-many-lines",
				"the body has more than %d lines; split it into several requests", maxBulkLines)
		case size > maxRowsBytes:
			return serve.Problem(http.StatusRequestEntityTooLarge, "body-too-large",
				"the rows exceed %d bytes as JSON, which repeats the column names in each row; "+
					"send fewer rows or shorten the names", maxRowsBytes)
		case line.Skipped:
			b.skipped++
			continue
		}

		write, err := node.Write{}, line.Err
		if err == nil {
			write, err = b.parseWrite(line.JSON)
		}
		// Identify the listing by its ID. The client may have split a file into several requests,
		// so the line numbers here can differ from those in the file.
		if errors.Is(err, convert.ErrPriceUnit) {
			return fmt.Errorf("listing %q: %w", readID(line.JSON), err)
		}
		if err != nil {
			b.rejections = append(b.rejections,
				rejection{Line: line.Number, ID: readID(line.JSON), Reason: serve.Detail(err)})
			continue
		}
		b.writes = append(b.writes, write)
		b.lineNumbers = append(b.lineNumbers, line.Number)
	}
}

// parseWrite parses and validates one line, which is a listing or {"delete":"ID"}.
func (b *bulkRequest) parseWrite(line []byte) (node.Write, error) {
	var record convert.Record
	if err := serve.Unmarshal(line, &record); err != nil {
		return node.Write{}, err
	}
	if record.Delete != nil {
		return parseDelete(&record)
	}
	listing, err := b.options.Interpret(&record)
	if err != nil {
		return node.Write{}, err
	}
	// Interpret rewrites a date that is not in RFC 3339 format, which can involve the time zone.
	if listing.Created != record.Created.Text {
		b.usesZone = true
	}
	document := Document(listing)
	stored, err := document.toStored(b.now)
	switch {
	case errors.Is(err, errRegion):
		err = fmt.Errorf("%w; use the option region=ID to give a default", err)
	case len(document.Title) > maxTitleBytes:
		err = fmt.Errorf("%w; use the option invalid=keep to shorten the title", err)
	case errors.As(err, new(tooLargeError)):
		err = fmt.Errorf("%w; to skip a column, use the option columns=ignore=NAME", err)
	}
	return node.Write{ID: document.ID, Document: stored}, err
}

func parseDelete(record *convert.Record) (node.Write, error) {
	if record.ID.Text != "" || record.Title.Text != "" {
		return node.Write{}, errors.New("delete: cannot be combined with id or title; use a separate line")
	}
	id, err := record.Delete.Identifier()
	if err != nil {
		return node.Write{}, fmt.Errorf("delete: %w", err)
	}
	return node.Write{ID: id}, checkText("delete", id, 1, maxIDBytes)
}

// readID returns the ID in a rejected line, or "" if it cannot be read.
func readID(line []byte) string {
	var listing struct{ ID convert.Value }
	json.Unmarshal(line, &listing) // the line may be invalid
	if len(listing.ID.Text) > maxIDBytes {
		return ""
	}
	return listing.ID.Text
}

// rejectWrites replaces b.writes[i] with a rejection if errs[i] is not nil.
func (b *bulkRequest) rejectWrites(errs []error) {
	valid := b.writes[:0]
	for i, write := range b.writes {
		if errs[i] == nil {
			valid = append(valid, write)
		} else {
			b.rejections = append(b.rejections,
				rejection{Line: b.lineNumbers[i], ID: write.ID, Reason: errs[i].Error()})
		}
	}
	b.writes = valid
	slices.SortStableFunc(b.rejections, func(a, b rejection) int { return cmp.Compare(a.Line, b.Line) })
}

func (b *bulkRequest) response(position string) bulkResponse {
	var causes convert.Causes
	for _, r := range b.rejections {
		causes.Add(convert.Cause{Reason: r.Reason, Count: 1, Lines: []int64{r.Line}})
	}
	response := bulkResponse{
		Accepted: len(b.writes),
		Rejected: append([]rejection{}, b.rejections[:min(len(b.rejections), maxRejections)]...),
		Total:    len(b.rejections),
		Skipped:  b.skipped,
		Position: position,
		Causes:   causes.All,
		Columns:  b.summary.Columns,
		Fields:   b.summary.Fields,
		Warning:  b.summary.Warning(&b.options),
	}
	if b.usesZone {
		response.TimeZone = zoneOf(b.now)
	}
	return response
}
