package daemon

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"

	"dongne/full/internal/subprocess"
)

// UnprivilegedUser returns the Process.User for a program that refuses to run as root. That is the
// user "nobody" if this process runs as root, and nil otherwise.
func UnprivilegedUser() (*subprocess.User, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, fmt.Errorf("the server does not run as root: %w", err)
	}
	uid, uidErr := strconv.Atoi(nobody.Uid)
	gid, gidErr := strconv.Atoi(nobody.Gid)
	return &subprocess.User{UID: uid, GID: gid}, errors.Join(uidErr, gidErr)
}
