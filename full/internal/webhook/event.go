package webhook

import "time"

// CloudEvent is an event in the JSON form of CloudEvents 1.0, with the extension "sequence".
type CloudEvent[Data any] struct {
	SpecVersion string `json:"specversion"`
	ID          string `json:"id"`
	Source      string `json:"source"`
	Type        string `json:"type"`
	Subject     string `json:"subject"`
	Time        string `json:"time"`
	ContentType string `json:"datacontenttype"`
	Sequence    string `json:"sequence,omitempty"`
	Data        Data   `json:"data"`
}

// NewCloudEvent returns an event that occurred at the given time, with JSON data.
func NewCloudEvent[Data any](id, source, eventType, subject string, at time.Time, data Data) CloudEvent[Data] {
	return CloudEvent[Data]{
		SpecVersion: "1.0",
		ID:          id,
		Source:      source,
		Type:        eventType,
		Subject:     subject,
		Time:        at.UTC().Format(time.RFC3339Nano),
		ContentType: "application/json",
		Data:        data,
	}
}
