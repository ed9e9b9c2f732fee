package services

import (
	"context"
	"os"
	"path/filepath"
)

// backUpData copies the folders of some nodes, as a backup of a disk does, and returns whose. The processes are ended for that.
func (n *nemesis) backUpData(ctx context.Context, nodes []string) []string {
	n.copied = n.whileStopped(ctx, nodes, new(int), func(dir string) error {
		return os.CopyFS(dir+".copy", os.DirFS(dir))
	})
	return n.copied
}

// restoreData puts the copies in the place of the folders, which have changed since, and returns whose.
func (n *nemesis) restoreData(ctx context.Context) []string {
	restored := n.whileStopped(ctx, n.copied, &n.restored, func(dir string) error {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		return os.Rename(dir+".copy", dir)
	})
	n.copied = nil
	return restored
}

// whileStopped does something to the folders of nodes while these have no process, and returns of which it did.
func (n *nemesis) whileStopped(ctx context.Context, nodes []string, counter *int, do func(dir string) error) []string {
	c := n.cluster
	succeeded := c.applyTo(nodes, counter, func(name string) bool {
		c.nodes[name].kill() // it may be down
		return do(filepath.Join(c.dir, "data", name)) == nil
	})
	c.startAll(ctx)
	return succeeded
}
