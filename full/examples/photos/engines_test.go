//go:build system

package main

import (
	"testing"

	"dongne/full/internal/bucket/s3test"
)

// TestPhotosInS3Bucket uploads, reads and deletes a photo whose original is stored in S3.
func TestPhotosInS3Bucket(t *testing.T) {
	server := s3test.Run(t, 1)
	c, _ := start(t, t.TempDir(), "ENGINE=auto", "STORAGE="+server.Spec(""),
		"AWS_ACCESS_KEY_ID="+server.Getenv("AWS_ACCESS_KEY_ID"),
		"AWS_SECRET_ACCESS_KEY="+server.Getenv("AWS_SECRET_ACCESS_KEY"))
	path := upload(c.As("minji"), photo(t, 3000, 2000, 90))
	wantSize(c.Get(path+"/320"), 320, 213)
	c.Get(path).Want(200)
	c.As("minji").Delete(path).Want(204)
	c.Get(path + "/320").Want(410)
	c.Get(path).Want(410)
}
