//go:build linux

package zkclients

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// javaClassPath has the classes of ZooKeeper and Curator, and their dependencies, from Debian's packages.
const javaClassPath = "/usr/share/java/zookeeper.jar:/usr/share/java/zookeeper-jute.jar:" +
	"/usr/share/java/curator-client.jar:/usr/share/java/curator-framework.jar:/usr/share/java/curator-recipes.jar:" +
	"/usr/share/java/guava.jar:/usr/share/java/failureaccess.jar:/usr/share/java/netty-all.jar:" +
	"/usr/share/java/slf4j-api.jar:/usr/share/java/slf4j-nop.jar:/usr/share/java/commons-cli.jar"

// javaCommand returns the command line of a small JVM that starts quickly. SASL is off because the client would
// look up its server's name in DNS to find the principal.
func javaCommand(classPath string, args ...string) []string {
	return slices.Concat([]string{"java", "-Xmx256m"}, zktest.JavaFlags(), []string{"-Dzookeeper.sasl.client=false", "-cp", classPath}, args)
}

func needCurator(t *testing.T) {
	t.Helper()
	if _, err := os.Stat("/usr/share/java/curator-recipes.jar"); err != nil {
		skiptest.SkipMissing(t, "Apache Curator (libcurator-recipes-java)")
	}
	skiptest.RequirePrograms(t, "java", "javac")
}

// compileCuratorPrograms compiles testdata/java. It returns the class path of Curator and the programs.
func compileCuratorPrograms(t *testing.T) string {
	t.Helper()
	needCurator(t)
	sources, err := filepath.Glob("testdata/java/*.java")
	if err != nil {
		t.Fatal(err)
	}
	return compileJava(t, javaClassPath, sources...)
}

// compiling prevents parallel tests from compiling the same sources twice.
var compiling sync.Mutex

// compileJava compiles sources that use the jars in classPath, and returns classPath with the compiled classes
// added. The classes are cached until a source, a jar or the compiler changes.
func compileJava(t *testing.T, classPath string, sources ...string) string {
	t.Helper()
	dir := filepath.Join(zktest.CacheDir(t), "classes-"+compileKey(t, classPath, sources))
	compiling.Lock()
	defer compiling.Unlock()
	if _, err := os.Stat(dir); err == nil {
		return classPath + ":" + dir
	}
	output, err := os.MkdirTemp(filepath.Dir(dir), "compiling-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(output)
	args := []string{"-nowarn", "-proc:none", "-cp", classPath, "-d", output}
	for _, flag := range zktest.JavaFlags() {
		args = append(args, "-J"+flag)
	}
	if out, err := exec.CommandContext(t.Context(), "javac", append(args, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// The rename fails if another process has cached the same classes in the meantime.
	if err := os.Rename(output, dir); err != nil && !os.IsExist(err) {
		t.Fatal(err)
	}
	return classPath + ":" + dir
}

// compileKey returns a hash of the sources, and of the sizes and times of the compiler and the jars.
func compileKey(t *testing.T, classPath string, sources []string) string {
	t.Helper()
	javac, err := exec.LookPath("javac")
	if err != nil {
		t.Fatal(err)
	}
	hash := sha256.New()
	for _, file := range append(filepath.SplitList(classPath), javac) {
		if info, err := os.Stat(file); err == nil { // Java, too, ignores missing jars
			fmt.Fprintln(hash, file, info.Size(), info.ModTime().UnixNano())
		}
	}
	for _, source := range sources {
		text, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(hash, "%s %q\n", source, text)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
