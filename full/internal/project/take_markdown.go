package project

import (
	"regexp"
	"slices"
	"strings"
)

// This file parses and filters the subset of Markdown that docs/ uses: headings that start with #,
// fenced code, tables, lists and paragraphs. Each of these, except a heading, is called a block.
// Blank lines separate the blocks.

// A section is a heading and the blocks up to the next heading.
type section struct {
	level   int // 0 before the first heading
	heading string
	blocks  []string
}

var (
	headingLine    = regexp.MustCompile(`^(#{1,6}) `)
	nonAnchorChars = regexp.MustCompile(`[^\pL\pN _-]`)
	listItem       = regexp.MustCompile(`(?m)^(- |\d+\. )`)
	prompt         = regexp.MustCompile(`(?m)^\$ `)
	outputLine     = regexp.MustCompile(`\n[^$\s]`)
	fileName       = regexp.MustCompile("^`?[\\w./-]+[./]\\w+`?$")
	endsWithSee    = regexp.MustCompile(`(?i)\bsee\s+(the\s+)?$`)
	// codeOrLink also matches code spans, so that brackets in code are not mistaken for links.
	codeOrLink = regexp.MustCompile("`[^`]*`|!?\\[([^\\]]*)\\]\\(([^)\\s]+)\\)")
)

// anchor returns the URL fragment with which GitHub links to the section's heading.
func (s section) anchor() string {
	title := strings.ToLower(strings.TrimLeft(s.heading, "# "))
	return strings.ReplaceAll(nonAnchorChars.ReplaceAllString(title, ""), " ", "-")
}

func splitSections(text string) []section {
	sections := []section{{}}
	inCode, inBlock := false, false
	for line := range strings.SplitSeq(text, "\n") {
		s := &sections[len(sections)-1]
		switch {
		case !inCode && headingLine.MatchString(line):
			sections = append(sections, section{level: strings.Index(line, " "), heading: line})
			inBlock = false
		case !inCode && strings.TrimSpace(line) == "":
			inBlock = false
		case inBlock:
			s.blocks[len(s.blocks)-1] += "\n" + line
		default:
			s.blocks = append(s.blocks, line)
			inBlock = true
		}
		if isCode(line) {
			inCode = !inCode
		}
	}
	return sections
}

func isCode(block string) bool { return strings.HasPrefix(strings.TrimSpace(block), "```") }

// filterPage returns a page without the parts that do not apply to the copy.
func (f *docFilter) filterPage(page, text string) string {
	var kept []section
	skippedLevel := 0 // the level of the section that is being skipped, or 0
	for _, s := range splitSections(text) {
		if skippedLevel > 0 && s.level > skippedLevel {
			continue
		}
		skippedLevel = 0
		if f.shouldOmitSection(s) {
			skippedLevel = s.level
			continue
		}
		s.blocks = f.filterBlocks(page, s.blocks)
		kept = append(kept, s)
	}
	var blocks []string
	for i, s := range kept {
		hasSubsection := i+1 < len(kept) && kept[i+1].level > s.level
		if s.level == 1 || s.level > 1 && (len(s.blocks) > 0 || hasSubsection) {
			blocks = append(blocks, s.heading)
		}
		blocks = append(blocks, s.blocks...)
	}
	return strings.Join(blocks, "\n\n") + "\n"
}

// filterBlocks filters the blocks of a section. A sentence that ends with a colon introduces the
// next block. If either the sentence or that block is removed, the other one is removed too.
func (f *docFilter) filterBlocks(page string, blocks []string) (kept []string) {
	isIntroduced := false     // the previous block ends with a sentence that introduces this one
	lostIntroduction := false // the introduction of this block was removed
	for _, block := range blocks {
		filtered := f.filterBlock(page, block)
		if lostIntroduction {
			filtered = ""
		}
		if filtered == "" && isIntroduced {
			sentences := splitSentences(kept[len(kept)-1])
			kept[len(kept)-1] = strings.TrimSpace(strings.Join(sentences[:len(sentences)-1], ""))
		}
		isIntroduced = strings.HasSuffix(filtered, ":")
		lostIntroduction = strings.HasSuffix(block, ":") && !isIntroduced
		kept = append(kept, filtered)
	}
	return slices.DeleteFunc(kept, func(block string) bool { return block == "" })
}

