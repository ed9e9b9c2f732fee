package api

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/serve"
	"dongne/full/internal/unicode15"
	"dongne/full/search/convert"
	"dongne/full/search/node"
	"dongne/full/search/segment"
)

// The limits of a listing.
const (
	maxIDBytes       = convert.MaxIDBytes
	maxTitleBytes    = convert.MaxTitleBytes
	maxBodyBytes     = 20_000
	maxCategoryBytes = 100
	maxRegionBytes   = 100
	maxFields        = 256
	maxFieldsBytes   = 32 << 10  // the total size of all field names and values
	maxPrice         = 1<<53 - 1 // the largest integer that every JSON parser preserves
)

// A tooLargeError reports that a property of a listing exceeds a size limit. When the bulk route
// gets this error, it advises the user to skip the column of the imported file that holds the
// property. This type is therefore used only for properties that an import can omit.
type tooLargeError struct{ error }

// Document is a listing in JSON. An empty property is the same as a missing one.
type Document struct {
	ID       string            `json:"id"`
	Title    string            `json:"title"`
	Body     string            `json:"body,omitempty"`
	Category string            `json:"category,omitempty"`
	Price    *int64            `json:"price,omitempty"`
	Region   string            `json:"region"`
	Derived  bool              `json:"region_derived,omitempty"` // see segment.Document
	Lon      *float64          `json:"lon,omitempty"`
	Lat      *float64          `json:"lat,omitempty"`
	Created  string            `json:"created_at,omitempty"`
	Fields   map[string]string `json:"fields,omitempty"`
}

// DocumentOf returns the JSON form of a stored listing.
func DocumentOf(d *segment.Document) Document {
	document := Document{
		ID:       d.ID,
		Title:    d.Title,
		Body:     d.Body,
		Category: d.Category,
		Region:   d.Region,
		Derived:  d.Derived,
		Created:  time.UnixMilli(d.Created).UTC().Format(time.RFC3339Nano),
	}
	if d.Price >= 0 {
		document.Price = &d.Price
	}
	if d.Placed {
		document.Lon, document.Lat = &d.Lon, &d.Lat
	}
	if len(d.Fields) > 0 {
		document.Fields = make(map[string]string, len(d.Fields))
		for _, f := range d.Fields {
			document.Fields[f.Name] = f.Value
		}
	}
	return document
}

// validate returns an error for the first property that is invalid.
func (d *Document) validate() error {
	err := cmp.Or(
		checkText("id", d.ID, 1, maxIDBytes),
		checkText("title", d.Title, 1, maxTitleBytes),
		checkText("body", d.Body, 0, maxBodyBytes),
		checkText("category", d.Category, 0, maxCategoryBytes),
		checkText("region", d.Region, 0, maxRegionBytes),
	)
	if err != nil {
		return err
	}
	switch {
	case !strings.ContainsFunc(d.Title, unicode15.IsVisible):
		return errors.New("title: must contain a visible character")
	case d.ID == "." || d.ID == "..":
		return fmt.Errorf("id: %q is not allowed, because it has a special meaning in a URL path", d.ID)
	case d.Price != nil && (*d.Price < 0 || *d.Price > maxPrice):
		return fmt.Errorf("price: %d is not between 0 and %d", *d.Price, maxPrice)
	case (d.Lon == nil) != (d.Lat == nil):
		return errors.New("lon and lat: set both or neither")
	case d.Region == "" && d.Lon == nil:
		return errRegion
	}
	if err := checkFields(d.Fields); err != nil {
		return err
	}
	if d.Lon != nil {
		return checkCoordinates(*d.Lon, *d.Lat)
	}
	return nil
}

// checkFields fails if a field is invalid, or if the fields together exceed a limit.
func checkFields(fields map[string]string) error {
	if len(fields) > maxFields {
		return tooLargeError{fmt.Errorf("fields: %d fields exceed the limit of %d", len(fields), maxFields)}
	}
	total, longestField := 0, ""
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value, limit := fields[name], maxFieldsBytes
		// A search can collapse a seller's duplicate listings into one result. That requires a
		// seller value that is short enough to be indexed.
		if name == segment.SellerField {
			limit = segment.MaxTermBytes
		}
		if err := checkText("field name", name, 1, convert.MaxFieldNameBytes); err != nil {
			return err
		}
		if err := checkText("fields."+name, value, 1, limit); err != nil {
			return err
		}
		total += len(name) + len(value)
		if len(value) > len(fields[longestField]) {
			longestField = name
		}
	}
	if total > maxFieldsBytes {
		return tooLargeError{fmt.Errorf("fields: %d bytes exceed the limit of %d, and fields.%s is longest",
			total, maxFieldsBytes, longestField)}
	}
	return nil
}

