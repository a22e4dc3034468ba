package fence_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
	"github.com/lockkeeper/lockkeeper/test/kit/objecttest"
)

func dial(owner string) *sdk.Client {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	c, err := sdk.Dial(ctx, endpoints, sdk.WithOwner(owner))
	if err != nil {
		log.Fatal(err)
	}
	return c
}

func put(ctx context.Context, client *http.Client, url, text string) string {
	r, err := http.NewRequestWithContext(ctx, http.MethodPut, url, strings.NewReader(text))
	if err != nil {
		log.Fatal(err)
	}
	resp, err := client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		log.Fatal(err)
	}
	return fmt.Sprint(resp.StatusCode, " ", string(answer))
}

// A service with a single process can store the highest token itself.
func ExampleMiddleware() {
	protect, err := fence.Middleware(fence.Config{
		Checker: fence.NewLocal(fence.LocalConfig{}),
		Name:    fence.Fixed("orders"),
	})
	if err != nil {
		log.Fatal(err)
	}
	orders := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token, _ := fence.TokenFrom(r.Context())
		fmt.Fprint(w, "written by ", token)
	})
	server := httptest.NewServer(protect(orders))
	defer server.Close()
	client := &http.Client{Transport: &fence.Transport{Base: server.Client().Transport}}

	ctx := context.Background()
	fmt.Println(put(fence.WithToken(ctx, 34), client, server.URL, "shipped"))
	answer := put(fence.WithToken(ctx, 33), client, server.URL, "late")
	fmt.Println(strings.Contains(answer, `"code":"stale_token"`), strings.Contains(answer, `"highest":34`))
	// Output:
	// 200 written by 34
	// true true
}

// A service with several processes uses the cluster's fences. In this example each order has its own.
func ExampleCluster() {
	ctx := context.Background()
	c := dial("orders")
	defer c.Close(ctx)
	protect, err := fence.Middleware(fence.Config{
		Checker: fence.Cluster(c),
		Name: func(r *http.Request) (string, error) {
			id := r.PathValue("id")
			if id == "" {
				return "", errors.New("the path names no order")
			}
			return "orders/" + id, nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("PUT /orders/{id}", protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "written") })))
	server := httptest.NewServer(mux)
	defer server.Close()
	client := &http.Client{Transport: &fence.Transport{Base: server.Client().Transport}}

	fmt.Println(put(fence.WithToken(ctx, 34), client, server.URL+"/orders/42", "shipped"))
	fmt.Println(put(fence.WithToken(ctx, 33), client, server.URL+"/orders/42", "late")[:3])
	fmt.Println(put(fence.WithToken(ctx, 33), client, server.URL+"/orders/43", "shipped"))
	// Output:
	// 200 written
	// 412
	// 200 written
}

// The transport adds the holder's token to each request. It sends nothing after the hold is over.
func ExampleTransport() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get(fence.Header) != "")
	}))
	defer server.Close()
	// Each request is a step, so its timeout is below the grace.
	client := &http.Client{Transport: &fence.Transport{Base: server.Client().Transport}, Timeout: 4 * time.Second}

	ctx := context.Background()
	c := dial("host-7")
	defer c.Close(ctx)
	hold, err := c.Mutex("orders/44").Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	work := fence.WithHold(hold.Context(), hold)
	fmt.Println(put(work, client, server.URL, "shipped"))
	if err := hold.Unlock(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(put(fence.WithHold(ctx, hold), client, server.URL, "late") == "200 true")
	// Output:
	// 200 true
	// false
}

func ExampleWithToken() {
	ctx := context.Background()
	c := dial("host-7")
	defer c.Close(ctx)
	err := c.Do(ctx, "orders/45", func(ctx context.Context, token sdk.Token) error {
		if err := ctx.Err(); err != nil { // before each step
			return err
		}
		ctx = fence.WithToken(ctx, token) // Do does not pass the hold
		sent, ok := fence.TokenFrom(ctx)  // the token that Transport will send
		fmt.Println(sent == token, ok)
		return nil
	})
	fmt.Println(err)
	// Output:
	// true true
	// <nil>
}

// A mapStore is a Store for the example. Use a database table or a file with fsync instead.
type mapStore map[string]sdk.Token

func (d mapStore) Load(_ context.Context, name string) (sdk.Token, error) { return d[name], nil }

func (d mapStore) Save(_ context.Context, name string, token sdk.Token) error {
	d[name] = max(d[name], token)
	return nil
}

// With a Store, the fences survive a restart.
func ExampleNewLocal() {
	ctx := context.Background()
	store := mapStore{}
	fmt.Println(fence.NewLocal(fence.LocalConfig{Store: store}).Check(ctx, "orders", 34))

	restarted := fence.NewLocal(fence.LocalConfig{Store: store})
	fmt.Println(restarted.Check(ctx, "orders", 33))
	// Output:
	// <nil>
	// check fence "orders": token 33 is stale: fence "orders" has seen 34
}

// The token is stored together with the object.
func ExamplePutObject() {
	server := httptest.NewServer(&objecttest.Server{})
	defer server.Close()
	store := fence.Stamped(objecttest.Store{URL: server.URL, HTTP: server.Client()}) // this store behaves like Amazon S3

	ctx := context.Background()
	fmt.Println(fence.PutObject(ctx, store, "report.csv", 34, []byte("of the new holder")))
	err := fence.PutObject(ctx, store, "report.csv", 33, []byte("late"))
	if stale, ok := errors.AsType[*fence.StaleError](err); ok {
		fmt.Println("rejected:", errors.Is(err, sdk.ErrStaleToken), stale.Highest)
	}
	o, err := store.Get(ctx, "report.csv")
	fmt.Println(string(o.Body), o.Token, err)
	// Output:
	// <nil>
	// rejected: true 34
	// of the new holder 34 <nil>
}

// The new body may depend on the old one.
func ExampleUpdateObject() {
	server := httptest.NewServer(&objecttest.Server{})
	defer server.Close()
	store := fence.Stamped(objecttest.Store{URL: server.URL, HTTP: server.Client()}) // this store behaves like Amazon S3

	ctx := context.Background()
	add := func(old []byte) ([]byte, error) { return append(old, '+'), nil }
	for range 3 {
		if err := fence.UpdateObject(ctx, store, "log", 34, add); err != nil {
			log.Fatal(err)
		}
	}
	o, err := store.Get(ctx, "log")
	fmt.Println(string(o.Body), err)
	// Output: +++ <nil>
}
