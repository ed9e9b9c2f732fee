package tile_test

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// This file is a strict decoder for vector tiles that shares no code with the encoder (Mapbox
// Vector Tile 2.1, sections 4.1 to 4.4).

type point struct{ x, y int }

type mvtFeature struct {
	id         uint64
	attributes map[string]string
	rings      [][]point // open rings; each shell is clockwise on screen and followed by its holes
}

type mvtLayer struct {
	name     string
	features []mvtFeature
}

// A field is a Protocol Buffers field, which holds a varint or bytes.
type field struct {
	number uint64
	value  uint64
	bytes  []byte
}

func parseFields(message []byte) (all []field, err error) {
	next := func() uint64 {
		v, n := binary.Uvarint(message)
		if n <= 0 {
			err = errors.New("truncated message")
			return 0
		}
		message = message[n:]
		return v
	}
	for len(message) > 0 && err == nil {
		key := next()
		f := field{number: key >> 3, value: next()}
		switch key & 7 {
		case 0: // a varint
		case 2: // bytes with a length prefix
			if f.value > uint64(len(message)) {
				return nil, fmt.Errorf("field %d is longer than its message", f.number)
			}
			f.bytes, message = message[:f.value], message[f.value:]
		default:
			return nil, fmt.Errorf("field %d has wire type %d", f.number, key&7)
		}
		all = append(all, f)
	}
	return all, err
}

func parsePacked(packed []byte) (all []uint64, err error) {
	for len(packed) > 0 {
		v, n := binary.Uvarint(packed)
		if n <= 0 || v>>32 != 0 {
			return nil, errors.New("invalid packed varint")
		}
		all, packed = append(all, v), packed[n:]
	}
	return all, nil
}

func decode(tile []byte) (layers []mvtLayer, err error) {
	messages, err := parseFields(tile)
	if err != nil {
		return nil, err
	}
	for _, m := range messages {
		if m.number != 3 { // a layer
			return nil, fmt.Errorf("unexpected field %d in a tile", m.number)
		}
		l, err := decodeLayer(m.bytes)
		if err != nil {
			return nil, fmt.Errorf("layer %q: %w", l.name, err)
		}
		layers = append(layers, l)
	}
	return layers, nil
}

func decodeLayer(message []byte) (l mvtLayer, err error) {
	all, err := parseFields(message)
	if err != nil {
		return l, err
	}
	var keys, values []string
	var features [][]byte
	extent, version := uint64(0), uint64(0)
	for _, f := range all {
		switch f.number {
		case 1: // name
			l.name = string(f.bytes)
		case 2: // feature
			features = append(features, f.bytes)
		case 3: // key
			keys = append(keys, string(f.bytes))
		case 4: // value
			value, err := parseFields(f.bytes)
			if err != nil || len(value) != 1 || value[0].number != 1 {
				return l, fmt.Errorf("a value is not a single string (error: %v)", err)
			}
			values = append(values, string(value[0].bytes))
		case 5: // extent
			extent = f.value
		case 15: // version
			version = f.value
		}
	}
	if extent != 4096 || version != 2 || l.name == "" || len(features) == 0 {
		return l, fmt.Errorf(
			"got extent %d, version %d and %d features; want 4096, 2, a name and at least one feature",
			extent, version, len(features))
	}
	for _, f := range features {
		feature, err := decodeFeature(f, keys, values)
		if err != nil {
			return l, fmt.Errorf("feature %d: %w", feature.id, err)
		}
		l.features = append(l.features, feature)
	}
	return l, nil
}

func decodeFeature(message []byte, keys, values []string) (f mvtFeature, err error) {
	all, err := parseFields(message)
	f.attributes = map[string]string{}
	kind := uint64(0)
	for _, part := range all {
		switch part.number {
		case 1: // id
			f.id = part.value
		case 2: // tags, which are pairs of indexes into keys and values
			tags, err := parsePacked(part.bytes)
			if err != nil || len(tags)%2 != 0 {
				return f, fmt.Errorf("got %d tags and the error %v, want an even number", len(tags), err)
			}
			for i := 0; i < len(tags); i += 2 {
				if tags[i] >= uint64(len(keys)) || tags[i+1] >= uint64(len(values)) {
					return f, fmt.Errorf("tag %d=%d is out of range for %d keys and %d values",
						tags[i], tags[i+1], len(keys), len(values))
				}
				f.attributes[keys[tags[i]]] = values[tags[i+1]]
			}
		case 3: // geometry type
			kind = part.value
		case 4: // geometry
			if f.rings, err = decodeRings(part.bytes); err != nil {
				return f, err
			}
		}
	}
	if kind != 3 || len(f.rings) == 0 {
		err = errors.Join(err,
			fmt.Errorf("got geometry type %d with %d rings, want a polygon (3) with rings", kind, len(f.rings)))
	}
	return f, err
}

// decodeRings decodes a polygon geometry. Each ring is a MoveTo (command 1), a LineTo (2) and a
// ClosePath (7). The lowest three bits of a command integer are the command, and the higher bits
// are its repeat count.
func decodeRings(packed []byte) (rings [][]point, err error) {
	words, err := parsePacked(packed)
	if err != nil {
		return nil, err
	}
	cursor := point{}
	readCommand := func(command, minPoints int) (points []point) {
		if len(words) == 0 || int(words[0]&7) != command || int(words[0]>>3) < minPoints ||
			len(words) < 1+2*int(words[0]>>3) {
			err = fmt.Errorf("no command %d with at least %d points in %v",
				command, minPoints, words[:min(9, len(words))])
			return nil
		}
		count := int(words[0] >> 3)
		for i := range count {
			x, y := words[1+2*i], words[2+2*i]
			// Undo the zigzag encoding.
			cursor.x += int(int32(uint32(x)>>1) ^ -int32(x&1))
			cursor.y += int(int32(uint32(y)>>1) ^ -int32(y&1))
			points = append(points, cursor)
		}
		words = words[1+2*count:]
		return points
	}
	for len(words) > 0 && err == nil {
		ring := readCommand(1, 1) // MoveTo
		if len(ring) != 1 {
			return nil, fmt.Errorf("MoveTo has %d points (error: %v), want 1", len(ring), err)
		}
		ring = append(ring, readCommand(2, 2)...) // LineTo, with at least two points
		// 7|1<<3 is ClosePath with a count of 1.
		if len(words) == 0 || words[0] != 7|1<<3 {
			return nil, fmt.Errorf("a ring is not closed: %v", err)
		}
		words = words[1:]
		rings = append(rings, ring)
	}
	return rings, err
}
