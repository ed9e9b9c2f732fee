package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"dongne/full/internal/sharedlog/store"
)

// sources maps the name of a service to its data in a shared store.
type sources map[string]*store.Source

// findSources returns the data of the services that use a shared store. It fails if any service has
// data that cannot be read with the current value of STORE.
func (p dataLocation) findSources(ctx context.Context) (sources, error) {
	services, err := p.servicesWithData(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	var stores []*store.Store
	for _, service := range services {
		s, err := p.sharedSource(ctx, service)
		if err != nil {
			return nil, err
		}
		if s != nil {
			names, stores = append(names, service), append(stores, s)
		}
	}
	if p.isShared && len(stores) == 0 {
		return nil, errors.New("STORE: the store has no data for any service under this prefix; " +
			"set STORE to the value that the services run with")
	}
	opened, err := store.OpenShared(ctx, stores)
	if err != nil {
		return nil, err
	}
	found := sources{}
	for i, service := range names {
		found[service] = opened[i]
	}
	return found, nil
}

// serviceName matches the directory names that can be a service's name in a store's key prefix. A
// directory with any other name is backed up as plain files.
var serviceName = regexp.MustCompile(`^[\w.-]+$`)

// exampleServices use the same store as the other services, but outside a checkout the gateway does
// not know them.
var exampleServices = []string{"desk", "market", "photos"}

// knownServices returns the program's services. For the gateway, it adds exampleServices.
func (p dataLocation) knownServices() []string {
	services := slices.Clone(p.services)
	for _, service := range exampleServices {
		if p.service == "" && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	return services
}

// servicesWithData returns the services whose data the backup looks for. For the gateway, it
// includes the subdirectories of DATA_DIR, which can belong to services that this executable does
// not contain.
func (p dataLocation) servicesWithData(ctx context.Context) ([]string, error) {
	if p.service != "" {
		return []string{p.service}, nil
	}
	if err := p.checkGatewayDirectory(); err != nil {
		return nil, err
	}
	services := slices.Clone(p.services)
	if p.isShared {
		services = p.knownServices()
	}
	entries, err := os.ReadDir(p.dir)
	if err != nil {
		return nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	for _, entry := range entries {
		info, err := os.Stat(filepath.Join(p.dir, entry.Name()))
		isDataDir := err == nil && info.IsDir() && entry.Name() != lostFound
		if !isDataDir || slices.Contains(services, entry.Name()) {
			continue
		}
		service, err := p.serviceIn(ctx, entry.Name())
		if err != nil {
			return nil, err
		}
		if serviceName.MatchString(service) && !slices.Contains(services, service) {
			services = append(services, service)
		}
	}
	return services, nil
}

// serviceIn returns the service whose data is in the named subdirectory of the gateway's DATA_DIR.
// The service usually has the same name as the subdirectory, but not always. For example, a second
// process of pay might use the subdirectory p2. If a directory with such a different name was used
// with a shared store, serviceIn fails unless STORE selects that store.
func (p dataLocation) serviceIn(ctx context.Context, name string) (string, error) {
	path := filepath.Join(p.dir, name)
	owner, err := store.OwnerOf(path)
	if err != nil || owner == "" || owner == name {
		return name, err
	}
	dir, err := store.ReadDirectory(path, owner)
	if err != nil || !dir.InSharedStore() {
		return owner, err
	}
	s, err := store.Open(p.storeURL, path, owner)
	if err == nil {
		_, err = s.Exists(ctx)
	}
	return owner, err
}

// checkGatewayDirectory fails if DATA_DIR is in the middle of a restore. It also fails if DATA_DIR
// is really the directory of a single service that uses a shared store, because the gateway's
// backup would miss that service's data.
func (p dataLocation) checkGatewayDirectory() error {
	if err := store.CheckRestored(p.dir); err != nil {
		return err
	}
	owner, err := store.OwnerOf(p.dir)
	if err != nil || owner == "" {
		return err
	}
	dir, err := store.ReadDirectory(p.dir, owner)
	if err == nil && dir.InSharedStore() {
		return fmt.Errorf("DATA_DIR: %s is the directory of %s, not of the gateway; run `%s backup`",
			p.dir, owner, owner)
	}
	return err
}

// sharedSource returns the shared store that has a service's data, or nil if the service has no
// data in a shared store.
func (p dataLocation) sharedSource(ctx context.Context, service string) (*store.Store, error) {
	path := p.dirOf(service)
	dir, err := store.ReadDirectory(path, service)
	if err != nil {
		return nil, err
	}
	if dir.InFiles() && dir.InSharedStore() {
		return nil, fmt.Errorf("DATA_DIR: %s was used both with files and with a shared store; start "+
			"%s once with this version, so that it records which of them it uses", path, service)
	}
	// Some of the gateway's services, such as geo, always use files, regardless of STORE.
	ignoresStore := p.service == "" && p.isShared && dir.InFiles()
	if ignoresStore {
		path = "" // with an empty path, store.Open does not compare the store with the directory
	}
	s, err := store.Open(p.storeURL, path, service)
	if err != nil {
		return nil, fmt.Errorf("STORE: %w", err)
	}
	exists, err := s.Exists(ctx)
	switch {
	case err != nil:
		return nil, err
	case ignoresStore && exists:
		return nil, fmt.Errorf("STORE: %s has data both in the store and in files in %s; move the directory "+
			"away if the data in the store is in use, or else unset STORE", service, p.dirOf(service))
	case !exists && p.service != "" && p.hasStoreVar:
		return nil, fmt.Errorf("found no data for %s with DATA_DIR=%s and this STORE; set both to the "+
			"values that it runs with", service, p.dir)
	case exists && s.Shared():
		return s, nil
	}
	return nil, nil
}
