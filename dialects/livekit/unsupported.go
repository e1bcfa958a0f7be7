package livekit

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/dialects"
)

const twirpPrefix = "/twirp/"

// CheckFrame implements dialects.Dialect. It decodes only the request's type.
func (*Dialect) CheckFrame(f dialects.Frame) dialects.Verdict { return checkFrame(f) }

func checkFrame(f dialects.Frame) dialects.Verdict {
	name := requestName(f)
	handled := requests[protoreflect.Name(name)] != nil
	return dialects.Verdict{Name: name, Supported: handled || name == "update_layers"}
}

// requestName returns the name of a SignalRequest's field, or "" if the frame has none.
func requestName(f dialects.Frame) string {
	if f.Binary {
		number, _, length := protowire.ConsumeField(f.Data)
		if length < 0 {
			return ""
		}
		if field := requestOneof.Fields().ByNumber(number); field != nil {
			return string(field.Name())
		}
		return fmt.Sprint("field ", number)
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(f.Data, &members) != nil || len(members) != 1 {
		return ""
	}
	name := slices.Collect(maps.Keys(members))[0]
	if field := requestOneof.Fields().ByJSONName(name); field != nil {
		return string(field.Name())
	}
	return name
}

// reportIfUnsupported lists a frame for the operator if the dialect does not implement its request.
func reportIfUnsupported(c *dialects.Conn, f dialects.Frame) {
	if v := checkFrame(f); v.Unsupported() {
		c.ReportUnsupported(v.Name)
	}
}

// unimplementedMethods are the Twirp methods that refuse every call.
var unimplementedMethods = []protoreflect.Name{
	"StartWebEgress", "CreateSIPParticipant", "TransferSIPParticipant",
	"CreateSIPOutboundTrunk", "UpdateSIPOutboundTrunk", "GetSIPOutboundTrunk", "ListSIPOutboundTrunk",
	"StartSIPSensitiveInput", "StopSIPSensitiveInput", "ListSIPSensitiveInputs",
}

// CheckHTTP implements dialects.Dialect. It does not check a call's arguments.
func (*Dialect) CheckHTTP(_, path string, _ []byte) dialects.Verdict { return checkCall(path) }

func checkCall(path string) dialects.Verdict {
	call, ok := strings.CutPrefix(path, twirpPrefix+"livekit.")
	if !ok {
		return dialects.Verdict{}
	}
	service, method, _ := strings.Cut(call, "/")
	for _, file := range []protoreflect.FileDescriptor{
		livekit.File_livekit_room_proto, livekit.File_livekit_egress_proto, livekit.File_livekit_ingress_proto,
		livekit.File_livekit_sip_proto, livekit.File_livekit_agent_dispatch_proto,
	} {
		s := file.Services().ByName(protoreflect.Name(service))
		if s == nil {
			continue
		}
		if m := s.Methods().ByName(protoreflect.Name(method)); m != nil {
			return dialects.Verdict{Name: call, Supported: !slices.Contains(unimplementedMethods, m.Name())}
		}
		return dialects.Verdict{Name: service + "/" + dialects.MaskSegment(method)}
	}
	return dialects.Verdict{Name: dialects.MaskSegment(service) + "/" + dialects.MaskSegment(method)}
}

// reportingMux is a Mux whose Twirp routes report the calls that they refuse as unknown or unsupported.
type reportingMux struct {
	dialects.Mux
	env *dialects.Env
}

func newReportingMux(mux dialects.Mux, env *dialects.Env) reportingMux {
	mux.HandleFunc(twirpPrefix, func(w http.ResponseWriter, r *http.Request) { // an unknown service
		env.ReportUnsupported(r, checkCall(r.URL.Path).Name)
		http.NotFound(w, r)
	})
	return reportingMux{mux, env}
}

// Handle implements dialects.Mux.
func (m reportingMux) Handle(pattern string, h http.Handler) {
	if !strings.HasPrefix(pattern, twirpPrefix) {
		m.Mux.Handle(pattern, h)
		return
	}
	m.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(&reportingWriter{ResponseWriter: w, env: m.env, request: r}, r)
	})
}

// reportingWriter inspects a Twirp error, which is always JSON and written in one piece.
type reportingWriter struct {
	http.ResponseWriter
	env     *dialects.Env
	request *http.Request
	failed  bool
}

func (w *reportingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *reportingWriter) WriteHeader(status int) {
	w.failed = status >= http.StatusBadRequest
	w.ResponseWriter.WriteHeader(status)
}

func (w *reportingWriter) Write(body []byte) (int, error) {
	var e struct {
		Code twirp.ErrorCode
		Meta struct{ Argument string }
	}
	if w.failed && json.Unmarshal(body, &e) == nil {
		v := checkCall(w.request.URL.Path)
		if v.Supported && e.Meta.Argument != "" {
			v.Name += " with " + e.Meta.Argument
		}
		if e.Code == twirp.Unimplemented || e.Code == twirp.BadRoute && !v.Supported {
			w.env.ReportUnsupported(w.request, v.Name)
		}
	}
	return w.ResponseWriter.Write(body)
}
