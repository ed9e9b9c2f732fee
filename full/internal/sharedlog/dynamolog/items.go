package dynamolog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dongne/full/internal/sharedlog"
)

const (
	tailName = "tail"
	slotKind = "slot"
	partKind = "part"
)

func slotName(slot uint64) string { return fmt.Sprintf("%s/%020d", slotKind, slot) }

// partName returns the prefix of the names of a slot's parts. It sorts after the parts of all
// earlier slots.
func partName(slot uint64) string { return fmt.Sprintf("%s/%020d", partKind, slot) }

func partNames(e entry) (names []string) {
	for i := range e.parts {
		names = append(names, fmt.Sprintf("%s/%x/%02d", partName(e.slot), e.hash, i))
	}
	return names
}

func (l *Log) key(name string) item { return item{"log": {S: l.name}, "item": {S: name}} }

func (l *Log) deletions(names []string) (all []writeRequest) {
	for _, name := range names {
		all = append(all, writeRequest{Delete: &deletion{l.key(name)}})
	}
	return all
}

// content returns the attributes that store a slot, except for its number.
func (e entry) content() item {
	if e.parts > 0 {
		return item{"hash": {B: e.hash[:]}, "parts": {N: strconv.Itoa(e.parts)}}
	}
	return item{"hash": {B: e.hash[:]}, "data": {B: e.data}}
}

// decodeEntry parses the item of a slot or of the tail. It returns the zero entry if there is no item.
func decodeEntry(attributes item) (e entry, err error) {
	parseNumber := func(name string) (n uint64) {
		if v, ok := attributes[name]; ok && err == nil {
			n, err = strconv.ParseUint(v.N, 10, 64)
		}
		return n
	}
	e = entry{
		slot:  parseNumber("slot"),
		data:  attributes["data"].B,
		parts: int(parseNumber("parts")),
		floor: parseNumber("floor"),
	}
	if name, ok := strings.CutPrefix(attributes["item"].S, slotKind+"/"); ok && err == nil {
		e.slot, err = strconv.ParseUint(name, 10, 64)
	}
	copy(e.hash[:], attributes["hash"].B)
	hasHash := len(attributes["hash"].B) == len(e.hash)
	hasDataOrParts := (len(e.data) > 0) != (e.parts > 0)
	if err == nil && e.slot > 0 && !(hasHash && hasDataOrParts) {
		err = errors.New("it must have a hash, and either data or parts")
	}
	if err != nil {
		return entry{}, fmt.Errorf("%w: item %q: %w", sharedlog.ErrDamaged, attributes["item"].S, err)
	}
	return e, nil
}

// readTail returns the newest slot. It fails if the log has lost a slot that this process saw
// before the call.
func (l *Log) readTail(ctx context.Context) (entry, error) {
	known := l.newestSeen()
	var found reply
	get := request{Key: l.key(tailName), ConsistentRead: true}
	if _, err := l.table.call(ctx, "GetItem", get, &found); err != nil {
		return entry{}, err
	}
	tail, err := decodeEntry(found.Item)
	if err != nil {
		return entry{}, err
	}
	if tail.slot < known.slot || tail.slot == known.slot && tail.hash != known.hash {
		return entry{}, errRestored(known.slot)
	}
	l.setTail(tail)
	return tail, nil
}

