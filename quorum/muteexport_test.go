package quorum

import "context"

// MuteWhileBlocked is [Member.MuteWhileDiskBlocks] with write in place of the disk.
func MuteWhileBlocked(ctx context.Context, m *Member, write func()) { m.muteWhileBlocked(ctx, write) }
