package main

import (
	"context"
	"io"
	"net/http"
	"os"

	"dongne/full/geo/api"
	"dongne/full/geo/archive"
	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/source"
	"dongne/full/internal/serve"
)

const emptyPath = "/empty"

// serveGeo runs the geo service with an additional route, emptyPath, whose handler does nothing.
func serveGeo(ctx context.Context, _ string) error {
	getenv := serve.Env(serve.Common("geo", 0), os.Getenv)
	a, err := archive.Open(archive.Config{Dir: getenv("DATA_DIR"), Build: buildFile})
	if err != nil {
		return err
	}
	defer a.Close()
	emptyHandler := func(http.ResponseWriter, *http.Request) error { return nil }
	routes := api.Routes(a, emptyHandler)
	routes["GET "+emptyPath] = emptyHandler
	return serve.Run(ctx, getenv, os.Stdout,
		serve.Service{Name: "geo", Routes: routes, Streams: api.Streams, ErrorMappings: api.ErrorMappings})
}

func buildFile(
	ctx context.Context, file io.Reader, o archive.Options, progress func(string, float64),
) (*dataset.Dataset, error) {
	return build.File(ctx, file, o.Bytes, source.Options{}, o.ValidFrom, progress)
}
