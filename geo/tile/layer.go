package tile

import (
	"encoding/binary"

	"dongne/geo/region"
	"dongne/internal/wire"
)

// Fields of the messages in vector_tile.proto: number<<3, and 2 where a length and bytes follow.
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
	version     = 2 // of the format
	polygonType = 3
)

// keys are the names of attributes; a feature names them by number.
var keys = [...]string{"id", "name", "parent"}

// appendField appends a field that has a length.
func appendField[T string | []byte](message []byte, field uint64, value T) []byte {
	return wire.AppendString(binary.AppendUvarint(message, field), value)
}

// appendNumber appends a field that is a number.
func appendNumber(message []byte, field, value uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(message, field), value)
}

// appendLayer appends a layer to a tile, if it has anything there.
func (e *encoder) appendLayer(tile []byte, number int) []byte {
	layer := &e.Layers()[number]
	message := appendField(appendNumber(make([]byte, 0, bytesUsual), layerVersion, version), layerName, layer.Name)
	empty := len(message)
	var feature, tags, geometry []byte
	values := values{numbers: map[string]uint64{}}
	for i := range e.Within(number, e.box) {
		if geometry = e.appendGeometry(geometry[:0], number, i); len(geometry) > 0 {
			feature = appendNumber(feature[:0], featureID, uint64(i)+1)
			tags = e.appendTags(tags[:0], &values, number, i)
			feature = appendField(feature, featureTags, tags)
			feature = appendNumber(feature, featureType, polygonType)
			feature = appendField(feature, featureGeometry, geometry)
			message = appendField(message, layerFeature, feature)
		}
	}
	if len(message) == empty {
		return tile
	}
	for _, key := range keys {
		message = appendField(message, layerKey, key)
	}
	message = append(message, values.fields...)
	return appendField(tile, tileLayer, appendNumber(message, layerExtent, extent))
}

// appendTags appends the attributes of a region: numbers of keys, each with that of its value.
func (e *encoder) appendTags(tags []byte, v *values, layer int, number int32) []byte {
	r := e.Region(layer, number)
	tags = binary.AppendUvarint(append(tags, 0), v.add(r.ID))
	tags = binary.AppendUvarint(append(tags, 1), v.number(r.Name))
	if r.Parent != region.None {
		tags = binary.AppendUvarint(append(tags, 2), v.number(e.Region(layer+1, r.Parent).ID))
	}
	return tags
}

// values are what attributes have in a layer.
type values struct {
	fields  []byte
	field   []byte // the last one
	count   uint64
	numbers map[string]uint64 // of those that may come again
}

// add returns the number of a value that has not come before.
func (v *values) add(value string) uint64 {
	v.field = appendField(v.field[:0], valueString, value)
	v.fields = appendField(v.fields, layerValue, v.field)
	v.count++
	return v.count - 1
}

func (v *values) number(value string) uint64 {
	number, known := v.numbers[value]
	if !known {
		number = v.add(value)
		v.numbers[value] = number
	}
	return number
}
