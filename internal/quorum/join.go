package quorum

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// joinService adds a new member to a running cluster. Its messages are JSON in a protobuf
// BytesValue, because the listener's codec accepts only protobuf.
const (
	joinService   = "lockkeeper.Join"
	joinMethod    = "Add"
	membersMethod = "Members" // returns a joinReply and adds no member; its request is empty
	goodbyeMethod = "Goodbye" // announces that the member with the request's name stops
	fitnessMethod = "Fitness" // see fitnessTest
	hashMethod    = "Hash"    // see hashRange
)

// A joinRequest asks a member to add the sender to its cluster.
type joinRequest struct {
	Name           string `json:"name"`
	PeerURL        string `json:"peer_url"`
	DirectoryID    string `json:"directory,omitempty"`       // id of the sender's data directory
	InitialCluster string `json:"initial_cluster,omitempty"` // the sender's --initial-cluster, in etcd's notation; empty if it joins with --join
	Format         int    `json:"format,omitempty"`          // the newest storage format that the sender reads
}

// A joinReply lists the cluster's members, including one that was just added.
type joinReply struct {
	Members []joinMember `json:"members"`
}

type joinMember struct {
	ID         types.ID `json:"id"`
	Name       string   `json:"name"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls,omitempty"`
}

var joinDesc = grpc.ServiceDesc{
	ServiceName: joinService,
	HandlerType: (*any)(nil),
	Methods: []grpc.MethodDesc{
		joinHandler(joinMethod, (*Member).handleJoin),
		joinHandler(membersMethod, (*Member).handleMembers),
		joinHandler(goodbyeMethod, (*Member).handleGoodbye),
		joinHandler(fitnessMethod, (*Member).handleFitnessTest),
		joinHandler(hashMethod, (*Member).handleHash),
	},
}

// joinHandler returns a method of joinService. The method calls handle through the listener's
// interceptor, as gRPC requires.
func joinHandler[Reply any](method string, handle func(*Member, context.Context, []byte) (Reply, error)) grpc.MethodDesc {
	return grpc.MethodDesc{MethodName: method, Handler: func(srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
		in := new(wrapperspb.BytesValue)
		if err := decode(in); err != nil {
			return nil, err
		}
		run := func(ctx context.Context, in any) (any, error) {
			reply, err := handle(srv.(*Member), ctx, in.(*wrapperspb.BytesValue).GetValue())
			if err != nil {
				return nil, err
			}
			out, err := json.Marshal(reply)
			return wrapperspb.Bytes(out), err
		}
		if intercept == nil {
			return run(ctx, in)
		}
		return intercept(ctx, in, &grpc.UnaryServerInfo{Server: srv, FullMethod: "/" + joinService + "/" + method}, run)
	}}
}

func (m *Member) handleJoin(ctx context.Context, body []byte) (*joinReply, error) {
	var req joinRequest
	if err := json.Unmarshal(body, &req); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "join request: %v", err)
	}
	urls, err := types.NewURLs([]string{req.PeerURL})
	if err != nil || req.Name == "" {
		return nil, status.Errorf(codes.InvalidArgument, "join request without a name or a valid peer URL: name %q, peer URL %q", req.Name, req.PeerURL)
	}
	if req.Format < m.cfg.Format {
		return nil, status.Errorf(codes.InvalidArgument,
			"the member's version is too old: the cluster uses format %d; install the version of the other members", m.cfg.Format)
	}
	return m.addOrReadmit(ctx, req, urls)
}

func (m *Member) handleMembers(context.Context, []byte) (*joinReply, error) {
	return newJoinReply(m.server.Cluster().Members()), nil
}

