package quorum

import (
	"cmp"
	"context"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A serviceAllowlist rejects calls on the client listener (--client-listen), except those to gRPC's
// health check, to joinService, which adds new members, and to the services that Config.ServicePrefix lists.
// Etcd registers its own services on the same gRPC server. Through these, a client could write any
// key, and so take locks or change data without the checks of package store.
type serviceAllowlist struct {
	allowed []string // full service names, or protobuf packages
}

// newServiceAllowlist allows the health check, joinService, and the services or protobuf packages in names.
func newServiceAllowlist(names []string) *serviceAllowlist {
	return &serviceAllowlist{allowed: append([]string{"grpc.health.v1.Health", joinService}, names...)}
}

// serverOptions returns interceptors that run before etcd's own: etcd chains its interceptors, and
// gRPC runs a single interceptor before the chained ones. A call must also pass admit.
func (a *serviceAllowlist) serverOptions(admit func(context.Context) error) []grpc.ServerOption {
	unary := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if err := cmp.Or(a.check(info.FullMethod), admit(ctx)); err != nil {
			return nil, err
		}
		return next(ctx, req)
	}
	stream := func(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		if err := cmp.Or(a.check(info.FullMethod), admit(s.Context())); err != nil {
			return err
		}
		return next(srv, s)
	}
	return []grpc.ServerOption{grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream)}
}

// check returns PermissionDenied unless the method's service is allowed. method has the form
// "/package.Service/Method".
func (a *serviceAllowlist) check(method string) error {
	service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/")
	for _, name := range a.allowed {
		if includesService(name, service) {
			return nil
		}
	}
	return status.Errorf(codes.PermissionDenied, "%s is not served here", method)
}

// includesService reports whether name is the service, or a package that contains it.
func includesService(name, service string) bool {
	rest, ok := strings.CutPrefix(service, name)
	return ok && (rest == "" || rest[0] == '.')
}

// reservedService reports whether name would allow one of etcd's services.
func reservedService(name string) bool {
	for _, reserved := range []string{"etcdserverpb", "v3lockpb", "v3electionpb"} {
		if includesService(name, reserved) || includesService(reserved, name) {
			return true
		}
	}
	return false
}
