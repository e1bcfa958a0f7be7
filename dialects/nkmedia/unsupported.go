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
	var refusal *fault
	if ok && q.path() == "media/session/create" {
		if q.values, _, err = parse(m.data, c.fields, q.room); err == nil {
			refusal, _ = faultOf(checkCreate(q.values))
			ok = !refusal.isUnsupported()
		}
	}
	return dialects.Verdict{Name: q.reportedName(refusal), Supported: ok || q.path() == core+"/user/login"}
}

// CheckHTTP implements dialects.Dialect. The protocol has no HTTP API.
func (Dialect) CheckHTTP(string, string, []byte) dialects.Verdict { return dialects.Verdict{} }

// refuseOption refuses an option of an implemented request, such as "type proxy".
func refuseOption(option string) *fault {
	f := refuse(notImplemented)
	f.option = option
	return f
}

// reportedName names a request in the list of unsupported requests, with the option that was refused. f may be nil.
func (q *request) reportedName(f *fault) string {
	if f != nil && f.option != "" {
		return q.path() + " with " + f.option
	}
	return q.path()
}

func (f *fault) isUnsupported() bool {
	return f != nil && (f.Code == notImplemented || f.Code == unknownCommand)
}
