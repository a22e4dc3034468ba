package httpapi

import (
	"embed"
	"net/http"
	"strings"
	"sync"
)

//go:embed openapi/*.yaml
var openAPIFiles embed.FS

// openAPI returns the OpenAPI 3.1 description. It is split into files of a readable size. Each file continues the YAML text
// before it. The first call joins them, because all commands link this package, and would otherwise start later.
var openAPI = sync.OnceValue(func() []byte {
	return joinOpenAPI(
		"paths", "semaphores", "barriers-paths", "operation-paths", "accounts-paths", "notices-paths", "lists-paths",
		"schemas", "problem-schemas", "barriers-schemas", "operation-schemas", "accounts-schemas", "notices-schemas", "lists-schemas",
		"responses", "barriers-responses", "operation-responses", "accounts-responses", "notices-responses", "lists-responses",
		"tags", "errors",
	)
})

// joinOpenAPI joins the files and inserts the fields of queue-fields.yaml. YAML's own merge keys cannot extend a list
// of parameters, and not every OpenAPI tool reads them.
func joinOpenAPI(names ...string) []byte {
	var text strings.Builder
	for _, name := range names {
		text.WriteString(readOpenAPI(name))
	}
	var properties, parameters string
	for line := range strings.Lines(readOpenAPI("queue-fields")) {
		if name, schema, ok := strings.Cut(strings.TrimSpace(line), ": "); ok && line[0] != '#' {
			properties += "              " + name + ": " + schema + "\n"
			parameters += "        - {name: " + name + ", in: query, schema: " + schema + "}\n"
		}
	}
	return []byte(strings.NewReplacer(
		"              # include queue-fields as properties\n", properties,
		"        # include queue-fields as parameters\n", parameters,
	).Replace(text.String()))
}

func readOpenAPI(name string) string {
	text, _ := openAPIFiles.ReadFile("openapi/" + name + ".yaml") // the tests notice a missing file
	return string(text)
}

var yamlType = []string{"application/yaml"}

func (c *call) openAPI() error {
	c.sendBytes(http.StatusOK, yamlType, c.api.cfg.Revision(), openAPI())
	return nil
}
