package cli

import (
	"context"
	"slices"

	"dongne/maelstrom/workload"
)

// demo runs every workload for some seconds with its built-in node, until one is not valid: the command demo. It takes the
// options of test.
func demo(ctx context.Context, w world) (int, error) {
	given := w.args
	for _, name := range workload.Names() {
		w.args = slices.Concat([]string{"-w", name, "--node-count", "3", "--time-limit", "5", "--rate", "50"}, given)
		if code, err := test(ctx, w); err != nil || code != exitValid {
			return code, err
		}
	}
	return exitValid, nil
}
