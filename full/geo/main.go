// Geo is a service that finds the neighborhood of a point, lists adjacent regions, and serves map
// tiles. Each query can refer to today or to any other date.
//
// A dataset is built from GeoJSON, TopoJSON, shapefiles or CSV. It is valid from its start date,
// and replaces the previous dataset atomically. Anyone can read, but changing datasets requires the
// scope geo:write.
//
// If you are new to the code, first read the small geo, which has the main idea in one file.
//
// Run geo -h for the settings and commands. In the full code, start with the function run in this
// file. The main packages are:
//
//   - api, which has the routes;
//   - archive, which stores the datasets and their timeline;
//   - build, which creates a dataset from files;
//   - worker, which runs each build in a child process;
//   - region, which looks up points.
package main

import (
	"context"
	_ "embed"
	"errors"
	"io"

	"dongne/full/geo/api"
	"dongne/full/geo/archive"
	"dongne/full/geo/cli"
	"dongne/full/geo/service"
	"dongne/full/geo/worker"
	"dongne/full/internal/backup"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
)

//go:embed openapi.yaml
var openapi []byte

func main() {
	serve.Program{
		About: "geo: finds the neighborhood of a point, and serves map tiles\n\n" +
			"The commands generate, build, narrow, lookup and diff work with border files and " +
			"datasets. Each has -h.\n" + backup.Help,
		Vars: service.Vars,
		Run:  run,
		Commands: []serve.Command{
			cli.Commands.Dispatch,
			worker.Command,
			backup.Command("geo", service.Vars, &service.DatasetCounter{}),
		},
	}.Main()
}

// run opens the archive and serves requests until ctx is done.
func run(ctx context.Context, getenv func(string) string, stdout io.Writer) error {
	env := serve.NewSettings(getenv)
	config := service.ReadConfig(env, stdout)
	wantsSample := env.Demo() && config.Source == ""
	if err := env.Err(); err != nil {
		return err
	}

	if err := store.ClaimDirectory(ctx, config.Dir, "geo"); err != nil {
		return err
	}
	worker.LimitHeap()
	a, err := archive.Open(config)
	if err != nil {
		return err
	}
	if wantsSample && len(a.Versions()) == 0 && len(a.Runs()) == 0 {
		if _, err := api.Demo(a); err != nil {
			return errors.Join(err, a.Close())
		}
	}

	err = serve.Run(ctx, getenv, stdout, service.Describe(openapi, a))
	return errors.Join(err, a.Close())
}
