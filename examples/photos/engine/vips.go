package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"dongne/examples/photos/picture"
)

const (
	vipsTime       = 30 * time.Second // for one picture
	vipsErrorBytes = 200              // of what it says
)

// runVips has the program vips make a picture, whose format and options out names. It gets the photo as its standard input.
func (e *Engine) runVips(ctx context.Context, photo io.Reader, info picture.Info, want Wanted, out string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, vipsTime)
	defer cancel()
	args := []string{"thumbnail_source", "[descriptor=0]", out, strconv.Itoa(want.Width), "--height", strconv.Itoa(want.Height), "--size", "down",
		"--option-string", "[fail-on=error]"} // --fail-on does not reach all decoders
	if info.Tagged { // else it would change the colours of the rest, too
		args = append(args, "--export-profile", "srgb")
	}
	cmd := exec.CommandContext(ctx, e.vips, args...)
	// The formats that we take are safe with it; others, which it might see in a file that is two at once, are not all.
	cmd.Env = []string{"VIPS_BLOCK_UNTRUSTED=1", "VIPS_CONCURRENCY=1", "VIPS_WARNING=off"}
	if info.Format != picture.HEIC {
		cmd.Env = append(cmd.Env, "VIPSHOME=/nowhere") // it finds no modules there, whose loading takes a quarter of the whole time
	}
	cmd.Stdin = photo
	made, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() { // it was not killed
		first, _, _ := strings.Cut(string(exit.Stderr), "\n")
		return nil, fmt.Errorf("%w: it %w (%.*s)", ErrFormat, picture.ErrDamaged, vipsErrorBytes, first)
	}
	if err != nil {
		return nil, fmt.Errorf("vips: %w", errors.Join(ctx.Err(), err))
	}
	return made, nil
}
