package httpapi

import (
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestAuditLogCoversEachChangeByOperators(t *testing.T) {
	for _, r := range routes() {
		if !r.public && access.RequiredRole(r.needs) >= znode.Operator && r.method != http.MethodGet && r.action == "" {
			t.Errorf("%s %s has no action for the audit log", r.method, r.pattern)
		}
	}
}
