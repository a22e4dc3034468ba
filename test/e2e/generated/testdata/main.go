// This program uses the generated Go client. Its arguments are a URL, a secret and a lock's name.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"net/http"
	"os"

	"example.com/orders/lockkeeper"
)

func main() {
	url, secret, name := os.Args[1], os.Args[2], os.Args[3]
	config := lockkeeper.NewConfiguration()
	config.Servers[0].URL = url
	client := lockkeeper.NewAPIClient(config)
	locks, ctx := client.LocksAPI, context.Background()
	if secret != "" {
		ctx = context.WithValue(ctx, lockkeeper.ContextAccessToken, secret)
	}

	body := lockkeeper.NewAcquireRequest()
	body.SetOwner("ann")
	hold, response, err := locks.Acquire(ctx, name).AcquireRequest(*body).Execute()
	if err != nil {
		problem := refusal(hold, response, err)
		fmt.Println(problem.Status, problem.Code)
		return
	}
	body.SetOwner("bob")
	report(hold, refusal(locks.Acquire(ctx, name).AcquireRequest(*body).Execute()),
		must(locks.KeepLock(ctx, name).KeepLockRequest(lockkeeper.KeepLockRequest{Session: &hold.Session, Token: &hold.Token}).Execute()),
		must(locks.Release(ctx, name).ReleaseRequest(lockkeeper.ReleaseRequest{Session: &hold.Session, Token: &hold.Token}).Execute()))

	session := must(client.SessionsAPI.OpenSession(ctx).Ttl("1m").Execute()).Session
	other := must(client.SessionsAPI.OpenSession(ctx).Ttl("1m").Execute()).Session
	hold = must(locks.Acquire(ctx, name).Session(session).Owner("ann").Execute())
	report(hold, refusal(locks.Acquire(ctx, name).Session(other).Owner("bob").Execute()),
		must(locks.KeepLock(ctx, name).Session(session).Token(hold.Token).Execute()),
		must(locks.Release(ctx, name).Session(session).Token(hold.Token).Execute()))
}

func report(hold *lockkeeper.Hold, problem lockkeeper.Problem, renewed *lockkeeper.Hold, released *lockkeeper.Released) {
	bits := 32
	if hold.Token > math.MaxUint32 {
		bits = 64
	}
	fmt.Printf("%s, %d bits, %d %s by %s, %s, %s\n",
		hold.State, bits, problem.Status, problem.Code, problem.Holder.GetOwner(), renewed.State, released.State)
}

func must[T any](value T, _ *http.Response, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func refusal(_ *lockkeeper.Hold, _ *http.Response, err error) lockkeeper.Problem {
	refused, ok := errors.AsType[*lockkeeper.GenericOpenAPIError](err)
	if !ok || refused.Model() == nil {
		log.Fatalf("acquire returned the error %v; want a problem", err)
	}
	return refused.Model().(lockkeeper.Problem)
}
