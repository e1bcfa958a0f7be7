package asn

import (
	"errors"

	"dragoman/dialects/asn/rose"
)

// keepAliveID is the event of another ASN.1 module that web proxy clients send every few seconds (PROTOCOL.md
// 4.2). The server ignores it.
const (
	keepAliveID   = 1706
	keepAliveName = "asnTransportKeepAlive"
)

// invoke is a parsed ROSE invoke.
type invoke struct {
	op       rose.Operation
	argument rose.Value
	event    bool          // gets no response, not even an error
	ignored  bool          // is not executed
	unknown  string        // the name of an operation that does not exist
	problem  *rose.Message // the reject or error to respond with
}

// parseInvoke looks up the operation of an invoke and decodes its argument. broken is the error from decoding the
// envelope, if any (PROTOCOL.md 2.4, 2.5).
func parseInvoke(m *rose.Invoke, broken error) invoke {
	in := invoke{event: m.InvokeID == rose.EventID}
	id, name := deref(m.OperationID), deref(m.OperationName)
	if m.InvokeID < 0 || m.InvokeID > 1<<53-1 {
		in.problem = rose.Refuse(0, rose.MistypedArgument, "invokeID is out of range")
		return in
	}
	if broken != nil {
		in.problem = rose.Refuse(m.InvokeID, rose.MistypedArgument, broken.Error())
		return in
	}
	if id == keepAliveID || name == keepAliveName {
		in.event, in.ignored = true, true
		return in
	}
	op, ok := rose.Lookup(id, name)
	if !ok {
		in.unknown = checkOperation(id, name).Name
		in.problem = rose.Refuse(m.InvokeID, rose.UnrecognisedOperation, "there is no such operation")
		return in
	}
	in.op, in.argument = op, op.Argument()
	in.event = in.event || op.Event()
	in.rejectOnError(m.InvokeID, m.Argument.Into(in.argument))
	return in
}

// rejectOnError sets in.problem if decoding the argument has failed with err.
func (in *invoke) rejectOnError(id int64, err error) {
	if m, ok := errors.AsType[*rose.Mistyped](err); ok {
		in.problem = rose.Refuse(id, rose.MistypedArgument, m.Error())
	} else if err != nil {
		in.problem = rose.Refuse(id, rose.MistypedArgument, "the argument cannot be decoded")
	}
}

// deref returns *p, or the zero value if p is nil.
func deref[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
