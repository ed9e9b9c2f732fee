// Package backup implements the commands backup, restore, backup-key and move. A backup is a
// point-in-time copy of the data of running services. A move transfers the data of stopped services
// to another store. A service adds the commands with [Command] or [Main], and the gateway with
// [GatewayCommand]. An optional [Counter] summarizes a service's data for the report of a backup.
//
// # Where to start
//
// A backup finds where each service has its data (source.go), verifies and counts it (scan.go), and
// writes it (write.go). A restore unpacks the archive into a staging directory (stage.go, unpack.go),
// runs all checks, and only then writes to the store and the data directory (restore.go). A move
// copies directly from one store to another (move.go). A repair takes only damaged parts of logs from
// the archive (repair.go). A restore of one service can set its old files aside (replace.go).
//
// Backup, restore and move access the logs in a store only through a [store.Source], so they work
// with every kind of store. Files that are not logs are copied unchanged. Logs are copied unchanged
// too if both the source and the target store them in files.
//
// # Consistency
//
// The services are crash-safe: a killed process leaves every acknowledged write on disk, and the
// next start cleans up unfinished ones. A copy of all files at one instant is therefore a valid
// backup. This package takes that copy without pausing or contacting the services (capture.go),
// which is possible because they have only three kinds of files:
//
//   - Immutable files never change once they have their final name. After they are opened, they
//     can be read even if they are replaced or deleted.
//   - Incomplete files grow while they are written. No service needs them until they are complete.
//   - In the last segment of a log, records overwrite zeros (see package filelog). It is read up
//     to its last complete record.
//
// A backup first opens all files. It then reads the end position of every log, and repeats that
// until two consecutive passes agree (a "double collect"). No log grew between those two passes, so
// there was an instant at which all logs had exactly these end positions. A pass takes
// microseconds, so the passes soon agree even under load. If the list of files is also unchanged,
// the backup has a consistent view. Otherwise it opens the new files and tries again. It reads the
// contents afterward, with no time limit.
//
// The backup does not pause the services with a signal, because that would not work everywhere. It
// would need their process IDs, which are meaningless in another container. Also, a container's
// first process cannot be stopped from inside the container. Finally, the services would stay
// paused if the backup crashed.
//
// In a shared store, slots never change. The backup therefore needs only the last slot of every log
// at one instant, which every store engine can provide. It reads those positions first, and
// captures the files afterward.
//
// # Archive format
//
// An archive is a header followed by chunks (archive.go). Integers are little-endian. The header
// is:
//
//	offset  size  content
//	     0     8  magic, "dongneBK"
//	     8     1  version, 1
//	     9     1  0 if the data key is in plaintext, 1 if it is encrypted to a public key
//	    10     8  random archive ID
//	    18    32  random data key, or 80 bytes if it is encrypted
//
// The data key is encrypted with HPKE (RFC 9180), using X25519, HKDF-SHA256, AES-256-GCM and the
// info string "dongne backup". A chunk is:
//
//	offset  size  content
//	     0     8  archive ID
//	     8     8  chunk number, starting at 0
//	    16     4  length of the ciphertext; the highest bit is set in the last chunk
//	    20     …  up to 65536 bytes, encrypted with AES-256-GCM under the data key
//
// The nonce is four zero bytes followed by the chunk number. The additional data is the SHA-256 of
// the header followed by the chunk's first 20 bytes. A reader therefore detects any changed byte,
// and any chunk that is missing, reordered or from another archive. This does not authenticate the
// author, because anyone can create an archive, even for a given public key. To authenticate an
// archive, compare its SHA-256 with a copy of that hash that was stored separately.
//
// The decrypted chunks form a tar file in the PAX format, with two kinds of entries:
//
//	files/pay/shard-0/…      a file, relative to the gateway's DATA_DIR
//	keys/pay/shard-0/slot/…  a value from a shared store, relative to the service's prefix
//
// The keys always have the layout that packages etcdlog and snapshots use, whichever store they
// come from. The second element of an entry's name is the service, even in a backup of a single
// service. A service's first key is its marker, which records the owner and the ID of the data (see
// package store). Archives of earlier versions have no markers, and can list one key under several
// services (assign.go).
package backup

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
)

const usage = `Usage:

  NAME backup [-to KEY] FILE
      Write a point-in-time copy of all data to FILE, or to standard output if FILE is -.
      The services can keep running. The command prints a summary and the backup's SHA-256,
      and fails if it cannot include all data.

  NAME restore [-expect HASH] [-key FILE] FILE
      Restore the backup in FILE, or from standard input if FILE is -. Existing data is never
      overwritten. If the restore is interrupted, run the same command again.
      The backup can be from any kind of store.

  NAME restore -repair [-expect HASH] [-key FILE] FILE
      Copy the damaged parts of the logs in DATA_DIR back from the backup, and keep all later
      data. Stop the services first. The command fails if a log remains damaged, or lacks part
      of the backup. It works only on files, and leaves out the logs service.

  NAME restore -replace SERVICE [-force] [-expect HASH] [-key FILE] FILE
      Restore one stopped service, and move its present data to a subdirectory. Try -repair
      first, which names the services that need this. It works only on files. Without -force,
      it refuses to replace an undamaged ledger that has a transfer which the backup lacks.

  NAME move [URL]
      Copy all data from STORE to the store at URL (or "file"), verify the copy, and switch
      DATA_DIR to it. Stop the services first. The old data is kept, and nothing is overwritten.
      If the move is interrupted, run the same command again. To keep a password out of the
      process list, set NEW_STORE instead of passing URL. Variables such as STORE_CA apply to
      both stores, unless the new one has its own, as in NEW_STORE_CA.

  NAME backup-key FILE
      Generate a key pair, write the private key to FILE, and print the public key for backup -to.

Set DATA_DIR and STORE to the values that NAME runs with.
`

