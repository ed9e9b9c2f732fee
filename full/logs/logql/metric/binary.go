package metric

import (
	"math"
	"slices"

	"dongne/full/logs/logql"
)

// compileBinary returns the operator for a binary operation. A scalar is represented as a vector
// with one element.
func (e *evaluator) compileBinary(expr *logql.Binary) (operator, error) {
	leftOperand, err := e.compile(expr.Left)
	if err != nil {
		return nil, err
	}
	rightOperand, err := e.compile(expr.Right)
	if err != nil {
		return nil, err
	}
	leftScalar, rightScalar := logql.IsScalar(expr.Left), logql.IsScalar(expr.Right)
	return func(step int) (vector, error) {
		left, err := leftOperand(step)
		if err != nil {
			return nil, err
		}
		right, err := rightOperand(step)
		if err != nil {
			return nil, err
		}
		switch {
		case leftScalar && rightScalar: // A comparison of scalars returns 0 or 1.
			return vector{{value: calculate(expr.Op, left[0].value, right[0].value)}}, nil
		case leftScalar:
			return applyScalar(expr, right, left[0].value, true), nil
		case rightScalar:
			return applyScalar(expr, left, right[0].value, false), nil
		case expr.Op == "and":
			return filterByMatch(left, right, expr.Matching, true), nil
		case expr.Op == "unless":
			return filterByMatch(left, right, expr.Matching, false), nil
		case expr.Op == "or":
			return append(left, filterByMatch(right, left, expr.Matching, false)...), nil
		}
		return join(expr, left, right)
	}, nil
}

// calculate applies an arithmetic or comparison operator. A comparison returns 0 or 1. Unlike in
// PromQL, every division by zero gives NaN (MergeBinOp in Loki's syntax/ast.go).
func calculate(op string, a, b float64) float64 {
	switch op {
	case "+":
		return a + b
	case "-":
		return a - b
	case "*":
		return a * b
	case "/":
		if b == 0 {
			return math.NaN()
		}
		return a / b
	case "%":
		return math.Mod(a, b)
	case "^":
		return math.Pow(a, b)
	}
	holds := op == "==" && a == b || op == "!=" && a != b ||
		op == ">" && a > b || op == ">=" && a >= b ||
		op == "<" && a < b || op == "<=" && a <= b
	if holds {
		return 1
	}
	return 0
}

// isFilter reports whether an operation drops elements instead of changing their values.
func isFilter(expr *logql.Binary) bool {
	return !expr.Bool && slices.Contains([]string{"==", "!=", ">", ">=", "<", "<="}, expr.Op)
}

// applyScalar combines each element of a vector with a scalar.
func applyScalar(expr *logql.Binary, values vector, scalar float64, scalarIsLeft bool) vector {
	isFiltering := isFilter(expr)
	result := values[:0]
	for _, v := range values {
		a, b := v.value, scalar
		if scalarIsLeft {
			a, b = b, a
		}
		value := calculate(expr.Op, a, b)
		if !isFiltering {
			result = append(result, element{v.labels, value})
		} else if value == 1 {
			result = append(result, v)
		}
	}
	return result
}

// filterByMatch returns the elements of values that have a match in others. If wantMatch is false,
// it returns the elements that have no match.
func filterByMatch(values, others vector, matching logql.Grouping, wantMatch bool) vector {
	present := map[Labels]bool{}
	for _, other := range others {
		present[other.labels.group(matching)] = true
	}
	return slices.DeleteFunc(values, func(v element) bool {
		return present[v.labels.group(matching)] != wantMatch
	})
}

// join pairs the elements of two vectors that have equal values for the labels in expr.Matching,
// and applies the operator to each pair. It fails if a match is ambiguous.
func join(expr *logql.Binary, left, right vector) (vector, error) {
	manySide, oneSide, oneSideName := left, right, "right"
	if expr.GroupRight {
		manySide, oneSide, oneSideName = right, left, "left"
	}
	partners := map[Labels]element{}
	for _, v := range oneSide {
		key := v.labels.group(expr.Matching)
		if _, found := partners[key]; found {
			return nil, errorf("several series on the %s side of %s have the matching labels %v; "+
				"aggregate that side, or match on more labels", oneSideName, expr.Op, key)
		}
		partners[key] = v
	}
	isFiltering, grouped := isFilter(expr), expr.GroupLeft || expr.GroupRight
	var result vector
	seen := map[[2]Labels]bool{}
	for _, v := range manySide {
		key := v.labels.group(expr.Matching)
		partner, found := partners[key]
		if !found {
			continue
		}
		labels := key
		if grouped {
			labels = v.labels
			for _, name := range expr.Include {
				labels = labels.with(name, partner.labels.Get(name))
			}
		}
		if seen[[2]Labels{key, labels}] {
			return nil, errorf("several matches for %s give the labels %v; many-to-one matching "+
				"needs group_left or group_right, and labels that keep the series distinct",
				expr.Op, labels)
		}
		seen[[2]Labels{key, labels}] = true
		a, b := v.value, partner.value
		if expr.GroupRight {
			a, b = b, a
		}
		value := calculate(expr.Op, a, b)
		if !isFiltering {
			result = append(result, element{labels, value})
		} else if value == 1 {
			result = append(result, element{labels, a})
		}
	}
	return result, nil
}
