package history

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// During an outage, many acquires get no answer. Only the calls after them show that the search's first order is wrong.
func TestManyAcquiresWithoutAnAnswerStillGetAVerdict(t *testing.T) {
	for reported, want := range map[string]error{"holder": nil, "another": ErrNotLinearizable} {
		h := New("l", 0)
		h.Acquire(Claim{Owner: "holder"}).Granted(1)
		slow := h.Release("holder")
		for i := range 100 {
			owner := fmt.Sprint(i)
			h.Acquire(Claim{Owner: owner})
			h.Release(owner).Done()
		}
		h.ReadHolders().Holders(Holder{Owner: reported, Token: 1})
		slow.Done()
		if err := Check(10*time.Second, h); !errors.Is(err, want) {
			t.Errorf("a read that returns %q: Check = %v; want %v", reported, err, want)
		}
	}
}
