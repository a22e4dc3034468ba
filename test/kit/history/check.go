package history

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// The errors of [Check].
var (
	// ErrNotLinearizable means that the history is not linearizable: no order of the calls explains the answers.
	ErrNotLinearizable = errors.New("the history is not linearizable")
	// ErrTimeout means that the check ran out of time. Treat it as a failure.
	ErrTimeout = errors.New("the check of the history ran out of time")
	// ErrUnfinished means that an acquire has no answer, and that no Release of its owner is recorded. Without the
	// Release, the model could grant the lock to that owner at any later time, so the check could miss errors.
	ErrUnfinished = errors.New("an acquire without an answer has no Release")
)

// Check checks the histories concurrently, each for at most the given time, and returns the errors of all. Explaining
// a failure can take that long again. No call may begin or finish during the check.
func Check(timeout time.Duration, histories ...*History) error {
	errs := make([]error, len(histories))
	var wg sync.WaitGroup
	for i, h := range histories {
		wg.Go(func() {
			if err := h.check(timeout); err != nil {
				errs[i] = fmt.Errorf("%s, %d calls: %w", h.name, len(h.calls), err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (h *History) check(timeout time.Duration) error {
	ops, err := h.operations()
	if err != nil {
		return err
	}
	model := h.porcupineModel()
	switch porcupine.CheckOperationsTimeout(model, ops, timeout) {
	case porcupine.Ok:
		return nil
	case porcupine.Illegal:
		return fmt.Errorf("%w\n%s", ErrNotLinearizable, h.explain(model, ops, timeout))
	}
	return ErrTimeout
}

// operations converts the calls for porcupine. A call without an answer can take effect at any time after its
// start, so its Return is the greatest possible time. But an acquire has no effect after its owner's Release, so it returns
// with that at the latest. Otherwise each such acquire would double the orders that porcupine tries.
func (h *History) operations() ([]porcupine.Operation, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	released := map[string]int64{} // the latest Return of each owner's releases
	for _, c := range h.calls {
		if c.input.op == release {
			released[c.input.owner] = max(released[c.input.owner], c.returnTime())
		}
	}
	var ops []porcupine.Operation
	for _, c := range h.calls {
		op := porcupine.Operation{Input: c.input, Output: c.output, Call: int64(c.start), Return: c.returnTime()}
		switch {
		case !c.output.answered && c.input.op == readHolders:
			continue // it has no effect and proves nothing
		case !c.output.answered && c.input.op == acquire:
			end, ok := released[c.input.owner]
			if !ok {
				return nil, fmt.Errorf("%w: %s", ErrUnfinished, c.input.owner)
			}
			op.Return = min(op.Return, max(end, op.Call))
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// returnTime returns the call's end, or the greatest possible time if it has not been finished.
func (c *Call) returnTime() int64 {
	if c.end == 0 {
		return math.MaxInt64
	}
	return int64(c.end)
}

// porcupineModel returns the model that porcupine runs for this history.
func (h *History) porcupineModel() porcupine.Model {
	return porcupine.Model{
		Init:              func() any { return state{} },
		Step:              func(s, in, out any) (bool, any) { return applyCall(h.limit, s.(state), in.(input), out.(output)) },
		Equal:             func(a, b any) bool { return a.(state).equal(b.(state)) },
		DescribeOperation: func(in, out any) string { return describe(in.(input), out.(output)) },
	}
}

// describe returns a call and its answer as text, for the report of [History.explain].
func describe(in input, out output) string {
	text := fmt.Sprintf("%s %s", in.op, in.owner)
	switch in.op {
	case acquire:
		if text = fmt.Sprintf("%s %+v", in.op, in.request); out.token != 0 {
			text += fmt.Sprintf(": token %d", out.token)
		}
	case handOver:
		text += " to " + in.request.Owner
	case proclaim:
		text += ": " + in.value
	case readHolders:
		text = fmt.Sprintf("read holders: %+v", out.holders)
	}
	switch {
	case !out.answered:
		text += ", no answer"
	case out.rejected:
		text += ": rejected"
	}
	return text
}

// explain reports the end of the longest valid order of calls that porcupine found, and the first few remaining calls.
func (h *History) explain(model porcupine.Model, ops []porcupine.Operation, timeout time.Duration) string {
	const maxCalls = 12
	_, info := porcupine.CheckOperationsVerbose(model, ops, timeout)
	var best []porcupine.Operation
	for _, part := range info.PartialLinearizationsOperations() {
		for _, order := range part {
			if len(order) > len(best) {
				best = order
			}
		}
	}
	var text strings.Builder
	writeCall := func(op porcupine.Operation) {
		end := "…"
		if op.Return != math.MaxInt64 {
			end = time.Duration(op.Return).String()
		}
		fmt.Fprintf(&text, "  %v to %s: %s\n", time.Duration(op.Call), end, model.DescribeOperation(op.Input, op.Output))
	}
	fmt.Fprintf(&text, "%d of %d calls fit in some order. The last of them:\n", len(best), len(ops))
	placed := map[string]bool{}
	s := model.Init()
	for i, op := range best {
		_, s = model.Step(s, op.Input, op.Output)
		placed[fmt.Sprint(op.Call, op.Return, op.Input)] = true
		if i >= len(best)-maxCalls {
			writeCall(op)
		}
	}
	fmt.Fprintf(&text, "The state is then %+v. The first of the remaining calls does not fit, nor does any other that began before it ended:\n", s)
	rest := slices.DeleteFunc(slices.Clone(ops), func(op porcupine.Operation) bool { return placed[fmt.Sprint(op.Call, op.Return, op.Input)] })
	slices.SortStableFunc(rest, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	for _, op := range rest[:min(maxCalls, len(rest))] {
		writeCall(op)
	}
	return text.String()
}