func (f *docFilter) filterBlock(page, block string) string {
	switch {
	case needsComment.MatchString(block):
		return block
	case strings.HasPrefix(block, "<!--"): // a note for the maintainers of the original
		return ""
	case isCode(block):
		return f.filterCode(block)
	case strings.HasPrefix(block, "|"):
		return f.filterTable(page, block)
	}
	var items []string
	for _, item := range splitBefore(listItem, block) {
		item = f.filterParagraph(page, item)
		if item != "" {
			items = append(items, item)
		}
	}
	return strings.Join(items, "\n")
}

// filterCode filters a code block. It truncates a shell transcript before the first command that
// does not apply to the copy, because later commands might depend on that command. If the remaining
// commands show no output, they were only preparation, and the entire transcript is removed. Any
// other code block is either kept or removed entirely.
func (f *docFilter) filterCode(block string) string {
	parts := splitBefore(prompt, block) // the opening fence, then each command with its output
	i := slices.IndexFunc(parts, f.isInstructionForAbsentPart)
	if i < 0 {
		return block
	}
	kept := strings.Join(parts[:i], "")
	if !outputLine.MatchString(kept) {
		return ""
	}
	return kept + "```"
}

func (f *docFilter) filterTable(page, block string) string {
	const headerRows = 2
	var rows []string
	for i, row := range strings.Split(block, "\n") {
		row, applies := f.filterText(page, row)
		if !applies && i < headerRows {
			return ""
		}
		if applies {
			rows = append(rows, row)
		}
	}
	if len(rows) <= headerRows {
		return ""
	}
	return strings.Join(rows, "\n")
}

// filterParagraph removes the sentences that do not apply to the copy. If the first sentence does
// not apply, filterParagraph removes the entire paragraph, because the other sentences depend on
// the first.
func (f *docFilter) filterParagraph(page, paragraph string) string {
	var kept strings.Builder
	for i, sentence := range splitSentences(paragraph) {
		sentence, applies := f.filterText(page, sentence)
		if !applies && i == 0 {
			return ""
		}
		if applies {
			kept.WriteString(sentence)
		}
	}
	return strings.TrimRight(kept.String(), " \n")
}

// filterText replaces the dead links in a sentence or table row with their labels. It also reports
// whether the text applies to the copy. The text does not apply if it is an instruction for an
// absent part, or if it refers the reader to an absent file.
func (f *docFilter) filterText(page, text string) (filtered string, applies bool) {
	applies = true
	filtered = codeOrLink.ReplaceAllStringFunc(text, func(link string) string {
		match := codeOrLink.FindStringSubmatch(link)
		label, target := match[1], match[2]
		if target == "" || !f.isDeadLink(page, target) {
			return link
		}
		before, _, _ := strings.Cut(text, link)
		// A link in parentheses or after "see" exists only to refer the reader to its target.
		isReference := strings.Contains(text, "("+link+")") || endsWithSee.MatchString(before)
		if isReference || fileName.MatchString(label) || strings.HasPrefix(link, "!") {
			applies = false
		}
		return label
	})
	return filtered, applies && !f.isInstructionForAbsentPart(filtered)
}

// splitBefore splits text at the start of each match.
func splitBefore(pattern *regexp.Regexp, text string) (parts []string) {
	start := 0
	for _, match := range pattern.FindAllStringIndex(text, -1) {
		if match[0] > start {
			parts = append(parts, text[start:match[0]])
		}
		start = match[0]
	}
	return append(parts, text[start:])
}

// splitSentences splits text after each period that is followed by a space or a newline, except
// inside code spans and brackets.
func splitSentences(text string) (sentences []string) {
	start, depth, inCode := 0, 0, false
	markerLen := len(listItem.FindString(text)) // the list marker "1. " does not end a sentence
	for i, c := range text {
		switch {
		case c == '`':
			inCode = !inCode
		case inCode:
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
		case (c == ' ' || c == '\n') && depth == 0 && i > markerLen && text[i-1] == '.':
			sentences = append(sentences, text[start:i+1])
			start = i + 1
		}
	}
	if start < len(text) {
		sentences = append(sentences, text[start:])
	}
	return sentences
}
