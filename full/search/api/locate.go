package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/search/node"
)

var errRegion = errors.New(
	"region: is required, unless the listing has lon and lat and search runs with GEO_URL")

// deriveRegions looks up the region of each listing that is marked as Derived, and stores the
// region in the listing. writeErrs has one entry per write. The entry is an error if the listing is
// left without a region, and nil otherwise. If the geo service is unavailable, deriveRegions
// returns err instead, and the caller must write nothing.
func (h *handlers) deriveRegions(ctx context.Context, writes []node.Write) (writeErrs []error, err error) {
	var indexes []int
	var points [][2]float64
	writeErrs = make([]error, len(writes))
	for i, w := range writes {
		switch d := w.Document; {
		case d == nil || !d.Derived:
		case h.lookUpRegions != nil:
			indexes = append(indexes, i)
			points = append(points, [2]float64{d.Lon, d.Lat})
		case d.Region == "":
			writeErrs[i] = errRegion
		}
	}
	if len(indexes) == 0 {
		return writeErrs, nil
	}
	regions, err := h.lookUpRegions(ctx, points)
	if err != nil {
		// Keep only the text of err. writeRoute would report a wrapped timeout as a failure of the
		// log.
		return nil, serve.Problem(http.StatusServiceUnavailable, "geo-away",
			"cannot look up regions because geo is unavailable; try again, or set region in each listing").
			Outcome(sharedlog.NotApplied.String()).RetryAfter(time.Second).Because(errors.New(err.Error()))
	}
	for i, region := range regions {
		if d := writes[indexes[i]].Document; region != "" {
			d.Region = region
		} else if d.Region == "" {
			writeErrs[indexes[i]] = fmt.Errorf(
				"region: no region found at lon %v, lat %v; set region explicitly", d.Lon, d.Lat)
		}
	}
	return writeErrs, nil
}
