package load

import "regexp"

// A limit is a cause of failures that their text reveals.
type limit struct{ pattern, hint string }

const outOfFiles = "it ran out of file descriptors; raise ulimit -n"

func hostLimits() []limit {
	return []limit{
		{`(socket|open|accept4?)[^:]*: too many open files`, outOfFiles},
		{`cannot assign requested address|can't assign requested address|bind: address already in use`,
			"it ran out of local ports; widen net.ipv4.ip_local_port_range, or add targets"},
	}
}

func serverLimits() []limit {
	return []limit{
		{`429|too many`, "a rate limit or a budget of the server; all copies have the same address and accounts"},
	}
}

// explain returns the hint of the first limit that a text names, or "".
func explain(limits []limit, text string) string {
	for _, l := range limits {
		if regexp.MustCompile("(?i)" + l.pattern).MatchString(text) {
			return l.hint
		}
	}
	return ""
}
