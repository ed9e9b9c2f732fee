// Package picture reads the format, the size and the orientation of an image from its header. It
// decodes no pixels, so a small file that claims a billion pixels is cheap to reject.
//
// Start reading at Read, which returns an Info.
package picture

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

// A Format is an image file format.
type Format string

// The formats that Read recognizes.
const (
	JPEG Format = "JPEG"
	PNG  Format = "PNG"
	GIF  Format = "GIF"
	WebP Format = "WebP"
	HEIC Format = "HEIC"
)

// The errors of Read.
var (
	ErrUnknown = errors.New("the file is not an image in a supported format")
	ErrDamaged = errors.New("the file is damaged or truncated")
)

// Info is the information in an image's header.
type Info struct {
	Format        Format
	Width, Height int // as stored, before the orientation is applied
	Orientation   int // the EXIF orientation, from 1 to 8
	// Whole is true if a decoder must hold the entire image in memory, as for a progressive JPEG
	// or an interlaced PNG.
	Whole      bool
	PixelBytes int  // the most memory that a decoder needs per pixel
	Tagged     bool // whether the image has a color profile, which may differ from sRGB
	// Profile is the JPEG segment that contains the ICC profile. It is nil if there is none, or if
	// the profile is the standard sRGB one, is not for RGB, or is too long.
	Profile []byte
}

// Pixels returns the number of pixels in the image.
func (i Info) Pixels() int { return i.Width * i.Height }

const (
	magicBytes         = 12       // enough to identify every format
	maxHEICHeaderBytes = 1 << 20  // how far into a HEIC file to search for its size
	maxProfileBytes    = 4 << 10  // for an ICC profile; those from phones have about 550 bytes
	maxPNGExifBytes    = 64 << 10 // a larger eXIf chunk is ignored
)

// Read reads the header of an image. It returns ErrUnknown if it does not recognize the format, and
// ErrDamaged if the header is invalid or incomplete.
func Read(from io.Reader) (Info, error) {
	r := bufio.NewReader(from)
	magic, _ := r.Peek(magicBytes) // detectFormat handles a shorter file
	info := Info{Format: detectFormat(magic), Orientation: 1, PixelBytes: 4}
	var err error
	switch info.Format {
	case JPEG:
		err = info.readJPEG(r)
	case PNG:
		err = info.readPNG(r)
	case GIF:
		info.Width = int(binary.LittleEndian.Uint16(magic[6:]))
		info.Height = int(binary.LittleEndian.Uint16(magic[8:]))
	case WebP:
		err = info.readWebP(r)
	case HEIC:
		err = info.readHEIC(r)
	default:
		return info, ErrUnknown
	}
	truncated := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	empty := err == nil && (info.Width < 1 || info.Height < 1)
	if truncated || empty {
		return info, ErrDamaged
	}
	return info, err
}

// detectFormat returns the format of a file that starts with magic, or "" if it is unknown.
func detectFormat(magic []byte) Format {
	const heicBrands = "heic heix heim heis mif1"
	switch {
	case bytes.HasPrefix(magic, []byte("\xff\xd8\xff")):
		return JPEG
	case bytes.HasPrefix(magic, []byte(pngSignature)):
		return PNG
	case len(magic) < magicBytes:
		return ""
	case string(magic[:6]) == "GIF87a" || string(magic[:6]) == "GIF89a":
		return GIF
	case string(magic[:4]) == "RIFF" && string(magic[8:]) == "WEBP":
		return WebP
	case string(magic[4:8]) == "ftyp" && bytes.Contains([]byte(heicBrands), magic[8:]):
		return HEIC
	}
	return ""
}

// The JPEG markers that readJPEG needs (ITU-T T.81, annex B).
const (
	markerProgressiveFrame = 0xc2
	markerEndOfImage       = 0xd9
	markerStartOfScan      = 0xda
	markerAPP1             = 0xe1 // holds EXIF data
	markerAPP2             = 0xe2 // holds an ICC profile
)

// isFrameMarker reports whether a JPEG marker starts a frame header. These are the markers 0xc0 to
// 0xcf, except for 0xc4 (DHT), 0xc8 (JPG) and 0xcc (DAC).
func isFrameMarker(marker byte) bool {
	return marker >= 0xc0 && marker <= 0xcf && marker != 0xc4 && marker != 0xc8 && marker != 0xcc
}

