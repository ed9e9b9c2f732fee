package services

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/history"
)

// Options configure Run. Dir is required. The other fields have defaults.
type Options struct {
	Workload string // chat (the default), pay or market
	// Store is file, postgres, etcd or dynamodb. The default is etcd for pay, and file otherwise.
	Store       string
	Shards      int           // the number of logs over which pay spreads its accounts; default 1
	NodeCount   int           // default 3; pay with the file store supports only 1
	TimeLimit   time.Duration // how long the clients write, not including the recovery; default 60 s
	Rate        float64       // operations per second of all writers together; default 50
	Concurrency int           // the number of writers; default twice NodeCount
	Readers     int           // the number of readers; default twice NodeCount
	// Nemesis lists the kinds of faults to inject: partition, kill, pause, delay, clock,
	// store-full, store-restart and restore. The default is none.
	Nemesis  []string
	Interval time.Duration // mean time between the steps of one kind of fault; default 5 s
	Seed     uint64
	// Binary is the path of the service's executable. For a workload of several services, it is the
	// directory of their executables. If it is empty, Run builds them from this module.
	Binary string
	Dir    string // the directory for the nodes' data and logs
	// MinWriteTimeout is the shortest timeout of a write. Each write gets a random timeout between
	// MinWriteTimeout and 2 s. The default is 100 ms.
	MinWriteTimeout time.Duration
	Recovery        time.Duration // how long to wait for the nodes to agree after the last fault; default 30 s
	Log             func(format string, args ...any)
}

// Check fills in the defaults, and fails if an option other than Dir is invalid.
func (o *Options) Check() error {
	o.Workload = cmp.Or(o.Workload, "chat")
	if s, known := serviceSpecs()[o.Workload]; known {
		o.Store = cmp.Or(o.Store, s.stores[0])
		// A workload of several services always has one node per service.
		o.NodeCount = cmp.Or(len(s.programs), o.NodeCount, 3)
	}
	o.Shards = cmp.Or(o.Shards, 1)
	o.Concurrency = cmp.Or(o.Concurrency, 2*o.NodeCount)
	o.Readers = cmp.Or(o.Readers, 2*o.NodeCount)
	o.Rate = cmp.Or(o.Rate, 50)
	o.TimeLimit = cmp.Or(o.TimeLimit, time.Minute)
	o.Interval = cmp.Or(o.Interval, 5*time.Second)
	o.Recovery = cmp.Or(o.Recovery, 30*time.Second)
	o.MinWriteTimeout = cmp.Or(o.MinWriteTimeout, 100*time.Millisecond)
	if o.Log == nil {
		o.Log = func(string, ...any) {}
	}
	return o.validate()
}

func (o *Options) validate() error {
	s, known := serviceSpecs()[o.Workload]
	switch {
	case !known:
		return fmt.Errorf("unknown workload %q; available: %s",
			o.Workload, strings.Join(sortedKeys(serviceSpecs()), ", "))
	case !slices.Contains(s.stores, o.Store):
		return fmt.Errorf("%s does not support --store %q; available: %s",
			o.Workload, o.Store, strings.Join(s.stores, ", "))
	case o.Workload == "pay" && o.Store == fileStore && o.NodeCount > 1:
		return fmt.Errorf("pay with --store file supports only one node, not %d; use a shared --store or "+
			"--node-count 1", o.NodeCount)
	case o.Shards < 1 || o.Shards > maxShards:
		return fmt.Errorf("--shards must be between 1 and %d, not %d", maxShards, o.Shards)
	case o.Shards > 1 && !s.hasShards:
		return fmt.Errorf("--shards %d is supported only for pay, not for %s", o.Shards, o.Workload)
	case o.NodeCount < 1 || o.NodeCount > maxNodes:
		return fmt.Errorf("--node-count must be between 1 and %d, not %d", maxNodes, o.NodeCount)
	case o.Concurrency < 1 || o.Readers < 1 || o.Concurrency+o.Readers > maxClients:
		return fmt.Errorf("--concurrency %d and --readers %d must each be at least 1, and at most %d "+
			"in total", o.Concurrency, o.Readers, maxClients)
	case !(o.Rate > 0 && o.Rate <= maxRate):
		return fmt.Errorf("--rate must be greater than 0 and at most %d, not %v", maxRate, o.Rate)
	case o.TimeLimit < 0 || o.Interval < 0 || o.Recovery < 0:
		return fmt.Errorf("--time-limit %v, --nemesis-interval %v and --recovery %v must not be negative",
			o.TimeLimit, o.Interval, o.Recovery)
	case o.MinWriteTimeout < 0 || o.MinWriteTimeout > requestTimeout:
		return fmt.Errorf("--patience must be between 0 and %v, not %v", requestTimeout, o.MinWriteTimeout)
	}
	for i, kind := range o.Nemesis {
		switch {
		case faultOperations[kind][0] == "":
			return fmt.Errorf("unknown nemesis %q; available: %s",
				kind, strings.Join(sortedKeys(faultOperations), ", "))
		case kind == clock && o.Binary != "":
			return errors.New("--nemesis clock needs a special build of the service; remove --bin")
		case kind == storeFull && o.Store != etcdStore:
			return errors.New("--nemesis store-full needs --store etcd")
		case kind == storeRestart && o.Store != postgresStore:
			return errors.New("--nemesis store-restart needs --store postgres")
		case kind == restore && o.Store == fileStore:
			return errors.New("--nemesis restore needs a shared --store, because an older " +
				"copy of a file store may lack acknowledged writes")
		case slices.Contains(o.Nemesis[:i], kind):
			return fmt.Errorf("--nemesis lists %s twice", kind)
		case kind == partition && o.NodeCount < 2 && o.Store == fileStore:
			return errors.New("--nemesis partition needs at least two nodes, or a shared --store")
		}
	}
	return nil
}

func (o *Options) settings() (all []history.Setting) {
	add := func(name string, value any) {
		all = append(all, history.Setting{Name: name, Value: fmt.Sprint(value)})
	}
	add("workload", o.Workload)
	add("store", o.Store)
	add("shards", o.Shards)
	add("node-count", o.NodeCount)
	add("time-limit", o.TimeLimit)
	add("rate", o.Rate)
	add("concurrency", o.Concurrency)
	add("readers", o.Readers)
	add("nemesis", strings.Join(o.Nemesis, ","))
	add("nemesis-interval", o.Interval)
	add("patience", o.MinWriteTimeout)
	add("recovery", o.Recovery)
	add("seed", o.Seed)
	if serviceSpecs()[o.Workload].programs == nil { // otherwise Binary is a directory
		add("program", filepath.Base(o.Binary))
	}
	return all
}
