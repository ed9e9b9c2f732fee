package project

// This file writes and reads .dongne-base, the archive of a copy's unedited files. It is a tar.gz
// without times or owners. Its first entry is a global pax header, which tar does not extract, and
// whose "comment" is the record as JSON. The files follow, sorted by name.

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const (
	baseName       = ".dongne-base"
	maxBaseBytes   = 1 << 30
	attributesName = ".gitattributes"
	baseRule       = "\n/" + baseName + " binary\n" // A rule such as "* text" would damage the archive.
)

// A record says how a copy was generated. An archive that was made with tar has none.
type record struct {
	Command   string   `json:"command"` // "new" or "take"
	Options   []string `json:"options"`
	Release   string   `json:"release"`   // empty if the generator was itself a copy
	Generator string   `json:"generator"` // its module path
}

func newRecord(command string, options ...string) record {
	return record{command, options, latestRelease(), module}
}

func (r record) isFromTar() bool { return r.Command == "" }

// A base is the unedited output of "new -standalone" or "take", from which an update merges.
type base struct {
	record
	files   fileSet
	archive []byte
}

// writeCopy is like write, but then archives the files. Unlike a branch, a tracked archive stays
// correct after a rebase, a squash or a revert.
func (files fileSet) writeCopy(dir string, origin record, finish func() error) error {
	files.put(attributesName, files.attributes()+baseRule)
	withBase := maps.Clone(files)
	withBase.put(baseName, "") // so that a failure removes it
	return withBase.write(dir, func() error {
		if err := finish(); err != nil {
			return err
		}
		archive, err := files.pack(dir, origin)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, baseName), archive, 0o644)
	})
}

// attributes returns the text of .gitattributes without baseRule.
func (files fileSet) attributes() string {
	return strings.TrimSuffix(string(files[attributesName].data), baseRule)
}

// pack archives the files as they are in dir, where the go command may have changed them.
func (files fileSet) pack(dir string, origin record) ([]byte, error) {
	var buffer bytes.Buffer
	compressed := gzip.NewWriter(&buffer)
	archive := tar.NewWriter(compressed)
	comment, _ := json.Marshal(origin) // strings can always be encoded
	pax := map[string]string{"comment": string(comment)}
	if err := archive.WriteHeader(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: pax}); err != nil {
		return nil, err
	}
	for _, name := range files.names() {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		header := &tar.Header{Name: name, Mode: int64(gitMode(files[name].mode)), Size: int64(len(data))}
		if err := archive.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := archive.Write(data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), compressed.Close())
	return buffer.Bytes(), err
}

// gitMode keeps only what git stores of a mode. The rest depends on the umask.
func gitMode(mode fs.FileMode) fs.FileMode {
	if mode&0o100 != 0 {
		return 0o755
	}
	return 0o644
}

// readBase reads the archive in dir. It fails if that is missing or damaged, or holds no module.
func readBase(dir string) (*base, error) {
	const advice = "restore it from git's history"
	name := filepath.Join(dir, baseName)
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing; if that is your copy's top directory, %s", name, advice)
	} else if err != nil {
		return nil, err
	}
	b := &base{files: fileSet{}, archive: data}
	if err := b.unpack(); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; %s", name, err, advice)
	}
	if _, ok := b.files["go.mod"]; !ok {
		return nil, fmt.Errorf("%s has no go.mod at its top; %s", name, advice)
	}
	return b, nil
}

func (b *base) unpack() error {
	compressed, err := gzip.NewReader(bytes.NewReader(b.archive))
	if err != nil {
		return err
	}
	compressed.Multistream(false) // bsdtar pads its standard output with zeros
	archive := tar.NewReader(compressed)
	remaining := int64(maxBaseBytes)
	for {
		header, err := archive.Next()
		if err == io.EOF {
			// Package gzip verifies the checksum only at its own end, which comes after tar's.
			_, err := io.Copy(io.Discard, compressed)
			return err
		} else if err != nil {
			return err
		}
		remaining -= header.Size
		if remaining < 0 {
			return errors.New("it unpacks to more than 1 GiB")
		}
		if err := b.addEntry(header, archive); err != nil {
			return err
		}
	}
}

func (b *base) addEntry(header *tar.Header, content io.Reader) error {
	name := path.Clean(header.Name)
	isLocal := filepath.IsLocal(name) && !slices.Contains(strings.Split(name, "/"), ".git")
	switch {
	case header.Typeflag == tar.TypeXGlobalHeader:
		return json.Unmarshal([]byte(header.PAXRecords["comment"]), &b.record)
	case isLocal && header.Typeflag == tar.TypeDir:
		return nil
	case !isLocal || header.Typeflag != tar.TypeReg:
		return fmt.Errorf("%q is not a file or directory of a copy", header.Name)
	}
	data, err := io.ReadAll(content)
	b.files[name] = copiedFile{data, gitMode(fs.FileMode(header.Mode))}
	return err
}