// readJPEG reads the segments up to the frame header. EXIF data and the ICC profile come before it.
func (i *Info) readJPEG(r *bufio.Reader) error {
	r.Discard(2) // the start-of-image marker, which Read has checked
	for {
		marker, err := readMarker(r)
		if err != nil {
			return err
		}
		var length [2]byte
		if _, err := io.ReadFull(r, length[:]); err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint16(length[:])) - len(length)
		if n < 0 || marker == markerStartOfScan || marker == markerEndOfImage {
			return ErrDamaged // the length is invalid, or there is no frame header
		}
		if !isFrameMarker(marker) && marker != markerAPP1 && marker != markerAPP2 {
			if _, err := r.Discard(n); err != nil {
				return err
			}
			continue
		}
		segment := make([]byte, n)
		if _, err := io.ReadFull(r, segment); err != nil {
			return err
		}
		if isFrameMarker(marker) {
			return i.parseFrameHeader(segment, marker == markerProgressiveFrame)
		}
		i.parseAppSegment(segment)
	}
}

// readMarker returns the next JPEG marker. It skips the fill bytes before it.
func readMarker(r *bufio.Reader) (byte, error) {
	b, err := r.ReadByte()
	if err != nil || b != 0xff {
		return 0, errors.Join(err, ErrDamaged)
	}
	for b == 0xff && err == nil {
		b, err = r.ReadByte()
	}
	return b, err
}

// parseAppSegment reads the orientation or the ICC profile from an application segment of a JPEG.
func (i *Info) parseAppSegment(segment []byte) {
	if exif, ok := bytes.CutPrefix(segment, []byte("Exif\x00\x00")); ok {
		i.Orientation = parseOrientation(exif)
		return
	}
	profile, ok := bytes.CutPrefix(segment, []byte("ICC_PROFILE\x00"))
	if !ok {
		return
	}
	// The standard sRGB profile can be dropped, because sRGB is the default. Recognize it by its
	// full name, because wide-gamut profiles mention sRGB too, as in Android's "DCI-P3 D65 Gamut
	// with sRGB Transfer". The name can be in UTF-16, so ignore zero bytes.
	if bytes.Contains(bytes.ReplaceAll(profile, []byte{0}, nil), []byte("sRGB IEC61966")) {
		return
	}
	i.Tagged = true
	// A long profile is split across segments. Each starts with its own number and the total count.
	isOnlySegment := bytes.HasPrefix(profile, []byte{1, 1}) // segment 1 of 1
	if isOnlySegment && len(segment) <= maxProfileBytes {
		i.Profile = segment
	}
}

// parseFrameHeader reads the size and the number of color components of a JPEG.
func (i *Info) parseFrameHeader(segment []byte, progressive bool) error {
	// The header has the precision (1 byte), the height (2), the width (2) and the number of
	// components (1), followed by 3 bytes for each component.
	if len(segment) < 6 {
		return ErrDamaged
	}
	components := int(segment[5])
	if len(segment) < 6+3*components {
		return ErrDamaged
	}
	i.Height = int(binary.BigEndian.Uint16(segment[1:]))
	i.Width = int(binary.BigEndian.Uint16(segment[3:]))
	if components != 3 {
		i.Profile = nil // A gray or CMYK profile would not fit the output, which is always RGB.
	}
	i.Whole = progressive
	i.PixelBytes = components
	if progressive {
		i.PixelBytes *= 5 // the decoder also keeps a four-byte coefficient for each sample
	}
	return nil
}

const pngSignature = "\x89PNG\r\n\x1a\n"

