package sdk

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// compareTimeout is how long checkOtherMembers waits for answers.
const compareTimeout = time.Second

// connectFirst is connect for the client's first stream. Members that were started without their list are clusters of one,
// and each would grant the same lock. So if the member knows no other, the client first looks for other clusters. The
// stream is nil if the client has ended, or if Dial must fail.
func (c *Client) connectFirst() (*stream, int) {
	for failures := 0; ; failures++ {
		st, at := c.connect(c.ctx, rand.IntN(len(c.endpoints)), true)
		if st == nil || !st.alone {
			return st, at
		}
		err := c.checkOtherMembers(at)
		if err == nil && st.cluster == c.ClusterID() {
			return st, at
		}
		_ = st.transport.Close()
		if err != nil {
			c.reportRejection(err)
			return nil, 0
		}
		// Another member has reported its cluster, but this one did not know its own yet.
		if !c.backOff(c.ctx, failures) {
			return nil, 0
		}
	}
}

// checkOtherMembers returns an error if another cluster answers at an endpoint other than the one at this index, or at an
// address of this endpoint's name. It ignores those that do not answer, because their members may not have been added yet.
func (c *Client) checkOtherMembers(at int) error {
	ctx, cancel := context.WithTimeout(c.ctx, compareTimeout)
	defer cancel()
	var conflict error
	var once sync.Once
	ask := func(ctx context.Context, endpoint, prefix string) (answered bool) {
		st, err := c.dial(ctx, endpoint)
		if err == nil {
			_ = st.transport.Close()
		} else if errors.Is(err, ErrOtherCluster) {
			once.Do(func() { conflict = fmt.Errorf("%s%w", prefix, err) })
		}
		return err == nil
	}
	var wg sync.WaitGroup
	for i, endpoint := range c.endpoints {
		if i != at {
			wg.Go(func() { ask(ctx, endpoint, "") })
		}
	}
	if c.cfg.dialer != nil {
		c.cfg.dialer.AskEachAddress(ctx, c.endpoints[at], func(ctx context.Context, ip string) bool {
			return ask(ctx, c.endpoints[at], "at "+ip+", ")
		})
	}
	wg.Wait()
	return conflict
}

// checkCluster returns an error that matches [ErrOtherCluster] if the member belongs to another cluster
// than the first member that answered. Each cluster grants the same locks independently, so a client must
// never change between clusters. cluster is empty if the member does not know its cluster's id yet, as in a
// new cluster. Such a member is accepted.
func (c *Client) checkCluster(endpoint, cluster string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case cluster == "" || cluster == c.clusterID:
		return nil
	case c.clusterID == "":
		c.clusterID, c.clusterIDFrom = cluster, endpoint
		return nil
	}
	return fmt.Errorf("%w: %s belongs to cluster %s, %s to %s; "+
		"list the members of one cluster, and restart this program if the cluster was created anew",
		ErrOtherCluster, endpoint, cluster, c.clusterIDFrom, c.clusterID)
}
