package nkmedia

import "dragoman/dialects"

// CheckFrame implements dialects.Dialect.
func (Dialect) CheckFrame(f dialects.Frame) dialects.Verdict {
	m, err := decode(f.Data)
	if err != nil || m.cmd == "" {
		return dialects.Verdict{}
	}
	q := &request{class: m.class, subclass: m.subclass, cmd: m.cmd}
	q.resolveAliases()
	c, ok := commands()[q.path()]
	if ok && q.path() == "media/session/create" {
		if q.values, _, err = parse(m.data, c.fields, q.room); err == nil {
			f, _ := faultOf(checkCreate(q.values))
			ok = !f.isUnsupported()
		}
	}
	return dialects.Verdict{Name: q.reportedName(), Supported: ok || q.path() == core+"/user/login"}
}

// CheckHTTP implements dialects.Dialect. The protocol has no HTTP API.
func (Dialect) CheckHTTP(string, string, []byte) dialects.Verdict { return dialects.Verdict{} }

// reportedName names a request in the list of unsupported requests.
func (q *request) reportedName() string {
	if kind := q.values.text("type"); kind != "" {
		return q.path() + " with type " + kind
	}
	return q.path()
}

func (f *fault) isUnsupported() bool {
	return f != nil && (f.Code == notImplemented || f.Code == unknownCommand)
}
