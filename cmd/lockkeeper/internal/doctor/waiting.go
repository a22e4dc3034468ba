package doctor

import (
	"cmp"
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi"
)

// A waitingError is the result of a member that waits to found or join a cluster, or for the correction of its
// address or certificate.
type waitingError struct {
	member  string
	awaited []httpapi.AwaitedMember
}

func (e *waitingError) Error() string { return e.member + " waits for other members" }

// findings has a finding for each awaited member.
func (e *waitingError) findings() (found []Finding) {
	if self := e.awaited[0]; self.Fix != "" {
		return []Finding{{Check: "start", Member: e.member, Level: LevelProblem, Text: "waits, because " + self.Problem, Do: self.Fix}}
	}
	for _, a := range e.awaited {
		found = append(found, Finding{
			Check: "start", Member: e.member, Level: LevelProblem,
			Text: fmt.Sprintf("has no data yet, and waits for %s at %s: %s", cmp.Or(a.Name, "a member"), a.Address, a.Problem),
			Do:   "solve that problem, or start the other member; this one then continues by itself",
		})
	}
	return found
}
