// Package split stores log lines by column, first in blocks that grow in memory and then in splits,
// which are immutable files of blocks with an index. It searches and counts lines in both, and
// returns them byte for byte.
//
// A [Builder] collects lines into blocks, and [Write] encodes blocks as a split. A [Set] applies a
// [Filter] to blocks in memory or in a [File], and a [Tally] aggregates the matches.
//
// A line is divided into its scalar values and its shape, which is the text around them. Similar
// lines share a shape. A block holds up to 1,024 lines, and has a column for each field and form.
// The forms are strings (without their quotes, and with escapes unchanged), numbers, literals
// (true, false, null, [] and {}) and entire lines. A line that would need too many columns is
// stored verbatim, as a single scalar with no field name and no surrounding text.
//
// The index maps each word of any field to the granules (groups of 128 lines) that may contain it.
// It only selects candidates: a line's values decide whether it matches.
//
// # File format
//
//	dongneS2 | templates by field | blocks | index pages | footer | footer length (4 bytes) | dongneS2
//
// The footer locates all other parts. A chunk is a part that ends with its own CRC-32C, which is
// included in its length. The footer, each field's templates and each index page are chunks, and so
// are a block's times, its shapes and each of its columns.
//
// Below, u is an unsigned varint and z is a signed varint, as in encoding/binary. Other integers
// are little-endian, and bits fill a byte from the least significant bit.
//
//	ints     a mode byte, then
//	         0: for each group of 128 integers: z minimum, a byte w, and each integer's distance from
//	            the minimum in w bits, padded to a full byte
//	         1: the same, for the differences between consecutive integers
//	         2: packed data with a z for each difference between consecutive integers
//	packed   u size, then either 0 and the raw bytes, or 1, u length and the deflated bytes (RFC 1951)
//	texts    an encoding byte, then
//	         0: plain: ints with the lengths; packed with the concatenated strings
//	         1: numbers: u length of the common prefix, and the prefix; ints with the number of digits
//	            after the decimal point; ints with the numbers without their decimal point
//	         2: IDs: u length of an ID, and a pattern with a zero for each hexadecimal digit; the digits
//	            of all IDs, two per byte, the high digit first
//	         4: by templates (see below)
//	times    a unit byte (0 s, 1 ms, 2 µs, 3 ns); ints with the times since 1970
//	shapes   u count; for each shape, u number of scalars and u column of each scalar; ints with each
//	         line's shape; texts with each shape's text before every scalar and after the last, using
//	         the templates of the field whose name is the byte 255
//	column   an encoding byte for its values (cells), then
//	         0: texts
//	         1: dictionary: u number of distinct values; each cell's index, in as many bits as the
//	            highest index needs; texts with the distinct values
//	         2: a byte d: the cells are the lines' times in RFC 3339 with d fractional digits, or
//	            without trailing zeros if d is 10
//
// The column named "\xfe" belongs to no shape. It holds each line's level (line.Level), or "" if
// the line has none. The footer has a bit set of letters for each column. For this column, bit 27
// of that set shows that the levels were detected by the current rules.
//
// A column is full if every line has exactly one cell in it, and then cell i belongs to line i. In
// other columns, the cells belong to the lines whose shapes include the column, in order.
//
// # Templates
//
// A template is the constant part of similar strings, with a zero in place of each variable. A
// variable is a word of ASCII letters, digits and _ that contains a digit. A field's templates are
// stored as u count and texts. The first template is a single zero, and is used for strings that
// are stored verbatim. Strings that are encoded by templates consist of:
//
//   - u number of templates used, excluding the first; for each, u its number minus the previous
//     number.
//   - packed: for each string, its position in that list starting at 1, or 0 for the first
//     template. A position is one byte, or two if the list has more than 255 templates.
//   - packed: either nothing, or a 4,096-byte filter of the words in the verbatim strings. Each
//     word sets bit hash%8 of byte hash/8%4096.
//   - packed: the verbatim strings, each followed by a newline.
//   - Groups that cover the remaining templates. Each has u number of templates, and packed
//     variables, each followed by a newline. The variables are ordered by template, then by
//     position in the template, then by string.
//
// # Footer
//
// The footer is deflated, and is followed by its uncompressed length (4 bytes). It contains:
//
//	names      u count; for each, u length and the name. Below, a name is stored as u its number.
//	blocks     u count; for each block:
//	             u number of runs; for each, the writer's name (8 bytes), u number of its first line,
//	               and u number of lines
//	             z first time minus the previous block's first time; u last time minus first time
//	             u original size of the lines; u length of the times; u length of the shapes
//	             u number of columns; for each column:
//	               u field name × 16 + 8 if it has templates + 2 × form + 1 if it is full
//	               u length; u bit set of the letters that its strings may contain
//	               if it is not full, u number of cells; otherwise u number of counted values, and
//	               for each, the name that holds its JSON and u number of lines
//	templates  u number of fields with templates; for each, the name and u length
//	index      u number of low bits dropped from the hashes (line.Hash); u number of pages; for each,
//	           u first hash minus the previous page's first hash, and u length; finally u 1 if word
//	           prefixes (query.Prefixes) are indexed too, which older files omit
//
// # Index pages
//
// A page has u number of hashes, a byte k, and a bit stream with the following for each hash:
//
//   - Its distance from the previous hash (or from the page's first hash), as a Rice code with
//     parameter k.
//   - The number n of blocks that contain it, as an Elias gamma code.
//   - Each of these blocks. The first uses as many bits as the number of the file's last block
//     needs. Each further block is its distance from the previous block minus one, as a Rice code
//     with parameter max(0, bit length of blocks/n - 1).
//   - After each block, its granules: 0 and 3 bits for one granule, 1 0 for all, or 1 1 and an
//     8-bit mask.
//
// A Rice code is the high part in unary (ones, then a zero), followed by the k low bits. A gamma
// code is the bit length minus one as a Rice code with parameter 0, followed by all bits except the
// highest.
//
// # Version 1
//
// Files that start and end with dongneS1 can still be read, and oldblocks.go supplies the data that
// they lack. They have word lists instead of templates, and use texts encoding 3: u total bytes,
// and for each group of 8 strings, u length and their tokens. Tokens use a canonical Huffman code,
// written with the first bit of a code first. Among codes of equal length, the lower token has the
// lower code.
//
// A field's word list is u count, texts with the words (tokens 17 and up), and a string with one
// byte per token, starting at token 0. That byte is the length of the token's code, or 0 if the
// token is unused. Token 0 terminates a string. Tokens 2 to 16 are numbers of 4 to 18 digits,
// followed by the value in as many bits as the largest such number needs. Adjacent numbers and
// words are separated by a space, unless token 1 is between them. A word is a token that starts
// with a letter, a digit, _ or a byte of 0x80 or above.
package split
