package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dongne/internal/serve"
	"dongne/internal/sharedlog"
	"dongne/search/node"
)

var errRegion = errors.New("region: is required, unless the listing has lon and lat and search runs with GEO_URL")

// deriveRegions gives documents whose regions are to be derived those in which they lie. It returns what is wrong with each write; the error is that nobody says where
// places are, and nothing was written.
func (h *handlers) deriveRegions(ctx context.Context, writes []node.Write) (writeErrs []error, err error) {
	var indexes []int
	var points [][2]float64
	writeErrs = make([]error, len(writes))
	for i, w := range writes {
		switch d := w.Document; {
		case d == nil || !d.Derived:
		case h.places != nil:
			indexes, points = append(indexes, i), append(points, [2]float64{d.Lon, d.Lat})
		case d.Region == "":
			writeErrs[i] = errRegion
		}
	}
	if len(indexes) == 0 {
		return writeErrs, nil
	}
	regions, err := h.places(ctx, points)
	if err != nil {
		return nil, serve.Problem(http.StatusServiceUnavailable, "geo-away",
			"cannot look up regions because geo is unavailable; try again, or set region in each listing").
			Outcome(sharedlog.NotApplied.String()).RetryAfter(time.Second).Because(errors.New(err.Error())) // or it would look like an error of the log
	}
	for i, region := range regions {
		if d := writes[indexes[i]].Document; region != "" {
			d.Region = region
		} else if d.Region == "" {
			writeErrs[indexes[i]] = fmt.Errorf("region: no region found at lon %v, lat %v; set region explicitly", d.Lon, d.Lat)
		}
	}
	return writeErrs, nil
}
