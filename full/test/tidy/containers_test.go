package tidy

import (
	"net/netip"
	"os"
	"regexp"
	"slices"
	"testing"

	"dongne/full/internal/serve/clientaddr"
	"dongne/full/internal/testutil/testcheck"
)

func TestManifestsTrustPrivatePodAddresses(t *testing.T) {
	text, err := os.ReadFile("../../deploy/kubernetes/base/kustomization.yaml")
	testcheck.NoError(t, err)
	setting := regexp.MustCompile(`TRUSTED_PROXIES=(.*)`).FindSubmatch(text)
	trusted, err := clientaddr.ParsePrefixes(string(setting[1]))
	testcheck.NoError(t, err)
	for address, want := range map[string]bool{
		"10.244.0.5": true, "100.96.0.5": true, "fd00:10:244::5": true,
		"198.51.100.1": false, "2001:db8::1": false,
	} {
		contains := func(p netip.Prefix) bool { return p.Contains(netip.MustParseAddr(address)) }
		if got := slices.ContainsFunc(trusted, contains); got != want {
			t.Errorf("%s contains %s: %v, want %v", setting[0], address, got, want)
		}
	}
}
