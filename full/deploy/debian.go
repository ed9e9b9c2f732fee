package main

import (
	"crypto/md5"
	"embed"
	"fmt"
	"strings"
	"time"
)

//go:embed debian
var debianFiles embed.FS

const (
	programsDir = "usr/lib/dongne"
	unitsDir    = "usr/lib/systemd/system"
)

// installedFiles lists the installation path and mode of each file in debian/.
var installedFiles = []struct {
	name, path string
	mode       int64
}{
	{"default", "etc/default/dongne", 0o640}, // it holds secrets
	{"dongne.service", unitsDir + "/dongne.service", 0o644},
	{"dongne@.service", unitsDir + "/dongne@.service", 0o644},
	{"sandbox.conf", unitsDir + "/dongne.service.d/sandbox.conf", 0o644},
	{"sandbox.conf", unitsDir + "/dongne@.service.d/sandbox.conf", 0o644},
}

// buildDebianPackage returns a binary package in the format of deb(5). Such a package is an ar
// archive with three members: the format version, a tarball of control files, and a tarball of the
// files to install.
func buildDebianPackage(version, arch string, programs, docs []file, modTime time.Time) ([]byte, error) {
	files := append(withPrefix(programsDir, programs), withPrefix("usr/share/doc/dongne", docs)...)
	files = append(files, file{name: "usr/bin/" + gatewayName, link: "../lib/dongne/" + gatewayName})
	for _, entry := range installedFiles {
		body, err := debianFiles.ReadFile("debian/" + entry.name)
		if err != nil {
			return nil, err
		}
		files = append(files, file{name: entry.path, mode: entry.mode, body: body})
	}
	for i, f := range files {
		if strings.HasSuffix(f.name, "/LICENSE") {
			// Debian calls the license file "copyright".
			files[i].name = strings.TrimSuffix(f.name, "LICENSE") + "copyright"
		}
	}
	dataTarball, err := buildTarball(files, modTime)
	if err != nil {
		return nil, err
	}
	control, err := controlFiles(version, arch, files)
	if err != nil {
		return nil, err
	}
	controlTarball, err := buildTarball(control, modTime)
	if err != nil {
		return nil, err
	}
	return buildAr([]file{
		{name: "debian-binary", mode: 0o644, body: []byte("2.0\n")},
		{name: "control.tar.gz", mode: 0o644, body: controlTarball},
		{name: "data.tar.gz", mode: 0o644, body: dataTarball},
	}, modTime), nil
}

// controlFiles returns the package's metadata for dpkg: deb-control(5), deb-conffiles(5),
// deb-md5sums(5) and the maintainer scripts.
func controlFiles(version, arch string, files []file) ([]file, error) {
	var sizeKiB int
	var sums, conffiles strings.Builder
	for _, f := range files {
		sizeKiB += (len(f.body) + 1023) / 1024
		switch {
		case strings.HasPrefix(f.name, "etc/"):
			fmt.Fprintf(&conffiles, "/%s\n", f.name)
		case f.link == "":
			fmt.Fprintf(&sums, "%x  %s\n", md5.Sum(f.body), f.name)
		}
	}
	control, err := debianFiles.ReadFile("debian/control")
	if err != nil {
		return nil, err
	}
	placeholders := strings.NewReplacer("VERSION", version, "ARCH", arch, "SIZE", fmt.Sprint(sizeKiB))
	fields := placeholders.Replace(string(control))
	metadata := []file{
		{name: "control", mode: 0o644, body: []byte(fields)},
		{name: "conffiles", mode: 0o644, body: []byte(conffiles.String())},
		{name: "md5sums", mode: 0o644, body: []byte(sums.String())},
	}
	for _, script := range []string{"postinst", "prerm"} {
		body, err := debianFiles.ReadFile("debian/" + script)
		if err != nil {
			return nil, err
		}
		metadata = append(metadata, file{name: script, mode: 0o755, body: body})
	}
	return metadata, nil
}
