package cli

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"dongne/full/geo/dataset"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/terminal"
)

// A lookupResult holds the regions that contain a point, the finest first.
type lookupResult struct {
	Regions []struct{ ID, Name string }
	Border  *float64 `json:"border_m"`
}

// lookup prints the regions of each point. It returns terminal.ExitIncomplete if a point is in no region.
func lookup(ctx context.Context, c *terminal.Command, args []string) (int, error) {
	flags, in := flag.NewFlagSet("lookup", flag.ContinueOnError), input{}
	in.addFlags(flags)
	at := flags.String("at", "", "use the dataset that is active on this `date`; if unset, today")
	points, err := c.Parse(flags, args)
	if err != nil {
		return terminal.ExitFailed, err
	}
	if len(points) == 0 {
		return terminal.ExitFailed, errors.New("no point given; want LON,LAT such as 127.1,37.5")
	}
	if *at != "" && len(in.names) > 0 {
		return terminal.ExitFailed, errors.New(
			"-at cannot be combined with -in, because a file has no history")
	}
	find := remoteLookup(ctx, c, *at)
	if len(in.names) > 0 {
		d, err := buildInput(ctx, c, in)
		if err != nil {
			return terminal.ExitFailed, err
		}
		find = func(lon, lat float64) (lookupResult, error) { return locate(d, plane.At(lon, lat)), nil }
	}
	lines := bufio.NewScanner(strings.NewReader(strings.Join(points, "\n")))
	if len(points) == 1 && points[0] == "-" {
		lines = bufio.NewScanner(c.Stdin)
	}
	code := terminal.ExitOK
	for lines.Scan() {
		text := strings.TrimPrefix(lines.Text(), "\uFEFF")
		if points[0] == "-" && strings.TrimSpace(text) == "" {
			continue
		}
		lon, lat, err := parsePoint(text)
		if err != nil {
			return terminal.ExitFailed, err
		}
		result, err := find(lon, lat)
		if err != nil {
			return terminal.ExitFailed, err
		}
		if len(result.Regions) == 0 {
			code = terminal.ExitIncomplete
		}
		if _, err := fmt.Fprintln(c.Stdout, result.format(text)); err != nil {
			return terminal.ExitFailed, err
		}
	}
	return code, lines.Err()
}

// remoteLookup returns a function that looks up a point in the running service.
func remoteLookup(
	ctx context.Context, c *terminal.Command, at string,
) func(lon, lat float64) (lookupResult, error) {
	return func(lon, lat float64) (result lookupResult, err error) {
		query := url.Values{"lon": {fmt.Sprint(lon)}, "lat": {fmt.Sprint(lat)}, "at": {at}}
		err = c.Call(ctx, http.MethodGet, "/lookup?"+query.Encode(), nil, nil, &result)
		return result, err
	}
}

func parsePoint(text string) (lon, lat float64, err error) {
	x, y, ok := strings.Cut(text, ",")
	lon, lonErr := strconv.ParseFloat(strings.TrimSpace(x), 64)
	lat, latErr := strconv.ParseFloat(strings.TrimSpace(y), 64)
	if !ok || lonErr != nil || latErr != nil || !(lon >= -180 && lon <= 180 && lat >= -90 && lat <= 90) {
		return 0, 0, fmt.Errorf("invalid point %.100q; want LON,LAT such as 127.1,37.5", text)
	}
	return lon, lat, nil
}

// locate looks up a point in a local dataset.
func locate(d *dataset.Dataset, p plane.Point) (result lookupResult) {
	meters := d.Coverage.ToBorder(p)
	result.Border = &meters
	number := d.Coverage.Locate(p)
	for _, l := range d.Coverage.Layers() {
		if number == region.None {
			break
		}
		r := &l.Regions[number]
		result.Regions = append(result.Regions, struct{ ID, Name string }{r.ID, r.Name})
		number = r.Parent
	}
	return result
}

// format returns four tab-separated fields: the point, the region names from coarsest to finest,
// the finest region's ID, and the distance to the border.
func (f lookupResult) format(point string) string {
	names, id, border := "-", "-", "-"
	for i, r := range f.Regions {
		if i == 0 {
			names, id = r.Name, r.ID
		} else {
			names = r.Name + " " + names
		}
	}
	if f.Border != nil {
		border = fmt.Sprintf("%.1f m", *f.Border)
	}
	return terminal.EscapeControls(strings.Join([]string{point, names, id, border}, "\t"), "\t")
}
