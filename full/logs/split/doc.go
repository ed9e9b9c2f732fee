// Package split stores log lines by column, first in blocks that grow in memory and then in splits,
// which are immutable files of blocks with an index. It searches and counts lines in both, and
// returns them byte for byte.
//
// A [Builder] collects lines into blocks, and [Write] encodes blocks as a split. A [Set] applies a
// [Filter] to blocks in memory or in a [File], and a [Tally] aggregates the matches.
//
// A line is divided into its scalar values and its shape, which is the text around them. Similar
// lines share a shape. A block holds up to 1,024 lines, and has a column for each combination of
// field and form. The form of a value is one of these:
//
//   - 0: a string, without its quotes and with its escapes unchanged
//   - 1: a number
//   - 2: a literal (true, false, null, [] or {})
//   - 3: an entire line
//
// The last form is for a line that would need too many columns. Such a line is stored verbatim, as
// a single scalar with no field name and no surrounding text. A cell is one value of one line in a
// column.
//
// The index maps each word of any field to the granules (groups of 128 lines) that may contain it.
// It only selects candidates: a line's values decide whether it matches.
//
// # File format
//
//	dongneS2 | templates by field | blocks | index pages | footer | footer length (4 bytes) | dongneS2
//
// The footer records the location of all other parts. A chunk is a part that ends with its own
// CRC-32C, and the chunk's length includes that checksum. The footer, each field's templates and
// each index page are chunks, and so are a block's times, its shapes and each of its columns.
//
// In the tables below, "u count" means a count that is stored as an unsigned varint, and z marks a
// signed varint in the same way (see encoding/binary). Other integers are little-endian, and bits
// fill a byte from the least significant bit. The first table defines the building blocks. Where it
// lists numbered alternatives, the preceding byte selects one of them.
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
// the line has none. For each column, the footer has a bit set of the letters that occur in it. For
// the level column, bit 27 of that set is a flag, which shows that the current rules of line.Level
// detected the levels.
//
// A column is full if every line has exactly one cell in it, and then cell i belongs to line i. In
// other columns, the cells belong to the lines whose shapes include the column, in order.
//
// # Templates
//
// A template is the constant part of similar strings, with a zero byte in place of each variable. A
// variable is a word that consists of ASCII letters, digits and _, and has at least one digit. A
// field's templates are stored as u count, followed by a list of the type texts. The first template
// is a single zero byte, and is used for strings that are stored verbatim. A list of strings that
// is encoded by templates has these parts:
//
//   - The templates in use, excluding the first template. They are stored as u count, and then each
//     template's number as u difference from the previous number.
//   - Packed data that gives, for each string, the position of its template in that list. Positions
//     start at 1, and 0 means the first template. A position is one byte, or two if the list has
//     more than 255 templates.
//   - Packed data that is either empty, or a 4,096-byte filter of the words in the verbatim
//     strings. Each word sets bit hash%8 of byte hash/8%4096.
//   - Packed data with the verbatim strings, each followed by a newline.
//   - The variables, in groups that each cover some consecutive templates of the list. A group has
//     u number of templates, and then packed data with the variables, each followed by a newline.
//     The variables are ordered by template, then by position in the template, then by string.
//
// # Footer
//
// The footer is deflated, and is followed by its uncompressed length (4 bytes). It contains:
//
//	names      u count; for each, u length and the name. Later parts refer to a name by u index.
//	blocks     u count; for each block:
//	             u number of runs; for each, the writer's name (8 bytes), u number of its first line,
//	               and u number of lines
//	             z first time minus the previous block's first time; u last time minus first time
//	             u original size of the lines; u length of the times; u length of the shapes
//	             u number of columns; for each column:
//	               u header (see below)
//	               u length; u bit set of the letters that its strings may contain
//	               if the column is not full: u number of cells
//	               if it is full: u number of values that have a count; for each, the value's JSON
//	                 (stored as a name) and u number of lines with that value
//	templates  u number of fields with templates; for each, the name and u length
//	index      u number of low bits dropped from the hashes (line.Hash); u number of pages; for each,
//	           u first hash minus the previous page's first hash, and u length
//	prefixes   u 1 if the index also has word prefixes (query.Prefixes), and otherwise u 0
//
// Older files end before the prefixes flag, and their index has no prefixes.
//
// A column's header has these bits:
//
//   - Bit 0 is set if the column is full.
//   - Bits 1 and 2 are the form of its values.
//   - Bit 3 is set if the column uses templates.
//   - The higher bits are the index of the field's name in the list of names.
//
// # Index pages
//
// A page has u number of hashes, a byte k, and a bit stream with the following for each hash:
//
//   - The distance from the previous hash (or from the page's first hash), as a Rice code with
//     parameter k.
//   - The number n of blocks that contain the hash, as an Elias gamma code.
//   - The number of each of these blocks. The first is stored in as many bits as the highest block
//     number of the file needs. Each further number is stored as a Rice code of (number - previous
//     number - 1). The parameter of that code is max(0, bitLength(b/n) - 1), where b is the number
//     of blocks in the file.
//   - After each block number, the granules that contain the hash. A 0 bit is followed by the
//     number of a single granule in 3 bits. The bits 1 0 mean all granules. The bits 1 1 are
//     followed by an 8-bit mask of granules.
//
// A Rice code is the high part in unary (ones, then a zero), followed by the k low bits. A gamma
// code is the bit length minus one as a Rice code with parameter 0, followed by all bits except the
// highest.
//
// # Version 1
//
// Files that start and end with dongneS1 can still be read, and oldblocks.go supplies the data that
// they lack. They have word lists instead of templates, and store strings as sequences of tokens.
// That is encoding 3 of the type texts. It has u total bytes, and then, for each group of 8
// strings, u length and the tokens of these strings. Tokens use a canonical Huffman code, written
// with the first bit of a code first. Among codes of equal length, the lower token has the lower
// code.
//
// A field's word list is u count, texts with the words (tokens 17 and up), and a string with one
// byte per token, starting at token 0. That byte is the length of the token's code, or 0 if the
// token is unused. Token 0 terminates a string. Tokens 2 to 16 announce a number of 4 to 18 digits.
// The number's value follows the token, in as many bits as the largest number of that length needs.
// Adjacent numbers and words are separated by a space, unless token 1 is between them. For this
// rule, a token counts as a word if it starts with a letter, a digit, _ or a byte of 0x80 or above.
package split
