package main

import "github.com/lockkeeper/lockkeeper/test/kit/freeport"

// ports are the ports of a server. For a member, Client is the port of quorum.Config.ClientURL, to which other
// members forward requests, and Peer gets the raft traffic. A data directory records the peer port, so a member
// that uses it again needs the same ports.
type ports struct{ Client, Peer, ZooKeeper int }

// reservations keeps the ports of freePorts reserved until the program ends. The garbage collector would release them.
var reservations []func()

// freePorts returns ports that no other server and no outgoing connection gets. It is not safe for concurrent use.
func freePorts() (ports, error) {
	free, release, err := freeport.Reserve(3)
	if err != nil {
		return ports{}, err
	}
	reservations = append(reservations, release)
	return ports{Client: free[0], Peer: free[1], ZooKeeper: free[2]}, nil
}