// addOrReadmit adds the sender as a learner, a member without a vote. It does not add the sender a
// second time if the reply to an earlier request was lost. If retrying cannot help, the error has the
// code AlreadyExists.
func (m *Member) addOrReadmit(ctx context.Context, req joinRequest, urls types.URLs) (*joinReply, error) {
	if err := m.ReadIndex(ctx); err != nil { // so that the member list below is current
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	if err := m.storeAddress(ctx); err != nil { // the new member will dial it
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	// Etcd may need four seconds to decide the version of a new cluster. A member that joined earlier would exit as
	// incompatible.
	for m.server.ClusterVersion() == nil {
		if !clock.Sleep(ctx, retryInterval) {
			return nil, status.Error(codes.Unavailable, "the cluster has just started, and has not decided its version yet")
		}
	}
	all := m.server.Cluster().Members()
	if req.InitialCluster != "" && !listMatchesCluster(req.InitialCluster, m.record.InitialCluster, all, 0) {
		return nil, status.Errorf(codes.FailedPrecondition, "its members are %s, but --initial-cluster names another cluster: to join this one, start without --initial-cluster and with --join %v", formatMembers(all), shell.Quote(m.cfg.clientAdvertise.String()))
	}
	for _, e := range all {
		switch {
		case slices.Contains(e.PeerURLs, req.PeerURL) && e.IsLearner:
			return m.readmitLearner(ctx, req, urls, e)
		case slices.Contains(e.PeerURLs, req.PeerURL):
			return nil, status.Errorf(codes.AlreadyExists, "%s is the address of member %q (%s): start that member with its own data directory, or remove it first (lockkeeper member remove)", req.PeerURL, e.Name, hexID(e.ID))
		case e.Name == req.Name:
			return nil, status.Errorf(codes.AlreadyExists, "the cluster already has a member %q (%s): choose another name, or remove that member first (lockkeeper member remove)", e.Name, hexID(e.ID))
		}
	}
	return m.addNewLearner(ctx, req, urls)
}

// addNewLearner adds a learner and records that its id belongs to the sender's data directory.
func (m *Member) addNewLearner(ctx context.Context, req joinRequest, urls types.URLs) (*joinReply, error) {
	now := time.Now()
	learner := membership.NewMemberAsLearner("", urls, req.DirectoryID, &now) // its id is a hash of the last three arguments
	id, all, err := m.addLearner(ctx, learner)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	if _, err := m.claimLearner(ctx, id, req.DirectoryID); err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	m.log.Info("learner was added", "name", req.Name, "id", hexID(id), "peer", req.PeerURL)
	return newJoinReply(all), nil
}

// readmitLearner answers a join request from the address of an existing learner, and rejects the request if that
// learner runs. A learner's id belongs to the first data directory that requests it. If that directory asks again
// before the learner has started, the directory keeps the id. Any other sender lacks data that the learner may have
// acknowledged to the leader, so it gets a new id. This is safe because a learner has no vote.
func (m *Member) readmitLearner(ctx context.Context, req joinRequest, urls types.URLs, learner *membership.Member) (*joinReply, error) {
	if !learner.IsStarted() {
		sameDirectory, err := m.claimLearner(ctx, learner.ID, req.DirectoryID)
		if err != nil {
			return nil, status.Error(codes.Unavailable, err.Error())
		}
		if sameDirectory {
			return newJoinReply(m.server.Cluster().Members()), nil
		}
	} else if alive, _ := m.pingAll(ctx, []MemberInfo{{ID: uint64(learner.ID)}}, 1); len(alive) > 0 {
		return nil, status.Errorf(codes.AlreadyExists, "%s is the address of the running learner %q (%s): choose another --peer-listen or --advertise-peer", req.PeerURL, learner.Name, hexID(learner.ID))
	}
	if err := m.removeNow(ctx, uint64(learner.ID)); err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	m.log.Info("learner without its data was removed", "name", req.Name, "id", hexID(learner.ID))
	return m.addNewLearner(ctx, req, urls)
}

// claimLearner reports whether the learner with that id belongs to the data directory. A learner
// belongs to the first directory for which claimLearner is called.
func (m *Member) claimLearner(ctx context.Context, id types.ID, directory string) (bool, error) {
	key := learnerPrefix + id.String()
	res, err := m.Txn(ctx, Txn{Guards: []Guard{ModRevisionIs(key, 0)}, Ops: []Op{{Key: key, Value: []byte(directory)}}})
	if err != nil || res.Committed {
		return res.Committed, err
	}
	owner, err := m.get(ctx, key)
	return string(owner) == directory, err
}

// learnerPrefix starts the keys that map a learner to the id of its data directory. Only this package uses
// them.
const learnerPrefix = "lockkeeper/learner/"

func newJoinReply(all []*membership.Member) *joinReply {
	reply := &joinReply{}
	for _, e := range all {
		reply.Members = append(reply.Members, joinMember{ID: e.ID, Name: e.Name, PeerURLs: e.PeerURLs, ClientURLs: e.ClientURLs})
	}
	return reply
}

// requestJoin asks the members at r.join until one adds this member or rejects it for good, or ctx ends.
// It returns the cluster's members in the notation of memberList.
func (r *resolvedConfig) requestJoin(ctx context.Context, rec *foundingRecord) (string, error) {
	reporter := r.reportOthers("solve the problem; if it names no remedy, check the addresses of --join, and with 'lockkeeper doctor' that their cluster has a quorum")
	defer reporter.done()
	for {
		if err := r.awaitCertificate(ctx, reporter); err != nil {
			return "", err
		}
		reply, err := r.requestJoinFrom(ctx, r.join, joinRequest{Name: r.Name, PeerURL: r.peerAdvertise.String(), DirectoryID: rec.DirectoryID})
		if err == nil {
			return r.clusterString(reply), nil
		}
		if isPermanent(err) {
			return "", err
		}
		reporter.report([]AwaitedMember{{Address: r.Join, Problem: strings.ReplaceAll(err.Error(), "\n", "; ")}})
		if !clock.Sleep(ctx, retryInterval) {
			return "", fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

// requestJoinFrom asks one member after the other to add this member, until one does or returns a
// permanent error. members must not be empty.
func (r *resolvedConfig) requestJoinFrom(ctx context.Context, members []*url.URL, req joinRequest) (*joinReply, error) {
	req.Format = r.Format
	var errs []error
	for _, address := range members {
		if err := r.checkPeers(ctx, address); err != nil {
			errs = append(errs, fmt.Errorf("ask %v: %w", address, err))
			continue
		}
		reply, err := r.callMember(ctx, address, joinMethod, req)
		if err == nil {
			return reply, nil
		}
		err = fmt.Errorf("ask %v: %w", address, err)
		if isPermanent(err) {
			return nil, err
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// isPermanent reports whether retrying a join request cannot help.
func isPermanent(err error) bool {
	c := status.Code(err)
	return c == codes.AlreadyExists || c == codes.InvalidArgument
}

// clusterString returns a reply's members in the notation of memberList. Etcd matches members by
// address; their names only have to differ.
func (r *resolvedConfig) clusterString(reply *joinReply) string {
	var list []string
	for _, e := range reply.Members {
		name := e.Name
		switch {
		case slices.Contains(e.PeerURLs, r.peerAdvertise.String()):
			name = r.Name
		case name == "" || name == r.Name:
			name = e.ID.String()
		}
		for _, u := range e.PeerURLs {
			list = append(list, name+"="+u)
		}
	}
	return strings.Join(list, ",")
}
