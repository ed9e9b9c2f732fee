package line

import (
	"cmp"
	"time"
)

// typed are the ways in which people write a time when they ask, besides spellings: as it is printed, a day alone for its beginning, or a time
// of day.
var typed = []string{"Y-m-d", "Y/m/d", "d b Y H:M:Sf", "d b Y H:M", "d b Y", "d b H:M:Sf", "d b H:M", "d b"}

// Typed reads a time that somebody asks about: one in any spelling, or as in typed. A time of day is the last one until now.
func (clock Clock) Typed(text string) (ns int64, ok bool) {
	if ns, n := Leading([]byte(text), clock); n > 0 && n == len(text) {
		return ns, true
	}
	for _, spelling := range typed {
		if ns, n := clock.Read(spelling, []byte(text)); n > 0 && n == len(text) {
			return ns, true
		}
	}
	now := time.Unix(0, clock.Now).In(cmp.Or(clock.Zone, time.UTC))
	for day := range 2 {
		date := []byte(now.AddDate(0, 0, -day).Format("2006-01-02 "))
		for _, spelling := range []string{"Y-m-d H:M:Sf", "Y-m-d H:M"} {
			if ns, n := clock.Read(spelling, append(date, text...)); n == len(date)+len(text) && ns <= clock.Now {
				return ns, true
			}
		}
	}
	return 0, false
}