// readSlots returns the first page, at most 1 MB, of the slots in the range [from, to].
func (l *Log) readSlots(ctx context.Context, from, to uint64) ([]entry, error) {
	found, err := l.queryPage(ctx, slotName(from), slotName(to), nil)
	if err != nil {
		return nil, err
	}
	var all []entry
	for _, i := range found.Items {
		e, err := decodeEntry(i)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// queryPage returns the next page of the items with names in [from, to], in order. The argument
// after is the previous page's After field, or nil for the first page. The last page has a nil
// After, and it is the only page that can be empty.
//
// DynamoDB can return a page without items even though more items follow, so queryPage skips such
// pages. According to the API Reference for Query, only an empty LastEvaluatedKey marks the end.
func (l *Log) queryPage(ctx context.Context, from, to string, after item) (reply, error) {
	for {
		var page reply
		_, err := l.table.call(ctx, "Query", l.queryRequest(from, to, after), &page)
		switch {
		case err != nil:
			return reply{}, err
		case len(page.After) == 0:
			return reply{Items: page.Items}, nil
		case after != nil && page.After["item"].S == after["item"].S:
			return reply{}, fmt.Errorf("invalid response: the query does not advance past item %q",
				after["item"].S)
		case len(page.Items) > 0:
			return page, nil
		}
		after = page.After
	}
}

// queryRequest selects a page of the items with names in [from, to].
func (l *Log) queryRequest(from, to string, after item) request {
	return request{
		ConsistentRead: true,
		KeyCondition:   "#log = :log AND #item BETWEEN :from AND :to",
		Values:         item{":log": {S: l.name}, ":from": {S: from}, ":to": {S: to}},
		After:          after,
	}
}

// readData returns the content of a slot, and fetches its parts if it has any. It verifies the
// hash.
func (l *Log) readData(ctx context.Context, e entry) ([]byte, error) {
	data := e.data
	if e.parts > 0 {
		names := partNames(e)
		var after item
		for more := true; more; more = after != nil {
			found, err := l.queryPage(ctx, names[0], names[len(names)-1], after)
			if err != nil {
				return nil, err
			}
			for _, part := range found.Items {
				data = append(data, part["data"].B...)
			}
			after = found.After
		}
	}
	if sharedlog.Sum(data) == e.hash {
		return data, nil
	}
	// The parts may be incomplete because a trim has deleted them.
	tail, err := l.readTail(ctx)
	switch {
	case err != nil:
		return nil, err
	case e.slot < tail.floor:
		return nil, fmt.Errorf("%w: the log starts at slot %d", sharedlog.ErrTrimmed, tail.floor)
	}
	return nil, fmt.Errorf("%w: the slot's %d bytes do not match its hash", sharedlog.ErrDamaged, len(data))
}

// storeData stores the data of a small slot in its entry, and writes a large slot to the table in
// parts.
func (l *Log) storeData(ctx context.Context, e *entry, data []byte) error {
	if len(data) <= maxInlineBytes {
		e.data = data
		return nil
	}
	parts := slices.Collect(slices.Chunk(data, maxPartBytes))
	e.parts = len(parts)
	var puts []writeRequest
	for i, name := range partNames(*e) {
		part := l.key(name)
		part["data"] = value{B: parts[i]}
		puts = append(puts, writeRequest{Put: &put{part}})
	}
	return l.table.writeBatch(ctx, puts)
}

// copyTail copies the newest slot to its own item, so that the tail can be replaced.
func (l *Log) copyTail(ctx context.Context, tail entry) error {
	if tail.slot == 0 || tail.slot < tail.floor {
		return nil
	}
	slotItem := l.key(slotName(tail.slot))
	maps.Copy(slotItem, tail.content())
	_, err := l.table.call(ctx, "PutItem", request{
		Item: slotItem, Condition: "attribute_not_exists(#item) OR #hash = :hash",
		Values: item{":hash": slotItem["hash"]},
	}, &reply{})
	if !errors.Is(err, errCondition) {
		return err
	}
	// The item already exists with different content. Overwrite it only if the slot that we are
	// copying is still the log's tail.
	current, err := l.readTail(ctx)
	if err != nil || current.slot != tail.slot || current.hash != tail.hash {
		return err // nil if the tail has changed; replaceTail then fails its condition
	}
	_, err = l.table.call(ctx, "PutItem", request{Item: slotItem}, &reply{})
	return err
}

// replaceTail stores next in the tail item, on the condition that the item still holds the entry
// tail. It leaves the floor unchanged. The result uncertain is true if an attempt got no definite
// response, and so might have been applied.
func (l *Log) replaceTail(ctx context.Context, tail, next entry) (uncertain bool, err error) {
	r := request{
		Key:       l.key(tailName),
		Condition: "attribute_not_exists(#slot)",
		Values:    item{":slot": number(next.slot)},
	}
	if tail.slot > 0 {
		// :before and :behind are the number and the hash of the old tail.
		r.Condition = "#slot = :before AND #hash = :behind"
		r.Values[":before"] = number(tail.slot)
		r.Values[":behind"] = value{B: tail.hash[:]}
	}
	r.Update = "SET #slot = :slot, #hash = :hash, #data = :data REMOVE #parts"
	if next.parts > 0 {
		r.Update = "SET #slot = :slot, #hash = :hash, #parts = :parts REMOVE #data"
	}
	for name, v := range next.content() {
		r.Values[":"+name] = v
	}
	return l.table.call(ctx, "UpdateItem", r, &reply{})
}

func (l *Log) setFloor(ctx context.Context, floor uint64) error {
	ctx, cancel := context.WithTimeoutCause(ctx, operationTimeout, errTimeout)
	defer cancel()
	tail, err := l.readTail(ctx)
	if err != nil {
		return err
	}
	if tail.slot < floor-1 {
		return fmt.Errorf("the log ends at slot %d", tail.slot)
	}
	_, err = l.table.call(ctx, "UpdateItem", request{
		Key: l.key(tailName), Condition: "attribute_not_exists(#floor) OR #floor < :floor",
		Update: "SET #floor = :floor", Values: item{":floor": number(floor)},
	}, &reply{})
	if errors.Is(err, errCondition) { // the floor is already at least this high
		return nil
	}
	return err
}

// deletePage deletes one page of the items with names in [from, to], and reports whether more may
// remain.
func (l *Log) deletePage(ctx context.Context, from, to string) (more bool, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, bulkTimeout, errTimeout)
	defer cancel()
	found, err := l.queryPage(ctx, from, to, nil)
	if err != nil {
		return false, err
	}
	var names []string
	for _, i := range found.Items {
		names = append(names, i["item"].S)
	}
	for chunk := range slices.Chunk(l.deletions(names), maxBatchWrites) {
		if err := l.table.writeBatch(ctx, chunk); err != nil {
			return false, err
		}
	}
	return found.After != nil, nil
}
