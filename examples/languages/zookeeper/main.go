// This program writes a value while it holds a lock of github.com/go-zookeeper/zk:
//
//	go run ./languages/zookeeper http://127.0.0.1:7070 orders/42 127.0.0.1:2181
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: zookeeper URL LOCK ZOOKEEPER-ADDRESSES")
	}
	if err := run(os.Args[1], os.Args[2], strings.Split(os.Args[3], ",")); err != nil {
		log.Fatal(err)
	}
}

func run(server, name string, members []string) error {
	conn, _, err := zk.Connect(members, 10*time.Second, zk.WithLogInfo(false)) // the client sends the keepalives
	if err != nil {
		return err
	}
	defer conn.Close() // ends the session, which releases the lock also after an error

	lock := zk.NewLock(conn, "/"+name, zk.WorldACL(zk.PermAll))
	if err := lock.Lock(); err != nil {
		return err
	}
	token, err := findToken(conn, "/"+name)
	if err != nil {
		return err
	}

	fmt.Fprintf(os.Stdout, "token %d: press Enter to write\n", token)
	bufio.NewScanner(os.Stdin).Scan()
	// A ZooKeeper client cannot confirm that the lock will outlast a step. So the only step is a write that the member
	// accepts only from the holder. For other work, use Lockkeeper's Go SDK.
	if err := write(server, name, token); err != nil {
		return err
	}
	return lock.Unlock()
}

// findToken returns the fencing token, which is the czxid of the session's znode in the lock's queue. zk.Lock does not
// report that znode, so the session must not contend for this lock twice.
func findToken(conn *zk.Conn, path string) (int64, error) {
	children, _, err := conn.Children(path)
	if err != nil {
		return 0, err
	}
	for _, child := range children {
		exists, stat, err := conn.Exists(path + "/" + child)
		if err != nil {
			return 0, err
		}
		if exists && stat.EphemeralOwner != 0 && stat.EphemeralOwner == conn.SessionID() {
			return stat.Czxid, nil
		}
	}
	return 0, errors.New("the lock is lost")
}

// write stores the result, but only if token still holds the lock.
func write(server, name string, token int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	path := url.URL{Path: "/v1/data/results/" + name}
	path.RawQuery = url.Values{"lock": {name}, "if_token": {strconv.FormatInt(token, 10)}}.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, server+path.String(), strings.NewReader(fmt.Sprint("Go, token ", token)))
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		problem, _ := io.ReadAll(response.Body)
		return fmt.Errorf("write the result: %s: %s", response.Status, problem)
	}
	return nil
}
