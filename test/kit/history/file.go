package history

import (
	"encoding/json"
	"fmt"
	"os"
	"time"
)

// A savedHistory is the content of a history's file.
type savedHistory struct {
	Name  string
	Limit int
	Calls []savedCall
}

// A savedCall has the fields of a [Call], of its input and of its output.
type savedCall struct {
	Start, End time.Duration
	Op         operation
	Owner      string `json:",omitzero"`
	Request    Claim  `json:",omitzero"`
	Value      string `json:",omitzero"`
	Answered   bool
	Rejected   bool     `json:",omitzero"`
	Token      int64    `json:",omitzero"`
	Holders    []Holder `json:",omitzero"`
}

// Save writes the history to a JSON file, for [Load].
func (h *History) Save(path string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	saved := savedHistory{Name: h.name, Limit: h.limit}
	for _, c := range h.calls {
		saved.Calls = append(saved.Calls, savedCall{
			Start: c.start, End: c.end,
			Op: c.input.op, Owner: c.input.owner, Request: c.input.request, Value: c.input.value,
			Answered: c.output.answered, Rejected: c.output.rejected, Token: c.output.token, Holders: c.output.holders,
		})
	}
	text, err := json.MarshalIndent(saved, "", "\t")
	if err != nil {
		return fmt.Errorf("encode the history %s: %w", h.name, err)
	}
	return os.WriteFile(path, text, 0o600)
}

// Load reads a file that [History.Save] has written. It rejects a file without calls, which would pass every check.
func Load(path string) (*History, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var saved savedHistory
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, fmt.Errorf("read the history %s: %w", path, err)
	}
	if len(saved.Calls) == 0 {
		return nil, fmt.Errorf("read the history %s: it has no calls", path)
	}
	h := New(saved.Name, saved.Limit)
	for _, c := range saved.Calls {
		h.calls = append(h.calls, &Call{
			history: h, start: c.Start, end: c.End,
			input:  input{op: c.Op, owner: c.Owner, request: c.Request, value: c.Value},
			output: output{answered: c.Answered, rejected: c.Rejected, token: c.Token, holders: c.Holders},
		})
	}
	return h, nil
}
