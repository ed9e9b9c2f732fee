//go:build !unix

package cli

import "context"

// servicesCommand says why there is none.
func servicesCommand(context.Context, world) (int, error) {
	return 0, badArgument("services is a part of the harness that only Linux, macOS and other kinds of Unix have")
}
