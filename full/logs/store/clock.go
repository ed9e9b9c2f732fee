package store

import "slices"

// resumeRetention passes the manifest's times to steady. A clock that is ahead at startup then
// counts as a jump, and a restart neither ends the pause after a jump nor begins it again.
func (s *Store) resumeRetention() {
	now := s.options.Now().UnixNano()
	times := []int64{min(s.manifest.Mark.At, now)}
	for _, info := range s.manifest.Splits {
		times = append(times, min(info.Max, now))
	}
	slices.Sort(times)
	var previous int64
	for _, t := range append(times, now) {
		s.steady.At(t)
		if t > previous && s.steady.Leapt() {
			s.retentionTime.Store(previous)
		}
		previous = t
	}
	s.advanceRetention()
}

// advanceRetention sets retentionTime to the clock's time, unless that has recently jumped ahead.
// The clock may then be wrong, and a deletion cannot be undone.
func (s *Store) advanceRetention() {
	now := s.options.Now().UnixNano()
	isSteady := s.steady.At(now)
	if isSteady {
		s.retentionTime.Store(now)
	} else if !s.isRetentionPaused && len(s.options.Retention) > 0 {
		s.options.Logger.Warn("the clock jumped or this process was down for over an hour; " +
			"retention by age is paused for up to ten minutes")
	}
	s.isRetentionPaused = !isSteady
}
