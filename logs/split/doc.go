// Package split keeps log lines by columns: in blocks, which grow in memory, and in splits, immutable files of blocks with an index.
// It finds and counts lines in both, and gives them back byte for byte.
//
// A line is taken apart into its scalars and the text around them, its shape, which lines of one kind share. A block is up to 1,024 lines.
// It has a column for each field and form: strings (without their quotes, escapes as they stand), numbers, literals (true, false, null, []
// and {}), and whole lines: those that would need too many columns are one scalar, of no field, without text around it. The index knows
// for each word of any field the groups of 128 lines (granules) that may have it. Whether a line matches, its values decide.
//
// # The file
//
//	dongneS2 | templates of each field that has some | blocks | pages of the index | footer | its length (4 bytes) | dongneS2
//
// All are found by the footer. It, each field's templates, each page and, in a block, the times, the shapes and each column are a chunk: they end
// with their CRC-32C, which counts in their lengths. Below, u is an unsigned varint and z a signed one, as encoding/binary has them. Other
// integers are little endian, and bits fill a byte from the lowest up.
//
//	ints      a byte, 0, or 1 if each is told as the difference to the one before, and then for each 128 of them: z the least, a byte w, and how much
//	          each is above the least, in w bits; the last byte is filled up. Or 2 and packed, each z as the difference to the one before
//	packed    u bytes; 0 and these, or 1, u length and these deflated (RFC 1951)
//	texts     a byte that says how, and
//	          0: ints, their lengths; packed, all of them
//	          1: numbers; u length of what all begin with, and that; ints, digits behind the point; ints, the numbers without their point
//	          2: ids; u length of one, and that with a zero for each hexadecimal digit; the digits of all, two a byte, the higher first
//	          4: by templates, which follow
//	times     a byte, their unit (0 s, 1 ms, 2 µs, 3 ns); ints, since 1970
//	shapes    u how many; of each u scalars, and for each u its column; ints, the shape of each line; texts of all shapes, before each
//	          scalar and behind the last, whose templates are those of a field named by the byte 255
//	column    a byte that says how its values, the cells, are written, and
//	          0: texts
//	          1: u how many differ; for each cell which it is, in as many bits as the last needs; those that differ, as texts
//	          2: a byte d: they are the lines' times in RFC 3339 with d digits of the second, or if d is 10 with no zero at the end
//
// A block's column of the name "\xfe" is in no shape: it has the lines' levels (line.Level), "" for none.
//
// In a full column cell i is of line i. Else the cells are of the lines whose shapes have the column, in order.
//
// # Templates
//
// A template is what texts have in common: a text with a zero for each variable, which is a word of ASCII letters, digits and _ with a digit in it. The
// templates of a field are u how many, and texts; the first is a zero alone, for texts that are kept as they are. By templates, texts are
//
//	u templates other than the first; of each u its number, less that of the one before
//	packed, for each text which of these it has, from 1 on, or 0 for the first template: a byte, or 2 if there are more than 255
//	packed, nothing, or a filter for the words of the texts that have the first template: 4,096 bytes, in which for each the bit hash/8%4096, hash%8 is set
//	packed, these texts, and behind each a newline
//	for the other templates, some at a time, until there are no more: u how many these are, and packed, for each of them, for each zero in it, for each
//	text that has it: the variable, and a newline
//
// # Footer
//
// It is deflated, with its true length (4 bytes) behind it:
//
//	names     u how many; of each u length, and the name; below, a name is u its number
//	blocks    u how many; of each
//	          u runs; of each the name of a writer (8 bytes), u the number of its first line, u lines
//	          z first time, less that of the block before; u last time less the first; u bytes of the lines as they were sent
//	          u length of the times; u length of the shapes; u columns; of each
//	              u the field's name × 16 + 8 if it has templates + 2 × form + 1 if it is full; u length; u letters that its texts may have, a
//	              bit each; if it is not full u cells, else u how many values are counted; of each the name that is its JSON, u lines
//	templates u fields that have some; of each the name, u length
//	index     u bits that hashes (line.Hash) have lost at their lower end; u pages; of each u first hash, less that of the page before; u length;
//	          u 1 if it also has the hashes of the beginnings of words (query.Beginnings); older files end before that
//
// A page of the index is u hashes, a byte k, and bits: for each hash its distance from the one before (the first is the page's) as a Rice code of k;
// n, in how many blocks it is, as Elias's gamma code; each block, the first in as many bits as the last one needs, the others as their distance
// less one, a Rice code of max(0, bits of blocks/n - 1); and behind each block its granules: 0 and 3 bits for one, 1 0 for all, 1 1 and 8 bits
// for some. A Rice code is the upper part in ones, a zero, and the k lower bits; gamma is the number of bits less one, a Rice code of 0, and those
// but the highest.
//
// # The first version
//
// A file that begins and ends with dongneS1 is read, too; oldblocks.go makes up for what it lacks. It has words of fields instead of templates, and texts in a form 3: u bytes of all; for each 8
// of them u length, and tokens, as a canonical Huffman code, the first bit of a code first: among codes of one length the lower token has the lower code.
// A field's words are u how many; these, as texts, from token 17 on; and a text with a byte for each token from 0 on, the length of its code, 0 if it is
// not used. Token 0 ends a text. Tokens 2 to 16 are numbers of 4 to 18 digits; the value follows in as many bits as the greatest needs. Where a number or a
// word meets another there is a blank between them, unless token 1 stands there. A word is what begins with a letter, a digit, _ or a byte from 0x80 on.
package split
