package httpapi

import (
	"net/http"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A class says which limit applies to a request.
type class uint8

const (
	ordinary class = iota // may use MaxInFlight, except for the share that is reserved for priority
	priority              // releases something or keeps it alive; may use all of MaxInFlight
	exempt                // must work even under overload, or has its own limit
)

// A route is a method and a path with their handler. In a pattern, {name} and {ticket} match one or more path
// segments. An action such as /acquire at the end of the path is not part of the name: see [collection.find].
type route struct {
	method       string
	pattern      string
	handle       func(*call) error
	needs        znode.Role // lowest role that may use it; 0: admin
	public       bool       // needs no account
	action       string     // the route's name in the audit log; empty: only status 401 or 403 gets an entry
	class        class
	rawBody      bool // the body is raw data, up to MaxValueBytes, and not JSON
	upgrades     bool // the handler takes over the connection, so http.Server does not wait for it; see API.streamCalls
	anyHost      bool // browsers may use it under every host name; see checkWebPage
	skipsCatchUp bool // need not wait until this member has caught up with the quorum's log, or the handler waits itself

	// Set by newRouter.
	variable string // "{name}" or "{ticket}", if the pattern has one; else empty, also for {id}
	metrics  *routeMetrics
}

func routes() []route {
	const get, post, put, del = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete
	return []route{
		{method: post, pattern: "/v1/sessions", needs: znode.User, handle: change(fields("ttl", "labels", "request_id"), (*api.Service).OpenSession, (*call).sendSession)},
		{method: get, pattern: "/v1/sessions", needs: znode.Operator, handle: (*call).listSessions},
		{method: get, pattern: "/v1/sessions/{id}", needs: znode.User, handle: (*call).getSession},
		{method: del, pattern: "/v1/sessions/{id}", needs: znode.User, action: access.CloseSession, handle: (*call).closeSession, class: priority},
		{method: get, pattern: "/v1/sessions/{id}/holds", needs: znode.User, handle: (*call).getSessionHolds},
		{method: post, pattern: "/v1/sessions/{id}/keepalive", needs: znode.User, handle: (*call).keepSessionAlive, class: priority},

		{method: get, pattern: "/v1/locks", needs: znode.Viewer, handle: (*call).listLocks},
		{method: get, pattern: "/v1/locks/{name}", needs: znode.Viewer, handle: list((*api.Service).Queue, (*call).sendQueue)},
		{method: post, pattern: "/v1/locks/{name}/acquire", needs: znode.User, action: access.Acquire, handle: change(acquireFields|fields("wait"), (*api.Service).Acquire, (*call).sendHold)},
		{method: post, pattern: "/v1/locks/{name}/enqueue", needs: znode.User, action: access.Acquire, handle: change(acquireFields, (*api.Service).Enqueue, (*call).sendHold)},
		{method: post, pattern: "/v1/locks/{name}/release", needs: znode.User, action: access.Release, handle: change(releaseFields, (*api.Service).Release, (*call).sendReleased), class: priority},
		{method: post, pattern: "/v1/locks/{name}/keepalive", needs: znode.User, handle: change(holdFields, (*api.Service).KeepAlive, (*call).sendHold), class: priority},
		{method: post, pattern: "/v1/locks/{name}/downgrade", needs: znode.User, handle: change(holdFields|fields("token"), (*api.Service).Downgrade, (*call).sendHold), class: priority},
		{method: get, pattern: "/v1/locks/{name}/blockers", needs: znode.Viewer, handle: (*call).getBlockers},
		{method: get, pattern: "/v1/deadlocks", needs: znode.Viewer, handle: search((*api.Service).Deadlocks, (*call).sendDeadlocks)},
		{method: post, pattern: "/v1/multilocks/acquire", needs: znode.User, action: access.Acquire, handle: change(acquireFields&^fields("reentrant")|fields("wait", "names"), (*api.Service).AcquireAll, (*call).sendHolds)},
		{method: post, pattern: "/v1/multilocks/release", needs: znode.User, action: access.Release, handle: change(holdFields|fields("token", "request_id", "names"), (*api.Service).ReleaseAll, (*call).sendAllReleased), class: priority},

		{method: get, pattern: "/v1/semaphores/{name}", needs: znode.Viewer, handle: list((*api.Service).Semaphore, (*call).sendSemaphore)},
		{method: put, pattern: "/v1/semaphores/{name}", needs: znode.Operator, action: access.SetLimit, handle: change(fields("limit"), (*api.Service).SetLimit, (*call).sendLimit)},
		{method: post, pattern: "/v1/semaphores/{name}/acquire", needs: znode.User, action: access.Acquire, handle: change(permitFields|fields("wait"), (*api.Service).AcquirePermits, (*call).sendHold)},
		{method: post, pattern: "/v1/semaphores/{name}/enqueue", needs: znode.User, action: access.Acquire, handle: change(permitFields, (*api.Service).EnqueuePermits, (*call).sendHold)},
		{method: post, pattern: "/v1/semaphores/{name}/release", needs: znode.User, action: access.Release, handle: change(releaseFields, (*api.Service).ReleasePermits, (*call).sendReleased), class: priority},
		{method: post, pattern: "/v1/semaphores/{name}/keepalive", needs: znode.User, handle: change(holdFields|fields("token"), (*api.Service).KeepPermitsAlive, (*call).sendHold), class: priority},

		{method: get, pattern: "/v1/tickets/{ticket}", needs: znode.User, action: access.Acquire, handle: (*call).await},
		{method: del, pattern: "/v1/tickets/{ticket}", needs: znode.User, action: access.Release, handle: change(0, (*api.Service).Leave, (*call).sendReleased), class: priority},

		{method: get, pattern: "/v1/fences/{name}", needs: znode.Viewer, handle: read((*api.Service).Fence, (*call).sendFence)},
		{method: post, pattern: "/v1/fences/{name}/check", needs: znode.User, handle: change(fields("token"), (*api.Service).CheckFence, (*call).sendFence)},

		{method: get, pattern: "/v1/barriers/{name}", needs: znode.Viewer, handle: read((*api.Service).Barrier, (*call).sendBarrier)},
		{method: put, pattern: "/v1/barriers/{name}", needs: znode.User, handle: change(fields("owner"), (*api.Service).SetBarrier, (*call).sendBarrier)},
		{method: del, pattern: "/v1/barriers/{name}", needs: znode.User, handle: change(0, (*api.Service).RemoveBarrier, (*call).sendBarrier), class: priority},
		{method: post, pattern: "/v1/barriers/{name}/wait", needs: znode.User, handle: change(fields("wait"), (*api.Service).WaitBarrier, (*call).sendBarrier)},
		{method: get, pattern: "/v1/double-barriers/{name}", needs: znode.Viewer, handle: list((*api.Service).DoubleBarrier, (*call).sendDoubleBarrier)},
		{method: post, pattern: "/v1/double-barriers/{name}/enter", needs: znode.User, handle: change(holdFields|fields("ttl", "labels", "wait", "owner", "count", "id"), (*api.Service).EnterBarrier, (*call).sendEntered)},
		{method: post, pattern: "/v1/double-barriers/{name}/leave", needs: znode.User, handle: change(holdFields|fields("wait", "id"), (*api.Service).LeaveBarrier, (*call).sendLeft), class: priority},

		{method: get, pattern: "/v1/data/{name}", needs: znode.Viewer, handle: read((*api.Service).GetValue, (*call).sendValue)},
		{method: put, pattern: "/v1/data/{name}", needs: znode.User, handle: (*call).putValue, rawBody: true},
		{method: del, pattern: "/v1/data/{name}", needs: znode.User, handle: (*call).deleteValue},

		{method: get, pattern: "/v1/elections/{name}", needs: znode.Viewer, handle: list((*api.Service).Candidates, (*call).sendElection)},
		{method: get, pattern: "/v1/elections/{name}/observe", needs: znode.Viewer, handle: (*call).observe, class: exempt},
		{method: post, pattern: "/v1/elections/{name}/campaign", needs: znode.User, action: access.Acquire, handle: change(campaignFields|fields("wait"), (*api.Service).Campaign, (*call).sendTerm)},
		{method: post, pattern: "/v1/elections/{name}/enqueue", needs: znode.User, action: access.Acquire, handle: change(campaignFields, (*api.Service).EnqueueCandidate, (*call).sendTerm)},
		{method: post, pattern: "/v1/elections/{name}/proclaim", needs: znode.User, handle: change(holdFields|fields("token", "value"), (*api.Service).Proclaim, (*call).sendProclaimed)},
		{method: post, pattern: "/v1/elections/{name}/resign", needs: znode.User, action: access.Release, handle: change(releaseFields, (*api.Service).Release, (*call).sendReleased), class: priority},
		{method: post, pattern: "/v1/elections/{name}/handover", needs: znode.User, action: access.Release, handle: change(holdFields|fields("token", "candidate"), (*api.Service).HandOver, (*call).sendReleased), class: priority},
		{method: post, pattern: "/v1/elections/{name}/keepalive", needs: znode.User, handle: change(holdFields, (*api.Service).KeepAlive, (*call).sendHold), class: priority},

		{method: get, pattern: "/v1/events", needs: znode.Viewer, handle: (*call).events, class: exempt},
		{method: get, pattern: "/v1/history/{name}", needs: znode.Viewer, handle: search((*api.Service).History, (*call).sendHistory)},
		{method: get, pattern: wire.Path, needs: znode.Viewer, handle: (*call).serveStream, class: exempt, upgrades: true},
		{method: get, pattern: "/v1/status", needs: znode.Viewer, handle: (*call).status, skipsCatchUp: true},
		{method: get, pattern: "/v1/snapshot", action: "snapshot", handle: (*call).snapshot, class: exempt, skipsCatchUp: true},
		{method: post, pattern: "/v1/defrag", action: "defrag", handle: (*call).defrag, class: exempt, skipsCatchUp: true},
		{method: get, pattern: "/v1/diagnosis", needs: znode.Viewer, handle: (*call).diagnose, skipsCatchUp: true},
		{method: get, pattern: "/v1/notices", needs: znode.Viewer, handle: (*call).listNotices, skipsCatchUp: true},
		{method: get, pattern: "/v1/members", needs: znode.Viewer, handle: (*call).listMembers, skipsCatchUp: true},
		{method: post, pattern: "/v1/members", action: "add_member", handle: (*call).addMember, skipsCatchUp: true},
		{method: del, pattern: "/v1/members/{id}", action: "remove_member", handle: (*call).removeMember, skipsCatchUp: true},
		{method: post, pattern: "/v1/members/{id}/promote", action: "promote_member", handle: (*call).promoteMember, skipsCatchUp: true},
		{method: post, pattern: "/v1/members/{id}/lead", action: "move_leader", handle: (*call).moveLeader, skipsCatchUp: true},

		{method: get, pattern: "/v1/whoami", needs: znode.Viewer, handle: (*call).whoAmI},
		{method: post, pattern: "/v1/login", public: true, action: access.Login, handle: (*call).logIn},
		{method: del, pattern: "/v1/login", public: true, handle: (*call).logOut},
		{method: get, pattern: "/v1/accounts", handle: (*call).listAccounts},
		{method: get, pattern: "/v1/accounts/{id}", handle: (*call).getAccount},
		{method: put, pattern: "/v1/accounts/{id}", action: access.SetAccount, handle: (*call).putAccount},
		{method: del, pattern: "/v1/accounts/{id}", action: access.RemoveAccount, handle: (*call).removeAccount},
		{method: post, pattern: "/v1/accounts/{id}/secrets", action: "add_secret", handle: (*call).addSecret},

		{method: get, pattern: "/healthz", public: true, handle: (*call).healthz, anyHost: true, class: exempt, skipsCatchUp: true},
		{method: get, pattern: "/readyz", public: true, handle: (*call).readyz, anyHost: true, class: exempt, skipsCatchUp: true},
		{method: get, pattern: "/metrics", needs: znode.Viewer, handle: (*call).metrics, class: exempt, skipsCatchUp: true},
		{method: get, pattern: "/openapi.yaml", public: true, handle: (*call).openAPI, class: exempt, skipsCatchUp: true},

		// ZooKeeper's AdminServer.
		{method: get, pattern: "/commands", needs: znode.Operator, handle: (*call).commands, skipsCatchUp: true},
		{method: get, pattern: "/commands/{name}", needs: znode.Operator, handle: (*call).commands, skipsCatchUp: true},
	}
}
