//go:build !linux

package password

import "errors"

func onMainThread() bool { return false }

// lowerPriority always fails, because on systems other than Linux a priority applies to the entire
// process.
func lowerPriority() error {
	return errors.New("password: this system does not support thread priorities")
}
