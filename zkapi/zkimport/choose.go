package zkimport

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

// A candidate is the loaded tree of one server.
type candidate struct {
	*Import
	server *server
	doubt  error // why the tree has failed its check; nil: it has passed
}

// choose returns the tree to import, or nil. servers begin with the most advanced one. choose sets the error of each server
// that it rejects.
func choose(ctx context.Context, servers []*server, o Options) *Import {
	passed, doubted := findCandidates(ctx, servers, o)
	switch {
	case doubted != nil && (passed == nil || passed.mayBeTooOld(doubted, servers)):
		doubted.server.err = nil
		doubted.warn("%v; compare with 'lockkeeper import verify'", doubted.doubt)
		return doubted.Import
	case passed != nil:
		return passed.Import
	}
	return nil
}

// findCandidates returns the first tree that passes its check. With [Options.AcceptDataLoss], it also returns the first
// of the trees that have failed before. Each may be nil.
func findCandidates(ctx context.Context, servers []*server, o Options) (passed, doubted *candidate) {
	for _, s := range servers {
		if s.err != nil {
			continue
		}
		c := &candidate{Import: &Import{DataDir: s.DataDir, options: o}, server: s}
		if s.err = c.loadAndCheck(ctx, servers); s.err != nil {
			continue
		}
		if c.doubt == nil {
			return c, doubted
		}
		s.err = fmt.Errorf("%w: copy all logs; if no server has more, %s", c.doubt, acceptRisk)
		if o.AcceptDataLoss && doubted == nil {
			doubted = c
		}
	}
	return nil, doubted
}

// loadAndCheck loads the tree and sets c.doubt. It returns an error if the server's files are unusable.
func (c *candidate) loadAndCheck(ctx context.Context, servers []*server) error {
	if err := c.load(ctx, c.server); err != nil {
		return err
	}
	digest := c.state.CheckDigest()
	if err := c.finish(); err != nil {
		return err
	}
	switch digest {
	case zkdata.DigestMatches:
	case zkdata.DigestDiffers:
		c.doubt = fmt.Errorf("%s: the tree does not match the digest that ZooKeeper logged with zxid %#x, so a log may be missing", c.DataDir, c.server.zxid)
	case zkdata.NoDigest:
		c.doubt = c.compare(ctx, c.server, servers)
	}
	return nil
}

// mayBeTooOld reports whether c is behind other, and the usable servers are no majority. The tree of a minority may be
// arbitrarily old.
func (c *candidate) mayBeTooOld(other *candidate, servers []*server) bool {
	trial := *c.Import // keeps the warnings of the check out of c
	return comparePositions(c.server, other.server) < 0 && trial.checkMajority(servers) != nil
}

// comparePositions orders servers as ZooKeeper's election does. The epoch comes first: a server that has missed an
// election may have transactions with higher zxids that the later leader has dropped.
func comparePositions(a, b *server) int {
	return cmp.Or(cmp.Compare(a.currentEpoch, b.currentEpoch), cmp.Compare(a.zxid, b.zxid))
}

// compare checks the tree of s, which has no digest, against those of the other servers that have synchronized with the
// same leader. Unless one of them has the same tree, it returns an error if one has another, or if s may lack a log.
func (im *Import) compare(ctx context.Context, s *server, servers []*server) error {
	differing := map[*server]error{}
	var difference error
	for _, other := range servers {
		if other == s || other.err != nil || other.currentEpoch != s.currentEpoch {
			continue
		}
		second := &Import{DataDir: other.DataDir, options: im.options}
		if other.err = second.load(ctx, other); other.err != nil {
			continue
		}
		if other.zxid < s.zxid && second.replay(ctx, s) != nil { // it lags further than the logs of s reach back
			continue
		}
		where := "the parent of a znode"
		if second.finish() == nil {
			where = im.state.Difference(second.state)
		}
		if where == "" {
			for outvoted, err := range differing {
				outvoted.err = err
			}
			return nil
		}
		difference = fmt.Errorf("%s and %s differ in %s", s.DataDir, other.DataDir, where)
		differing[other], other.disputed = difference, true
	}
	switch {
	case difference != nil:
		return fmt.Errorf("%s: no other server confirms the tree (%w), so a log may be missing", s.DataDir, difference)
	case s.disputed:
		return fmt.Errorf("%s: no other server confirms the tree, so a log may be missing", s.DataDir)
	case im.state.MayLackLog:
		return fmt.Errorf("%s: no other server confirms the tree, and no digest shows that the logs of earlier epochs are complete", s.DataDir)
	}
	return nil
}
