package zktest

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const mavenTimeout = 4 * time.Minute // for the first download

//go:embed testdata/zookeeper.xml
var serverPOM string

// ClassPath39 returns the class path of the server of Apache ZooKeeper 3.9.
func ClassPath39(tb testing.TB) string {
	tb.Helper()
	return ClassPath(tb, "3.9.3")
}

// ClassPath returns the class path of the server of a release of Apache ZooKeeper, such as "3.6.3".
func ClassPath(tb testing.TB, release string) string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "java", "mvn")
	return MavenClassPath(tb, "zookeeper-"+release, []byte(strings.ReplaceAll(serverPOM, "@release@", release)))
}

// MavenClassPath returns the class path of a project, which Maven downloads once into its own repository.
// The path is cached in a file, because Maven takes long to print it.
func MavenClassPath(tb testing.TB, project string, pom []byte) string {
	tb.Helper()
	cached := filepath.Join(CacheDir(tb), fmt.Sprintf("%s-%x", project, sha256.Sum256(pom)))
	if classPath, ok := readClassPath(cached); ok {
		return classPath
	}
	dir := tb.TempDir()
	file, output := filepath.Join(dir, "pom.xml"), filepath.Join(dir, "path")
	if err := os.WriteFile(file, pom, 0o644); err != nil {
		tb.Fatal(err)
	}
	runMaven := func(flags ...string) ([]byte, error) {
		ctx, cancel := context.WithTimeout(tb.Context(), mavenTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, "mvn", append(flags, "-B", "-q", "-f", file, "dependency:build-classpath", "-Dmdep.outputFile="+output)...)
		cmd.Env = append(os.Environ(), "MAVEN_OPTS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC") // start quickly
		return cmd.CombinedOutput()
	}
	if _, err := runMaven("-o"); err != nil {
		if out, err := runMaven(); err != nil {
			skiptest.Skip(tb, "Maven cannot download %s: %v\n%s", project, err, out)
		}
	}
	classPath, ok := readClassPath(output)
	if !ok {
		tb.Fatal("Maven has written no class path, or one with missing files")
	}
	temp := fmt.Sprint(cached, ".", os.Getpid())
	if err := errors.Join(os.WriteFile(temp, []byte(classPath), 0o644), os.Rename(temp, cached)); err != nil {
		tb.Fatal(err)
	}
	return classPath
}

// readClassPath reads a class path from a file. It returns false if the file or one of its entries is
// missing.
func readClassPath(file string) (classPath string, ok bool) {
	text, err := os.ReadFile(file)
	classPath = strings.TrimSpace(string(text))
	if err != nil || classPath == "" {
		return "", false
	}
	for _, jar := range filepath.SplitList(classPath) {
		if _, err := os.Stat(jar); err != nil {
			return "", false
		}
	}
	return classPath, true
}

// CacheDir returns the directory for files that later runs of the tests use again.
func CacheDir(tb testing.TB) string {
	tb.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir() // not tb.TempDir: a shared JVM loads classes after this test has ended
	}
	dir := filepath.Join(cache, "lockkeeper-tests")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		tb.Fatal(err)
	}
	return dir
}
