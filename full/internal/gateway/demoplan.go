package gateway

// This file decides whether an installation gets sample data, and explains why if it does not.

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// demoPendingFile is an empty file in DATA_DIR that exists until the demoFile has been sent.
const demoPendingFile = "sample-data-pending"

// startAgain is the advice for an installation that will never get sample data.
const startAgain = "start with an empty DATA_DIR"

// planDemo creates the demoPendingFile in a new installation, and removes it if a setting rules
// out sample data. Call it before the loginsFile and the gateway's own data are created. It fails
// without a change if geo would reject the value of DEMO.
func (d *Development) planDemo() error {
	demo := cmp.Or(lookupEnv(d.Environ, "DEMO"), "true")
	if demo != "true" && demo != "false" && slices.Contains(d.Supervised, d.Geo) {
		return fmt.Errorf("DEMO=%q: want true or false", demo)
	}
	wanted, _ := strconv.ParseBool(demo)
	d.isFirstStart = !d.hasRealData(ownDir)
	pending := filepath.Join(d.Dir, demoPendingFile)
	wasPending := d.isDemoPending()
	if reason, remedy := d.findSettingAgainstDemo(wanted); reason != "" {
		if d.isFirstStart || wasPending {
			d.demoNote = describeNoDemo(reason, remedy+", and "+startAgain)
		}
		return os.RemoveAll(pending)
	}
	if wasPending {
		return nil
	}
	if reason := d.describeEarlierData(); reason != "" {
		if d.isFirstStart {
			d.demoNote = describeNoDemo(reason, startAgain)
		}
		return nil
	}
	if err := os.MkdirAll(d.Dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(pending, nil, 0o600)
}

func (d *Development) isDemoPending() bool { return exists(filepath.Join(d.Dir, demoPendingFile)) }

// findSettingAgainstDemo describes a setting that rules out sample data, and how to change it. The
// reason is empty if there is no such setting.
func (d *Development) findSettingAgainstDemo(wanted bool) (reason, remedy string) {
	if !wanted {
		return "DEMO is " + lookupEnv(d.Environ, "DEMO"), "unset DEMO"
	}
	for _, name := range []string{"SEED", "ISSUER", "AUTH_URL"} {
		if lookupEnv(d.Environ, name) != "" {
			return name + " is set", "unset " + name
		}
	}
	if !slices.Contains(d.Supervised, d.Auth) {
		return "auth is disabled", "enable auth"
	}
	return "", ""
}

// describeEarlierData says why the installation is not new. It returns "" if it is new.
func (d *Development) describeEarlierData() string {
	for _, name := range append(d.servicesWithUserIDs(), authName) {
		if d.hasRealData(name) {
			return filepath.Join(d.Dir, name) + " has data that may be real"
		}
	}
	if logins := filepath.Join(d.Dir, loginsFile); exists(logins) {
		return logins + " already exists"
	}
	return ""
}

// explainDemo returns the lines of the welcome text that say why this start loads no sample data. It
// returns "" if no service has sample data, or if an earlier start has explained it.
func (d *Development) explainDemo() string {
	if d.home == nil || !exists(filepath.Join(d.home.Dir, demoFile)) {
		return ""
	}
	if d.home.Off && d.isFirstStart && d.isDemoPending() {
		return describeNoDemo(d.home.Name+" is not running", "include "+d.home.Name+" in a later start")
	}
	return d.demoNote
}

func describeNoDemo(reason, remedy string) string {
	return fmt.Sprintf("no sample data, because %s\n  to get it, %s\n", reason, remedy)
}

func isHome(b *Backend) bool { return b.info.home }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
