//go:build linux

package fencesql

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/fence"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const (
	repository = "../../.."
	jdbcDriver = "/usr/share/java/postgresql.jar"
)

// TestManual runs the SQL fence of each language in docs/programs/fencing.md. A template in testdata makes a program of the
// code block. Its arguments are the database's URL and pairs of a state and a token, and it prints each pair's outcome.
func TestManual(t *testing.T) {
	for _, tt := range []struct {
		language, file string
		command        func(t *testing.T, source string) []string
	}{
		{"Go", "main.go", func(_ *testing.T, source string) []string { return []string{"go", "run", source} }},
		{"Python", "main.py", func(t *testing.T, source string) []string { return []string{childtest.Python(t), source} }},
		{"TypeScript", "main.mts", typeScriptCommand},
		{"Java", "Main.java", javaCommand},
	} {
		t.Run(tt.language, func(t *testing.T) {
			template, err := os.ReadFile(filepath.Join("testdata", tt.file+".txt"))
			must(t, err)
			program := strings.Replace(string(template), "THE_BLOCK", blockAfter(t, "fencing.md", "### "+tt.language), 1)
			source := filepath.Join(t.TempDir(), tt.file)
			must(t, os.WriteFile(source, []byte(program), 0o600))
			checkProgram(t, tt.command(t, source))
		})
	}
}

// The manual's Store keeps the tokens of a Local, which the program creates again for each token.
func TestManualStore(t *testing.T) {
	template, err := os.ReadFile("testdata/store.go.txt")
	must(t, err)
	program := strings.Replace(string(template), "THE_BLOCK", blockAfter(t, "fencing-http.md", "### Saving the tokens"), 1)
	source := filepath.Join(t.TempDir(), "main.go")
	must(t, os.WriteFile(source, []byte(program), 0o600))
	_, url := newOrders(t)
	const want = `<nil>
<nil>
check fence "orders/42": token 9999999999 is stale: fence "orders/42" has seen 10000000000`
	if got := output(t, "go", "run", source, url); got != want {
		t.Errorf("the program printed %q; want %q", got, want)
	}
}

func checkProgram(t *testing.T, command []string) {
	const highest = 1<<53 - 1
	writes := []struct {
		state   string
		token   int64
		outcome string
	}{
		{"first", 9_999_999_999, "written"},
		{"next holder", 10_000_000_000, "written"},
		{"same holder", 10_000_000_000, "written"},
		{"former holder", 9_999_999_999, "token 9999999999 is stale"},
		{"invalid", highest, "violates check constraint"}, // the fence must roll back with the write
		{"after a rollback", highest - 2, "written"},
		{"last", highest, "written"},
		{"just below the last", highest - 1, "is stale"},
	}
	db, url := newOrders(t)
	command = append(command, url)
	for _, w := range writes {
		command = append(command, w.state, strconv.FormatInt(w.token, 10))
	}
	outcomes := strings.Split(output(t, command...), "\n")
	if len(outcomes) != len(writes) {
		t.Fatalf("the program printed %q; want %d lines", outcomes, len(writes))
	}
	for i, w := range writes {
		if !strings.Contains(outcomes[i], w.outcome) {
			t.Errorf("%s, token %d: %s; want %s", w.state, w.token, outcomes[i], w.outcome)
		}
	}
	var state string
	must(t, db.QueryRowContext(t.Context(), "SELECT state FROM orders").Scan(&state))
	if state != "last" {
		t.Errorf("the order's state is %q; want that of the highest token", state)
	}
	err := fence.Tx(t.Context(), db, "orders/42", highest-1, func(*sql.Tx) error { return nil })
	if !errors.Is(err, sdk.ErrStaleToken) {
		t.Errorf("Tx with a lower token than the program's = %v; want ErrStaleToken", err)
	}
}

// newOrders creates a database with the manual's table and the order 42, and returns it and its URL.
func newOrders(t *testing.T) (db *sql.DB, url string) {
	name := "manual" + strconv.FormatInt(names.Add(1), 10)
	_, err := openPostgres(t).ExecContext(t.Context(), "CREATE DATABASE "+name)
	must(t, err)
	url = "postgresql://" + relayToPostgres(t) + "/" + name + "?user=postgres&sslmode=disable"
	db, err = sql.Open("pgx", url)
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	const orders = "CREATE TABLE orders (id integer, state text CHECK (state <> 'invalid')); INSERT INTO orders VALUES (42, 'new')"
	_, err = db.ExecContext(t.Context(), blockAfter(t, "fencing.md", "## SQL")+";"+orders)
	must(t, err)
	return db, url
}

// relayToPostgres returns a TCP address of the shared server, because JDBC cannot use its Unix socket.
func relayToPostgres(t *testing.T) string {
	dir := strings.TrimPrefix(strings.Fields(postgresAddress(t))[0], "host=")
	return relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, ".s.PGSQL.5432"))
	}).Address
}

func typeScriptCommand(t *testing.T, source string) []string {
	skiptest.RequirePrograms(t, "node", "npm")
	const client = repository + "/clients/typescript"
	output(t, client+"/setup.sh", "testdata")
	modules, err := filepath.Abs("testdata/node_modules")
	must(t, err)
	must(t, os.Symlink(modules, filepath.Join(filepath.Dir(source), "node_modules")))
	output(t, client+"/node_modules/.bin/tsc", "--strict", "--skipLibCheck", "--module", "nodenext", source)
	return []string{"node", strings.TrimSuffix(source, ".mts") + ".mjs"}
}

func javaCommand(t *testing.T, source string) []string {
	skiptest.RequirePrograms(t, "java", "javac")
	if _, err := os.Stat(jdbcDriver); err != nil {
		skiptest.Skip(t, "%v; install Debian's package libpostgresql-jdbc-java", err)
	}
	return []string{"java", "--class-path", jdbcDriver, source}
}

// blockAfter returns the first code block after a heading of a page in docs/programs.
func blockAfter(t *testing.T, page, heading string) string {
	t.Helper()
	manual, err := os.ReadFile(repository + "/docs/programs/" + page)
	must(t, err)
	_, section, _ := strings.Cut(string(manual), "\n"+heading+"\n")
	parts := strings.SplitN(section, "```", 3)
	if len(parts) < 3 {
		t.Fatalf("docs/programs/%s has no code after %q", page, heading)
	}
	_, block, _ := strings.Cut(parts[1], "\n")
	return block
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, command ...string) string {
	t.Helper()
	var problems bytes.Buffer
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", command[0], err, out, &problems)
	}
	return strings.TrimSpace(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
