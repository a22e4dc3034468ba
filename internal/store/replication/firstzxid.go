package replication

import "github.com/lockkeeper/lockkeeper/internal/quorum"

// A new or restored cluster cannot know the last token of its predecessor. So its first leader takes its zxids from the
// wall clock, which advances much faster than a cluster: by one epoch in ten minutes, or 7 million zxids in a second.
// Every version must use the same numbers here, or a later cluster could begin below an earlier one.
const (
	clockOrigin   = 1767225600000  // 2026-01-01 UTC, in milliseconds since 1970
	millisInEpoch = 10 * 60 * 1000 // of the clock

	// zxidsPerMilli leaves the first leader zxidReserve zxids before it must raise the epoch.
	zxidsPerMilli = (ZxidsPerEpoch - 2*zxidReserve) / millisInEpoch

	// epochsPerRestore is twice store.RestoreEpochs. Without it, the epoch that the restore has written would be ahead of
	// the clock for a week, and two restores of one snapshot in that week would begin with the same zxid.
	epochsPerRestore = 2048

	// maxClockEpoch, in the year 2060, keeps a wrong clock from using up the epochs.
	maxClockEpoch = int64(MaxEpoch - MaxEpoch/8)
)

// takeoverZxid returns the zxid with which the next epoch begins. The epoch exceeds both that of the tree and that of
// WriterConfig.TokensAbove. The clock can only raise the result, and only until the cluster has had a leader.
func (w *Writer) takeoverZxid(at *Position) int64 {
	next := (max(int64(at.Epoch.Number), w.tokensAbove/ZxidsPerEpoch) + 1) * ZxidsPerEpoch
	if at.Epoch.Member != 0 {
		return next
	}
	return max(next, clockZxid(w.wallClock(), at.Revision/quorum.RevisionBump))
}

// clockZxid returns the zxid for a time in milliseconds since 1970, or 0 if the time is out of range. restores is how
// often the cluster's data has been restored; see quorum.RestoreOptions.Bumps.
func clockZxid(wall, restores int64) int64 {
	since := wall - clockOrigin
	epoch := since/millisInEpoch + restores*epochsPerRestore
	if wall < clockOrigin || epoch >= maxClockEpoch {
		return 0
	}
	return epoch*ZxidsPerEpoch + since%millisInEpoch*zxidsPerMilli
}
