package redis

import (
	"strings"
	"testing"
)

func TestMonitorHidesThePasswordOfMigrate(t *testing.T) {
	n := newKeyspace(t)
	for _, options := range []string{"auth hidden", "COPY AUTH2 user hidden", "auth2 keys hidden replace"} {
		line := string(n.MonitorLine(0, "", batchOf("migrate host 1 k 0 1 " + options + " keys shown")[0]))
		if strings.Contains(line, "hidden") || !strings.Contains(line, "shown") {
			t.Error(line)
		}
	}
}

func TestCommandsThatTakePasswordsRedactThem(t *testing.T) {
	n := newKeyspace(t)
	for _, spec := range n.Table().All {
		if strings.Contains(spec.Usage, "<password>") && spec.Secrets == nil {
			t.Errorf("%s has no Secrets", spec.FullName())
		}
	}
	for _, line := range []string{
		"auth hidden", "follow start host 1 auth hidden", "acl setuser user >hidden", "quorum -- hello 3 auth u hidden",
		"quorum -- quorum -- auth hidden", "config set maxmemory 1 masterauth hidden", "quorum --",
		"sentinel set main auth-pass hidden", "backup settings user/a hidden",
	} {
		if got := string(n.MonitorLine(0, "", batchOf(line)[0])); strings.Contains(got, "hidden") {
			t.Error(got)
		}
	}
}
