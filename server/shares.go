package server

import (
	"cmp"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// shares measures how much of their shares the accounts use, by this member's limits. The result is zero without
// --account-share.
func (m *member) shares() (s notice.Shares) {
	limits := &m.cfg.Limits
	percent := share.Percent(limits.AccountShare)
	if !percent.Applies() {
		return s
	}
	m.store.View(func(t *znode.Tree, _ int64) {
		s.CommonBytes, _ = t.UseOf("")
		s.Fences = t.NumFences()
		for name := range t.Accounts() {
			bytes, sessions := t.UseOf(name)
			s.Accounts = append(s.Accounts, notice.AccountUse{Account: name, Bytes: bytes, Sessions: sessions})
		}
	})
	if len(s.Accounts) == 0 {
		return notice.Shares{} // no share applies to clients without an account
	}
	slices.SortFunc(s.Accounts, func(a, b notice.AccountUse) int { return cmp.Compare(a.Account, b.Account) })
	s.Bytes, s.FenceBytes = percent.Of(limits.MaxDatabaseBytes-s.CommonBytes), percent.Of(limits.MaxDatabaseBytes)
	s.Sessions = percent.Of(int64(limits.MaxSessions))
	return s
}
