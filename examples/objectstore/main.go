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
	lockDelay   = 5 * time.Second
	prepareTime = time.Second
	putTimeout  = 3 * time.Second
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
			return write(ctx, lock, store, token)
		})
		if !errors.Is(err, sdk.ErrStaleToken) && !errors.Is(err, sdk.ErrLost) {
			log.Fatal(err)
		}
		log.Print("another writer has taken over: ", err)
	}
}

// write extends the ledger until the context of the lock ends or the store refuses the token. Each write uses ctx,
// not lock: the lock-delay lets it finish, and a canceled write would have no clear result.
func write(ctx, lock context.Context, store fence.ObjectStore, token sdk.Token) error {
	for {
		err := fence.UpdateObject(ctx, store, "ledger.txt", token, func(old []byte) ([]byte, error) {
			if lock.Err() != nil { // here, because UpdateObject repeats the step after a conflict
				return nil, context.Cause(lock)
			}
			line, err := nextLine(ctx, token)
			return append(old, line...), err
		})
		if err != nil {
			return err
		}
		log.Print("wrote a line")
	}
}

// A timedStore limits each write to putTimeout.
type timedStore struct{ fence.ObjectStore }

func (s timedStore) Put(ctx context.Context, key string, o fence.Object) error {
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	return s.ObjectStore.Put(ctx, key, o)
}

// nextLine stands for work that takes a second.
func nextLine(ctx context.Context, token sdk.Token) (string, error) {
	log.Print("preparing a line")
	select {
	case <-time.After(prepareTime):
		return fmt.Sprintf("%s token %d\n", time.Now().Format(time.TimeOnly), token), nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}
