package report

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"

	"dongne/maelstrom/check"
	"dongne/maelstrom/edn"
	"dongne/maelstrom/history"
)

const maxKeys = 500 // that have files of their own

// A keyReport is what a run of lin-kv did with one key.
type keyReport struct {
	Folder  string // independent/KEY
	Key     string
	Failed  bool
	run     history.Run // with the operations on the key alone, and the nemesis
	results edn.Map
}

// splitByKey takes a run of lin-kv apart as upstream does, whose checker looks at each key by itself: those that failed first, then as
// they came up. Of other workloads there is nothing.
func splitByKey(run *history.Run, results check.Results) (keys []*keyReport) {
	keyResults := results.Fields.In("workload", "results")
	if run.Workload != "lin-kv" {
		return nil
	}
	byName := map[string]*keyReport{}
	for _, p := range keyResults[:min(len(keyResults), maxKeys)] {
		key := string(edn.Append(nil, p.Key))
		k := &keyReport{Folder: path.Join("independent", url.PathEscape(key)), Key: key, run: *run}
		k.run.Workload, k.run.Ops = run.Workload+", key "+key, nil
		k.results, _ = p.Value.(edn.Map)
		k.Failed = k.results.Get("valid?") != true
		byName[key], keys = k, append(keys, k)
	}
	for _, op := range run.Ops {
		var keyAndValue []json.RawMessage
		if json.Unmarshal(op.Value, &keyAndValue) != nil || len(keyAndValue) != 2 || op.Process == history.Nemesis {
			for _, k := range keys {
				k.run.Ops = append(k.run.Ops, op)
			}
		} else if k := byName[string(keyAndValue[0])]; k != nil {
			op.Value = keyAndValue[1]
			k.run.Ops = append(k.run.Ops, op)
		}
	}
	rank := func(k *keyReport) int {
		if k.Failed {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(keys, func(a, b *keyReport) int { return rank(a) - rank(b) })
	return keys
}

// writeKey writes what upstream has of each key.
func writeKey(dir string, k *keyReport) error {
	keyDir := filepath.Join(dir, filepath.FromSlash(k.Folder))
	return errors.Join(os.MkdirAll(keyDir, 0o755),
		writeFiles(keyDir, &k.run, resultsEDN(k.results), historyEDN, timelineFile("../../")))
}
