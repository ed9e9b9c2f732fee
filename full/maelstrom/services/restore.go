package services

import (
	"context"
	"os"
	"path/filepath"
)

// backUpData stops the nodes, copies their data directories, and restarts them. It returns the
// nodes whose data was copied.
func (n *nemesis) backUpData(ctx context.Context, nodes []string) []string {
	n.copied = n.whileStopped(ctx, nodes, new(int), func(dir string) error {
		return os.CopyFS(dir+".copy", os.DirFS(dir))
	})
	return n.copied
}

// restoreData replaces data directories with the older copies from backUpData, and returns the
// affected nodes.
func (n *nemesis) restoreData(ctx context.Context) []string {
	restored := n.whileStopped(ctx, n.copied, &n.restoreCount, func(dir string) error {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		return os.Rename(dir+".copy", dir)
	})
	n.copied = nil
	return restored
}

// whileStopped kills each of the nodes and calls do with its data directory. It then starts all
// nodes that are down. It returns the nodes for which do succeeded, and adds their number to
// counter.
func (n *nemesis) whileStopped(
	ctx context.Context, nodes []string, counter *int, do func(dir string) error,
) []string {
	c := n.cluster
	succeeded := c.applyTo(nodes, counter, func(name string) bool {
		c.nodes[name].kill() // it may already be down
		return do(filepath.Join(c.dir, "data", name)) == nil
	})
	c.startAll(ctx)
	return succeeded
}
