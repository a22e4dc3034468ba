//go:build linux

package childtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// classPath is the class path: ZooKeeper, Curator and their dependencies, where Debian's packages install them.
const classPath = "/usr/share/java/zookeeper.jar:/usr/share/java/zookeeper-jute.jar:" +
	"/usr/share/java/curator-client.jar:/usr/share/java/curator-framework.jar:/usr/share/java/curator-recipes.jar:" +
	"/usr/share/java/guava.jar:/usr/share/java/failureaccess.jar:/usr/share/java/netty-all.jar:" +
	"/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-nop.jar"

// Java compiles a Java program, which may use ZooKeeper and Curator, and returns the command line that runs it.
// source is the path of its file.
func Java(tb testing.TB, source string) []string {
	tb.Helper()
	if _, err := os.Stat("/usr/share/java/curator-recipes.jar"); err != nil {
		skiptest.SkipMissing(tb, "Apache Curator (libcurator-recipes-java)")
	}
	skiptest.RequirePrograms(tb, "java", "javac")
	dir := tb.TempDir()
	if out, err := exec.CommandContext(tb.Context(), "javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-nowarn", "-cp", classPath, "-d", dir, source).CombinedOutput(); err != nil {
		tb.Fatalf("compile %s: %v\n%s", source, err, out)
	}
	class := strings.TrimSuffix(filepath.Base(source), ".java")
	// Without sasl.client=false, the client looks up its server's name in DNS, which tests must not need.
	return []string{"java", "-XX:TieredStopAtLevel=1", "-Dzookeeper.sasl.client=false", "-cp", classPath + ":" + dir, class}
}
