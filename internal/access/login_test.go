package access_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// newLogins returns the accounts in a tree, for members with a login key.
func newLogins(tree *znode.Tree, key byte) *access.Accounts {
	return access.NewAccounts(func(fn func(*znode.Tree, int64)) { fn(tree, 1) }).WithLoginKey(func() [32]byte { return [32]byte{key} })
}

func TestLoginExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const secret = "lk_ops_1"
		accounts := newLogins(newTree(t, "ops", `{"role":"admin","secrets":[{"sha256":"`+access.HashSecret(secret)+`"}]}`), 1)
		_, login, err := accounts.LogIn(secret)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(access.LoginLifetime - 2*time.Second)
		c, err := accounts.ByLogin(login)
		if err != nil || c.Accounts[0] != "ops" || !accounts.IsValid(c) {
			t.Fatalf("client %+v, %v; want the account ops", c, err)
		}
		time.Sleep(2 * time.Second)
		if _, err := accounts.ByLogin(login); err == nil || accounts.IsValid(c) {
			t.Errorf("after its lifetime: %v; want an error, also for the open connection", err)
		}
	})
}

func TestLoginIsBoundToTheClusterAndTheSecret(t *testing.T) {
	const secret = "lk_ops_1"
	tree := newTree(t, "ops", `{"role":"admin","secrets":[{"sha256":"`+access.HashSecret(secret)+`"}]}`)
	accounts := newLogins(tree, 1)
	_, login, err := accounts.LogIn(secret)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := newLogins(tree, 1).ByLogin(login); err != nil {
		t.Errorf("at another member: %v", err)
	}
	changed := []byte(login)
	changed[20]++
	for name, check := range map[string]func() (*access.Client, error){
		"another cluster":     func() (*access.Client, error) { return newLogins(tree, 2).ByLogin(login) },
		"the account is gone": func() (*access.Client, error) { return newLogins(newTree(t), 1).ByLogin(login) },
		"changed":             func() (*access.Client, error) { return accounts.ByLogin(string(changed)) },
		"shortened":           func() (*access.Client, error) { return accounts.ByLogin(login[:30]) },
		"empty":               func() (*access.Client, error) { return accounts.ByLogin("") },
	} {
		if c, err := check(); err == nil {
			t.Errorf("%s: the login is accepted for %+v", name, c)
		}
	}
	if _, _, err := accounts.LogIn("lk_ops_2"); err == nil {
		t.Error("a wrong secret gets a login")
	}
}
