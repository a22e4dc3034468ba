package sdk

import (
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// checkLengths returns an error if a list or a map that the program has filled is too long for a member's decoder. The
// member would close each stream that carries the request, and the client would repeat it for ever. The client itself
// keeps the other lists within their limits.
func checkLengths(f *wire.Frame) error {
	if len(f.Names) > wire.MaxNames {
		return &InputError{
			Field: "names", Problem: fmt.Sprintf("has %d names, and no member accepts more than %d", len(f.Names), wire.MaxNames),
			Fix: "use fewer locks, or one lock for all of them",
		}
	}
	return checkPairs("metadata", f.Metadata)
}

func checkPairs(field string, pairs map[string]string) error {
	if len(pairs) > wire.MaxPairs {
		return &InputError{
			Field: field, Problem: fmt.Sprintf("has %d pairs, and no member accepts more than %d", len(pairs), wire.MaxPairs),
			Fix: "pass fewer pairs",
		}
	}
	return nil
}
