package control

import "cmp"

// A Strangler moves a route from a legacy upstream to a new one by weight (Fowler's strangler fig). The zero value does
// nothing.
type Strangler struct {
	// Legacy is where the rest goes; empty: there is no strangler.
	Legacy string `json:"legacy,omitempty"`
	// New is where the weight goes; empty: where the route's requests go otherwise, canary release included.
	New    string  `json:"new,omitempty"`
	Weight float64 `json:"weight"` // percent, to the hundredth, of requests that go to the new one
	Shadow bool    `json:"shadow"` // requests go to the other one too, whose answers are compared and never returned
	// Salt is given once, and stays while the weight changes.
	Salt uint64 `json:"salt,omitempty,string"`
}

// normalize returns what the strangler is after it was old, or ErrInvalid. luck is random.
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

// describe says in words what the strangler does.
func (s Strangler) describe() string {
	if s.Legacy == "" {
		return "no strangler"
	}
	text := formatWeight(s.Weight) + " to " + cmp.Or(s.New, "the new upstream") + ", the rest to " + s.Legacy
	if s.Shadow {
		text += ", with shadow"
	}
	return text
}
