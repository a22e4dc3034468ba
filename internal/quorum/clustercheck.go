package quorum

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// ErrOtherCluster is returned by [Start] if InitialCluster or Join names a different cluster from the one in the
// data directory.
var ErrOtherCluster = errors.New("the data directory belongs to another cluster")

// joinRemedy ends the errors about Join. It must not advise dropping --join: the member would then serve as a second cluster.
const joinRemedy = "two clusters would grant the same locks, so correct --join or --data-dir, " +
	"or move the data away and join with an empty --data-dir; after a restore, you can also restore all members again with one --initial-cluster"

// checkCluster compares the settings with the cluster in the data directory. It returns ErrOtherCluster if InitialCluster or
// Join names another cluster, and may block in checkAddress.
func (r *resolvedConfig) checkCluster(ctx context.Context, rec *foundingRecord, log logSummary) error {
	members, removed, err := r.storedMembers()
	if err != nil {
		return r.unreadable(fmt.Errorf("list of members: %w", err))
	}
	// The database of a member that was killed during its first start has no members yet, but its log has.
	alwaysAlone := log.alone || len(members) == 1 && members[0].ID == log.member && len(removed) == 0
	switch {
	case len(r.join) > 0 && alwaysAlone:
		return fmt.Errorf("%w: this member was founded or restored as its own cluster, and cannot join %s: %s", ErrOtherCluster, r.Join, joinRemedy)
	case len(members) == 0: // nothing to compare with: see storedMembers
	case len(r.join) > 0:
		err = r.checkJoin(ctx, members)
	case len(r.InitialCluster) > 0:
		err = r.checkInitialCluster(rec, members, len(removed))
	}
	if err != nil || slices.Contains(removed, log.member.String()) { // a removed member must start, to report ErrRemoved
		return err
	}
	return r.checkAddress(ctx, rec, log, members)
}

// checkInitialCluster returns ErrOtherCluster if InitialCluster names another cluster than the one in the data directory.
// members and removed, a number, come from storedMembers. It accepts lists that differ in some members, because members are
// replaced, and saves an accepted list in rec.
func (r *resolvedConfig) checkInitialCluster(rec *foundingRecord, members []*membership.Member, removed int) error {
	unknown := 0
	if rec.isNew {
		// The --initial-cluster of earlier starts is not known, and etcd keeps no addresses of removed
		// members. So each removed member may be on the list.
		unknown = removed
	}
	list := r.memberList
	if !listMatchesCluster(list, rec.InitialCluster, members, unknown) {
		return fmt.Errorf("%w: its members are %s, but --initial-cluster names %s: two clusters would grant the same locks, so keep the data of only one; "+
			"if that is this one, stop the other clusters, start this member without --initial-cluster, "+
			"and add others with an empty --data-dir and --join %v instead of --initial-cluster; for a new cluster, use an empty --data-dir", ErrOtherCluster, formatMembers(members), list, shell.Quote(r.clientAdvertise.String()))
	}
	if rec.InitialCluster == list {
		return nil
	}
	rec.InitialCluster = list
	return rec.save()
}

// checkJoin returns ErrOtherCluster if Join names another cluster than that of the stored members. If no address in Join
// answers, checkJoin returns nil, so that a whole cluster can restart.
func (r *resolvedConfig) checkJoin(ctx context.Context, members []*membership.Member) error {
	for _, address := range r.join {
		for _, m := range members {
			if hasHost(m.ClientURLs, address.String()) {
				return nil
			}
		}
	}
	for _, address := range r.join {
		one, cancel := context.WithTimeout(ctx, foundingTimeout)
		reply, err := r.callMember(one, address, membersMethod, joinRequest{})
		cancel()
		if err != nil {
			continue // it may be down, or of a version without this method
		}
		if !slices.ContainsFunc(reply.Members, func(theirs joinMember) bool {
			return slices.ContainsFunc(members, func(ours *membership.Member) bool { return ours.ID == theirs.ID })
		}) {
			return fmt.Errorf("%w: its members are %s, none of which is in the cluster at %v: %s",
				ErrOtherCluster, formatMembers(members), address, joinRemedy)
		}
		return nil
	}
	return nil
}

// listMatchesCluster reports whether list, an --initial-cluster, describes the cluster with these
// members: list equals startedWith, the --initial-cluster of this member's last start, or more than
// half of the addresses in list belong to members. unknown is the number of removed members whose
// addresses are not known. Each of them counts as one more address that belongs to a member.
func listMatchesCluster(list, startedWith string, members []*membership.Member, unknown int) bool {
	if list == startedWith {
		return true
	}
	entries := strings.Split(list, ",")
	matching := 0
	for _, entry := range entries {
		_, address, _ := strings.Cut(entry, "=")
		if slices.ContainsFunc(members, func(m *membership.Member) bool { return hasHost(m.PeerURLs, address) }) {
			matching++
		}
	}
	return matching+unknown > len(entries)/2
}

// hasHost reports whether one of urls has the host and port of address. It ignores the schemes.
func hasHost(urls []string, address string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return hostOf(u) == hostOf(address) })
}

// hostOf returns the host:port of a URL. An address without a scheme is returned unchanged.
func hostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Host
	}
	return address
}

// formatMembers lists members in the notation of --initial-cluster.
func formatMembers(members []*membership.Member) string {
	var list []string
	for _, m := range members {
		for _, url := range m.PeerURLs {
			list = append(list, cmp.Or(m.Name, hexID(m.ID))+"="+url)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ",")
}

// storedMembers reads the cluster's members from the data directory, and the ids of removed
// ones. It returns no members if the first start ended before etcd had stored them, or if the
// database cannot be opened: etcd then repairs the database or reports the error.
func (r *resolvedConfig) storedMembers() (members []*membership.Member, removed []string, err error) {
	db, err := bbolt.Open(r.databasePath(), 0o400, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		r.Logger.Debug("cannot read the members in the data directory; the cluster is not checked", "err", err)
		return nil, nil, nil
	}
	members, removed, err = readMembers(db)
	return members, removed, errors.Join(err, db.Close())
}

// readMembers returns the members in a database or snapshot, and the ids of removed ones.
func readMembers(db *bbolt.DB) (members []*membership.Member, removed []string, err error) {
	err = db.View(func(tx *bbolt.Tx) error {
		if b := tx.Bucket(schema.MembersRemoved.Name()); b != nil {
			_ = b.ForEach(func(id, _ []byte) error { // only this function could fail
				removed = append(removed, string(id))
				return nil
			})
		}
		b := tx.Bucket(schema.Members.Name())
		if b == nil {
			return nil
		}
		return b.ForEach(func(_, value []byte) error {
			m := new(membership.Member)
			if err := json.Unmarshal(value, m); err != nil {
				return err
			}
			members = append(members, m)
			return nil
		})
	})
	return members, removed, err
}
