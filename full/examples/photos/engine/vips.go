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

	"dongne/full/examples/photos/picture"
)

const (
	vipsTimeout       = 30 * time.Second // for one photo
	maxVipsErrorRunes = 200              // a longer error message from vips is truncated
)

// runVips converts a photo by piping it through the vips command. The output argument gives the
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
	// Convert the colors to sRGB only if the photo has a color profile. On a photo without a
	// profile, this flag would shift the colors.
	if info.Tagged {
		args = append(args, "--export-profile", "srgb")
	}
	cmd := exec.CommandContext(ctx, e.vipsPath, args...)
	// A crafted file can be valid in two formats, so vips might detect a different format than
	// checkHeader did. VIPS_BLOCK_UNTRUSTED disables the decoders that are not safe for untrusted
	// input. The supported formats need none of those decoders.
	cmd.Env = []string{"VIPS_BLOCK_UNTRUSTED=1", "VIPS_CONCURRENCY=1", "VIPS_WARNING=off"}
	if info.Format != picture.HEIC {
		// At startup, vips loads its plug-in modules, which takes a quarter of the total time. Only
		// HEIC needs a module. For the other formats, set VIPSHOME to a directory that does not
		// exist, so that vips finds no modules.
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
