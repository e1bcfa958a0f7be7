package spreed

import (
	"encoding/json"
	"slices"
	"strings"

	"dragoman/dialects"
)

// CheckFrame implements dialects.Dialect.
func (Dialect) CheckFrame(f dialects.Frame) dialects.Verdict {
	var r struct{ Type string }
	if json.Unmarshal(f.Data, &r) != nil {
		return dialects.Verdict{}
	}
	return dialects.Verdict{Name: r.Type, Supported: requestHandlers()[r.Type] != nil}
}

// CheckHTTP implements dialects.Dialect. A path outside the API is the page of a room.
func (d Dialect) CheckHTTP(method, path string, _ []byte) dialects.Verdict {
	outsideAPI := func(path string) bool { return !strings.HasPrefix(path, "/api/v1/") }
	if outsideAPI(path) {
		return dialects.Verdict{}
	}
	return dialects.CheckRoute(slices.DeleteFunc(d.Requests(), outsideAPI), method, path)
}
