//go:build linux

package conformance

import "encoding/json"

// A command is a line of a driver's input. README.md describes the fields.
type command struct {
	ID        int    `json:"id"`
	Do        string `json:"do"`
	Target    int    `json:"target,omitempty"`
	Name      string `json:"name,omitempty"`
	TTLMS     int64  `json:"ttl_ms,omitempty"`
	TimeoutMS *int64 `json:"timeout_ms,omitempty"`
	GapMS     int64  `json:"gap_ms,omitempty"`
	Shared    bool   `json:"shared,omitempty"`
	Writer    bool   `json:"writer,omitempty"`
	Candidate int64  `json:"candidate,omitempty"`
	Limit     int    `json:"limit,omitempty"`
	Permits   int    `json:"permits,omitempty"`
	Value     string `json:"value,omitempty"`
	Owner     string `json:"owner,omitempty"`
	Reason    string `json:"reason,omitempty"`
	Compat    string `json:"compat,omitempty"`
	Stop      bool   `json:"stop,omitempty"`

	RetryFailed bool `json:"retry_failed,omitempty"`
	Fail        bool `json:"fail,omitempty"`
}

func (c command) String() string { return jsonLine(c) }

// An event is a line of a driver's output. README.md describes the fields.
type event struct {
	ID      int    `json:"id"`
	Event   string `json:"event"`
	Token   int64  `json:"token,omitempty"`
	Ran     bool   `json:"ran,omitempty"`
	Cause   string `json:"cause,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Kind    string `json:"kind,omitempty"`
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
}

func (e event) String() string { return jsonLine(e) }

func jsonLine(v any) string {
	line, _ := json.Marshal(v) // commands and events have only numbers, strings and booleans
	return string(line)
}
