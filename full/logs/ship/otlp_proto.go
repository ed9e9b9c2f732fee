package ship

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"

	"dongne/full/internal/serve"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
)

// maxValueDepth limits the nesting of an AnyValue.
const maxValueDepth = 64

var (
	errTooDeep     = errors.New("the value is nested too deeply")
	errLineTooLong = fmt.Errorf("the line exceeds the limit of %d bytes", line.MaxBytes)
)

// readOTLPProto calls onEvent for every record of an ExportLogsServiceRequest. It decodes one
// record at a time, because decoded records need much more memory than their protobuf form. If a
// resource or a scope is invalid, only its own records are rejected.
func readOTLPProto(body []byte, onEvent eventFunc) (warning, err error) {
	var converter otlpConverter
	records := 0
	// Field 1 of the request is the list of ResourceLogs. In a ResourceLogs, field 1 is the
	// resource and field 2 is the list of ScopeLogs. In a ScopeLogs, field 1 is the scope and field
	// 2 is the list of records.
	err = forEachMessage(body, 1, func(resourceLogs []byte) error {
		attributes, resourceErr := readResource(resourceLogs)
		converter.setResource(attributes)
		return forEachMessage(resourceLogs, 2, func(scopeLogs []byte) error {
			var s scope
			scopeErr := forEachMessage(scopeLogs, 1, s.read)
			converter.setScope(&s)
			return forEachMessage(scopeLogs, 2, func(data []byte) error {
				records++
				var r logRecord
				recordErr := r.read(data)
				if err := cmp.Or(resourceErr, scopeErr, recordErr); err != nil {
					// Do not convert a rejected record. Conversion copies the resource's
					// attributes, and rejected records do not count against the memory limits, so
					// nothing would bound that work.
					return onEvent(record.Event{}, err)
				}
				return onEvent(converter.toEvent(&r), nil)
			})
		})
	})
	if err != nil {
		return nil, protoProblem(err)
	}
	if records == 0 && len(body) > 0 {
		return errNoRecords, nil
	}
	return nil, nil
}

// protoProblem converts an error about invalid protobuf or Snappy data to a 400 response. It
// returns any other error unchanged.
func protoProblem(err error) error {
	if err == errInvalidProtobuf || err == errInvalidSnappy {
		return serve.Problem(http.StatusBadRequest, "protobuf-invalid", "%v", err)
	}
	return err
}

// readResource returns the attributes of the resource in a ResourceLogs message.
func readResource(resourceLogs []byte) (attributes []attribute, err error) {
	// The resource is field 1 of ResourceLogs, and its attributes are field 1 of Resource.
	err = forEachMessage(resourceLogs, 1, func(resource []byte) error {
		if len(resource) > line.MaxBytes {
			return errLineTooLong
		}
		return forEachMessage(resource, 1, func(data []byte) error {
			return readAttribute(&attributes, data, 0)
		})
	})
	return attributes, err
}

// forEachLineField is like forEachField, but fails if the message is too long to become part of a
// line.
func forEachLineField(message []byte, f func(field int, number uint64, data []byte) error) error {
	if len(message) > line.MaxBytes {
		return errLineTooLong
	}
	return forEachField(message, f)
}

// forEachMessage calls f with the data of each field that has the given field number. It stops at
// the first error.
func forEachMessage(message []byte, number int, f func([]byte) error) error {
	return forEachField(message, func(field int, _ uint64, data []byte) error {
		if field != number {
			return nil
		}
		return f(data)
	})
}

// read reads an InstrumentationScope.
func (s *scope) read(message []byte) error {
	return forEachLineField(message, func(field int, _ uint64, data []byte) error {
		switch field {
		case 1:
			s.Name = string(data)
		case 2:
			s.Version = string(data)
		case 3:
			return readAttribute(&s.Attributes, data, 0)
		}
		return nil
	})
}

// read reads a LogRecord.
func (r *logRecord) read(message []byte) error {
	return forEachLineField(message, func(field int, number uint64, data []byte) error {
		switch field {
		case 1:
			r.TimeUnixNano = strconv.AppendUint(nil, number, 10)
		case 2:
			r.SeverityNumber = int(int32(number))
		case 3:
			r.SeverityText = string(data)
		case 5:
			return r.Body.read(data, 0)
		case 6:
			return readAttribute(&r.Attributes, data, 0)
		case 9:
			r.TraceID = hex.EncodeToString(data)
		case 10:
			r.SpanID = hex.EncodeToString(data)
		case 11:
			r.ObservedTimeUnixNano = strconv.AppendUint(nil, number, 10)
		case 12:
			r.EventName = string(data)
		}
		return nil
	})
}

// readAttribute decodes a KeyValue message and appends it to attributes.
func readAttribute(attributes *[]attribute, message []byte, depth int) error {
	var a attribute
	err := forEachField(message, func(field int, _ uint64, data []byte) error {
		switch field {
		case 1:
			a.Key = string(data)
		case 2:
			return a.Value.read(data, depth)
		}
		return nil
	})
	*attributes = append(*attributes, a)
	return err
}

// read reads an AnyValue.
func (v *anyValue) read(message []byte, depth int) error {
	if depth == maxValueDepth {
		return errTooDeep
	}
	return forEachField(message, func(field int, number uint64, data []byte) error {
		*v = anyValue{}
		switch field {
		case 1:
			v.StringValue = new(string(data))
		case 2:
			v.BoolValue = new(number != 0)
		case 3:
			v.IntValue = strconv.AppendInt(nil, int64(number), 10)
		case 4:
			v.DoubleValue = floatJSON(math.Float64frombits(number))
		case 5:
			v.ArrayValue = &struct{ Values []anyValue }{}
			return forEachMessage(data, 1, func(data []byte) error {
				var item anyValue
				err := item.read(data, depth+1)
				v.ArrayValue.Values = append(v.ArrayValue.Values, item)
				return err
			})
		case 6:
			v.KvlistValue = &struct{ Values []attribute }{}
			return forEachMessage(data, 1, func(data []byte) error {
				return readAttribute(&v.KvlistValue.Values, data, depth+1)
			})
		case 7:
			v.BytesValue = new(base64.StdEncoding.EncodeToString(data))
		}
		return nil
	})
}

// floatJSON returns a number as JSON. NaN and the infinities become strings.
func floatJSON(f float64) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return fmt.Appendf(nil, "%q", fmt.Sprint(f))
	}
	return strconv.AppendFloat(nil, f, 'g', -1, 64)
}
