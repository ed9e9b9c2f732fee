// Photos takes photos and shows them in the sizes that pages need. Each is turned upright and loses the place and the camera that stand in the
// file. It needs nothing but Go; where libvips' program vips is installed (Debian: libvips-tools), it takes WebP and HEIC, too, and larger photos.
//
//	STORAGE           dir      where photos are kept: dir, or s3://bucket[/prefix]?endpoint=http://host:port&region=…
//	ENGINE            auto     what reads them: go, vips, or auto, which is vips if it is there
//	DECODE_MB         768      memory that all photos have together while they are read
//	CACHE_MB          1024     room on the disk for the sizes, which are made again when they are gone
//	PURGE_URL                  gets a webhook for each photo that is deleted, so that a CDN forgets it, too
//	PURGE_SECRET               signs it: whsec_ and the base64 of 24 to 64 bytes
//	WEBHOOKS_PRIVATE  false    whether PURGE_URL may be a private address, and without TLS
//
// and what every service has: go run ./examples/photos -h lists it all.
package main

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/examples/photos/album"
	"dongne/examples/photos/engine"
	"dongne/internal/bucket"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
	"dongne/internal/webhook"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

//go:embed photos.js
var script []byte

const (
	photoBytesMax = 32 << 20 // of a file that is sent
	operatorScope = "photos:delete"

	// A size never changes, so whoever has it need not ask again. In place of one that takes long there is a smaller one for a moment.
	lasting, passing = "public, max-age=31536000, immutable", "public, max-age=5"
)

var vars = slices.Concat(serve.Common("photos", 8093), store.Vars, []serve.Var{
	{Name: "STORAGE", Default: "dir", Help: "dir, or s3://bucket[/prefix]?endpoint=http://host:port&region=…"},
	{Name: "ENGINE", Default: "auto", Help: "go, vips, or auto, which is vips if it is there"},
	{Name: "DECODE_MB", Default: "768", Help: "memory that all photos have together while they are read"},
	{Name: "CACHE_MB", Default: "1024", Help: "room on the disk for the sizes, which are made again when they are gone"},
	{Name: "PURGE_URL", Help: "gets a webhook for each photo that is deleted, so that a CDN forgets it, too"},
	{Name: "PURGE_SECRET", Help: "signs it: whsec_ and the base64 of 24 to 64 bytes", Secret: true},
	{Name: "WEBHOOKS_PRIVATE", Default: "false", Help: "whether PURGE_URL may be a private address, and without TLS"},
})

func main() { serve.Main("photos: pictures in the sizes that pages need", vars, run) }

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	a, purge, err := open(ctx, getenv)
	if err != nil {
		return err
	}
	decodeMB, _ := strconv.ParseInt(getenv("DECODE_MB"), 10, 64)            // open has read it
	debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), (decodeMB+256)<<20)) // else what was decoded before would take as much again
	return errors.Join(serve.Run(ctx, getenv, stdout, service(a, purge)), a.Close())
}

func open(ctx context.Context, getenv func(string) string) (*album.Album, purger, error) {
	decodeMB, err1 := serve.Int(getenv, "DECODE_MB", 64, 1<<20)
	cacheMB, err2 := serve.Int(getenv, "CACHE_MB", 1, 1<<30)
	private, err3 := strconv.ParseBool(getenv("WEBHOOKS_PRIVATE"))
	p := purger{getenv("PURGE_URL"), getenv("PURGE_SECRET"), webhook.NewClient(webhook.NewTransport(private), private)}
	if p.url != "" && err3 == nil {
		if _, err3 = webhook.Sign(p.secret, "", time.Time{}, nil); err3 == nil {
			err3 = webhook.CheckURL(p.url, private)
		}
	}
	if err3 != nil {
		err3 = fmt.Errorf("PURGE_URL, PURGE_SECRET, WEBHOOKS_PRIVATE: %w", err3)
	}
	name := engineName(getenv)
	e, err4 := engine.Open(name, int64(decodeMB)<<20)
	if err4 != nil {
		err4 = fmt.Errorf("ENGINE=%q: %w", name, err4)
	}
	if err := cmp.Or(err1, err2, err3, err4); err != nil {
		return nil, p, err
	}
	originals, err := bucket.Open(getenv("STORAGE"), filepath.Join(getenv("DATA_DIR"), "originals"), getenv)
	if err != nil {
		return nil, p, fmt.Errorf("STORAGE: %w", err)
	}
	a, err := album.Open(ctx, getenv, originals, e, filepath.Join(getenv("DATA_DIR"), "sizes"), int64(cacheMB)<<20)
	return a, p, err
}

// engineName returns ENGINE, or the default if it is a URL. Under the gateway, photos shares its
// environment with search, which reads the URL of its cluster from ENGINE.
func engineName(getenv func(string) string) string {
	name := getenv("ENGINE")
	if strings.Contains(name, "://") {
		return "auto"
	}
	return name
}

func service(a *album.Album, purge purger) serve.Service {
	quiet := []string{"GET /photos/{id}/{width}"} // a page has many
	return serve.Service{Name: "photos", OpenAPI: openapi, Refusals: album.Refusals, Quiet: quiet, Routes: map[string]serve.Handler{
		"GET /{$}":       serve.PageWith(page, "form-action 'none'; img-src 'self' data: https:"),
		"GET /photos.js": serve.Script(script),
		"POST /photos": func(w http.ResponseWriter, r *http.Request) error {
			user, err := serve.User(r)
			if err != nil {
				return err
			}
			serve.LimitBody(r, photoBytesMax)
			id, err := a.Add(r.Context(), user, r.Body)
			if err != nil {
				return err
			}
			return serve.JSON(w, http.StatusCreated, map[string]any{"id": id.String(), "widths": album.Widths})
		},
		"GET /photos/{id}": func(w http.ResponseWriter, r *http.Request) error { return show(w, r, a, 0) },
		"GET /photos/{id}/{width}": func(w http.ResponseWriter, r *http.Request) error {
			width, err := strconv.Atoi(r.PathValue("width"))
			if err != nil || !slices.Contains(album.Widths, width) {
				return serve.Problem(http.StatusNotFound, "width-unknown", "there are the widths %v", album.Widths)
			}
			return show(w, r, a, width)
		},
		"DELETE /photos/{id}": func(w http.ResponseWriter, r *http.Request) error {
			serve.AllowScopes(r, operatorScope, serve.AdminScope)
			caller, err := serve.Caller(r)
			if err != nil {
				return err
			}
			id, err := album.ParseID(r.PathValue("id"))
			if err != nil {
				return err
			}
			operator := caller.Claims != nil && (caller.May(operatorScope) || caller.May(serve.AdminScope)) // in open development mode nobody is
			gone, err := a.Delete(r.Context(), id, caller.User, operator)
			if err == nil && gone {
				err = purge.send(r.Context(), id.String())
			}
			if err == nil {
				w.WriteHeader(http.StatusNoContent)
			}
			return err
		},
	}}
}

// show answers with a photo in a width; 0 is the widest.
func show(w http.ResponseWriter, r *http.Request, a *album.Album, width int) error {
	id, err := album.ParseID(r.PathValue("id"))
	if err != nil {
		return err
	}
	jpeg, whole, err := a.Size(r.Context(), id, width)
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
