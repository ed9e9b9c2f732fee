//go:build !race

package maelstromtest

const raceDetector = false
