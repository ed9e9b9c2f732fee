package alert

import (
	"errors"
	"io/fs"
	"net/http"
	"syscall"
	"testing"

	"dongne/full/internal/serve"
)

func TestExceededQuotaIsAFullDisk(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		err := toProblem(&fs.PathError{Op: "write", Err: cause})
		problem, ok := errors.AsType[*serve.Error](err)
		if !ok || problem.Status() != http.StatusInsufficientStorage {
			t.Errorf("toProblem(%v) = %v, want a problem with status 507", cause, err)
		}
	}
}
