package damage

import (
	"slices"
	"strings"
	"syscall"
)

// diskErrors are the errors of a disk or file system that is broken, read-only or full.
var diskErrors = []syscall.Errno{syscall.EIO, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT, syscall.ESTALE}

// IsDiskError reports whether err comes from a disk that is broken, read-only or full. It searches the text, because etcd
// and its database do not wrap all errors.
func IsDiskError(err error) bool {
	return err != nil && slices.ContainsFunc(diskErrors, func(e syscall.Errno) bool { return strings.Contains(err.Error(), e.Error()) })
}