// readPNG reads the chunks before the pixel data. The first must be IHDR, which has the size.
func (i *Info) readPNG(r *bufio.Reader) error {
	const ihdrBytes, checksumBytes = 13, 4
	r.Discard(len(pngSignature))
	for first := true; ; first = false {
		var header [8]byte
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return err
		}
		n, name := int64(binary.BigEndian.Uint32(header[:])), string(header[4:])
		if name == "iCCP" {
			i.Tagged = true
		}
		isIHDR := name == "IHDR"
		isExif := name == "eXIf" && n <= maxPNGExifBytes
		switch {
		case isIHDR != first, isIHDR && n != ihdrBytes: // IHDR must be first, and appear only once
			return ErrDamaged
		case name == "IDAT" || name == "IEND":
			return nil
		case !isIHDR && !isExif:
			if _, err := io.CopyN(io.Discard, r, n+checksumBytes); err != nil {
				return err
			}
			continue
		}
		chunk := make([]byte, n+checksumBytes)
		if _, err := io.ReadFull(r, chunk); err != nil {
			return err
		}
		if isIHDR {
			i.parseIHDR(chunk)
		} else {
			i.Orientation = parseOrientation(chunk[:n])
		}
	}
}

// parseIHDR reads the size, the bit depth and the interlace method of a PNG.
func (i *Info) parseIHDR(chunk []byte) {
	i.Width = readUint31(chunk)
	i.Height = readUint31(chunk[4:])
	bitDepth, interlaceMethod := chunk[8], chunk[12]
	i.Whole = interlaceMethod != 0
	if bitDepth == 16 {
		i.PixelBytes = 8
	}
}

// readUint31 reads a big-endian 32-bit integer without its top bit, so that it fits into an int.
func readUint31(b []byte) int { return int(binary.BigEndian.Uint32(b) & 0x7fffffff) }

// readWebP reads the first chunk, which has one of three layouts (RFC 9649).
func (i *Info) readWebP(r *bufio.Reader) error {
	b, err := r.Peek(30)
	if err != nil {
		return err
	}
	i.Whole = true
	switch string(b[12:16]) {
	case "VP8 ": // lossy
		i.Width = int(binary.LittleEndian.Uint16(b[26:]) & 0x3fff)
		i.Height = int(binary.LittleEndian.Uint16(b[28:]) & 0x3fff)
	case "VP8L": // lossless
		bits := binary.LittleEndian.Uint32(b[21:])
		i.Width = int(bits&0x3fff) + 1
		i.Height = int(bits>>14&0x3fff) + 1
	case "VP8X": // extended
		const iccFlag = 0x20
		i.Tagged = b[20]&iccFlag != 0
		i.Width = int(binary.LittleEndian.Uint32(b[24:])&0xffffff) + 1
		i.Height = int(binary.LittleEndian.Uint32(b[26:])>>8) + 1
	default:
		return ErrDamaged
	}
	return nil
}

// readHEIC finds the size of a HEIC image. The file consists of named records, called boxes. The
// image, its tiles and its preview each have their size in a box named "ispe". The largest of these
// sizes is the image's.
func (i *Info) readHEIC(r *bufio.Reader) error {
	data, err := io.ReadAll(io.LimitReader(r, maxHEICHeaderBytes))
	if err != nil {
		return err
	}
	i.Whole = true
	// A "colr" box of type "prof" holds an ICC profile.
	i.Tagged = bytes.Contains(data, []byte("colrprof"))
	for {
		// The name of the box is followed by the version and flags (4 bytes), the width (4) and the
		// height (4).
		_, box, found := bytes.Cut(data, []byte("ispe"))
		if !found || len(box) < 12 {
			return nil
		}
		width, height := readUint31(box[4:]), readUint31(box[8:])
		if width*height > i.Pixels() {
			i.Width, i.Height = width, height
		}
		data = box
	}
}

// parseOrientation returns the orientation in EXIF data, or 1 (upright) if there is none. The data
// has the format of a TIFF file, and the orientation is an entry of its first directory.
func parseOrientation(exif []byte) int {
	const upright, orientationTag, entryBytes = 1, 0x0112, 12
	if len(exif) < 8 {
		return upright
	}
	var order binary.ByteOrder = binary.BigEndian
	if bytes.HasPrefix(exif, []byte("II")) {
		order = binary.LittleEndian
	}
	offset := uint64(order.Uint32(exif[4:]))
	if offset+2 > uint64(len(exif)) {
		return upright
	}
	count, entries := order.Uint16(exif[offset:]), exif[offset+2:]
	for range count {
		if len(entries) < entryBytes {
			break
		}
		tag, value := order.Uint16(entries), order.Uint16(entries[8:])
		if tag == orientationTag && value >= 1 && value <= 8 {
			return int(value)
		}
		entries = entries[entryBytes:]
	}
	return upright
}
