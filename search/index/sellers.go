package index

// CountMainSellers adds the number of versions of each segment's main seller to counts, and returns
// the number of all versions. Both include replaced and deleted versions that were not merged yet.
func (x *Index) CountMainSellers(counts map[string]int) int {
	total := 0
	for _, p := range *x.parts.Load() {
		seller, versions := p.MainSeller()
		counts[seller] += versions
		total += p.Len()
	}
	return total
}
