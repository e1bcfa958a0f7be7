package k3k

import (
	"strings"

	"dragoman/dialects"
)

// CheckFrame implements dialects.Dialect.
func (Dialect) CheckFrame(f dialects.Frame) dialects.Verdict {
	e, err := decode(f.Data)
	if err != nil {
		return dialects.Verdict{}
	}
	action := actionOf(e.payload)
	control := e.namespace == nsControl && (controlActions[action] != nil || memberActions[action] != nil)
	return dialects.Verdict{Name: e.requestName(), Supported: control || e.namespace == nsEcho || modules[e.namespace][action] != nil}
}

func (f frame) requestName() string { return f.namespace + "/" + actionOf(f.payload) }

// CheckHTTP implements dialects.Dialect.
func (Dialect) CheckHTTP(method, path string, _ []byte) dialects.Verdict {
	if !strings.HasPrefix(path, "/v1/") && !strings.HasPrefix(path, internalPath+"rooms/") {
		return dialects.Verdict{}
	}
	var patterns []string
	for _, r := range routes {
		patterns = append(patterns, r.fullPattern())
	}
	return dialects.CheckRoute(patterns, method, path)
}

// fullPattern returns the route's pattern relative to the dialect's root.
func (r route) fullPattern() string {
	if strings.Contains(r.pattern, " "+internalPath) {
		return r.pattern
	}
	return strings.Replace(r.pattern, " ", " /v1", 1)
}
