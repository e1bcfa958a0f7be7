package whip

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
)

// The media types of request bodies.
const (
	typeSDP      = "application/sdp"
	typeFragment = "application/trickle-ice-sdpfrag"
)

const allowedMethods = "OPTIONS, GET, HEAD, POST, PATCH, DELETE"

// Endpoint implements dialects.WHIP. The last path segment of a PATCH or DELETE identifies the session.
func (s *Service) Endpoint(admit func(*http.Request) (dialects.WHIPSession, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := s.env.CheckOrigin(r); err != nil {
			errorResponse(err).write(w)
			return
		}
		h := w.Header()
		h.Set("Access-Control-Allow-Origin", "*")
		h.Set("Access-Control-Expose-Headers", "Location, ETag, Link, Accept-Patch, Retry-After")
		h.Set("Cache-Control", "no-store")
		res := response{Status: http.StatusNoContent}
		switch r.Method {
		case http.MethodPost:
			res = s.servePost(w, r, admit)
		case http.MethodPatch, http.MethodDelete:
			res = s.serveSession(w, r)
		case http.MethodOptions:
			h.Set("Access-Control-Allow-Methods", allowedMethods)
			h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, If-Match")
			h.Set("Accept-Post", typeSDP)
		case http.MethodGet, http.MethodHead:
		default:
			h.Set("Allow", allowedMethods)
			res = textResponse(http.StatusMethodNotAllowed, "the method is not allowed")
		}
		res.write(w)
	})
}

// servePost starts a session (RFC 9725, 4.2).
func (s *Service) servePost(w http.ResponseWriter, r *http.Request, admit func(*http.Request) (dialects.WHIPSession, error)) response {
	var x *session
	var res response
	d, err := admit(r)
	var room bridge.RoomID // for the log; a path that was refused may contain the stream key
	if err == nil {
		room = d.Join.Room
		var offer string
		if offer, err = s.readBody(w, r, typeSDP); err == nil {
			x = s.newSession(d, bridge.SDP(offer))
			res, err = x.start(r.Context(), r.UserAgent())
		}
	}
	if err != nil {
		s.env.LogRefusedJoin(dialects.Remote(r), room, err.Error())
		return errorResponse(err)
	}
	h := w.Header()
	h.Set("Location", d.Path+"/"+s.sealSession(x.id))
	h.Set("Accept-Patch", typeFragment)
	if s.env.ICE != nil {
		h["Link"] = iceLinks(s.env.ICE())
	}
	return res
}

// serveSession passes a PATCH or DELETE to the node that has the session.
func (s *Service) serveSession(w http.ResponseWriter, r *http.Request) response {
	node, id, ok := s.openSession(path.Base(r.URL.Path))
	if !ok {
		return errorResponse(errNoSession())
	}
	q := request{Session: id, Delete: r.Method == http.MethodDelete}
	if !q.Delete {
		var err error
		if q.Fragment, err = s.readBody(w, r, typeFragment); err != nil {
			return errorResponse(err)
		}
		q.IfMatch = r.Header.Get("If-Match")
	}
	if node != s.opts.Node {
		return s.forward(r.Context(), node, q)
	}
	return s.handle(r.Context(), q)
}

// readBody reads a request body that must have a media type.
func (s *Service) readBody(w http.ResponseWriter, r *http.Request, want string) (string, error) {
	if given, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); given != want {
		return "", statusError{http.StatusUnsupportedMediaType, "the Content-Type must be " + want}
	}
	most := s.limits().Read
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, most))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		s.limited.Add(1)
		return "", statusError{http.StatusRequestEntityTooLarge, fmt.Sprintf("the body is larger than %d bytes (limits.frame)", most)}
	}
	if err != nil {
		return "", &bridge.Error{Code: bridge.BadRequest, Msg: "cannot read the body", Err: err}
	}
	return string(body), nil
}

// iceLinks returns the Link headers that list STUN and TURN servers (RFC 9725, 4.6).
func iceLinks(servers []dialects.ICEServer) (links []string) {
	for _, server := range servers {
		for _, u := range server.URLs {
			link := "<" + u + `>; rel="ice-server"`
			if strings.HasPrefix(u, "turn") && server.Username != "" {
				link += "; username=" + strconv.Quote(server.Username) + "; credential=" + strconv.Quote(server.Credential) + `; credential-type="password"`
			}
			links = append(links, link)
		}
	}
	return links
}
