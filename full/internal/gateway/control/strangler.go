package control

import "cmp"

// A Strangler gradually moves a route's traffic from a legacy upstream to a new one (Fowler's
// strangler fig pattern). The zero value means that there is no migration.
type Strangler struct {
	// Legacy is the upstream for the requests that have not been moved yet. It is empty if there is
	// no migration.
	Legacy string `json:"legacy,omitempty"`
	// New is the upstream for the requests that have been moved. If it is empty, they are routed
	// normally, which includes any canary release.
	New    string  `json:"new,omitempty"`
	Weight float64 `json:"weight"` // the share of moved requests in percent, in steps of 0.01
	// Shadow also sends each request to the upstream that does not serve it, only to compare the
	// two responses.
	Shadow bool `json:"shadow"`
	// Salt is mixed into the hash that assigns callers to a side. It is chosen when the migration
	// starts, and does not change with the weight.
	Salt uint64 `json:"salt,omitempty,string"`
}

// normalize validates the strangler, and returns a copy with a rounded weight and a salt. The copy
// keeps the salt of old, which is the strangler that s replaces. If old has no salt, the argument
// random becomes the salt. The error wraps ErrInvalid.
func (s Strangler) normalize(old Strangler, random uint64) (Strangler, error) {
	if s == (Strangler{}) {
		return s, nil
	}
	_, err := parseUpstream("legacy", s.Legacy)
	if err := cmp.Or(err, checkUpstream("new", s.New), checkWeight(s.Weight)); err != nil {
		return Strangler{}, err
	}
	s.Weight = roundWeight(s.Weight)
	s.Salt = cmp.Or(old.Salt, random, 1)
	return s, nil
}

// describe returns a description of the strangler for the audit log.
func (s Strangler) describe() string {
	if s.Legacy == "" {
		return "no strangler"
	}
	destination := cmp.Or(s.New, "the new upstream")
	text := formatWeight(s.Weight) + " to " + destination + ", the rest to " + s.Legacy
	if s.Shadow {
		text += ", with shadow"
	}
	return text
}
