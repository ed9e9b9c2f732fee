package tile

import (
	"encoding/binary"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/wire"
)

// The Protocol Buffers keys of the fields in vector_tile.proto. A key is the field's number<<3,
// plus 2 if the field's value has a length prefix.
const (
	tileLayer = 3<<3 | 2

	layerName    = 1<<3 | 2
	layerFeature = 2<<3 | 2
	layerKey     = 3<<3 | 2
	layerValue   = 4<<3 | 2
	layerExtent  = 5 << 3
	layerVersion = 15 << 3

	featureID       = 1 << 3
	featureTags     = 2<<3 | 2
	featureType     = 3 << 3
	featureGeometry = 4<<3 | 2

	valueString = 1<<3 | 2
)

const (
	formatVersion = 2
	polygonType   = 3
)

// The commands of a geometry. The lowest three bits identify a command, and the higher bits hold
// its repeat count. The count is always 1 for MoveTo and ClosePath.
const (
	moveToCommand    = 1 | 1<<3
	lineToCommand    = 2
	closePathCommand = 7 | 1<<3
)

// attributeNames are the attribute keys that every encoded layer lists. A feature refers to them by
// index.
var attributeNames = [...]string{"id", "name", "parent"}

// encodeLayer returns the Protocol Buffers message for a layer.
func encodeLayer(c *region.Coverage, layer int, features []feature) []byte {
	message := appendNumber(nil, layerVersion, formatVersion)
	message = appendField(message, layerName, c.Layers()[layer].Name)
	values := valueTable{indexes: map[string]uint64{}}
	for _, f := range features {
		r := c.Region(layer, f.region)
		attributes := []string{r.ID, r.Name}
		if r.Parent != region.None {
			attributes = append(attributes, c.Region(layer+1, r.Parent).ID)
		}
		var tags []byte
		for key, value := range attributes {
			tags = binary.AppendUvarint(tags, uint64(key))
			tags = binary.AppendUvarint(tags, values.add(value))
		}
		encoded := appendNumber(nil, featureID, uint64(f.region)+1)
		encoded = appendField(encoded, featureTags, tags)
		encoded = appendNumber(encoded, featureType, polygonType)
		encoded = appendField(encoded, featureGeometry, encodeGeometry(f.rings))
		message = appendField(message, layerFeature, encoded)
	}
	for _, name := range attributeNames {
		message = appendField(message, layerKey, name)
	}
	message = append(message, values.fields...)
	return appendNumber(message, layerExtent, extent)
}

// encodeGeometry returns the commands that draw closed rings. A shell from region.Trace has a
// positive area, as the format requires.
func encodeGeometry(rings [][]plane.Point) (commands []byte) {
	var cursor plane.Point
	for _, ring := range rings {
		corners := ring[:len(ring)-1]
		commands = append(commands, moveToCommand)
		for i, p := range corners {
			if i == 1 {
				commands = binary.AppendUvarint(commands, uint64(len(corners)-1)<<3|lineToCommand)
			}
			// AppendVarint uses the same zigzag encoding as Protocol Buffers.
			commands = binary.AppendVarint(commands, int64(p.X-cursor.X))
			commands = binary.AppendVarint(commands, int64(p.Y-cursor.Y))
			cursor = p
		}
		commands = append(commands, closePathCommand)
	}
	return commands
}

// valueTable collects the distinct attribute values of a layer.
type valueTable struct {
	fields  []byte // the values, encoded as layerValue fields
	indexes map[string]uint64
}

// add returns the index of a value, and adds the value if it is new.
func (t *valueTable) add(value string) uint64 {
	index, ok := t.indexes[value]
	if !ok {
		index = uint64(len(t.indexes))
		t.indexes[value] = index
		t.fields = appendField(t.fields, layerValue, appendField(nil, valueString, value))
	}
	return index
}

// appendField appends a length-prefixed field.
func appendField[T string | []byte](message []byte, key uint64, value T) []byte {
	return wire.AppendString(binary.AppendUvarint(message, key), value)
}

// appendNumber appends a varint field.
func appendNumber(message []byte, key, value uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(message, key), value)
}
