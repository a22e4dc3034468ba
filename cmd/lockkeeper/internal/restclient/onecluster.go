package restclient

import (
	"context"
	"fmt"
	"sync"
)

// CheckOneCluster returns an error if another endpoint, or another address of its own name, belongs to another cluster than
// the member that has last answered [Client.Persist]. Members that were started without their list are clusters of one, and
// each would grant the same lock.
//
// It returns as soon as a second member confirms the cluster, so that a silent member does not delay the clients of a
// healthy cluster. It ignores endpoints that do not answer within a second, because their members may not run yet.
func (c *Client) CheckOneCluster(ctx context.Context) error {
	used := c.Endpoints[c.answered.Load()]
	confirmed, err := c.compareEndpoints(ctx, used)
	if confirmed || err != nil {
		return err
	}
	return c.compareAddresses(ctx, used)
}

// compareEndpoints compares the other endpoints with used, and reports whether a second member has confirmed its cluster.
func (c *Client) compareEndpoints(ctx context.Context, used string) (confirmed bool, err error) {
	if len(c.Endpoints) < 2 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	own := c.Probe(ctx, used, "/readyz")
	others, asked := make(chan Probe, len(c.Endpoints)), 0
	for _, endpoint := range c.Endpoints {
		if endpoint != used {
			asked++
			wg.Go(func() { others <- c.Probe(ctx, endpoint, "/readyz") })
		}
	}
	for range asked {
		other := <-others
		if err := CompareClusterIDs([]string{used, other.Endpoint}, []string{own.cluster, other.cluster}); err != nil {
			return false, fmt.Errorf("%w; %s", err, OneClusterHint)
		}
		if other.cluster != "" && other.Member != own.Member { // two endpoints can lead to one member
			return true, nil
		}
	}
	return false, nil
}

// compareAddresses returns an error if the addresses of an endpoint's name belong to different clusters.
func (c *Client) compareAddresses(ctx context.Context, endpoint string) error {
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	var mu sync.Mutex
	var places, clusters []string
	c.dialer.AskEachAddress(ctx, endpoint, func(ctx context.Context, ip string) bool {
		cluster := c.Probe(ctx, endpoint, "/readyz").cluster
		mu.Lock()
		defer mu.Unlock()
		places, clusters = append(places, endpoint+" at "+ip), append(clusters, cluster)
		return cluster != ""
	})
	if err := CompareClusterIDs(places, clusters); err != nil {
		return fmt.Errorf("%w; %s", err, OneClusterHint)
	}
	return nil
}
