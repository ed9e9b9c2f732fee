package backup

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
)

// assignLogs returns the logs to restore, by service.
//
// The current version writes a marker that records which service owns the keys under a prefix of
// the store (see package store). Earlier versions could give several services the same prefix, and
// their backups list all keys of that prefix under each of those services. In such an archive, a
// log can be listed under a service that does not own it.
func (p dataLocation) assignLogs(u *unpackedArchive, s *stage) (map[string][]*stagedLog, error) {
	hasSharedPrefix := u.hasSharedPrefix()
	assigned := map[string][]*stagedLog{}
	for service := range u.ids {
		assigned[service] = nil
	}
	for _, log := range u.logs {
		owner, err := p.ownerOf(log, u, hasSharedPrefix, s)
		if err != nil {
			return nil, err
		}
		listingServices := u.servicesListing(log.name)
		// Restore only one copy of the log. Prefer the copy that is listed under its owner. If
		// there is no such copy, take the first one.
		ownerHasNoCopy := owner != "" && !slices.Contains(listingServices, owner)
		if owner == log.service || (ownerHasNoCopy && listingServices[0] == log.service) {
			assigned[owner] = append(assigned[owner], log)
		}
	}
	for service := range assigned {
		if p.service != "" && service != p.service {
			delete(assigned, service)
		}
	}
	return assigned, nil
}

// servicesListing returns the services under which the archive lists the named log.
func (u *unpackedArchive) servicesListing(name string) (services []string) {
	for _, log := range u.logs {
		if log.name == name {
			services = append(services, log.service)
		}
	}
	return services
}

// ownerOf returns the service that wrote a log. It returns "" if the owner is unknown, but is
// certainly not the service that is being restored.
func (p dataLocation) ownerOf(
	log *stagedLog, u *unpackedArchive, hasSharedPrefix bool, s *stage,
) (string, error) {
	_, hasMarker := u.ids[log.service]
	if !hasSharedPrefix && (hasMarker || !store.IsBuiltIn(log.service)) {
		return log.service, nil
	}
	if owner := store.LegacyOwner(log.name, u.shards[log.service]); owner != "" {
		return owner, nil
	}
	if !hasSharedPrefix {
		return log.service, nil
	}
	// The log has no well-known name, so it belongs to a custom service. Such a service has a
	// subdirectory for each of its logs, which identifies the owner.
	for _, service := range u.servicesListing(log.name) {
		if _, err := os.Stat(filepath.Join(s.files(), service, log.name)); err == nil {
			return service, nil
		}
	}
	switch {
	case store.IsBuiltIn(p.service):
		return "", nil
	case p.service != "":
		return p.service, nil
	}
	return "", fmt.Errorf("the backup does not show which service owns the log %q; restore each "+
		"service with its own restore command", log.name)
}

// hasSharedPrefix reports whether the archive comes from a gateway whose services all used the same
// prefix in the store. In such an archive, every service lists the same logs with the same content.
func (u *unpackedArchive) hasSharedPrefix() bool {
	listed := map[string]map[string]sharedlog.Hash{}
	for _, log := range u.logs {
		if listed[log.service] == nil {
			listed[log.service] = map[string]sharedlog.Hash{}
		}
		listed[log.service][log.name] = log.firstValueHash
	}
	for _, logs := range listed {
		if !maps.Equal(logs, listed[u.logs[0].service]) {
			return false
		}
	}
	return len(listed) > 1
}
