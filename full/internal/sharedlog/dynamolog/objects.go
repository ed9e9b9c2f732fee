package dynamolog

import (
	"context"
	"fmt"

	"dongne/full/internal/sharedlog"
)

// Objects stores named values as items, under a partition key that no log uses. It implements
// snapshots.Objects.
type Objects struct{ log *Log }

// Objects returns the object store whose partition key is the given name. The name must have 1 to
// 1024 bytes. Objects sends no request.
func (t *Table) Objects(name string) Objects { return Objects{&Log{table: t, name: name}} }

// Put stores an object durably.
func (o Objects) Put(ctx context.Context, name string, data []byte) error {
	object := o.log.key(name)
	object["data"] = value{B: data}
	_, err := o.call(ctx, "put", "PutItem", name, request{Item: object})
	return err
}

// Get returns an object, or an error that wraps sharedlog.ErrAbsent.
func (o Objects) Get(ctx context.Context, name string) ([]byte, error) {
	found, err := o.call(ctx, "get", "GetItem", name, request{Key: o.log.key(name), ConsistentRead: true})
	if err == nil && found.Item == nil {
		err = fmt.Errorf("dynamolog: get object %s: %w", name, sharedlog.ErrAbsent)
	}
	return found.Item["data"].B, err
}

func (o Objects) call(ctx context.Context, verb, operation, name string, r request) (found reply, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, bulkTimeout, errTimeout)
	defer cancel()
	if _, err = o.log.table.call(ctx, operation, r, &found); err != nil {
		err = fmt.Errorf("dynamolog: %s object %s: %w", verb, name, err)
	}
	return found, err
}

// Names returns the sorted names in [from, to).
func (o Objects) Names(ctx context.Context, from, to string) (names []string, err error) {
	var after item
	for more := true; more; more = after != nil {
		found, err := o.log.queryPage(ctx, from, to, after)
		if err != nil {
			return nil, fmt.Errorf("dynamolog: list objects starting at %s: %w", from, err)
		}
		for _, i := range found.Items {
			if name := i["item"].S; name < to {
				names = append(names, name)
			}
		}
		after = found.After
	}
	return names, nil
}

// Delete deletes the objects whose names are in [from, to]. This range includes its upper bound,
// whereas the other implementations of snapshots.Objects exclude it. To get the same result from
// all of them, pass an upper bound that is not the name of an object.
func (o Objects) Delete(ctx context.Context, from, to string) error {
	for more := true; more; {
		var err error
		more, err = o.log.deletePage(ctx, from, to)
		if err != nil {
			return fmt.Errorf("dynamolog: delete objects starting at %s: %w", from, err)
		}
	}
	return nil
}
