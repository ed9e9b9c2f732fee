package filelog

// Untrim makes the given slot and all later ones readable again, and reports whether the segments
// still hold them. That is possible because Trim deletes only entire segments. Untrim changes no
// files.
func (l *Log) Untrim(slot uint64) bool {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.indexMu.Lock()
	defer l.indexMu.Unlock()
	if slot < l.segments[0].first {
		return false
	}
	l.floor = min(l.floor, slot)
	return true
}
