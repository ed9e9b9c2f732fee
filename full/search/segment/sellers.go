package segment

// MainSeller returns a key for the seller who has the most versions in the segment, and the number
// of those versions. The key is the same in all segments. The number is 0 if there is no seller.
func (s *Segment) MainSeller() (key string, versions int) {
	var main uint32
	for _, seller := range s.fields["fields."+SellerField] {
		count := int(s.termInfos[seller].count)
		if count > versions {
			main, versions = seller, count
		}
	}
	if versions == 0 {
		return "", 0
	}
	return string(s.term(main)), versions
}
