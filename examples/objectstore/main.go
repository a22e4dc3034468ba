// Command objectstore appends lines to an object in S3. If several instances run, only one writes at a time.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
)

// A line is one step under the lock: preparing and writing it take less than the lock-delay.
const (
	lockDelay    = 5 * time.Second
	prepareTime  = time.Second
	storeTimeout = 3 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s3, err := minio.New(os.Getenv("S3_ENDPOINT"), &minio.Options{
		Creds:      credentials.NewEnvAWS(),
		Secure:     os.Getenv("S3_INSECURE") == "",
		MaxRetries: 1, // a repeated write would look like a conflict
	})
	if err != nil {
		log.Fatal(err)
	}
	locks, err := sdk.Dial(ctx, strings.Split(os.Getenv("LOCKKEEPER_ENDPOINTS"), ","), sdk.WithTTL(5*time.Second))
	if err != nil {
		log.Fatal(err)
	}
	store := fence.Stamped(timedStore{bucket{minio.Core{Client: s3}, os.Getenv("S3_BUCKET")}})
	ledger := locks.Mutex("ledger", sdk.WithLockDelay(lockDelay))
	for {
		err := ledger.Do(ctx, func(lock context.Context, token sdk.Token) error {
			log.Print("elected with token ", token)
			return write(lock, store, token)
		})
		if !errors.Is(err, sdk.ErrStaleToken) && !errors.Is(err, sdk.ErrLost) {
			log.Fatal(errors.Join(err, locks.Close(ctx))) // Close also leaves the queue
		}
		log.Print("another writer has taken over: ", err)
	}
}

// write extends the ledger until the store refuses the token, or the context of the lock ends: at a loss or a stop. That
// context does not cancel a write, which could otherwise reach the store after the next writer has started.
func write(lock context.Context, store fence.ObjectStore, token sdk.Token) error {
	ctx := context.WithoutCancel(lock)
	for {
		err := fence.UpdateObject(ctx, store, "ledger.txt", token, func(old []byte) ([]byte, error) {
			if lock.Err() != nil { // here, because UpdateObject repeats the step after a conflict
				return nil, context.Cause(lock)
			}
			return append(old, nextLine(token)...), nil
		})
		if err != nil {
			return err
		}
		log.Print("wrote a line")
	}
}

// A timedStore limits each read and write to storeTimeout.
type timedStore struct{ fence.ObjectStore }

func (s timedStore) Get(ctx context.Context, key string) (fence.Object, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return s.ObjectStore.Get(ctx, key)
}

func (s timedStore) Put(ctx context.Context, key string, o fence.Object) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return s.ObjectStore.Put(ctx, key, o)
}

// nextLine stands for work that takes a second.
func nextLine(token sdk.Token) string {
	log.Print("preparing a line")
	time.Sleep(prepareTime) //nolint:forbidigo // part of the step, which is completed once it has begun
	return fmt.Sprintf("%s token %d\n", time.Now().Format(time.TimeOnly), token)
}