// Help describes the commands in a program's -h output.
const Help = "Use backup FILE to back up the data without downtime, restore FILE to restore it, " +
	"and move URL to move it to another store (add -h for details)."

// dataLocation describes where a program stores its data.
type dataLocation struct {
	service     string   // "" for the gateway, whose directory has a subdirectory for each service
	services    []string // the services that this executable contains
	dir         string
	storeURL    string // the argument for store.Open
	hasStoreVar bool   // the program has the variable STORE
	isShared    bool   // STORE selects a shared store instead of files
	layouts     []Layout

	// newCounter returns nil if the service has no Counter.
	newCounter func(ctx context.Context, service string) (Counter, error)
}

func (p dataLocation) dirOf(service string) string {
	if p.service != "" {
		return p.dir
	}
	return filepath.Join(p.dir, service)
}

// A Layout converts a service's data between two layouts. It is needed for a service that arranges
// its data in one way in files, and in another way in a shared store.
type Layout struct {
	Service string
	Convert store.Converter
}

// converter returns the function that converts a service's data between its layouts, or nil if the
// service has the same layout in all stores.
func (p dataLocation) converter(service string) store.Converter {
	for _, layout := range p.layouts {
		if layout.Service == service {
			return layout.Convert
		}
	}
	return nil
}

// Command returns the backup commands (backup, restore, move and backup-key) for a single service.
// The argument vars lists the service's variables. If counter is nil, a backup reports only the
// number of records.
func Command(service string, vars []serve.Var, counter Counter, layouts ...Layout) serve.Command {
	return serviceCommands(service, vars, counter, layouts...).Dispatch
}

// FindExecutable returns the path of a service's executable. The caller must call release when it
// no longer needs the file.
type FindExecutable func(ctx context.Context, service string) (path string, release func(), err error)

// GatewayCommand returns the backup commands for the gateway. They cover all services, each of
// which has a subdirectory in the gateway's DATA_DIR. To count a service's data, a backup runs that
// service's executable.
func GatewayCommand(
	vars []serve.Var, services []string, find FindExecutable, layouts ...Layout,
) serve.Command {
	return gatewayCommands(vars, services, find, layouts...).Dispatch
}

// serviceCommands returns the commands of a single service.
func serviceCommands(service string, vars []serve.Var, counter Counter, layouts ...Layout) *terminal.Set {
	set := newCommandSet(service, func() (dataLocation, error) {
		getenv := serve.Env(vars, os.Getenv)
		p := dataLocation{
			service:  service,
			services: []string{service},
			dir:      getenv("DATA_DIR"),
			layouts:  layouts,
		}
		p.newCounter = func(context.Context, string) (Counter, error) {
			if counter == nil {
				return nil, nil
			}
			return newGuardedCounter(counter), nil
		}
		if !slices.ContainsFunc(vars, func(v serve.Var) bool { return v.Name == "STORE" }) {
			return p, nil
		}
		return p.withStore(store.Where(getenv))
	})
	if counter != nil {
		set.Funcs[countCommand] = serveCounter(counter)
	}
	return set
}

// gatewayCommands returns the commands of the gateway, which cover all services.
func gatewayCommands(
	vars []serve.Var, services []string, find FindExecutable, layouts ...Layout,
) *terminal.Set {
	return newCommandSet("dongne", func() (dataLocation, error) {
		getenv := serve.Env(append(vars, store.Vars...), os.Getenv)
		p := dataLocation{services: services, dir: getenv("DATA_DIR"), layouts: layouts}
		p.newCounter = func(ctx context.Context, service string) (Counter, error) {
			if !slices.Contains(countedServices, service) {
				return nil, nil
			}
			return startCounter(ctx, find, service)
		}
		return p.withStore(store.ForInstallation(store.Where(getenv)))
	})
}

// withStore validates STORE and returns a copy of p that uses it.
func (p dataLocation) withStore(storeURL string) (dataLocation, error) {
	// The store is opened only to validate the URL, so the directory and the service do not matter.
	s, err := store.Open(storeURL, "", "any")
	if err != nil {
		return p, fmt.Errorf("STORE: %w", err)
	}
	p.storeURL, p.hasStoreVar, p.isShared = storeURL, true, s.Shared()
	return p, nil
}

// newCommandSet returns the commands of a program. Each command calls locate to find the program's
// data.
func newCommandSet(name string, locate func() (dataLocation, error)) *terminal.Set {
	type locatedFunc = func(context.Context, dataLocation, *terminal.Command, []string) error
	withLocation := func(f locatedFunc) terminal.Func {
		return withExitCode(func(ctx context.Context, c *terminal.Command, args []string) error {
			p, err := locate()
			if err != nil {
				return err
			}
			if err := serve.RejectSmallData(cmp.Or(p.service, "gateway"), p.dir); err != nil {
				return err
			}
			return f(ctx, p, c, args)
		})
	}
	return &terminal.Set{
		Service: name,
		Port:    1, // terminal.Set needs a valid port, but these commands send no requests
		Usage:   strings.ReplaceAll(usage, "NAME", name),
		Funcs: map[string]terminal.Func{
			"backup":     withLocation(backup),
			"restore":    withLocation(restore),
			"move":       withLocation(move),
			"backup-key": withExitCode(generateKey),
		},
	}
}

// withExitCode turns a function that can only succeed or fail into a terminal.Func.
func withExitCode(run func(context.Context, *terminal.Command, []string) error) terminal.Func {
	return func(ctx context.Context, c *terminal.Command, args []string) (int, error) {
		if err := run(ctx, c, args); err != nil {
			return terminal.ExitFailed, err
		}
		return terminal.ExitOK, nil
	}
}
