package sdkhook

import (
	"reflect"
	"sync/atomic"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/livekit/server-sdk-go/v2/signalling"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"
)

// These are all the unexported fields of the SDK and of Pion that the federation uses. TestFieldsExist resolves each.
var (
	Engine        = declareField[lksdk.Room, lksdk.RTCEngine]("engine")
	Signalling    = declareField[lksdk.Room, signalling.Signalling]("engine", "signalling")
	publisher     = declareField[lksdk.Room, webrtc.PeerConnection]("engine", "publisher", "pc")
	subscriber    = declareField[lksdk.Room, webrtc.PeerConnection]("engine", "subscriber", "pc")
	Transceiver   = declareField[lksdk.LocalTrack, webrtc.RTPTransceiver]("transceiver")
	Interceptor   = declareField[webrtc.PeerConnection, interceptor.Interceptor]("api", "interceptor")
	MediaEngine   = declareField[webrtc.PeerConnection, webrtc.MediaEngine]("api", "mediaEngine")
	settingEngine = declareField[webrtc.PeerConnection, webrtc.SettingEngine]("api", "settingEngine")
	srtpSession   = declareField[webrtc.DTLSTransport, atomic.Value]("srtpSession")
	srtcpSession  = declareField[webrtc.DTLSTransport, atomic.Value]("srtcpSession")
)

// declarations lists the fields above for their test.
var declarations []declaration

type declaration struct {
	owner, target reflect.Type
	path          []string
}

// Field is a path of unexported pointer fields from an Owner to a T or a *T.
type Field[Owner, T any] struct{ path []string }

func declareField[Owner, T any](path ...string) Field[Owner, T] {
	declarations = append(declarations, declaration{reflect.TypeFor[Owner](), reflect.TypeFor[T](), path})
	return Field[Owner, T]{path}
}

// Of returns the owner's field, or nil if a pointer on the path is nil or the library has no such field.
func (f Field[Owner, T]) Of(owner *Owner) *T {
	v := reflect.ValueOf(owner)
	for _, name := range f.path {
		if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
			return nil
		}
		v = v.Elem().FieldByName(name)
	}
	if v.CanAddr() && v.Type() == reflect.TypeFor[T]() {
		v = v.Addr()
	}
	if !v.IsValid() || v.Type() != reflect.TypeFor[*T]() {
		return nil
	}
	return (*T)(v.UnsafePointer())
}
