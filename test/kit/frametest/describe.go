package frametest

import (
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

var kindNames = map[wire.Kind]string{
	wire.Hello: "HELLO", wire.Open: "OPEN", wire.Attach: "ATTACH", wire.Close: "CLOSE", wire.Touch: "TOUCH",
	wire.Acquire: "ACQUIRE", wire.Enqueue: "ENQUEUE", wire.Await: "AWAIT", wire.Leave: "LEAVE", wire.Release: "RELEASE",
	wire.Queue: "QUEUE", wire.Cancel: "CANCEL", wire.Campaign: "CAMPAIGN", wire.GetValue: "GET_VALUE", wire.PutValue: "PUT_VALUE",
	wire.AcquirePermits: "ACQUIRE_PERMITS", wire.EnqueuePermits: "ENQUEUE_PERMITS", wire.ReleasePermits: "RELEASE_PERMITS",
	wire.Semaphore: "SEMAPHORE", wire.OK: "OK", wire.Error: "ERROR", wire.Waiting: "WAITING", wire.Going: "GOING",
	wire.SessionLost: "SESSION_LOST", wire.HoldLost: "HOLD_LOST", wire.Detached: "DETACHED",
	wire.Downgrade: "DOWNGRADE", wire.HandOver: "HANDOVER", wire.DeleteValue: "DELETE_VALUE",
	wire.AcquireAll: "ACQUIRE_ALL", wire.ReleaseAll: "RELEASE_ALL", wire.Candidates: "CANDIDATES",
	wire.Observe: "OBSERVE", wire.Leadership: "LEADERSHIP", wire.Unsubscribe: "UNSUBSCRIBE",
	wire.Enter: "ENTER", wire.Exit: "EXIT", wire.Proclaim: "PROCLAIM", wire.Asked: "ASKED",
	wire.REST: "REST", wire.Body: "BODY", wire.Ack: "ACK", wire.Part: "PART",
}

// Describe returns a frame's kind and main fields for a trace, such as "RELEASE id=7 name=orders/42 token=33".
func Describe(f *wire.Frame) string {
	text, known := kindNames[f.Kind]
	if !known {
		text = fmt.Sprint("kind ", int(f.Kind))
	}
	for _, field := range [][2]any{
		{"id", f.ID},
		{"method", f.Method},
		{"uri", string(f.URI)},
		{"status", f.Status},
		{"session", fmt.Sprintf("%x", f.Session)},
		{"name", f.Name + strings.Join(f.Names, ",")},
		{"request_id", f.RequestID},
		{"wait_ms", f.WaitMS},
		{"target", f.Target},
		{"state", int(f.State)},
		{"token", f.Token},
		{"position", f.Position},
		{"holds", len(f.Holds)},
		{"code", f.Code},
		{"cause", f.Cause},
	} {
		if value := fmt.Sprint(field[1]); value != "" && value != "0" {
			text += fmt.Sprintf(" %s=%s", field[0], value)
		}
	}
	if len(f.Data) > 0 && (f.Kind == wire.REST || f.Status != 0) {
		text += fmt.Sprintf(" body=%.200s", strings.Join(strings.Fields(string(f.Data)), " "))
	}
	return text
}
