// Package album stores photos and resizes them on demand.
//
// An Album keeps its data in three places. A journal records who uploaded each photo and which
// photos were hidden or deleted. A bucket holds the photos, after the engine has converted them to
// JPEG. A directory of limited size caches the resized versions, which this package calls sizes.
//
// The ID of a photo is the first 128 bits of the SHA-256 hash of the uploaded file. The same file
// therefore always gets the same ID, and a deleted photo cannot be uploaded again.
//
// Start reading at Album.Add in album.go, and then Album.Size in size.go.
package album

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"dongne/full/examples/photos/engine"
	"dongne/full/internal/bucket"
	"dongne/full/internal/feed"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/journal"
)

// MaxSidePixels is the maximum width and height of a stored photo.
const MaxSidePixels = 2048

const (
	storedQuality  = 90 // JPEG quality of a stored photo
	resizedQuality = 80 // JPEG quality of a size
)

// The errors of an Album. Its methods can also return the errors of package engine.
var (
	ErrUnknown = errors.New("the photo does not exist")
	ErrDeleted = errors.New("the photo was deleted")
	ErrSender  = errors.New("the photo was uploaded by another user")
	ErrBusy    = errors.New("too many photos are being processed; try again later")
)

// ErrorMappings maps the errors of an Album to HTTP statuses and problem codes.
var ErrorMappings = []serve.ErrorMapping{
	serve.MapError(ErrUnknown, 404, "photo-unknown"),
	serve.MapError(ErrDeleted, 410, "photo-deleted"),
	serve.MapError(ErrSender, 403, "not-the-sender"),
	serve.MapError(ErrBusy, 503, "busy"),
	serve.MapError(engine.ErrMemory, 503, "busy"),
	serve.MapError(engine.ErrFormat, 415, "photo-unreadable"),
	serve.MapError(engine.ErrPixels, 413, "photo-too-large"),
}

// An ID identifies a photo.
type ID [16]byte

// String returns the ID as 32 lowercase hexadecimal digits.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// ParseID parses the output of ID.String. It returns ErrUnknown for any other string.
func ParseID(text string) (ID, error) {
	var id ID
	decoded, _ := hex.DecodeString(text) // invalid input fails the comparison below
	copy(id[:], decoded)
	if id.String() != text {
		return id, ErrUnknown
	}
	return id, nil
}

// A change is an entry of the journal. It does one of these things:
//
//   - It records an upload (Photo and By).
//   - It withdraws an upload, or deletes a photo (Photo, By and Delete).
//   - It hides or shows an upload (Hide, By and Show).
//   - It advances the position in the auth service's feed of deleted users (Step).
//
// The last two types leave Photo empty.
type change struct {
	Photo    string `json:"photo"`
	By       string `json:"by"`
	Delete   bool   `json:"delete,omitempty"`
	Operator bool   `json:"operator,omitempty"` // whether By is allowed to delete other users' photos

	Hide string     `json:"hide,omitempty"` // the ID of the photo whose upload by the user By is hidden
	Show bool       `json:"show,omitempty"` // with Hide: makes the upload public again instead
	Step *feed.Step `json:"step,omitempty"`
}

// A photo is the state of one photo, derived from the journal.
type photo struct {
	Users   []string `json:"users"`            // its uploaders; after its deletion, who deleted it
	Hidden  []string `json:"hidden,omitempty"` // the users whose upload is hidden
	Deleted bool     `json:"deleted,omitempty"`
}

// state is the data in the journal. Only apply changes it.
type state struct {
	Photos   map[string]photo `json:"photos"`   // by ID
	Position string           `json:"position"` // in the auth service's feed of deleted users
}

// copyForSnapshot returns a copy that apply does not affect. It shares each photo's lists of users,
// whose existing elements never change.
func (s *state) copyForSnapshot() *state {
	c := *s
	c.Photos = maps.Clone(s.Photos)
	return &c
}

// An Album is a collection of photos. It is safe for concurrent use.
type Album struct {
	engine      *engine.Engine
	bucket      bucket.Bucket
	cache       *cache
	db          *journal.DB[state, change, struct{}]
	uploads     uploadLimits
	runningJobs sync.WaitGroup // lets Close wait for the resize jobs

	mu   sync.Mutex
	jobs map[string]*resizeJob // the jobs in progress, by cache name; guarded by mu
}

// Open opens the cache directory and the journal. It reads the journal's settings from
// getenv. The album stores photos in the bucket b, and caches up to maxCacheBytes of resized photos
// in cacheDir.
func Open(
	ctx context.Context, getenv func(string) string, b bucket.Bucket, e *engine.Engine,
	cacheDir string, maxCacheBytes int64,
) (*Album, error) {
	c, err := openCache(cacheDir, maxCacheBytes)
	if err != nil {
		return nil, err
	}
	a := &Album{
		engine: e,
		bucket: b,
		cache:  c,
		jobs:   map[string]*resizeJob{},
	}
	a.LimitUsers(MaxUploads, MaxDailyMiB)
	a.db, err = journal.OpenDB(ctx, getenv, journal.Config[state, change, struct{}]{
		Service: "photos",
		Copy:    (*state).copyForSnapshot,
		Apply: func(s *state, _ time.Time, c change) (struct{}, error) {
			return struct{}{}, s.apply(c)
		},
	})
	if err != nil {
		return nil, err
	}
	return a, nil
}

// Close waits for the running resize jobs, and then closes the journal.
func (a *Album) Close() error {
	a.runningJobs.Wait()
	return a.db.Close()
}

