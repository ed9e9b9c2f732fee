package metric

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/logs/logql"
)

func (e *evaluator) compileAggregation(expr *logql.VectorAggregation) (operator, error) {
	operand, err := e.compile(expr.Operand)
	if err != nil {
		return nil, err
	}
	if isRedundant(expr) {
		return operand, nil
	}
	if expr.Op == "sort" || expr.Op == "sort_desc" {
		e.sorted = true
	}
	return func(step int) (vector, error) {
		values, err := operand(step)
		if err != nil {
			return nil, err
		}
		switch expr.Op {
		case "sort", "sort_desc":
			sortByValue(values, expr.Op == "sort_desc")
			return values, nil
		case "topk", "bottomk":
			sortByValue(values, expr.Op == "topk")
			return firstOfGroups(values, expr.Grouping, expr.K), nil
		}
		return aggregate(values, expr.Grouping, expr.Op), nil
	}, nil
}

// isRedundant reports whether expr is a sum whose operand already has one series for each group.
// That is the usual case, because the parser copies the "by" clause of a sum to its operand.
func isRedundant(expr *logql.VectorAggregation) bool {
	r, ok := expr.Operand.(*logql.RangeAggregation)
	return ok && expr.Op == "sum" && r.Op != "absent_over_time" && r.Grouping != nil &&
		!r.Grouping.Without && !expr.Grouping.Without &&
		slices.Equal(r.Grouping.Labels, expr.Grouping.Labels)
}

// sortByValue sorts a vector, with NaN last in both directions.
func sortByValue(values vector, descending bool) {
	slices.SortStableFunc(values, func(a, b element) int {
		// cmp.Compare puts NaN first, so the reversed comparison puts it last.
		if descending || math.IsNaN(a.value) || math.IsNaN(b.value) {
			return cmp.Compare(b.value, a.value)
		}
		return cmp.Compare(a.value, b.value)
	})
}

// firstOfGroups returns the first k elements of each group, with all their labels.
func firstOfGroups(values vector, grouping logql.Grouping, k int) vector {
	counts := map[Labels]int{}
	var result vector
	for _, v := range values {
		group := v.labels.group(grouping)
		if counts[group] < k {
			counts[group]++
			result = append(result, v)
		}
	}
	return result
}

// aggregate returns one statistic for each group.
func aggregate(values vector, grouping logql.Grouping, statistic string) vector {
	var result vector
	var summaries []summary
	index := map[Labels]int{}
	for _, v := range values {
		group := v.labels.group(grouping)
		i, found := index[group]
		if !found {
			i = len(result)
			index[group] = i
			result = append(result, element{labels: group})
			summaries = append(summaries, summary{})
		}
		summaries[i].merge(summarize(0, v.value))
	}
	for i := range result {
		result[i].value = summaries[i].statistic(statistic)
	}
	return result
}
