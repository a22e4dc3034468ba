package zkimport

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/zkdata"
)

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

// configLine matches a server in the data of [zkdata.ConfigPath] and in [Options.Ensemble].
var configLine = regexp.MustCompile(`(?m)^server\.(\d+)=(?:.*:(?i:(observer)))?`)

// smallestEnsemble is the fewest directories that count as a whole ensemble if nothing lists it.
const smallestEnsemble = 3

// checkMajority returns an error unless the usable servers are a majority of the voters. The files list the ensemble only
// from ZooKeeper 3.5 on, and only if it has written a snapshot since its first election. Either that list or the one in
// zoo.cfg may be outdated, so both apply. Without a list, the given servers count as the ensemble.
func (im *Import) checkMajority(servers []*server) error {
	if im.Epoch == 0 && len(servers) == 1 { // standalone
		return nil
	}
	stored := string(cmp.Or(im.state.Nodes[zkdata.ConfigPath], &zkdata.Node{}).Data)
	if given := im.options.Ensemble; configLine.MatchString(given) {
		if err := im.checkVoters(servers, given); err != nil || !configLine.MatchString(stored) {
			return err
		}
	}
	return im.checkVoters(servers, stored)
}

// checkVoters returns an error unless the usable servers are a majority of the voters in config.
func (im *Import) checkVoters(servers []*server, config string) error {
	const risk = "acknowledged changes may be missing, and a lock may get a second holder"
	roles := map[string]string{} // by id
	for _, m := range configLine.FindAllStringSubmatch(config, -1) {
		roles[m[1]] = cmp.Or(strings.ToLower(m[2]), "participant")
	}
	usable, voters := countVoters(servers, roles)
	switch {
	case len(roles) == 0 && voters < smallestEnsemble:
		return fmt.Errorf("the files do not list the ensemble (--zoo-cfg can), and fewer than %d servers may be a minority of it; %s", smallestEnsemble, risk)
	case usable <= voters/2:
		return fmt.Errorf("%d of the ensemble's %d voting servers have usable files, which is no majority; %s", usable, voters, risk)
	case usable < voters && strings.Contains("\n"+config, "\ngroup."):
		return fmt.Errorf("the ensemble has groups with weights, so %d of its %d voting servers may be no majority; %s", usable, voters, risk)
	case usable < voters && len(roles) == 0:
		im.warn("the files do not list the ensemble (--zoo-cfg can): the %d usable servers are a majority only if it has at most %d voting servers", usable, 2*usable-1)
	}
	return nil
}

// countVoters returns how many of the servers are usable and surely vote, and how many voters the ensemble has.
func countVoters(servers []*server, roles map[string]string) (usable, voters int) {
	observers := 0
	for _, role := range roles {
		if role == "observer" {
			observers++
		}
	}
	unnamed, unseenObservers := 0, observers
	for _, s := range servers {
		switch {
		case roles[s.id] == "observer":
			unseenObservers--
		case s.err != nil:
		case s.id == "" || len(roles) == 0:
			unnamed++
		case roles[s.id] == "participant":
			usable++
		}
	}
	// A server without the file myid may be an observer. The list may be older than the ensemble's growth.
	return usable + max(unnamed-unseenObservers, 0), max(len(roles), len(servers)) - observers
}
