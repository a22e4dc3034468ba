//go:build linux

package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A guide's table tells its reader after which errors to retry. The recipe gets an invalid name, and prints the advice of
// the first row that matches its error.
func TestGuidesAdviseNoRetryOfAnInvalidName(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	for _, guide := range []struct {
		example
		row string // takes the place of ROWS in the edits, once for each row; $1 is its error, and $2 its advice
	}{
		{
			example{"docs/programs/sdk.md", "package main", "orders/42", waits, []edit{
				{`"log"`, `"errors"; "log"`}, {`log.Fatal\(err\)`, "ROWS $0"},
			}},
			`if errors.Is(err, $1) { log.Fatal("advice: $2") }; `,
		},
		{
			example{"docs/programs/python.md", "def ship", "orders/42", waits, []edit{
				withoutDefault, {`(?s)with client.*`, "try: exec('''$0''')\nROWS"},
			}},
			"except $1: raise SystemExit(\"advice: $2\")\n",
		},
		{
			example{"docs/programs/typescript.md", "function ship", "orders/42", waits, []edit{
				withoutNodeStep, withoutDefault,
				{`import {`, `import * as errors from "lockkeeper-client"; $0`},
				{`(?s)await locks.*`, "try { $0 } catch (error) { ROWS }"},
			}},
			`if (error instanceof errors.$1) throw new Error("advice: " + "$2"); `,
		},
	} {
		t.Run(guide.page, func(t *testing.T) {
			t.Parallel()
			recipe, _, _ := strings.Cut(strings.SplitN(readPage(t, guide.page), "\n## ", 2)[1], "\n## ")
			var rows []byte
			for _, found := range errorRow.FindAllStringSubmatchIndex(recipe, -1) {
				rows = errorRow.ExpandString(rows, guide.row, recipe, found)
			}
			guide.edits = append(guide.edits, edit{"ROWS", string(rows)})
			r := newRun(t, cluster, guide.programs(t)[0])
			useInvalidName("/orders/42")(r)
			if !regexp.MustCompile(`advice: (Do not retry|Correct the program)`).Match(r.output.Bytes()) {
				t.Error("the row for the error does not advise against a retry")
			}
		})
	}
}

// errorRow matches a row of a recipe's table of errors. Its groups are the error, and the first sentence of the advice.
var errorRow = regexp.MustCompile("(?m)^\\| (?:any other )?`([\\w.]+)`[^|]*\\|[^|]*\\| ([^.|]*)")
