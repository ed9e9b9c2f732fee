// Geo: in which neighbourhood a point lies, exactly one, what lies next to it, and how it looks on a map; as it is today, or was on any day.
//
// A data set is built of boundaries as people have them, GeoJSON, TopoJSON, shapefiles or tables with their faults, and holds from a day on. It replaces the one before
// for everybody at once.
//
//	PORT        8083      port to listen on
//	DATA_DIR    data/geo  folder of the data sets
//	SCHEDULE              such as daily@04:00: then the newest file of SOURCE becomes a data set, and is put into force
//	SOURCE                folder
//	CHANGE_MAX  20        percent of the land that may change hands without force
//	REPAIR_MAX  10        percent of the land that repairs may take or give without force
//	DEMO        false     true: without any data set a made-up city is built at the start
//
// and what every service has. Everybody may read; a token with the scope geo:write changes data sets.
//
//	go run ./geo generate            makes up a country
//	go run ./geo build FILE…         makes a data set, and says what is wrong with the files
//	go run ./geo narrow FILE…        divides neighbourhoods by what people do not walk across
//	go run ./geo lookup 127.1,37.5   asks a running geo, or a data set
//	go run ./geo diff OLD NEW        compares two data sets
package main

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"dongne/geo/api"
	"dongne/geo/archive"
	"dongne/geo/build"
	"dongne/geo/cli"
	"dongne/geo/dataset"
	"dongne/geo/diff"
	"dongne/geo/region"
	"dongne/geo/source"
	"dongne/internal/backup"
	"dongne/internal/charset"
	"dongne/internal/serve"
	"dongne/internal/sharedlog/store"
	"dongne/internal/web"
)

//go:embed openapi.yaml
var openapi []byte

//go:embed page.html page.css page.js
var pageFiles embed.FS

var page = web.Page(pageFiles)

var vars = append(serve.Common("geo", 8083),
	serve.Var{Name: "SCHEDULE", Help: "such as daily@04:00: then the newest file of SOURCE becomes a data set, and is put into force"},
	serve.Var{Name: "SOURCE", Help: "folder whose newest file is built by SCHEDULE"},
	serve.Var{Name: "CHANGE_MAX", Default: "20", Help: "percent of the land that may change hands without force"},
	serve.Var{Name: "REPAIR_MAX", Default: "10", Help: "percent of the land that repairs may take or give without force"},
	serve.Var{Name: "DEMO", Default: "false", Help: "true: without any data set a made-up city is built at the start"},
)

func main() {
	cli.Commands.Main()
	backup.MainWithCounter("geo", vars, &datasetCounter{})
	serve.Main("geo: in which neighbourhood a point lies, and how it looks\n\n"+
		"With arguments it does something else: generate, build, narrow, lookup, diff; each takes -h. "+backup.Help, vars, run)
}

func run(ctx context.Context, getenv func(string) string, stdout io.Writer) (err error) {
	config, err := configure(getenv, stdout)
	if err != nil {
		return err
	}
	if err := store.ClaimDirectory(ctx, config.Dir, "geo"); err != nil {
		return err
	}
	a, err := archive.Open(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	switch value := getenv("DEMO"); {
	case value != "true" && value != "false":
		return fmt.Errorf("DEMO=%q: want true or false", value)
	case value == "true" && len(a.Versions())+len(a.Runs()) == 0:
		if _, err := api.Demo(a); err != nil {
			return err
		}
	}
	return serve.Run(ctx, getenv, stdout, service(a))
}

func configure(getenv func(string) string, stdout io.Writer) (archive.Config, error) {
	schedule, err1 := archive.ParseSchedule(getenv("SCHEDULE"))
	if err1 != nil {
		err1 = fmt.Errorf("SCHEDULE=%w", err1)
	} else if getenv("SCHEDULE") != "" && getenv("SOURCE") == "" {
		err1 = errors.New("SOURCE: it is empty; SCHEDULE needs a folder")
	}
	percent, err2 := serve.Int(getenv, "CHANGE_MAX", 0, 100)
	repaired, err3 := serve.Int(getenv, "REPAIR_MAX", 0, 100)
	logger, err4 := serve.NewLogger(getenv, stdout)
	return archive.Config{
		Dir: getenv("DATA_DIR"), Build: buildFile, Changed: changed, ChangedMax: float64(percent) / 100, RepairedMax: float64(repaired) / 100,
		Schedule: schedule, Source: getenv("SOURCE"), Now: time.Now, Logger: logger,
	}, cmp.Or(err1, err2, err3, err4)
}

func buildFile(ctx context.Context, file io.Reader, o archive.Options, progress func(stage string, share float64)) (*dataset.Dataset, error) {
	options := source.Options{ID: o.ID, Name: o.Name, Layers: o.Layers, CRS: o.CRS, Encoding: charset.Label(o.Charset)}
	return build.File(ctx, file, o.Bytes, options, o.ValidFrom, progress)
}

func changed(before, after *region.Coverage) float64 { return diff.Compare(before, after).Changed }

func service(a *archive.Archive) serve.Service {
	return serve.Service{Name: "geo", OpenAPI: openapi, Routes: api.Routes(a, serve.Page(page)), Streams: api.Streams, Refusals: api.Refusals}
}

// datasetCounter is the backup.Counter of geo.
type datasetCounter struct{ datasets int }

func (c *datasetCounter) Add(item backup.Item) error {
	if strings.HasPrefix(item.Name, "versions/") && strings.HasSuffix(item.Name, ".geo") {
		c.datasets++
	}
	return nil
}

func (c *datasetCounter) Summary() (string, error) { return backup.Count(c.datasets, "dataset"), nil }
