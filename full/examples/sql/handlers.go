package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"unicode/utf8"

	"dongne/full/internal/serve"
)

// listItems returns one page of items, newest first. The cursor is the ID of the last item on the
// previous page. Unlike an offset, it stays correct while items are created and deleted.
func (a *api) listItems(w http.ResponseWriter, r *http.Request) error {
	before, limit, err := readPage(r)
	if err != nil {
		return err
	}
	// One extra row shows whether there is a next page.
	items, err := a.db.list(r.Context(), before, limit+1)
	if err != nil {
		return err
	}
	var next string
	if len(items) > limit {
		items = items[:limit]
		next = strconv.FormatUint(items[limit-1].ID, 10)
	}
	return serve.List(w, items, next)
}

func (a *api) getItem(w http.ResponseWriter, r *http.Request) error {
	id, err := readID(r)
	if err != nil {
		return err
	}
	i, err := a.db.get(r.Context(), id)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, i)
}

func (a *api) createItem(w http.ResponseWriter, r *http.Request) error {
	// This hash distinguishes a retry from a different request with the same Idempotency-Key. Unlike
	// a hash of the item, it stays the same when a release adds a field.
	bodyHash := sha256.New()
	r.Body = io.NopCloser(io.TeeReader(r.Body, bodyHash))
	i, err := a.readItem(r)
	if err != nil {
		return err
	}
	key, err := serve.IdempotencyKey(r)
	if err != nil {
		return err
	}
	created, replayed, err := a.db.create(r.Context(), i, key, bodyHash.Sum(nil))
	if err != nil {
		return err
	}
	if replayed {
		w.Header().Set("Idempotency-Replayed", "true")
	}
	// A relative URL is also correct behind the gateway.
	w.Header().Set("Location", fmt.Sprintf("items/%d", created.ID))
	return serve.JSON(w, http.StatusCreated, created)
}

func (a *api) updateItem(w http.ResponseWriter, r *http.Request) error {
	i, err := a.readItem(r)
	if err != nil {
		return err
	}
	i.ID, err = readID(r)
	if err != nil {
		return err
	}
	updated, err := a.db.update(r.Context(), i)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusOK, updated)
}

func (a *api) deleteItem(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	id, err := readID(r)
	if err != nil {
		return err
	}
	err = a.db.delete(r.Context(), id, user)
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// input is the body of POST and PUT. It has only the fields that a client may set.
type input struct {
	Text string `json:"text"`
}

// readItem returns the item that a request describes, with the caller as its owner. It fails if the
// caller is not authenticated or the body is invalid.
func (a *api) readItem(r *http.Request) (item, error) {
	user, err := serve.User(r)
	if err != nil {
		return item{}, err
	}
	var in input
	if err := serve.Decode(r, &in); err != nil {
		return item{}, err
	}
	length := utf8.RuneCountInString(in.Text)
	if length < 1 || length > maxTextChars {
		return item{}, serve.Problem(http.StatusBadRequest, "text-invalid",
			"text has %d characters, want 1 to %d", length, maxTextChars)
	}
	return item{By: user, Text: in.Text}, nil
}

// idBits is the size of an ID. PostgreSQL's bigint is signed.
const idBits = 63

// readID returns the item ID in the request's path.
func readID(r *http.Request) (uint64, error) {
	text := r.PathValue("id")
	id, err := strconv.ParseUint(text, 10, idBits)
	if err != nil {
		return 0, serve.Problem(http.StatusNotFound, "item-unknown", "%q is not an item ID", text)
	}
	return id, nil
}

// readPage returns the bounds of the requested page. The page's items have IDs below the first
// result, and their number is at most the limit.
func readPage(r *http.Request) (before uint64, limit int, err error) {
	query, err := serve.Parameters(r, []string{"cursor", "limit"})
	if err != nil {
		return 0, 0, err
	}
	limit, err = serve.Limit(r, defaultPageSize, maxPageSize)
	if err != nil {
		return 0, 0, err
	}
	cursor := query.Get("cursor")
	if cursor == "" {
		return math.MaxInt64, limit, nil
	}
	before, err = strconv.ParseUint(cursor, 10, idBits)
	if err != nil {
		return 0, 0, serve.Problem(http.StatusBadRequest, "cursor-invalid",
			`the cursor %.60q is not the "next" value of a page`, cursor)
	}
	return before, limit, nil
}
