package index

// CountMainSellers finds the most frequent seller of each segment, and adds the number of that
// seller's versions in the segment to counts. It returns the total number of versions in the index.
// All these numbers include replaced and deleted versions that no merge has removed yet.
func (x *Index) CountMainSellers(counts map[string]int) int {
	total := 0
	for _, p := range *x.parts.Load() {
		seller, versions := p.MainSeller()
		counts[seller] += versions
		total += p.Len()
	}
	return total
}
