package gateway

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog/store"
)

// maxLockWait is how long a start waits for a data directory that is in use. The services of a
// gateway that was just killed need a moment to exit.
const maxLockWait = 3 * time.Second

// CheckResources fails if one of the gateway's ports is taken, if DATA_DIR is not writable, or if
// another process uses the data of the gateway or of a service that it will start. Call it before
// the services are built, which takes minutes the first time.
func (c *Config) CheckResources() error {
	if err := c.checkPorts(); err != nil {
		return err
	}
	// On a full disk, the services must still start, to serve reads and to delete old data.
	if err := checkWritable(c.dir); err != nil && !disk.IsFull(err) {
		return fmt.Errorf("DATA_DIR: %w", err)
	}
	err := c.checkLocks()
	for start := time.Now(); err != nil && time.Since(start) < maxLockWait; {
		time.Sleep(readyPollInterval)
		err = c.checkLocks()
	}
	return err
}

// checkPorts returns an error for each address on which the gateway or auth could not listen.
func (c *Config) checkPorts() error {
	type port struct{ setting, addr string }
	ports := []port{
		{"HOST and PORT", net.JoinHostPort(c.env.String("HOST"), c.env.String("PORT"))},
		{"ADMIN_ADDR: want a free host:port, or off", c.adminAddr},
		{"DEBUG_ADDR", c.env.String("DEBUG_ADDR")},
	}
	if number := c.env.String("AUTH_PORT"); number != "" && c.env.String("AUTH_URL") == "" {
		ports = append(ports, port{"AUTH_PORT", net.JoinHostPort("127.0.0.1", number)})
	}
	var errs []error
	for _, p := range ports {
		if p.addr == "" {
			continue
		}
		l, err := net.Listen("tcp", p.addr)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", p.setting, err))
			continue
		}
		defer l.Close() // keep it open, to notice two settings with the same port
	}
	return errors.Join(errs...)
}

// checkWritable creates dir if necessary, and tests that a file can be created in it.
func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "writable-")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// checkLocks fails if another process uses the data of the gateway or of a supervised service.
func (c *Config) checkLocks() error {
	if err := store.CheckUnlocked(filepath.Join(c.dir, ownDir)); err != nil {
		return err // another gateway is running, so do not list its services too
	}
	var errs []error
	for _, b := range c.backends {
		if b.supervised && !b.Off {
			errs = append(errs, store.CheckUnlocked(filepath.Join(c.dir, b.Name)))
		}
	}
	return errors.Join(errs...)
}
