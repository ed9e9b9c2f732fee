// Photos is an example service that stores photos and serves them in several widths. It rotates each
// photo upright and removes its metadata, such as the location and the camera model. It needs only
// Go. If the vips command of libvips is installed (Debian: libvips-tools), it also accepts WebP,
// HEIC and larger photos.
//
// Start reading at handlers.go. Package album stores the photos and caches their resized versions,
// and package engine converts photos to JPEG. deletions.go deletes the photos of deleted users, and
// purge.go notifies a CDN of deleted and hidden photos.
//
// To list the settings, run "go run ./examples/photos -h".
package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"dongne/full/examples/photos/album"
	"dongne/full/examples/photos/engine"
	"dongne/full/internal/backup"
	"dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/servicetoken"
	"dongne/full/internal/sharedlog/journal"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

//go:embed photos.js
var script []byte

var vars = slices.Concat(serve.Common("photos", 8093), store.Vars, journal.Vars, servicetoken.Vars, []serve.Var{
	{Name: "STORAGE", Default: "dir",
		Help: "where to store photos: dir (under DATA_DIR), or " +
			"s3://bucket[/prefix]?endpoint=http://host:port&region=…"},
	{Name: "ENGINE", Default: "auto",
		Help: "image converter: go, vips, or auto, which uses vips if it is installed"},
	{Name: "DECODE_MB", Default: "768",
		Help: "memory limit for all concurrent photo conversions, in MiB"},
	{Name: "CACHE_MB", Default: "1024",
		Help: "disk space for cached resized photos, in MiB; evicted ones are regenerated on demand"},
	{Name: "UPLOAD_MB_PER_DAY", Default: "500",
		Help: "storage that one user's new photos may use per day, in MiB"},
	{Name: "UPLOADS_PER_USER", Default: "12",
		Help: "maximum number of concurrent uploads per user, up to 64"},
	{Name: "PURGE_URL",
		Help: "URL that receives a webhook for each deleted photo, so that a CDN can purge it"},
	{Name: "PURGE_SECRET", Secret: true,
		Help: "signing secret for the purge webhook: whsec_ followed by 24 to 64 bytes in base64"},
	{Name: "WEBHOOKS_PRIVATE", Default: "false",
		Help: "allow PURGE_URL to use a private address or plain HTTP"},
})

func main() {
	const about = "photos: an example service that stores photos and serves them in several widths"
	serve.Program{
		About: about + "\n\n" + backup.Help,
		Vars:  vars,
		Run: func(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
			slog.SetDefault(serve.NewSettings(getenv).Logger(stdout)) // for the album's journal
			return run(ctx, getenv, stdout)
		},
		Commands: []serve.Command{backup.Command("photos", vars, nil)},
	}.Main()
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	c, err := readConfig(getenv)
	if err != nil {
		return err
	}
	// Without a limit, the garbage collector would let the heap grow to twice DECODE_MB.
	const overheadBytes = 256 << 20          // for everything except decoding
	currentLimit := debug.SetMemoryLimit(-1) // a negative value only reads the limit
	debug.SetMemoryLimit(min(currentLimit, c.decodeBytes+overheadBytes))
	a, err := openAlbum(ctx, getenv, c)
	if err != nil {
		return err
	}
	go followDeletions(ctx, a, c, serve.NewSettings(getenv).Logger(stdout))
	err = serve.Run(ctx, getenv, stdout, service(a, c.purger))
	return errors.Join(err, a.Close())
}

type config struct {
	decodeBytes, cacheBytes int64
	userUploads, dailyMiB   int
	engine                  *engine.Engine
	purger                  purger
	credentials             servicetoken.Credentials
}

// readConfig reads and validates the settings. The error names every invalid setting.
func readConfig(getenv func(string) string) (config, error) {
	env := serve.NewSettings(getenv)
	c := config{
		decodeBytes: int64(env.Int("DECODE_MB", 64, 1<<20)) << 20,
		cacheBytes:  int64(env.Int("CACHE_MB", 1, 1<<30)) << 20,
		userUploads: env.Int("UPLOADS_PER_USER", 1, album.MaxUploads),
		dailyMiB:    env.Int("UPLOAD_MB_PER_DAY", 1, album.MaxDailyMiB),
		purger:      readPurger(env),
		credentials: servicetoken.Read(env, "photos"),
	}
	var err error
	c.engine, err = engine.Open(engineName(getenv), c.decodeBytes) // only searches PATH
	if err != nil {
		env.Reject("ENGINE", "%w", err)
	}
	if spec := env.String("STORAGE"); spec != "dir" {
		_, err := bucket.Open(spec, "", getenv) // for S3, this only parses the URL
		env.Check("STORAGE", err)
	}
	store.Read(env) // validates STORE for the album's journal
	return c, env.Err()
}

// openAlbum opens the bucket that stores the photos, the cache of resized photos, and the journal.
func openAlbum(ctx context.Context, getenv func(string) string, c config) (*album.Album, error) {
	dir := getenv("DATA_DIR")
	originals, err := bucket.Open(getenv("STORAGE"), filepath.Join(dir, "originals"), getenv)
	if err != nil {
		return nil, fmt.Errorf("STORAGE: %w", err)
	}
	a, err := album.Open(ctx, getenv, originals, c.engine, filepath.Join(dir, "sizes"), c.cacheBytes)
	if err != nil {
		return nil, err
	}
	a.LimitUsers(c.userUploads, c.dailyMiB)
	return a, nil
}

// engineName returns the value of ENGINE, or "auto" if that value is a URL. Under the gateway, the
// photos service shares its environment with the search service, which reads the URL of its cluster
// from ENGINE.
func engineName(getenv func(string) string) string {
	name := getenv("ENGINE")
	if strings.Contains(name, "://") {
		return "auto"
	}
	return name
}

func service(a *album.Album, purge purger) serve.Service {
	h := handlers{album: a, purger: purge}
	const pagePolicy = "form-action 'none'; img-src 'self' data: https:" // allows images from a CDN
	return serve.Service{
		Name:           "photos",
		OpenAPI:        openapi,
		ErrorMappings:  album.ErrorMappings,
		DebugLogRoutes: []string{"GET /photos/{id}/{width}"}, // one page loads many photos
		Routes: map[string]serve.Handler{
			"GET /{$}":                 serve.PageWith(page, pagePolicy),
			"GET /photos.js":           serve.Script(script),
			"POST /photos":             h.upload,
			"GET /photos/{id}":         h.download,
			"GET /photos/{id}/{width}": h.download,
			"DELETE /photos/{id}":      h.delete,

			"PUT /photos/{id}/uploaders/{user}/hidden":    serve.Scoped(operatorScope, h.setHidden),
			"DELETE /photos/{id}/uploaders/{user}/hidden": serve.Scoped(operatorScope, h.setHidden),
		},
	}
}
