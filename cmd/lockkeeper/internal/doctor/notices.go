package doctor

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/restclient"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
)

// findNotices returns a finding for each notice, which is a member's report of trouble. It asks only one member, because
// each knows the notices of all.
func findNotices(ctx context.Context, c *restclient.Client) (found []Finding) {
	var list struct{ Notices []notice.Notice }
	if _, err := c.Get(ctx, "/v1/notices", nil, &list); err != nil {
		return nil // the other checks have reported members that do not answer
	}
	for _, n := range list.Notices {
		f := Finding{Check: string(n.Kind), Member: n.Member, Level: LevelNote, Text: n.Text, Do: n.Fix}
		if !n.Ended.IsZero() {
			f.Text += " This ended at " + n.Ended.Local().Format(time.TimeOnly) + "."
		}
		found = append(found, f)
	}
	return found
}
