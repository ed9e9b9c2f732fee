package main

import (
	"bytes"
	"image"
	"image/jpeg"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/examples/photos/album"
)

func TestDailyLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := start(t, t.TempDir(), "UPLOAD_MB_PER_DAY=1")
		noise := image.NewGray(image.Rect(0, 0, 1300, 1300)) // needs over 1 MiB as a JPEG
		rand.NewChaCha8([32]byte{}).Read(noise.Pix)
		var large bytes.Buffer
		if err := jpeg.Encode(&large, noise, &jpeg.Options{Quality: 90}); err != nil {
			t.Fatal(err)
		}
		small := photo(t, 10, 10, 0)
		upload(c.As("minji"), large.String())
		c.As("minji").Post("/photos", small).WantProblem(429, "rate-limited")
		upload(c.As("junho"), small)
	})
}

func TestSlowUploadsDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		getenv := environment(t.TempDir())
		c, _ := readConfig(getenv)
		a, err := openAlbum(t.Context(), getenv, c)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		add := func(user string) {
			synctest.Wait()
			if _, err := a.Add(t.Context(), user, strings.NewReader(photo(t, 9, 9, 0))); err != nil {
				t.Errorf("Add as %s = %v, want nil", user, err)
			}
		}
		stalled, sender := io.Pipe()
		for range album.MaxUploads {
			go a.Add(t.Context(), "minji", stalled)
		}
		add("junho")
		sender.CloseWithError(io.ErrUnexpectedEOF)
		add("minji")
	})
}
