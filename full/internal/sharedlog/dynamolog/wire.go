package dynamolog

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"dongne/full/internal/sharedlog"
)

var (
	// errNoEffect means that an attempt had no effect, and never will.
	errNoEffect = errors.New("the request had no effect")
	// errThrottled means that DynamoDB asks for fewer requests.
	errThrottled = errors.New("throttled")
	// errConflict means that a global table rejected a write because of a concurrent one. The AWS
	// SDKs retry this error.
	errConflict = errors.New("write conflict")
	// errCondition means that the request's condition was false.
	errCondition = errors.New("the condition does not hold")
	errTimeout   = errors.New("request timed out")
)

// value is an attribute value: a string, a number or binary data.
type value struct {
	S string `json:",omitempty"`
	N string `json:",omitempty"`
	B []byte `json:",omitempty"`
}

func number(n uint64) value { return value{N: strconv.FormatUint(n, 10)} }

type item map[string]value

// request is the body of any operation except BatchWriteItem. Each operation uses only some of the
// fields.
type request struct {
	Table          string            `json:"TableName"`
	Key            item              `json:",omitempty"`
	Item           item              `json:",omitempty"`
	ConsistentRead bool              `json:",omitempty"`
	Condition      string            `json:"ConditionExpression,omitempty"`
	KeyCondition   string            `json:"KeyConditionExpression,omitempty"`
	Update         string            `json:"UpdateExpression,omitempty"`
	Names          map[string]string `json:"ExpressionAttributeNames,omitempty"`
	Values         item              `json:"ExpressionAttributeValues,omitempty"`
	After          item              `json:"ExclusiveStartKey,omitempty"`
	Select         string            `json:",omitempty"`
	Forward        *bool             `json:"ScanIndexForward,omitempty"`
}

var placeholder = regexp.MustCompile(`#[a-z]+`)

// attributeNames returns the ExpressionAttributeNames of a request. They map each placeholder in
// the request's expressions to an attribute name, such as "#data" to "data". Expressions need
// placeholders because some attribute names are reserved words.
func attributeNames(r request) map[string]string {
	all := map[string]string{}
	for _, name := range placeholder.FindAllString(r.Condition+r.KeyCondition+r.Update, -1) {
		all[name] = name[1:]
	}
	return all
}

type (
	put          struct{ Item item }
	deletion     struct{ Key item }
	writeRequest struct {
		Put    *put      `json:"PutRequest,omitempty"`
		Delete *deletion `json:"DeleteRequest,omitempty"`
	}
	batch struct {
		Items map[string][]writeRequest `json:"RequestItems"`
	}
)

// reply is the response to any operation.
type reply struct {
	Item        item
	Items       []item
	Count       uint64
	After       item                      `json:"LastEvaluatedKey"` // absent or empty on the last page
	Unprocessed map[string][]writeRequest `json:"UnprocessedItems"`
}

// parseErrorResponse converts an error response to a Go error. It treats an unknown client error as
// permanent. The error names below are from DynamoDB's API Reference, and from the section "Error
// messages and codes" of its Developer Guide.
func (t *Table) parseErrorResponse(status int, body []byte) error {
	var e struct {
		Type    string `json:"__type"` // com.amazonaws.dynamodb.v20120810#ResourceNotFoundException
		Message string // encoding/json also fills it from "message"
	}
	if json.Unmarshal(body, &e) != nil || e.Type == "" || status >= http.StatusInternalServerError {
		return fmt.Errorf("%s: %d %q", t.Endpoint, status, t.redactMessage(string(body)))
	}
	name := e.Type[strings.LastIndexByte(e.Type, '#')+1:]
	err := fmt.Errorf("%s: %w: %s: %s", t.Endpoint, errNoEffect, name, t.redactMessage(e.Message))
	switch name {
	case "ConditionalCheckFailedException":
		return fmt.Errorf("%w: %w", errCondition, err)
	case "ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded":
		return fmt.Errorf("%w: %w", errThrottled, err)
	case "ReplicatedWriteConflictException": // another region is modifying the item
		return fmt.Errorf("%w: %w", errConflict, err)
	case "ItemCollectionSizeLimitExceededException": // only tables with a local secondary index
		return fmt.Errorf("%w: %w", sharedlog.ErrFull, err)
	case "ResourceNotFoundException":
		return fmt.Errorf("%w: table %q does not exist or is still being created: %w",
			sharedlog.ErrRefused, t.Table, err)
	}
	if strings.Contains(e.Message, "does not match the schema") {
		return fmt.Errorf("%w: table %q has the wrong keys; it needs the partition key \"log\" "+
			"and the sort key \"item\", both strings: %w",
			sharedlog.ErrRefused, t.Table, err)
	}
	return fmt.Errorf("%w: %w", sharedlog.ErrRefused, err)
}
