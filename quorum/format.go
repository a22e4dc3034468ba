package quorum

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ErrOldVersion means that a member cannot read the storage format of the cluster's data.
var ErrOldVersion = errors.New("the member's version is too old")

// Formats knows the storage format of the cluster's data, and the formats that members read. A member that cannot
// read the data is not added, not promoted, and not made the leader. The methods are called concurrently, also before
// [Start] returns and during [Member.Close].
type Formats interface {
	// NewestFormat returns the newest format that this member reads.
	NewestFormat() int
	// CheckJoin returns an error that wraps ErrOldVersion if the cluster uses a later format than reads. After
	// any other error, the joining member asks again.
	CheckJoin(ctx context.Context, reads int) error
	// CheckMember returns an error that wraps ErrOldVersion if the member is known not to read the cluster's format.
	CheckMember(id uint64) error
}

// anyFormat is the [Formats] that accepts every member.
type anyFormat struct{}

func (anyFormat) NewestFormat() int                    { return 0 }
func (anyFormat) CheckJoin(context.Context, int) error { return nil }
func (anyFormat) CheckMember(uint64) error             { return nil }

// checkJoinFormat returns a gRPC error unless the sender of req can read the cluster's data.
func (m *Member) checkJoinFormat(ctx context.Context, req joinRequest) error {
	reads := req.Format
	switch {
	case reads != 0:
	case req.DirectoryID != "": // a release that sends no format has sent this id since format 2
		reads = 2
	default:
		reads = 1
	}
	switch err := m.cfg.Formats.CheckJoin(ctx, reads); {
	case errors.Is(err, ErrOldVersion):
		return status.Error(codes.InvalidArgument, err.Error()) // all versions give up after this code
	case err != nil:
		return status.Error(codes.Unavailable, err.Error())
	}
	return nil
}
