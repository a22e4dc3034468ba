//go:build linux

package spring

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// quickStart makes a JVM start with less CPU time.
const quickStart = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

// A workspace has copies of the library and the example, and a local Maven repository of its own. So the tests
// neither use nor change an installed library, or build results in the checkout.
type workspace struct {
	checkout string
	env      []string
	mu       sync.Mutex // Maven 3.8 does not coordinate processes that download into one repository
}

func newWorkspace(t *testing.T) *workspace {
	t.Helper()
	w := &workspace{checkout: t.TempDir()}
	for _, project := range []string{"clients/java", "examples/spring"} {
		copySources(t, filepath.Join("../..", project), filepath.Join(w.checkout, project))
	}
	home, err := os.UserHomeDir()
	must(t, err)
	repository, bin := t.TempDir(), t.TempDir()
	linkAllExcept(t, filepath.Join(home, ".m2", "repository"), repository, "io", "github", "lockkeeper")
	must(t, os.Symlink(clustertest.Binary(t), filepath.Join(bin, "lockkeeper")))
	w.env = append(os.Environ(),
		"PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"),
		"MAVEN_OPTS="+os.Getenv("MAVEN_OPTS")+" "+quickStart+" -Dmaven.repo.local="+repository,
	)
	return w
}

// maven runs a command line that begins with mvn, and returns its output.
func (w *workspace) maven(t *testing.T, dir, line string) string {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	words := append(strings.Fields(line), "--batch-mode", "--no-transfer-progress")
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir, cmd.Env = dir, w.env
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, output)
	}
	return string(output)
}

// startJar starts a Java program, which ends with the test.
func startJar(t *testing.T, name, java, jar string, args ...string) *exampletest.Process {
	t.Helper()
	options := append(strings.Fields(quickStart), "-jar", jar)
	return exampletest.Start(t, name, exampletest.Command(java, append(options, args...)...))
}

// startClass is like startJar, but runs another class than the main class of a Spring Boot archive.
func startClass(t *testing.T, java, jar, class string, args ...string) *exampletest.Process {
	t.Helper()
	options := append(strings.Fields(quickStart),
		"-Dloader.main="+class, "-cp", jar, "org.springframework.boot.loader.launch.PropertiesLauncher")
	return exampletest.Start(t, class, exampletest.Command(java, append(options, args...)...))
}

// testZooKeeperRelease checks that a program gets the library's choice of ZooKeeper's client, not Curator's older one.
func testZooKeeperRelease(t *testing.T, jar string) {
	const firstFixedPatch = 5 // of CVE-2026-24281 and CVE-2026-24308
	archive, err := zip.OpenReader(jar)
	must(t, err)
	defer archive.Close()
	found, err := fs.Glob(archive, "BOOT-INF/lib/zookeeper-[0-9]*.jar")
	must(t, err)
	var patch int
	_, err = fmt.Sscanf(strings.Join(found, " "), "BOOT-INF/lib/zookeeper-3.9.%d.jar", &patch)
	if err != nil || patch < firstFixedPatch {
		t.Errorf("the program has %v; want ZooKeeper 3.9.%d or a later patch release", found, firstFixedPatch)
	}
}

// javaWithVirtualThreads returns the path of an installed Java 21 or later, or else "java".
func javaWithVirtualThreads() string {
	found, _ := filepath.Glob("/usr/lib/jvm/*-2[1-9]-*/bin/java") // the pattern is valid
	return append(found, "java")[0]
}

// copySources copies a Maven project without its build results.
func copySources(t *testing.T, from, to string) {
	t.Helper()
	must(t, os.CopyFS(filepath.Join(to, "src"), os.DirFS(filepath.Join(from, "src"))))
	files, err := filepath.Glob(filepath.Join(from, "*.xml"))
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(to, filepath.Base(file)), text, 0o644))
	}
}

// linkAllExcept fills the directory to with links to everything in from, except for one nested directory.
func linkAllExcept(t *testing.T, from, to string, hidden ...string) {
	t.Helper()
	entries, err := os.ReadDir(from)
	if !os.IsNotExist(err) {
		must(t, err)
	}
	must(t, os.MkdirAll(to, 0o755))
	for _, entry := range entries {
		source, link := filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())
		if entry.Name() != hidden[0] {
			must(t, os.Symlink(source, link))
		} else if len(hidden) > 1 {
			linkAllExcept(t, source, link, hidden[1:]...)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