// apply applies one entry of the journal, or returns why it is rejected.
func (s *state) apply(c change) error {
	if c.Step != nil {
		return c.Step.Apply(&s.Position)
	}
	if c.Hide != "" {
		return s.applyHide(c)
	}
	id, err := ParseID(c.Photo)
	if err != nil {
		return err
	}
	p, exists := s.Photos[id.String()]
	isUploader := slices.Contains(p.Users, c.By)
	// If the user has a hidden upload, a new upload makes it public again, and a deletion removes
	// it. In both cases, the user no longer has a hidden upload.
	p.Hidden = without(p.Hidden, c.By)
	switch {
	case !c.Delete && p.Deleted:
		return ErrDeleted
	case !c.Delete && !isUploader:
		p.Users = append(p.Users, c.By)
	case !c.Delete: // the same user has uploaded it again
	case !exists:
		return ErrUnknown
	case !isUploader && !c.Operator:
		return ErrSender
	case p.Deleted || c.Operator || len(p.Users) == 1:
		p = photo{Users: []string{c.By}, Deleted: true}
	default: // other users have uploaded the photo too, so withdraw only this user's upload
		p.Users = without(p.Users, c.By)
	}
	s.Photos[id.String()] = p
	return nil
}

// without returns a copy of users that does not contain user.
func without(users []string, user string) []string {
	return slices.DeleteFunc(slices.Clone(users), func(u string) bool { return u == user })
}

// find returns the state of a photo, or ErrUnknown or ErrDeleted. If the photo appears to be
// unknown or hidden, find reads the newest journal entries and checks again, because another
// process might have just stored an upload.
func (a *Album) find(ctx context.Context, id ID) (photo, error) {
	p, err := a.findLocal(id)
	if err != ErrUnknown && !p.isHidden() {
		return p, err
	}
	if err := a.db.Fresh(ctx); err != nil {
		return p, err
	}
	return a.findLocal(id)
}

// findLocal is like find, but uses only the entries that this process has already applied.
func (a *Album) findLocal(id ID) (photo, error) {
	var p photo
	a.db.ReadLocal(func(s *state) { p = s.Photos[id.String()] })
	switch {
	case p.Deleted:
		return p, ErrDeleted
	case p.Users == nil:
		return p, ErrUnknown
	}
	return p, nil
}

// Add stores a photo that the given user has uploaded, and returns its ID once the photo is
// durable. It returns ErrBusy if too many uploads are in progress, ErrDeleted if the same file was
// deleted earlier, and one of package engine's errors if the file cannot be converted. It returns
// a problem with status 429 if the user has reached a limit (see LimitUsers).
func (a *Album) Add(ctx context.Context, user string, body io.Reader) (ID, error) {
	if err := a.uploads.begin(user); err != nil {
		return ID{}, err
	}
	defer a.uploads.end(user)
	file, err := os.CreateTemp(a.cache.dir, uploadPattern)
	if err != nil {
		return ID{}, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(file, hash), body); err != nil {
		return ID{}, err
	}
	id := ID(hash.Sum(nil)[:len(ID{})])

	_, err = a.find(ctx, id)
	if errors.Is(err, ErrUnknown) {
		err = a.convertAndStore(ctx, user, id, file)
	}
	if err != nil {
		return id, err
	}
	// Record a repeated upload too. Another process may have just hidden the user's first upload,
	// and this entry makes it public again.
	_, err = a.db.Propose(ctx, change{Photo: id.String(), By: user})
	if errors.Is(err, ErrDeleted) { // the photo was deleted in the meantime
		err = errors.Join(err, a.bucket.Delete(ctx, id.String()))
	}
	return id, err
}

// convertAndStore converts an uploaded file to a JPEG, and writes that to the bucket.
func (a *Album) convertAndStore(ctx context.Context, user string, id ID, file *os.File) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	options := engine.Options{Width: MaxSidePixels, Height: MaxSidePixels, Quality: storedQuality}
	jpeg, err := a.engine.JPEG(ctx, file, options)
	if err != nil {
		return err
	}
	if _, err := a.bucket.Put(ctx, id.String(), jpeg, bucket.When{}); err != nil {
		return err
	}
	a.uploads.charge(user, len(jpeg)) // the JPEG can be much larger than the uploaded file
	return nil
}

// Delete withdraws the given user's upload of a photo. The photo itself is deleted when an operator
// calls Delete, or when the last of its uploaders does. The result gone reports whether the photo
// is now deleted or hidden. The result is also true for a repeated deletion, so that the caller can
// retry its own cleanup, such as a CDN purge.
//
// Delete returns ErrUnknown if there is no such photo, and ErrSender if the user is not allowed to
// delete it.
func (a *Album) Delete(ctx context.Context, id ID, user string, operator bool) (gone bool, err error) {
	c := change{Photo: id.String(), By: user, Delete: true, Operator: operator}
	_, err = a.db.Propose(ctx, c)
	if err != nil {
		return false, err
	}
	if hidden, err := a.IsHidden(ctx, id); !errors.Is(err, ErrDeleted) {
		return hidden, err
	}
	// The photo is now deleted, so remove its files. Width 0 is the cached copy of the stored
	// photo.
	for _, width := range append([]int{0}, Widths...) {
		a.cache.delete(cacheName(id, width))
	}
	if err := a.bucket.Delete(ctx, id.String()); err != nil {
		return true, fmt.Errorf("album: delete %s: %w", id, err)
	}
	return true, nil
}
