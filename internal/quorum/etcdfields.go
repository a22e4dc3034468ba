package quorum

import (
	"net/http"
	"reflect"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
)

// Etcd has no accessors for the fields in this file. It sets them before the server starts, and never again.

// etcdTransport returns the transport at a path of fields, or nil if etcd's fields have changed.
func etcdTransport(server *etcdserver.EtcdServer, path ...string) *http.Transport {
	v := etcdField(server, path)
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || v.Type() != reflect.TypeFor[*http.Transport]() {
		return nil
	}
	return (*http.Transport)(v.UnsafePointer())
}

// etcdRaft returns the server's raft node, or nil if etcd's fields have changed.
func etcdRaft(server *etcdserver.EtcdServer) raft.Node {
	v := etcdField(server, []string{"r", "Node"})
	if !v.CanAddr() || v.Type() != reflect.TypeFor[raft.Node]() {
		return nil
	}
	return *(*raft.Node)(v.Addr().UnsafePointer())
}

// etcdField returns the field at a path, or the zero Value.
func etcdField(server *etcdserver.EtcdServer, path []string) reflect.Value {
	v := reflect.ValueOf(server)
	for _, field := range path {
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		if v = reflect.Indirect(v); v.Kind() != reflect.Struct {
			return reflect.Value{}
		}
		v = v.FieldByName(field)
	}
	return v
}
