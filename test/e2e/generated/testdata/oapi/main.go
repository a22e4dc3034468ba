// This program uses the client of oapi-codegen. Its arguments are a URL, a secret and a lock's name.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"net/http"
	"os"

	"example.com/orders/lockapi"
)

func main() {
	url, secret, name := os.Args[1], os.Args[2], os.Args[3]
	ctx := context.Background()
	client := must(lockapi.NewClientWithResponses(url, lockapi.WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		if secret != "" {
			r.Header.Set("Authorization", "Bearer "+secret)
		}
		return nil
	})))

	response := must(client.AcquireWithResponse(ctx, name, nil, lockapi.AcquireJSONRequestBody{Owner: new("ann")}))
	hold := response.JSON200
	if hold == nil {
		problem := refusal(response)
		fmt.Println(problem.Status, problem.Code)
		return
	}
	report(hold, must(client.AcquireWithResponse(ctx, name, nil, lockapi.AcquireJSONRequestBody{Owner: new("bob")})),
		must(client.KeepLockWithResponse(ctx, name, nil, lockapi.KeepLockJSONRequestBody{Session: &hold.Session, Token: &hold.Token})),
		must(client.ReleaseWithResponse(ctx, name, nil, lockapi.ReleaseJSONRequestBody{Session: &hold.Session, Token: &hold.Token})))

	// Only the methods "WithBody" can send no body.
	hold = must(client.AcquireWithBodyWithResponse(ctx, name, &lockapi.AcquireParams{Owner: new("ann")}, "", nil)).JSON200
	report(hold, must(client.AcquireWithBodyWithResponse(ctx, name, &lockapi.AcquireParams{Owner: new("bob")}, "", nil)),
		must(client.KeepLockWithBodyWithResponse(ctx, name, &lockapi.KeepLockParams{Session: &hold.Session, Token: &hold.Token}, "", nil)),
		must(client.ReleaseWithBodyWithResponse(ctx, name, &lockapi.ReleaseParams{Session: &hold.Session, Token: &hold.Token}, "", nil)))
}

func report(hold *lockapi.Hold, refused *lockapi.AcquireResponse, renewed *lockapi.KeepLockResponse, released *lockapi.ReleaseResponse) {
	bits, problem := 32, refusal(refused)
	if hold.Token > math.MaxUint32 {
		bits = 64
	}
	fmt.Printf("%s, %d bits, %d %s by %s, %s, %s\n",
		hold.State, bits, problem.Status, problem.Code, *problem.Holder.Owner, renewed.JSON200.State, released.JSON200.State)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func refusal(response *lockapi.AcquireResponse) (problem lockapi.Problem) {
	if err := json.Unmarshal(response.Body, &problem); err != nil {
		log.Fatal(err)
	}
	return problem
}
