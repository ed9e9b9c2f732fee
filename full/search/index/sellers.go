package index

// CountMainSellers finds the seller who has the most versions of listings in each segment, and adds
// that number of versions to counts[seller]. It returns the total number of versions in the index.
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
