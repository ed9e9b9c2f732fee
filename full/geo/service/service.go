// Package service wires geo together for main.go: it reads the settings, and describes the routes
// to the server framework. Its tests use the entire service through HTTP.
package service

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"dongne/full/geo/api"
	"dongne/full/geo/archive"
	"dongne/full/geo/page"
	"dongne/full/geo/worker"
	"dongne/full/internal/backup"
	"dongne/full/internal/charset"
	"dongne/full/internal/serve"
)

// Vars lists the settings, which are environment variables.
var Vars = slices.Concat(serve.Common("geo", 8083), []serve.Var{
	{Name: "SCHEDULE",
		Help: "when to build and activate the newest file in SOURCE, such as daily@04:00; " +
			"if unset, nothing is scheduled"},
	{Name: "SOURCE",
		Help: "directory of border files for scheduled builds; required with SCHEDULE; " +
			"if it is set, a demo builds no sample country"},
	{Name: "SOURCE_ENCODING",
		Help: "encoding of the files in SOURCE, such as cp949; overrides the .cpg of a shapefile; " +
			"if unset, text is UTF-8"},
	{Name: "CHANGE_MAX", Default: "20",
		Help: "percentage of the land that a new dataset may reassign to other regions; " +
			"above this, activation must be forced"},
	{Name: "REPAIR_MAX", Default: "10",
		Help: "percentage of the land that geometry repairs may affect; " +
			"above this, activation must be forced"},
})

// ReadConfig reads the archive's settings. It records invalid values in env, so the caller must
// check env.Err before it uses the result.
func ReadConfig(env *serve.Settings, stdout io.Writer) archive.Config {
	schedule, err := archive.ParseSchedule(env.String("SCHEDULE"))
	if err != nil {
		env.Check("SCHEDULE", fmt.Errorf("SCHEDULE=%w", err))
	} else if env.String("SCHEDULE") != "" && env.String("SOURCE") == "" {
		env.Check("SOURCE", errors.New("a directory is required when SCHEDULE is set"))
	}
	workers := worker.Pool{TempDir: env.String("DATA_DIR"), Logger: env.Logger(stdout)}
	return archive.Config{
		Dir:           env.String("DATA_DIR"),
		Schedule:      schedule,
		Source:        env.String("SOURCE"),
		SourceCharset: serve.Parse(env, "SOURCE_ENCODING", charset.Parse).String(),
		MaxChanged:    float64(env.Int("CHANGE_MAX", 0, 100)) / 100,
		MaxRepaired:   float64(env.Int("REPAIR_MAX", 0, 100)) / 100,
		Logger:        workers.Logger,
		Build:         workers.Build,
		Compare:       workers.Compare,
	}
}

// Describe returns geo's routes and its options for the server framework.
func Describe(openapi []byte, a *archive.Archive) serve.Service {
	return serve.Service{
		Name:          "geo",
		OpenAPI:       openapi,
		Routes:        api.Routes(a, serve.Page(page.HTML)),
		Streams:       api.Streams,
		ErrorMappings: api.ErrorMappings,
	}
}

// A DatasetCounter counts the datasets in a backup. It implements backup.Counter.
type DatasetCounter struct{ datasets int }

// Add counts item if it is a dataset file.
func (c *DatasetCounter) Add(item backup.Item) error {
	if strings.HasPrefix(item.Name, "versions/") && strings.HasSuffix(item.Name, ".geo") {
		c.datasets++
	}
	return nil
}

// Summary returns the count as text, such as "2 datasets".
func (c *DatasetCounter) Summary() (string, error) {
	return backup.Count(c.datasets, "dataset"), nil
}
