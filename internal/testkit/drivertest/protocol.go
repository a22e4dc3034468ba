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

	Names     []string `json:"names,omitempty"` // of lock_all; Name is then one of them, for rivals, and is not sent
	MaxHoldMS int64    `json:"max_hold_ms,omitempty"`

	RetryFailed bool `json:"retry_failed,omitempty"`
	Fail        bool `json:"fail,omitempty"`
}

func (c command) String() string {
	if c.Names != nil {
		c.Name = ""
	}
	return jsonLine(c)
}

func (c command) isTry() bool { return c.TimeoutMS != nil && *c.TimeoutMS == 0 }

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

	Tokens  map[string]int64 `json:"tokens,omitempty"`
	Holders []reported       `json:"holders,omitempty"`
	Leader  reported         `json:"leader,omitzero"`
	State   string           `json:"state,omitempty"`
}

// A reported is a holder or a leader, as a client reports it.
type reported struct {
	Token int64  `json:"token"`
	Owner string `json:"owner"`
	Value string `json:"value,omitempty"`
}

func (e event) String() string { return jsonLine(e) }

func jsonLine(v any) string {
	line, _ := json.Marshal(v) // commands and events have only plain data
	return string(line)
}
