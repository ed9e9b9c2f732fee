//go:build !unix

package cli

import "context"

// servicesCommand fails, because the faults need Unix signals.
func servicesCommand(context.Context, invocation) (int, error) {
	return 0, badArgument("the services command requires Linux, macOS or another Unix system")
}
