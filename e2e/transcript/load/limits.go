package load

import "regexp"

// A limit is a cause of failures that their text reveals. The hint may refer to groups of the pattern.
type limit struct {
	pattern *regexp.Regexp
	hint    string
}

const outOfFiles = "it ran out of file descriptors; raise ulimit -n"

// hostLimits are those of the load generator.
var hostLimits = []limit{
	{regexp.MustCompile(`too many open files`), outOfFiles},
	{
		regexp.MustCompile(`(cannot|can't) assign requested address|bind: address already in use`),
		"it ran out of local ports; widen net.ipv4.ip_local_port_range, or add targets",
	},
}

const oneAddress = "all copies have one address and the same accounts, so they share the server's "

// serverLimits lists the specific limits first, because some dialects have one error for all.
var serverLimits = []limit{
	{regexp.MustCompile(`\((budget\.\w+|limits\.unused_rooms|dialects\.k3k\.limits\.tickets)\)`), oneAddress + "$1; raise it on the target"},
	{regexp.MustCompile(`\(((?:dialects\.\w+\.)?limits\.\w+)\)`), "the server has reached $1"},
	{
		regexp.MustCompile(`(?i)too.many.(attempts|requests)|status 429`),
		oneAddress + "rate limits; check the passwords, and the keys brake and budget",
	},
	{
		regexp.MustCompile(`(?i)server is (full|busy)|service.unavailable|\b(status|got) 503\b`),
		"the server refuses clients at its capacity (load.busy, load.full, limits.connections), or is draining; see its log",
	},
}

// explain returns the hint of the first limit that a text names, or "".
func explain(limits []limit, text string) string {
	for _, l := range limits {
		if match := l.pattern.FindStringSubmatchIndex(text); match != nil {
			return string(l.pattern.ExpandString(nil, l.hint, text, match))
		}
	}
	return ""
}
