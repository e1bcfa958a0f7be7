package asn

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// CheckFrame implements dialects.Dialect.
func (*Dialect) CheckFrame(f dialects.Frame) dialects.Verdict {
	encoding, _ := rose.Detect(f.Data)
	if m, err := encoding.Decode(f.Data); err == nil && m.Invoke != nil {
		return checkOperation(deref(m.Invoke.OperationID), deref(m.Invoke.OperationName))
	}
	var m struct { // a transcript has placeholders in the envelope's other fields
		Invoke *struct {
			OperationID   int64
			OperationName string
		}
	}
	if json.Unmarshal(f.Data, &m) != nil || m.Invoke == nil {
		return dialects.Verdict{}
	}
	return checkOperation(m.Invoke.OperationID, m.Invoke.OperationName)
}

// CheckHTTP implements dialects.Dialect.
func (d *Dialect) CheckHTTP(_, urlPath string, body []byte) dialects.Verdict {
	routes := d.Requests()
	dir, operation := path.Split(urlPath)
	switch {
	case operation == "" || !slices.Contains(routes, dir+"{operation}"):
		return dialects.Verdict{}
	case slices.Contains(routes, urlPath):
		return dialects.Verdict{Name: operation, Supported: true}
	}
	bare := dialects.Verdict{Name: dialects.MaskSegment(operation), Supported: checkOperation(0, operation).Supported}
	return cmp.Or(d.CheckFrame(dialects.Frame{Data: bytes.TrimSpace(body)}), bare)
}

func checkOperation(id int64, name string) dialects.Verdict {
	_, known := rose.Lookup(id, name)
	return dialects.Verdict{Name: cmp.Or(name, fmt.Sprint("operation ", id)), Supported: known || id == keepAliveID || name == keepAliveName}
}
