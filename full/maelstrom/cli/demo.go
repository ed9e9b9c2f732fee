package cli

import (
	"context"
	"fmt"
	"slices"

	"dongne/full/maelstrom/workload"
)

const demoUsage = `usage: maelstrom demo [OPTIONS]

Runs every workload with its built-in node, and stops at the first run that is not valid. By
default, each run has 3 nodes and sends 50 operations per second for 5 seconds.

It accepts the options of test:

`

// demoCommand runs every workload with its built-in node.
func demoCommand(ctx context.Context, inv invocation) (int, error) {
	if wantsHelp(inv.args) {
		fmt.Fprint(inv.stdout, demoUsage)
		return testCommand(ctx, inv)
	}
	userArgs := inv.args
	for _, name := range workload.Names() {
		defaults := []string{"-w", name, "--node-count", "3", "--time-limit", "5", "--rate", "50"}
		inv.args = slices.Concat(defaults, userArgs)
		if code, err := testCommand(ctx, inv); err != nil || code != exitValid {
			return code, err
		}
	}
	return exitValid, nil
}
