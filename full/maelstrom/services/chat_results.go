package services

import (
	"slices"
	"time"

	"dongne/full/maelstrom/edn"
)

// chatCounts are the statistics of a chat run.
type chatCounts struct {
	sends, acknowledged, indeterminate int
	edits, deletions                   int // only those that were acknowledged
	lost                               int // acknowledged messages that are missing from a history
	readMarks, retries, requests       int64
	moves, fetches                     int64
	resets, duplicates                 int // as observed by the readers
	replays                            int64
	orderChecked                       int // delivered messages whose order was compared with the histories
	histories                          int // the histories that were compared at the end
	messages                           int // the messages in all rooms on one node, at the end
	recovery                           time.Duration

	ackLatencies []time.Duration // from sending to the acknowledgement; sorted
	propagation  []time.Duration // from the acknowledgement to the arrival at a reader; sorted
}

func (cw *chatWorkload) count() chatCounts {
	c := chatCounts{requests: cw.observations.requests, lost: countLost(&cw.observations)}
	for _, w := range cw.writers {
		c.readMarks += w.readMarks.Load()
		c.retries += w.retries.Load()
		c.replays += w.client.replays.Load()
	}
	for _, m := range cw.observations.sent {
		c.sends++
		switch m.posted {
		case definitely:
			c.acknowledged++
			c.ackLatencies = append(c.ackLatencies, m.acknowledgedAt-m.sentAt)
		case maybe:
			c.indeterminate++
		}
		if m.edited == definitely {
			c.edits++
		}
		if m.deleted == definitely {
			c.deletions++
		}
	}
	for _, reader := range cw.readers {
		c.moves += reader.moves.Load()
		c.fetches += reader.fetches.Load()
		c.duplicates += reader.inbox.duplicates // no lock is needed, because all streams are closed
		firstSeen := reader.inbox.firstSeenTimes()
		for _, m := range cw.observations.sent {
			if at, ok := firstSeen[m.text]; ok && m.posted == definitely {
				c.propagation = append(c.propagation, max(0, at-m.acknowledgedAt))
			}
		}
	}
	for _, s := range cw.observations.readers {
		c.resets += len(s.resets)
		for _, segment := range s.deliveries {
			if cw.observations.ordered {
				c.orderChecked += len(segment)
			}
		}
	}
	for _, v := range cw.observations.views {
		c.histories += len(v.histories)
	}
	for _, h := range cw.observations.views[0].histories {
		c.messages += len(h)
	}
	slices.Sort(c.ackLatencies)
	slices.Sort(c.propagation)
	return c
}

// countLost returns the number of acknowledged messages that are missing from at least one history.
func countLost(o *chatObservations) int {
	lost := map[*sentMessage]bool{}
	o.forEachHistory(func(_ string, _ *userView, room string, history []message) {
		textCounts := countTexts(history)
		for _, m := range o.sent {
			if m.room == room && m.isLost(textCounts) {
				lost[m] = true
			}
		}
	})
	return len(lost)
}

func (c *chatCounts) fields() edn.Map {
	return edn.Of(
		"sends", c.sends,
		"acknowledged", c.acknowledged,
		"indeterminate", c.indeterminate,
		"refused", c.sends-c.acknowledged-c.indeterminate,
		"lost-count", c.lost,
		"edits", c.edits,
		"deletions", c.deletions,
		"read-marks", c.readMarks,
		"requests", c.requests,
		"retries", c.retries,
		"replays", c.replays,
		"copies", c.duplicates,
		"moves", c.moves,
		"fetches", c.fetches,
		"resets", c.resets,
		"histories", c.histories,
		"messages", c.messages,
		"ordered", c.orderChecked,
		"recovery-ms", milliseconds(c.recovery),
		"ack-latencies", quantiles(c.ackLatencies),
		"stable-latencies", quantiles(c.propagation),
	)
}
