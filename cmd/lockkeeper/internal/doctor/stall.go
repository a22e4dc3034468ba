package doctor

import "slices"

// A stalledError is the result of a member that makes no progress. Such a member could not measure itself.
type stalledError struct{ member string }

func (e *stalledError) Error() string { return e.member + " makes no progress" }

// addStalled adds the finding about a stalled member. It replaces the advice to add that member to the endpoints.
func addStalled(found []Finding, member string) []Finding {
	found = slices.DeleteFunc(found, func(f Finding) bool { return f.Check == "reach" && f.Member == member })
	return slices.Insert(found, 0, Finding{
		Check: "progress", Member: member, Level: LevelProblem, Text: "makes no progress, and serves no client",
		Do: "wait if it is being defragmented; otherwise check its disk and its log, and restart it",
	})
}
