package report

import (
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/history"
)

const maxKeys = 500 // at most this many keys get their own files

// A keyReport is the part of a lin-kv run that concerns one key.
type keyReport struct {
	Folder  string // independent/KEY
	Key     string
	Failed  bool
	run     history.Run // only the operations on this key, and the nemesis's operations
	results edn.Map
}

// splitByKey splits a lin-kv run by key, as upstream Maelstrom's checker does. The keys whose check
// failed come first. Apart from that, the keys have the same order as in the results. It returns
// nil for other workloads.
func splitByKey(run *history.Run, results check.Results) (keys []*keyReport) {
	keyResults := results.Fields.In("workload", "results")
	if run.Workload != "lin-kv" {
		return nil
	}
	byName := map[string]*keyReport{}
	for _, p := range keyResults[:min(len(keyResults), maxKeys)] {
		key := string(edn.Append(nil, p.Key))
		k := &keyReport{Folder: path.Join("independent", url.PathEscape(key)), Key: key, run: *run}
		k.run.Workload = run.Workload + ", key " + key
		k.run.Ops = nil
		k.results, _ = p.Value.(edn.Map)
		k.Failed = k.results.Get("valid?") != true
		byName[key] = k
		keys = append(keys, k)
	}
	for _, op := range run.Ops {
		// A client's operation has the value [key, value]. Any other entry, such as a fault, is
		// added to the history of every key.
		var keyAndValue []json.RawMessage
		isPair := json.Unmarshal(op.Value, &keyAndValue) == nil && len(keyAndValue) == 2
		if !isPair || op.Process == history.Nemesis {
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

// writeKey writes the files that upstream has for each key: its results, history and timeline.
func writeKey(dir string, k *keyReport) error {
	keyDir := filepath.Join(dir, filepath.FromSlash(k.Folder))
	return errors.Join(os.MkdirAll(keyDir, 0o755),
		writeFiles(keyDir, &k.run, resultsEDN(k.results), historyEDN, timelineFile("../../")))
}
