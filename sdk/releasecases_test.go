package sdk

import "github.com/lockkeeper/lockkeeper/httpapi/wire"

// releaseCases are the cases of TestOutcomesOfARelease. The outcomes are those of Unlock, Release and HandOver.
var releaseCases = []releaseCase{
	{
		name: "the member confirms", answers: []string{answerOK},
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "nil, released, NotHeld"},
	},
	{
		name: "the member has no such hold", answers: []string{wire.CodeNotHeld},
		want: outcomes{"NotHeld, lost, NotHeld", "nil, released, NotHeld", "NotHeld, lost, NotHeld"},
	},
	{
		name: "the answer reports the loss of the hold", answers: []string{wire.CodeHoldLost},
		want: outcomes{"Lost, lost, NotHeld", "nil, lost, NotHeld", "Lost, lost, NotHeld"},
	},
	{
		name: "only the first answer reports the loss of the hold", answers: []string{wire.CodeHoldLost, wire.CodeNotHeld},
		want: outcomes{"Lost, lost, NotHeld", "nil, lost, NotHeld", "Lost, lost, NotHeld"},
	},
	{
		name: "the answer reports the loss of the session", answers: []string{wire.CodeSessionLost},
		// The first answer ends the session, so the other lock's release has none.
		multiHold: "Uncertain+Lost+SessionLost, lost, NotHeld+Lost+SessionLost",
		want:      outcomes{"Lost+SessionLost, lost, NotHeld", "nil, lost, NotHeld", "Lost+SessionLost, lost, NotHeld"},
	},
	{
		name: "the account lacks the right", answers: []string{wire.CodeNotPermitted},
		want: outcomes{"NotPermitted, lost, NotHeld", "nil, released, NotHeld", "NotPermitted, lost, NotHeld"},
	},
	{
		name: "the member rejects each request", answers: []string{wire.CodeBadRequest},
		want: outcomes{"Input, lost, NotHeld", "nil, released, NotHeld", "Input, lost, NotHeld"},
	},
	{
		name: "the member rejects only the first request", answers: []string{wire.CodeBadRequest, answerOK},
		want: outcomes{"Input, lost, NotHeld", "nil, released, NotHeld", "Input, released, NotHeld"},
	},
	{
		name: "an internal error precedes the confirmation", answers: []string{wire.CodeInternal, answerOK},
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "Internal, released, NotHeld"},
	},
	{
		name: "the hold is gone after a temporary error", answers: []string{wire.CodeUnavailable, wire.CodeNotHeld},
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "NotHeld, lost, NotHeld"},
	},
	{
		name: "the hold is gone after an unknown outcome", answers: []string{wire.CodeUncertain, wire.CodeNotHeld},
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "Uncertain+NotHeld, released, NotHeld"},
	},
	{
		name: "the session is lost after an unknown outcome", answers: []string{wire.CodeUncertain, wire.CodeSessionLost},
		want: outcomes{"Uncertain+Lost+SessionLost, lost, NotHeld", "nil, lost, NotHeld", "Uncertain+Lost+SessionLost, lost, NotHeld"},
	},
	{
		name: "the next stream confirms", answers: []string{answerNone, answerOK}, during: breakStream,
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "nil, released, NotHeld"},
	},
	{
		name: "the hold is gone on the next stream", answers: []string{answerNone, wire.CodeNotHeld}, during: breakStream,
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "Uncertain+NotHeld, released, NotHeld"},
	},
	{
		name: "the member never answers", answers: []string{answerNone},
		want: outcomes{
			"Uncertain+Timeout, uncertain, Uncertain+Timeout",
			"nil, uncertain, Uncertain+Timeout",
			"Uncertain+Timeout, uncertain, Uncertain+Timeout",
		},
	},
	{
		name: "the confirmation comes too late", answers: []string{answerNone, wire.CodeNotHeld}, after: answerLate(answerOK),
		want: outcomes{"Uncertain+Timeout, released, nil", "nil, released, NotHeld", "Uncertain+Timeout, released, NotHeld"},
	},
	{
		name: "a late answer finds no hold", answers: []string{answerNone, wire.CodeNotHeld}, after: answerLate(wire.CodeNotHeld),
		want: outcomes{"Uncertain+Timeout, lost, NotHeld", "nil, released, NotHeld", "Uncertain+Timeout, released, NotHeld"},
	},
	{
		name: "a late answer reports the loss", answers: []string{answerNone, wire.CodeHoldLost}, after: answerLate(wire.CodeHoldLost),
		want: outcomes{"Uncertain+Timeout, lost, Lost", "nil, lost, NotHeld", "Uncertain+Timeout, lost, NotHeld"},
	},
	{
		name: "a late answer denies the right", answers: []string{answerNone, wire.CodeNotPermitted}, after: answerLate(wire.CodeNotPermitted),
		want: outcomes{"Uncertain+Timeout, lost, NotPermitted", "nil, released, NotHeld", "Uncertain+Timeout, released, NotHeld"},
	},
	{
		name: "the hold is lost during the wait", answers: []string{answerNone}, during: loseHold,
		want: outcomes{
			"Uncertain+Timeout, uncertain, Uncertain+Timeout",
			"nil, uncertain, Uncertain+Timeout",
			"Uncertain+Timeout, uncertain, Uncertain+Timeout",
		},
	},
	{
		name: "the session is lost during the wait", answers: []string{answerNone}, during: loseSession,
		want: outcomes{"Uncertain+Lost+SessionLost, lost, NotHeld", "nil, lost, NotHeld", "Uncertain+Lost+SessionLost, lost, NotHeld"},
	},
	{
		name: "the session is lost after the wait", answers: []string{answerNone}, after: loseSession,
		want: outcomes{"Uncertain+Timeout, lost, NotHeld", "nil, lost, NotHeld", "Uncertain+Timeout, lost, NotHeld"},
	},
	{
		name: "the session is closed during the wait", answers: []string{answerNone}, during: closeSession,
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "Uncertain+Released, released, NotHeld"},
	},
	{
		name: "the session is closed after the wait", answers: []string{answerNone}, after: closeSession,
		want: outcomes{"Uncertain+Timeout, released, NotHeld", "nil, released, NotHeld", "Uncertain+Timeout, released, NotHeld"},
	},
	{
		name: "the client is closed during the wait", answers: []string{answerNone}, during: closeClient,
		want: outcomes{"nil, released, NotHeld", "nil, released, NotHeld", "Uncertain+Released, released, NotHeld"},
	},
	{
		name: "the client stops before its session is closed", answers: []string{answerNone}, during: stopClient,
		want: outcomes{"Uncertain+Closed, lost, NotHeld", "nil, lost, NotHeld", "Uncertain+Closed, lost, NotHeld"},
	},
	{
		name: "the hold was lost before", answers: []string{answerOK}, before: loseHold,
		want: outcomes{"Lost, lost, Lost", "Lost, lost, Lost", "Lost, lost, Lost"},
	},
	{
		name: "the session was lost before", answers: []string{answerOK}, before: loseSession,
		want: outcomes{
			"Lost+SessionLost, lost, Lost+SessionLost",
			"Lost+SessionLost, lost, Lost+SessionLost",
			"Lost+SessionLost, lost, Lost+SessionLost",
		},
	},
	{
		name: "the session was closed before", answers: []string{answerOK}, before: closeSession,
		want: outcomes{"NotHeld, released, NotHeld", "NotHeld, released, NotHeld", "NotHeld, released, NotHeld"},
	},
	{
		name: "the client was closed before", answers: []string{answerOK}, before: closeClient,
		want: outcomes{"NotHeld, released, NotHeld", "NotHeld, released, NotHeld", "NotHeld, released, NotHeld"},
	},
	{
		name: "the hold was unlocked before", answers: []string{answerOK}, before: unlockHolds,
		want: outcomes{"NotHeld, released, NotHeld", "NotHeld, released, NotHeld", "NotHeld, released, NotHeld"},
	},
	{
		name: "the hold was orphaned before", answers: []string{answerOK}, before: orphanHold,
		want: outcomes{"NotHeld, released, NotHeld", "NotHeld, released, NotHeld", "NotHeld, released, NotHeld"},
	},
}
