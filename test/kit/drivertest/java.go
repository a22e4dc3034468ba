//go:build linux

package drivertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// QuietJava has the options for [Java] with which only the Java library logs, and no name server is needed.
var QuietJava = []string{
	"-Dorg.slf4j.simpleLogger.log.org.apache=off", "-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dzookeeper.sasl.client=false",
}

// Java compiles the Java library and a program, which may also use Curator's recipes. source is the path of its file.
// Java returns the command line that runs the program, with these options of the JVM.
func Java(tb testing.TB, source string, options ...string) []string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "java", "javac", "mvn")
	const library = Repository + "/clients/java"
	pom, err := os.ReadFile(library + "/pom.xml")
	if err != nil {
		tb.Fatal(err)
	}
	const profile = "<id>check</id>" // it has a logger and the recipes
	withProfile := strings.Replace(string(pom), profile, profile+"<activation><activeByDefault>true</activeByDefault></activation>", 1)
	dir := tb.TempDir()
	classPath := dir + ":" + zktest.MavenClassPath(tb, "java-library", []byte(withProfile))
	sources, _ := filepath.Glob(library + "/src/main/java/io/github/lockkeeper/*.java") // the pattern is valid
	flags := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-nowarn", "-cp", classPath, "-d", dir, source}
	if out, err := exec.CommandContext(tb.Context(), "javac", append(flags, sources...)...).CombinedOutput(); err != nil {
		tb.Fatalf("compile %s: %v\n%s", source, err, out)
	}
	class := strings.TrimSuffix(filepath.Base(source), ".java")
	return slices.Concat([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath}, options, []string{class})
}
