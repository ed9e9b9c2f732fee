package service

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"dongne/full/geo/archive"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// TestBrokenUpload checks that an interrupted upload leaves no file and no run, with or without a
// Content-Length.
func TestBrokenUpload(t *testing.T) {
	dir := t.TempDir()
	g := start(t, dir)
	uploads := func() int {
		files, _ := os.ReadDir(filepath.Join(dir, "uploads"))
		return len(files)
	}
	for _, length := range []int64{-1, int64(len(firstEdition))} {
		body, sender := io.Pipe()
		request := g.Request("POST", "/datasets", body)
		request.ContentLength = length
		go g.Send(request)
		io.WriteString(sender, firstEdition[:len(firstEdition)/2])
		testwait.Eventually(t, "the upload starts", func() bool { return uploads() == 1 })
		sender.CloseWithError(io.ErrUnexpectedEOF)
		testwait.Eventually(t, "the upload is removed", func() bool { return uploads() == 0 })
		g.Get("/datasets").WantText(`"runs":[]`)
	}
}

// If the active dataset is damaged, the previous dataset is served until the damaged dataset is
// uploaded again.
func TestPreviousDatasetReplacesDamagedOne(t *testing.T) {
	const lookup, activate = "/lookup?lon=127.05&lat=37.05", "valid_from=2026-02-01&activate=true"
	dir := t.TempDir()
	var old, current string
	t.Run("before", func(t *testing.T) {
		g := start(t, dir)
		old = g.publish("valid_from=2026-01-01&activate=true", firstEdition, archive.Done)
		current = g.publish(activate, secondEdition, archive.Done)
	})
	testcheck.NoError(t, os.Truncate(filepath.Join(dir, "versions", current+".geo"), 100))
	g := start(t, dir)
	g.Get(lookup).WantText(old)
	g.Get("/datasets").WantText(`"damaged":{"` + current + `.geo":`)
	g.Post("/datasets/"+current+"/activate", nil).WantProblem(500, "damaged")
	g.publish(activate, secondEdition, archive.Done)
	g.Get(lookup).WantText(current)
}
