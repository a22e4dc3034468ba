package httpapi

import "cmp"

// A Status is an overview of the cluster, as one member knows it.
type Status struct {
	Member   string   `json:"member"`            // name of this member
	MemberID string   `json:"member_id"`         // in hexadecimal
	Version  string   `json:"version,omitempty"` // version of the program; if empty, the handler fills in Config.Version
	Leader   string   `json:"leader,omitempty"`  // name of the leader; empty: unknown
	Epoch    int64    `json:"epoch"`             // increases when a leader takes over
	Revision int64    `json:"revision"`          // last revision that this member has applied
	Sessions int      `json:"sessions"`          // number of open sessions
	Locks    int      `json:"locks"`             // number of locks that are held or in their lock-delay
	Members  []Member `json:"members"`
	Cluster  string   `json:"cluster,omitempty"` // id of the cluster, the same at all members; empty: none yet

	WaitingFor []AwaitedMember `json:"waiting_for,omitempty"` // the members that this one needs before it can start
	Fix        string          `json:"fix,omitempty"`         // advice if WaitingFor is not empty
}

// A Member describes a member of the cluster: its identity, state and addresses.
type Member struct {
	Name      string            `json:"name"`
	ID        string            `json:"id"` // in hexadecimal
	Version   string            `json:"version,omitempty"`
	Leader    bool              `json:"leader"`
	Learner   bool              `json:"learner"`             // has no vote yet
	Online    bool              `json:"online"`              // it has renewed its registration with the cluster in time
	Addresses map[string]string `json:"addresses,omitempty"` // by listener: "http", "zookeeper", "client", "peer"
}

func (c *call) status() error {
	if err := c.noFields(); err != nil {
		return err
	}
	s := c.api.cfg.Status()
	s.Version = cmp.Or(s.Version, c.api.cfg.Version)
	s.Cluster = cmp.Or(s.Cluster, c.api.cfg.Cluster())
	if s.Members == nil {
		s.Members = []Member{}
	}
	return c.sendJSON(s, s.Revision)
}
