package logql

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
)

// These limits apply to each entry. Exceeding one fails the query.
const (
	// maxScratchBytes limits the text and labels that the stages may produce.
	maxScratchBytes = 16 << 20

	// maxScannedBytes limits the time that filters and parsers take, measured in the bytes that
	// they read. A timeout would not be enough, because a running regular expression cannot be
	// interrupted. In the worst case, a regular expression makes one pass over the text for each of
	// its instructions.
	maxScannedBytes = 1 << 30

	// maxTemplateSteps limits the time that templates take. Each function call and each loop
	// iteration costs one step. The strings that it handles cost one more step for every
	// bytesPerStep bytes.
	maxTemplateSteps = 100_000
	bytesPerStep     = 128
)

var (
	errTooMuchOutput = fmt.Errorf("the pipeline produces more than %d MiB for one line; "+
		"shorten its templates, or extract fewer labels", maxScratchBytes>>20)
	errTooMuchScanning = errors.New("the query does too much work for one long line; " +
		"use shorter regular expressions, or exclude the line with a filter such as !=")
	errRegexpTooLarge = errors.New(
		"the regular expressions are too large; shorten them, or use smaller repeat counts")
	errTooManySteps = errors.New(
		"a template does too much work for one line; remove loops, or shorten its strings with trunc")
)

// hasFailed reports whether a limit has been exceeded or the query has been canceled.
func (p *Pipeline) hasFailed() bool {
	if p.limitErr == nil && p.env.Canceled != nil {
		p.limitErr = p.env.Canceled()
	}
	return p.limitErr != nil
}

// chargeScan adds passes times size to the bytes that have been scanned for the entry. size is the
// length of a text, and passes is how often the text is read. It reports whether the entry is still
// within its limits.
func (p *Pipeline) chargeScan(passes, size int) bool {
	p.scannedBytes += int64(passes) * int64(size)
	if p.scannedBytes > maxScannedBytes {
		p.limitErr = errTooMuchScanning
	}
	return p.limitErr == nil
}

// chargeStep charges the entry for one template step, and for the size in bytes of the data that
// the step handles. It returns an error if the template must stop. The size is a float so that
// callers can multiply without overflow.
func (p *Pipeline) chargeStep(size float64) error {
	p.steps += 1 + int(min(max(size, 0)/bytesPerStep, maxTemplateSteps))
	if p.steps > maxTemplateSteps {
		p.limitErr = errTooManySteps
	}
	if p.hasFailed() {
		return p.limitErr
	}
	return nil
}

// sizedRegexp is a compiled regular expression and its size.
type sizedRegexp struct {
	*regexp.Regexp
	instructions int
}

// compileSized compiles an expression with a prefix and a suffix around it. It fails if the
// expression is invalid, or if its estimated size exceeds maxInstructions.
func compileSized(prefix, expression, suffix string, maxInstructions int) (sizedRegexp, error) {
	tree, err := syntax.Parse(expression, syntax.Perl)
	if err != nil {
		return sizedRegexp{}, err
	}
	instructions := estimateInstructions(tree)
	if instructions > maxInstructions {
		return sizedRegexp{}, errRegexpTooLarge
	}
	re, err := regexp.Compile(prefix + expression + suffix)
	return sizedRegexp{re, instructions}, err
}

// estimateInstructions returns roughly the size of the compiled form of re.
func estimateInstructions(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += estimateInstructions(sub)
	}
	return size * max(1, re.Min, re.Max)
}
