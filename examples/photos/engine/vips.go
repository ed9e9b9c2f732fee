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
	vipsTimeout       = 30 * time.Second // for one photo
	maxVipsErrorRunes = 200              // of an error message from vips
)

// runVips converts a photo with the vips command, which reads it from standard input. output is the
// file extension and the options of the result, such as ".jpg[Q=80]".
func (e *Engine) runVips(
	ctx context.Context, photo io.Reader, info picture.Info, options Options, output string,
) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, vipsTimeout)
	defer cancel()
	args := []string{
		"thumbnail_source", "[descriptor=0]", output, strconv.Itoa(options.Width),
		"--height", strconv.Itoa(options.Height),
		"--size", "down",
		"--option-string", "[fail-on=error]", // the --fail-on flag does not reach all decoders
	}
	if info.Tagged { // on a photo without a profile, this flag would shift the colors
		args = append(args, "--export-profile", "srgb")
	}
	cmd := exec.CommandContext(ctx, e.vipsPath, args...)
	// A crafted file can be valid in two formats, so vips might choose a decoder for another format
	// than the one that checkHeader saw. VIPS_BLOCK_UNTRUSTED disables the decoders that are not
	// safe for untrusted input. The supported formats need none of them.
	cmd.Env = []string{"VIPS_BLOCK_UNTRUSTED=1", "VIPS_CONCURRENCY=1", "VIPS_WARNING=off"}
	if info.Format != picture.HEIC {
		// Only HEIC needs one of the plug-in modules of vips, and loading them takes a quarter of
		// the total time. A VIPSHOME that does not exist prevents that.
		cmd.Env = append(cmd.Env, "VIPSHOME=/nowhere")
	}
	cmd.Stdin = photo
	converted, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() { // it was not killed
		firstLine, _, _ := strings.Cut(string(exit.Stderr), "\n")
		return nil, fmt.Errorf("%w: %w (%.*s)",
			ErrFormat, picture.ErrDamaged, maxVipsErrorRunes, firstLine)
	}
	if err != nil {
		return nil, fmt.Errorf("vips: %w", errors.Join(ctx.Err(), err))
	}
	return converted, nil
}
