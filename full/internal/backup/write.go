package backup

import (
	"archive/tar"
	"context"
	"crypto/hpke"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/internal/terminal"
)

// These are the top-level directories of an archive.
const (
	filesDir = "files"
	keysDir  = "keys"
)

// backup implements the backup command.
func backup(ctx context.Context, p dataLocation, c *terminal.Command, args []string) (err error) {
	flags := flag.NewFlagSet("backup", flag.ContinueOnError)
	to := flags.String("to", "", "encrypt the backup with this public `KEY` from backup-key")
	if args, err = c.Parse(flags, args); err != nil {
		return err
	}
	if len(args) != 1 {
		return errors.New("backup needs exactly one argument: the file to create, or - for standard output")
	}
	var public hpke.PublicKey
	if *to != "" {
		if public, err = parsePublicKey(*to); err != nil {
			return err
		}
	}
	if args[0] == "-" {
		if terminal.IsTerminal(c.Stdout) {
			return errors.New(
				"cannot write a backup to a terminal; redirect standard output to a file or pipe")
		}
		hash, err := p.write(ctx, c.Stdout, public, c.Stderr)
		if err == nil {
			fmt.Fprintln(c.Stderr, hash)
		}
		return err
	}
	file, err := os.OpenFile(args[0], os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	hash, err := p.write(ctx, file, public, c.Stderr)
	if err == nil {
		err = file.Sync()
	}
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(args[0]))
	}
	_, err = fmt.Fprintln(c.Stdout, hash)
	return err
}

// write writes an archive to out, and a summary of the archive's content to the writer report. It
// returns the archive's hash.
func (p dataLocation) write(
	ctx context.Context, out io.Writer, public hpke.PublicKey, report io.Writer,
) (hash string, err error) {
	shared, err := p.findSources(ctx)
	if err != nil {
		return "", err
	}
	histories := p.readHistoryEnds(shared)
	files, err := p.openFiles(ctx, shared)
	if err != nil {
		return "", p.adviseRepair(p.service, err)
	}
	defer files.Close()
	if file, ok := out.(*os.File); ok {
		files.omitBackups(file)
	}
	scans := p.newScans(files, shared, report)
	for _, s := range scans {
		err := s.checkComplete(p.dirOf(s.service), histories[s.service], shared[s.service] != nil)
		if err != nil {
			return "", p.adviseRepair(s.service, err)
		}
	}
	archive, err := newArchiveWriter(out, public)
	if err != nil {
		return "", err
	}
	content := tar.NewWriter(archive)
	var summaries []string
	for _, s := range scans {
		s.counter, s.failure = p.newCounter(ctx, s.service)
		err := s.run(ctx, shared[s.service], content)
		summary := s.summary()
		if err != nil {
			return "", p.adviseRepair(s.service, err)
		}
		summaries = append(summaries, s.service+": "+summary)
	}
	if err := files.write(ctx, content, path.Join(filesDir, p.service)+"/"); err != nil {
		return "", err
	}
	if err := errors.Join(content.Close(), archive.Close()); err != nil {
		return "", err
	}
	printWarnings(report, p.unreachableData(shared))
	total := fmt.Sprintf("%s: %s", p.dir, Count(len(files.files), "file"))
	if len(shared) > 0 {
		services := strings.Join(slices.Sorted(maps.Keys(shared)), ", ")
		total += "; from the shared store: " + services
	}
	summaries = append(summaries, fmt.Sprintf("%s; %d bytes", total, archive.bytes))
	fmt.Fprintln(report, strings.Join(summaries, "\n"))
	return archive.Hash(), nil
}

// adviseRepair recommends restore -repair for a damaged log, if that applies to the service.
func (p dataLocation) adviseRepair(service string, err error) error {
	if p.isShared || service == unrepairedService {
		return err
	}
	return filelog.AdviseRepair(err)
}

// omitBackups leaves out the backup that is being written, if it is in DATA_DIR, and the earlier
// backups next to it. Otherwise each backup would be twice as large as the previous one.
func (c *capture) omitBackups(output *os.File) {
	info, err := output.Stat()
	if err != nil {
		return // writing to it fails too
	}
	i := slices.IndexFunc(c.files, func(f *capturedFile) bool { return os.SameFile(f.info, info) })
	if i < 0 {
		return
	}
	for _, captured := range c.files {
		if captured.file != nil && path.Dir(captured.name) == path.Dir(c.files[i].name) {
			start := make([]byte, len(magic))
			_, err := io.ReadFull(captured.content(), start)
			captured.omit = err == nil && string(start) == magic
		}
	}
	c.files[i].omit = true
}

// openFiles opens the files to back up. If a built-in service uses a shared store, its directory is
// left out. That directory holds only derived data, which might be newer than the logs in the
// backup.
func (p dataLocation) openFiles(ctx context.Context, shared sources) (*capture, error) {
	hasOnlyDerivedFiles := func(service string) bool {
		return shared[service] != nil && store.IsBuiltIn(service)
	}
	if hasOnlyDerivedFiles(p.service) {
		return &capture{}, nil
	}
	files, err := captureFiles(ctx, p.dir, func(name string) bool {
		if p.service != "" {
			return store.IsMoveDirectory(name)
		}
		_, pathInService, _ := strings.Cut(name, "/")
		return hasOnlyDerivedFiles(name) || store.IsMoveDirectory(pathInService)
	})
	if err == nil && len(files.files) == 0 && len(shared) == 0 {
		return nil, fmt.Errorf("DATA_DIR: %s has no data to back up", p.dir)
	}
	return files, err
}

// newScans returns a scan for each service that has files or keys, sorted by name.
func (p dataLocation) newScans(files *capture, shared sources, warnings io.Writer) []*scan {
	if p.service != "" {
		return []*scan{{service: p.service, files: files.files, warnings: warnings}}
	}
	byService := map[string][]*capturedFile{}
	for service := range shared {
		byService[service] = nil
	}
	for _, captured := range files.files {
		if service, _, inDirectory := strings.Cut(captured.name, "/"); inDirectory {
			byService[service] = append(byService[service], captured)
		}
	}
	var scans []*scan
	for _, service := range slices.Sorted(maps.Keys(byService)) {
		scans = append(scans, &scan{
			service:  service,
			root:     service + "/",
			files:    byService[service],
			warnings: warnings,
		})
	}
	return scans
}
