package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"time"
)

// httpTTL is the TTL of an HTTP worker's session or lease. It outlasts a comparison, so the workers send no keepalives.
const httpTTL = time.Hour

// An httpRecipe returns the lock called name for a worker that has only an HTTP connection.
type httpRecipe func(ctx context.Context, conn *restConn, name string) (mutex, error)

// httpMutexes returns a function for system.mutexes. Each mutex has its own connection, until the context ends.
func httpMutexes(address string, recipe httpRecipe) func(context.Context, []string) ([]mutex, error) {
	return func(ctx context.Context, names []string) (list []mutex, _ error) {
		for _, name := range names {
			conn := newRESTConn(address)
			context.AfterFunc(ctx, conn.close)
			m, err := recipe(ctx, conn, name)
			if err != nil {
				return nil, err
			}
			list = append(list, m)
		}
		return list, nil
	}
}

func viaSidecar(_ context.Context, conn *restConn, name string) (mutex, error) {
	return &tokenMutex{conn: conn, path: "/v1/locks/" + name}, nil
}

func viaSession(ctx context.Context, conn *restConn, name string) (mutex, error) {
	session, err := conn.openSession(ctx, httpTTL)
	return &tokenMutex{conn: conn, path: "/v1/locks/" + name, query: "&session=" + session}, err
}

func viaOneShotSession(_ context.Context, conn *restConn, name string) (mutex, error) {
	return &waitingRESTMutex{conn: conn, path: "/v1/locks/" + name}, nil
}

func viaGateway(ctx context.Context, conn *restConn, name string) (mutex, error) {
	var lease struct{ ID string }
	err := conn.call(ctx, http.MethodPost, "/v3/lease/grant", fmt.Sprintf(`{"TTL":%.0f}`, httpTTL.Seconds()), &lease)
	request := fmt.Sprintf(`{"name":%q,"lease":%q}`, base64.StdEncoding.EncodeToString([]byte(name)), lease.ID)
	return &gatewayMutex{conn: conn, request: request}, err
}

// A tokenMutex is a mutex at a member or a sidecar that names its hold by the token.
type tokenMutex struct {
	conn  *restConn
	path  string
	query string // further parameters of each request
	grant struct{ Token int64 }
}

// Lock implements mutex.
func (m *tokenMutex) Lock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, m.path+"/acquire?wait=30s"+m.query, "", &m.grant)
}

// Unlock implements mutex.
func (m *tokenMutex) Unlock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, fmt.Sprintf("%s/release?token=%d%s", m.path, m.grant.Token, m.query), "", nil)
}

// A gatewayMutex is a mutex of etcd's HTTP gateway.
type gatewayMutex struct {
	conn    *restConn
	request string
	grant   struct{ Key string }
}

// Lock implements mutex.
func (m *gatewayMutex) Lock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, "/v3/lock/lock", m.request, &m.grant)
}

// Unlock implements mutex.
func (m *gatewayMutex) Unlock(ctx context.Context) error {
	return m.conn.call(ctx, http.MethodPost, "/v3/lock/unlock", `{"key":"`+m.grant.Key+`"}`, nil)
}
