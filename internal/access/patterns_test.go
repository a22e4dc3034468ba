package access

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestOnlyANewPatternIsRejected(t *testing.T) {
	stored := &znode.Account{Names: []string{"stock/*"}}
	for name, valid := range map[string]bool{
		"orders/*": false, "orders*": false, "*/eu": false, "orders/*/items": false,
		"*": true, "orders": true, "certificates/*.example.com": true, "stock/*": true,
	} {
		if err := rejectPatterns(&znode.Account{Names: []string{"billing", name}}, stored); (err == nil) != valid {
			t.Errorf("the name %q gets the error %v; want it to be valid: %t", name, err, valid)
		}
	}
}
