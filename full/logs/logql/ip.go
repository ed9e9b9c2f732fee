package logql

import (
	"bytes"
	"fmt"
	"net/netip"
	"strings"
)

// ipRange is the argument of ip(). It is a CIDR prefix if prefix is valid, and otherwise the
// inclusive range from first to last.
type ipRange struct {
	prefix      netip.Prefix
	first, last netip.Addr
}

func newIPRange(text string) (ipRange, error) {
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return ipRange{prefix: prefix}, nil
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, _ := netip.ParseAddr(from)
	last, _ := netip.ParseAddr(to)
	if !first.IsValid() || first.BitLen() != last.BitLen() || last.Less(first) {
		return ipRange{}, fmt.Errorf("invalid ip(%q); use an address, a range such as "+
			"192.0.2.1-192.0.2.9, or a prefix such as 192.0.2.0/24", text)
	}
	return ipRange{first: first, last: last}, nil
}

func (r ipRange) contains(text []byte) bool {
	a, err := netip.ParseAddr(string(text))
	if err != nil {
		return false
	}
	if r.prefix.IsValid() {
		return r.prefix.Contains(a)
	}
	return r.first.Compare(a) <= 0 && a.Compare(r.last) <= 0
}

// matches reports whether text contains an address in the range. It finds each run of characters
// that can occur in an address of the range's family (IPv4 or IPv6), and tries to parse the run.
func (r ipRange) matches(text []byte) bool {
	alphabet, separator := "0123456789.", byte('.')
	if r.prefix.Addr().Is6() || r.first.Is6() {
		alphabet, separator = "0123456789abcdefABCDEF:.", ':'
	}
	for {
		start := bytes.IndexAny(text, alphabet)
		if start < 0 {
			return false
		}
		rest := bytes.TrimLeft(text[start:], alphabet)
		run := text[start : len(text)-len(rest)]
		if bytes.Count(run, []byte{separator}) >= 2 && r.contains(run) {
			return true
		}
		text = rest
	}
}

func (ipRange) passes() int { return 1 }

func (ipRange) literals() []Literal { return nil }

// ipFilter is a label filter with ip(). As in Loki (log/ip.go), it keeps every entry whose
// __error__ label is set.
type ipFilter struct {
	label     string
	addresses ipRange
	negated   bool
}

func (f *ipFilter) run(p *Pipeline) bool {
	if len(p.errorKind) > 0 {
		return true
	}
	value, ok := p.getLabel(f.label)
	return ok && p.chargeScan(1, len(value)) && f.addresses.matches(value) != f.negated
}
