package main

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"time"

	"dongne/examples/photos/album"
	"dongne/internal/serve"
)

const (
	photoBytesMax = 32 << 20 // of an upload
	operatorScope = "photos:delete"

	// A size never changes, so it may be cached forever. A smaller size that replaces one that
	// is not ready may be cached only briefly.
	lasting = "public, max-age=31536000, immutable"
	passing = "public, max-age=5"
)

type handlers struct {
	album  *album.Album
	purger purger
}

func (h handlers) upload(w http.ResponseWriter, r *http.Request) error {
	user, err := serve.User(r)
	if err != nil {
		return err
	}
	serve.LimitBody(r, photoBytesMax)
	id, err := h.album.Add(r.Context(), user, r.Body)
	if err != nil {
		return err
	}
	return serve.JSON(w, http.StatusCreated, map[string]any{"id": id.String(), "widths": album.Widths})
}

// show responds with a photo in the width that the path names, or else in its stored size.
func (h handlers) show(w http.ResponseWriter, r *http.Request) error {
	width, _ := strconv.Atoi(r.PathValue("width")) // 0 if there is none
	if r.PathValue("width") != "" && !slices.Contains(album.Widths, width) {
		return serve.Problem(http.StatusNotFound, "width-unknown", "there are the widths %v", album.Widths)
	}
	id, err := album.ParseID(r.PathValue("id"))
	if err != nil {
		return err
	}
	jpeg, whole, err := h.album.Size(r.Context(), id, width)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "image/jpeg")
	w.Header().Set("Cache-Control", lasting)
	if !whole {
		w.Header().Set("Cache-Control", passing)
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%08x-%x"`, crc32.ChecksumIEEE(jpeg), len(jpeg)))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(jpeg))
	return nil
}

func (h handlers) delete(w http.ResponseWriter, r *http.Request) error {
	serve.AllowScopes(r, operatorScope, serve.AdminScope)
	caller, err := serve.Caller(r)
	if err != nil {
		return err
	}
	id, err := album.ParseID(r.PathValue("id"))
	if err != nil {
		return err
	}
	// In open development mode, where there are no claims, no caller is an operator.
	operator := caller.Claims != nil && (caller.May(operatorScope) || caller.May(serve.AdminScope))
	gone, err := h.album.Delete(r.Context(), id, caller.User, operator)
	if err == nil && gone {
		err = h.purger.send(r.Context(), id.String())
	}
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}
