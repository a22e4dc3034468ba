package quorum

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
)

// A KeptValue holds the value that [Member.KeepKey] writes to its etcd key. The value can be replaced while KeepKey
// runs. It is safe for concurrent use.
type KeptValue struct {
	changed chan struct{} // has an element if KeepKey may not have read the latest value

	mu    sync.Mutex
	bytes []byte // never modified
}

// NewKeptValue returns a KeptValue. The caller must not modify the value afterwards.
func NewKeptValue(value []byte) *KeptValue {
	return &KeptValue{bytes: value, changed: make(chan struct{}, 1)}
}

// Set replaces the value, and reports whether the new one differs. KeepKey then writes it to etcd as soon as it can. The
// caller must not modify the value afterwards.
func (v *KeptValue) Set(value []byte) (changed bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if bytes.Equal(v.bytes, value) {
		return false
	}
	v.bytes = value
	select {
	case v.changed <- struct{}{}:
	default:
	}
	return true
}

func (v *KeptValue) get() []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.bytes
}

// KeepKey keeps key set to value until ctx ends or the member closes. The key has an etcd lease of ttl, rounded down
// to seconds, but at least 2 s. If the member dies, the key disappears ttl later. KeepKey logs errors and retries,
// with a new lease if the old one has expired. When it stops, it tries for up to a second to delete the key, and
// returns ctx's cause or ErrClosed.
func (m *Member) KeepKey(ctx context.Context, key string, value *KeptValue, ttl time.Duration) error {
	if err := m.beginCall(); err != nil {
		return err
	}
	defer m.endCall()
	ctx, cancel := m.callContext(ctx)
	defer cancel()
	k := &leasedKey{m: m, key: []byte(key), value: value, ttlSeconds: max(int64(ttl/time.Second), 2)}
	interval := time.Duration(k.ttlSeconds) * time.Second / 3
	for {
		next := interval
		if err := k.renew(ctx); err != nil && ctx.Err() == nil {
			if !m.exit.settling() {
				m.log.Warn("cannot keep a leased key alive", "key", key, "err", err)
			}
			next = retryInterval
		}
		select {
		case <-time.After(next):
		case <-value.changed:
		case <-ctx.Done():
			k.revoke()
			return context.Cause(ctx)
		}
	}
}

// A leasedKey is a key on an etcd lease.
type leasedKey struct {
	m          *Member
	key        []byte
	value      *KeptValue
	written    []byte // the value last written to etcd
	ttlSeconds int64
	leaseID    int64 // 0: no lease
}

// renew renews the lease and writes the value if it has changed, or puts the key on a new lease.
func (k *leasedKey) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(k.ttlSeconds)*time.Second)
	defer cancel()
	value := k.value.get()
	if k.leaseID != 0 {
		_, err := k.m.server.LeaseRenew(ctx, lease.LeaseID(k.leaseID))
		if err == nil && !bytes.Equal(value, k.written) {
			err = k.put(ctx, value, k.leaseID)
		}
		if !errors.Is(err, lease.ErrLeaseNotFound) {
			return err
		}
		k.leaseID = 0
	}
	granted, err := k.m.server.LeaseGrant(ctx, &etcdserverpb.LeaseGrantRequest{TTL: k.ttlSeconds})
	if err != nil {
		return fmt.Errorf("grant lease: %w", err)
	}
	if err := k.put(ctx, value, granted.ID); err != nil {
		return err
	}
	k.leaseID = granted.ID
	return nil
}

func (k *leasedKey) put(ctx context.Context, value []byte, leaseID int64) error {
	if _, err := k.m.server.Put(ctx, &etcdserverpb.PutRequest{Key: k.key, Value: value, Lease: leaseID}); err != nil {
		return fmt.Errorf("put key: %w", err)
	}
	k.written = value
	return nil
}

// revoke deletes the key at once, before its lease expires.
func (k *leasedKey) revoke() {
	if k.leaseID == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if _, err := k.m.server.LeaseRevoke(ctx, &etcdserverpb.LeaseRevokeRequest{ID: k.leaseID}); err != nil {
		k.m.log.Debug("cannot delete a leased key; it will expire", "key", string(k.key), "err", err)
	}
}
