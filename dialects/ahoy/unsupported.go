package ahoy

import "dragoman/dialects"

// CheckFrame implements dialects.Dialect.
func (Dialect) CheckFrame(f dialects.Frame) dialects.Verdict {
	m, err := decode(f.Data)
	if err != nil {
		return dialects.Verdict{}
	}
	return dialects.Verdict{Name: m.kind, Supported: requests[m.kind] != nil || responseHandlers[m.kind] != nil}
}

// CheckHTTP implements dialects.Dialect. The protocol has no HTTP API.
func (Dialect) CheckHTTP(string, string, []byte) dialects.Verdict { return dialects.Verdict{} }
