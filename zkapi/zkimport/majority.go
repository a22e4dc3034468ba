package zkimport

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/lockkeeper/lockkeeper/zkapi/zkimport/zkdata"
)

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
