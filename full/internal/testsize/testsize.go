// Package testsize chooses the sizes and random seeds of tests. By default, tests are small and
// their seeds are fixed. Three variables change that:
//
//	DONGNE_SEEDS=64     run this many seeds of each simulation, and other tests at full size
//	DONGNE_SEED=7       replay this seed; with DONGNE_SEEDS, it is the first seed
//	DONGNE_SEED=random  start from a fresh seed, which a failing test prints
//	DONGNE_KILLS=5      kill and restart each service this often
//
// Importing the package also sets a fixed seed for pgregory.net/rapid, and turns off rapid's
// failure files. A test package that uses rapid but needs nothing else from this package imports it
// with a blank name.
//
// Use -count=1 with DONGNE_SEED. Rapid's seed is read before the tests start, so the test cache does
// not see the variable, and would report the result of an earlier seed.
package testsize

import (
	"cmp"
	"flag"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
)

const seedVariable = "DONGNE_SEED"

// freshSeed is the seed that this process uses for DONGNE_SEED=random.
var freshSeed = 1 + rand.IntN(1<<30)

// Collect garbage less often. Tests have small heaps, which the default setting would collect
// hundreds of times.
var _ = debug.SetGCPercent(400)

var _ = configureRapid()

func configureRapid() bool {
	setRapidDefault("nofailfile", "true")
	seed := cmp.Or(os.Getenv(seedVariable), "1")
	if seed != "random" { // without a seed, rapid picks one and prints it on failure
		setRapidDefault("seed", seed)
	}
	return true
}

// setRapidDefault sets an option of rapid without importing that package. It sets the option's flag
// if rapid has registered its flags already, and otherwise the option's environment variable. A
// flag or variable that the user sets takes precedence.
func setRapidDefault(option, value string) {
	variable := "RAPID_" + strings.ToUpper(option)
	if os.Getenv(variable) != "" {
		return
	}
	if f := flag.Lookup("rapid." + option); f != nil {
		f.Value.Set(value)
	} else {
		os.Setenv(variable, value)
	}
}

// Fewer scales down the size of a test. It returns a sixteenth of n, but at least 1. If
// DONGNE_SEEDS is set, it returns the full n, except under the race detector, which is 5 to 10
// times slower.
func Fewer(n int) int {
	if Racing || os.Getenv("DONGNE_SEEDS") == "" {
		return max(1, n/16)
	}
	return n
}

// Seed returns the seed for a test that runs once, and logs it. It is 1 unless DONGNE_SEED is set.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := Number(t, seedVariable, 1)
	t.Logf("%s=%d", seedVariable, seed)
	return uint64(seed)
}

// Seeds returns consecutive seeds, starting at the result of Seed. DONGNE_SEEDS sets how many. If
// that variable is unset, Seeds returns defaultCount seeds, or only one if DONGNE_SEED selects a
// seed to replay. It never returns more than limit seeds.
func Seeds(t testing.TB, defaultCount, limit int) []uint64 {
	t.Helper()
	if text := os.Getenv(seedVariable); text != "" && text != "random" {
		defaultCount = 1
	}
	first := Seed(t)
	seeds := make([]uint64, min(Number(t, "DONGNE_SEEDS", defaultCount), limit))
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}

// Kills returns how often a test should kill and restart a service: DONGNE_KILLS, or once.
func Kills(t testing.TB) int {
	t.Helper()
	return Number(t, "DONGNE_KILLS", 1)
}

// Number returns the value of an environment variable, or defaultValue if it is not set. It stops
// the test if the value is not an integer.
func Number(t testing.TB, name string, defaultValue int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return defaultValue
	}
	if name == seedVariable && text == "random" {
		return freshSeed
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s must be an integer: %v", name, err)
	}
	return n
}