// checkText fails if a property has the wrong length, invalid UTF-8 or a control character.
func checkText(name, text string, minBytes, maxBytes int) error {
	switch {
	case len(text) < minBytes:
		return fmt.Errorf("%s: must not be missing or empty", name)
	case len(text) > maxBytes:
		err := fmt.Errorf("%s: must be %d to %d bytes long, got %d", name, minBytes, maxBytes, len(text))
		// An import cannot omit a title, or the ID of a deletion.
		if name != "title" && name != "delete" {
			return tooLargeError{err}
		}
		return err
	case !utf8.ValidString(text): // JSON decoding rules this out, but an ID can come from the URL
		return fmt.Errorf("%s: %q is not valid UTF-8", name, text)
	}
	for i, r := range text {
		allowed := name == "body" && strings.ContainsRune("\n\r\t", r)
		if unicode.IsControl(r) && !allowed {
			return fmt.Errorf("%s: contains a control character (%U) at byte %d", name, r, i)
		}
	}
	return nil
}

func checkCoordinates(lon, lat float64) error {
	if !(lon >= -180 && lon <= 180) { // also rejects NaN
		return fmt.Errorf("lon: %v is not between -180 and 180", lon)
	}
	if !(lat >= -90 && lat <= 90) {
		return fmt.Errorf("lat: %v is not between -90 and 90", lat)
	}
	return nil
}

// toStored validates a listing and returns it in the form that an engine stores. The creation time
// defaults to now.
func (d *Document) toStored(now time.Time) (*segment.Document, error) {
	if err := d.validate(); err != nil {
		return nil, err
	}
	s := &segment.Document{
		ID: d.ID, Title: d.Title, Body: d.Body, Category: d.Category, Region: d.Region,
		Price: -1, Created: now.UnixMilli(),
	}
	if d.Price != nil {
		s.Price = *d.Price
	}
	if d.Lon != nil {
		s.Placed, s.Lon, s.Lat = true, *d.Lon, *d.Lat
		s.Derived = d.Derived || d.Region == ""
	}
	if d.Created != "" {
		at, err := time.Parse(time.RFC3339, d.Created)
		if err != nil || at.UTC().Year() < 1 || at.UTC().Year() > 9999 {
			return nil, fmt.Errorf("created_at: %q is not an RFC 3339 time "+
				"such as 2026-01-31T09:30:00+09:00", d.Created)
		}
		s.Created = at.UnixMilli()
	}
	for _, name := range slices.Sorted(maps.Keys(d.Fields)) {
		s.Fields = append(s.Fields, segment.Field{Name: name, Value: d.Fields[name]})
	}
	return s, nil
}

func (h *handlers) document(w http.ResponseWriter, r *http.Request) error {
	found, err := h.engine.Document(r.Context(), r.PathValue("id"))
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, DocumentOf(&found))
}

// put writes one listing. The response is the same for a new and a replaced listing.
func (h *handlers) put(w http.ResponseWriter, r *http.Request) error {
	var body Document
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	if id := r.PathValue("id"); body.ID == "" {
		body.ID = id
	} else if body.ID != id {
		return serve.Problem(http.StatusBadRequest, "document-invalid",
			"id: %q in the body does not match %q in the URL", body.ID, id)
	}
	stored, err := body.toStored(h.now())
	if err != nil {
		return serve.Problem(http.StatusBadRequest, "document-invalid", "%v", err)
	}
	writes := []node.Write{{ID: stored.ID, Document: stored}}
	if errs, err := h.deriveRegions(r.Context(), writes); err != nil {
		return err
	} else if errs[0] != nil {
		return serve.Problem(http.StatusBadRequest, "document-invalid", "%v", errs[0])
	}
	written, err := h.write(w, r, writes)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, written)
}

// delete deletes one listing. It also succeeds if the listing does not exist.
func (h *handlers) delete(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	if err := checkText("id", id, 1, maxIDBytes); err != nil {
		return serve.Problem(http.StatusBadRequest, "document-invalid", "%v", err)
	}
	if _, err := h.write(w, r, []node.Write{{ID: id}}); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// write passes writes to the engine, with the request's Idempotency-Key.
func (h *handlers) write(w http.ResponseWriter, r *http.Request, writes []node.Write) (node.WriteResult, error) {
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return node.WriteResult{}, err
	}
	written, err := h.engine.Write(r.Context(), key, writes)
	if written.Replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	return written, err
}
