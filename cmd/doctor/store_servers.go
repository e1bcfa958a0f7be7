package doctor

import (
	"fmt"

	"dragoman/bridge/store"
	"dragoman/cmd/serve"
)

// describeServers grades the result of serve.ListStoreServers. describeStore reports an error, and a lack of usable servers.
func describeServers(s store.Servers, err error) (found []Finding) {
	const what = "database servers"
	if err != nil || s.Used == nil {
		return nil
	}
	for _, extra := range s.Extra {
		text := fmt.Sprintf("%v is a second writable server; the node uses %v", extra, s.Used)
		found = append(found, Finding{what, "fail", text, serve.ExtraServerAdvice})
	}
	switch {
	case s.Hosts == 1:
	case s.LacksTimeline():
		found = append(found, Finding{
			what, "warn", s.Used.Name + " does not reveal its timeline, so the nodes cannot recognize a former primary",
			"grant the user EXECUTE on pg_control_system, pg_current_wal_lsn and pg_walfile_name, or use one address that moves to the primary",
		})
	case len(found) == 0:
		found = append(found, Finding{what, "ok", fmt.Sprintf("only %v accepts writes", s.Used), ""})
	}
	return found
}
