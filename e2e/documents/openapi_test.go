package documents

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"dragoman/bridge/directory"
	"dragoman/bridge/history"
	"dragoman/bridge/persist"
	"dragoman/bridge/usage"
	"dragoman/config"
	"dragoman/dialects/admin"
	ahoy "dragoman/dialects/ahoy/client"
	"dragoman/e2e/node"
)

func loadOpenAPI(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	if err == nil {
		err = doc.Validate(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

func documentedRoutes(doc *openapi3.T) (routes []string) {
	for path, item := range doc.Paths.Map() {
		for method := range item.Operations() {
			routes = append(routes, method+" "+path)
		}
	}
	slices.Sort(routes)
	return routes
}

// routesIn returns the sorted routes that the files contain as string literals.
func routesIn(t *testing.T, glob string) (routes []string) {
	t.Helper()
	files, err := filepath.Glob(glob)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`"((?:GET|POST|PUT|PATCH|DELETE) /\S+?)"`).FindAllSubmatch(text, -1) {
			routes = append(routes, string(m[1]))
		}
	}
	slices.Sort(routes)
	return slices.Compact(routes)
}

func TestOpenAPIRoutes(t *testing.T) {
	documented := documentedRoutes(loadOpenAPI(t))
	if mounted := routesIn(t, "../../dialects/admin/*.go"); !slices.Equal(mounted, documented) {
		t.Errorf("the admin API mounts\n%q\nbut openapi.yaml has\n%q", mounted, documented)
	}
}

// TestOpenAPIFields also covers the fields that are omitted when empty.
func TestOpenAPIFields(t *testing.T) {
	types := map[string]any{
		"Spec": admin.Spec{}, "Room": admin.Room{}, "Participant": admin.Participant{}, "Stream": admin.Stream{}, "Way": admin.JoinMethod{},
		"Kick": admin.Kick{}, "Mute": admin.Mute{}, "Lock": admin.Lock{}, "Move": admin.Move{}, "Passwords": admin.Passwords{},
		"Admit": admin.Admit{}, "LinkRequest": admin.LinkRequest{}, "Link": admin.Link{},
		"Bans": admin.Bans{}, "Ban": admin.Ban{},
		"Grants": admin.Grants{}, "Grant": admin.Grant{}, "GrantSession": admin.GrantSession{}, "UnsupportedRequest": admin.UnsupportedRequest{},
		"InviteRequest": admin.InviteRequest{}, "Invite": admin.Invite{}, "Revoke": admin.Revoke{}, "Revoked": admin.Revoked{},
		"Breakouts": admin.Breakouts{}, "Group": admin.Group{}, "OpenBreakouts": admin.OpenBreakouts{}, "GroupSpec": admin.GroupSpec{},
		"Assignment": admin.Assignment{}, "StreamKeyRequest": admin.StreamKeyRequest{}, "StreamKey": admin.StreamKey{}, "StreamKeys": admin.StreamKeys{},
		"BreakoutMessage": admin.BreakoutMessage{}, "RecordingLinkRequest": admin.RecordingLinkRequest{},
		"DialIn": admin.DialIn{}, "DialInRequest": admin.DialInRequest{},
		"Restore": admin.Restore{}, "Restored": admin.Restored{}, "Credential": admin.Credential{},
		"Owner": admin.Owner{}, "Users": admin.Users{}, "User": directory.User{}, "UserDetails": admin.UserDetails{}, "OwnedRoom": admin.OwnedRoom{},
		"UserTransfer": admin.UserTransfer{}, "UserTransferred": admin.UserTransferred{},

		"ClientReport": admin.ClientReport{}, "DialectUse": admin.DialectUse{}, "ClientUse": usage.ClientSummary{}, "Loss": admin.Loss{},
		"Unanswered": admin.Unanswered{},
		"Node":       admin.Node{}, "Drain": admin.Drain{}, "RoomData": persist.RoomData{},
		"Load": admin.Load{}, "Reloaded": admin.Reloaded{}, "Pending": admin.Pending{}, "Peer": admin.Peer{}, "Peering": admin.Peering{},
		"Traffic": admin.Traffic{}, "LayerTraffic": admin.LayerTraffic{}, "FailedConnection": admin.FailedConnection{},
		"StartRecording": admin.StartRecording{}, "MediaRecordings": admin.MediaRecordings{}, "MediaRecording": admin.MediaRecording{},
		"StartLiveStream": admin.StartLiveStream{}, "LiveStreamChange": admin.LiveStreamChange{}, "LiveStreams": admin.LiveStreams{},
		"LiveStream": admin.LiveStream{}, "LiveOutput": admin.LiveOutput{}, "WatchLink": admin.WatchLink{},
		"HistoryPage": admin.HistoryPage{}, "CallMeeting": history.Meeting{}, "CallParticipant": history.Participant{},
		"CallRecord": history.Record{}, "CallSeries": history.Series{}, "CallSample": history.Sample{},
		"Transcripts": admin.Transcripts{}, "Tap": admin.Tap{}, "TranscriptFile": admin.TranscriptFile{},
	}
	for name, schema := range loadOpenAPI(t).Components.Schemas {
		if slices.Contains([]string{"Error", "RoomPatch", "Absence"}, name) { // no exported struct; TestOpenAPIResponses covers them
			continue
		}
		if schema.Value.Items != nil {
			schema = schema.Value.Items
		}
		if types[name] == nil {
			t.Errorf("schema %s has no Go type in this test", name)
			continue
		}
		var fields []string
		for _, f := range reflect.VisibleFields(reflect.TypeOf(types[name])) {
			if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag != "" && tag != "-" {
				fields = append(fields, tag)
			}
		}
		fields = slices.Compact(slices.Sorted(slices.Values(fields))) // a field may hide an embedded one of the same JSON name
		if documented := slices.Sorted(maps.Keys(schema.Value.Properties)); !slices.Equal(fields, documented) {
			t.Errorf("%s has the fields %q, but openapi.yaml has %q", name, fields, documented)
		}
	}
}

// apiClient sends requests to a node and validates them and their responses.
type apiClient struct {
	t      *testing.T
	doc    *openapi3.T
	base   string
	params map[string]string
	called []string
}

// call returns the response's JSON body, if it has one.
func (c *apiClient) call(route, body string, wantStatus int) []byte {
	c.t.Helper()
	c.called = append(c.called, route)
	method, pattern, _ := strings.Cut(route, " ")
	path := pattern
	for name, value := range c.params {
		path = strings.ReplaceAll(path, "{"+name+"}", value)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	pattern, _, _ = strings.Cut(pattern, "?")
	item := c.doc.Paths.Value(pattern)
	input := &openapi3filter.RequestValidationInput{
		Request: req, PathParams: c.params, Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
		Route: &routers.Route{Spec: c.doc, Path: pattern, PathItem: item, Method: method, Operation: item.GetOperation(method)},
	}
	if err := openapi3filter.ValidateRequest(ctx, input); err != nil {
		c.t.Fatalf("%s: %v", route, err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	var data []byte
	contentType := resp.Header.Get("Content-Type")
	isJSON := strings.HasPrefix(contentType, "application/json")
	if isJSON { // the others may be endless streams
		if data, err = io.ReadAll(resp.Body); err != nil {
			c.t.Fatal(err)
		}
	}
	if resp.StatusCode != wantStatus {
		c.t.Fatalf("%s: status %d, want %d: %s", route, resp.StatusCode, wantStatus, data)
	}
	if r := input.Route.Operation.Responses.Status(wantStatus); wantStatus < 300 && (r == nil || contentType != "" && r.Value.Content.Get(contentType) == nil) {
		c.t.Errorf("%s: status %d with content type %q is not documented", route, wantStatus, contentType)
	}
	err = openapi3filter.ValidateResponse(ctx, &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: resp.StatusCode, Header: resp.Header, Body: io.NopCloser(bytes.NewReader(data)),
		Options: &openapi3filter.Options{ExcludeResponseBody: !isJSON},
	})
	if err != nil {
		c.t.Errorf("%s: %v", route, err)
	}
	return data
}

func decode[T any](t *testing.T, data []byte) (v T) {
	t.Helper()
	if err := json.Unmarshal(data, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

func callUsers(c *apiClient, site string) {
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, name := range []string{"ann", "ben"} {
		resp, err := web.Post(site+"/lobby/home/api/session", "application/json", strings.NewReader(`{"user": "`+name+`", "password": "any"}`))
		if err != nil {
			c.t.Fatal(err)
		}
		resp.Body.Close()
	}
	c.params["user"] = "open:ann"
	c.call("GET /api/v1/users", "", 200)
	c.call("GET /api/v1/users/{user}", "", 200)
	c.call("POST /api/v1/users/transfer", `{"from": "open:ann", "to": "open:ben"}`, 200)
}

func callRecorder(c *apiClient) {
	const one = "/api/v1/recorder/{id}"
	c.params["id"], c.params["name"] = decode[admin.MediaRecording](c.t, c.call("POST /api/v1/recorder", `{"room": "demo"}`, 201)).ID, "mix.ogg"
	c.call("GET /api/v1/recorder", "", 200)
	c.call("GET "+one, "", 200)
	c.call("GET "+one+"/files/{name}", "", 404)
	c.call("POST "+one+"/files/{name}/download", "", 404)
	c.call("GET "+one+"/files/{name}/download", "", 404)
	link := decode[admin.Link](c.t, c.call("POST "+one+"/links", `{"valid_for": "1h"}`, 201))
	c.call("POST "+one+"/links/revoke", `{"key": "`+link.Key+`"}`, 204)
	c.call("DELETE "+one+"/links", "", 204)
	c.call("POST "+one+"/retry", `{}`, 400)
	c.call("POST "+one+"/move", `{}`, 400)
	c.call("GET /api/v1/recorder/unshared", "", 200)
	c.call("DELETE "+one, "", 400)
	for _, action := range []string{"pause", "resume", "stop"} {
		c.call("POST "+one+"/"+action, `{}`, 200)
	}
}

func callLive(c *apiClient) {
	const one = "/api/v1/live/{id}"
	c.call("GET "+one, "", 404) // a plain recording
	c.params["id"] = decode[admin.LiveStream](c.t, c.call("POST /api/v1/live", `{"room": "demo", "watch": true}`, 201)).ID
	c.call("POST "+one+"/change", `{"hls": "demo.m3u8", "layout": "speaker"}`, 200)
	c.call("GET /api/v1/live", "", 200)
	c.call("GET "+one, "", 200)
	c.call("POST /api/v1/rooms/{room}/watch-link", `{}`, 200)
	c.call("DELETE /api/v1/rooms/{room}/watch-link", "", 204)
	c.call("DELETE "+one, "", 400)
	c.call("POST "+one+"/stop", `{}`, 200)
}

func TestOpenAPIResponses(t *testing.T) {
	n := node.Cluster(t, 1, node.FakeStreams, func(c *config.Config) { c.Transcripts.Dir = t.TempDir() })[0]
	c := &apiClient{t: t, doc: loadOpenAPI(t), base: n.Admin(), params: map[string]string{"room": "demo", "server": "main", "kind": "heap"}}
	const room = "/api/v1/rooms/{room}"

	invite := decode[admin.Invite](t, c.call("POST "+room+"/invites", `{"valid_for": "1h"}`, 201))
	c.call("POST "+room+"/invites/revoke", `{"code": "`+invite.Code+`"}`, 204)
	c.call("POST /api/v1/rooms", `{"id": "demo", "limit": "1h", "secrets": {"speaker": "open sesame"}}`, 201)
	c.call("POST /api/v1/rooms", `{"id": "demo"}`, 409)
	c.call("POST /api/v1/transcripts", `{"room": "demo", "on": true}`, 200)
	ann, err := ahoy.Join(t.Context(), ahoy.Config{URL: "ws" + strings.TrimPrefix(n.URL(), "http") + "/ahoy/"}, ahoy.Ticket{Room: "demo", Name: "Ann"})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	c.params["id"] = decode[admin.Room](t, c.call("GET "+room, "", 200)).Participants[0].ID
	for _, path := range []string{
		"/api/v1/rooms", room + "/card", "/api/v1/peerings", "/api/v1/nodes", "/api/v1/traffic", "/api/v1/failures", "/api/v1/unsupported", "/api/v1/transcripts",
		"/api/v1/profiles/{kind}",
		"/api/v1/participants/{id}/wire", "/api/v1/events", "/api/v1/version", "/livez", "/readyz", "/loadz", "/startupz", "/metrics",
	} {
		c.call("GET "+path, "", 200)
	}
	participant := `"participant": "` + c.params["id"] + `"`
	c.call("POST "+room+"/admit", `{`+participant+`}`, 400) // not waiting
	link := decode[admin.Link](t, c.call("POST "+room+"/links", `{"moderator": true, "valid_for": "1h"}`, 201))
	c.call("POST "+room+"/links/revoke", `{"key": "`+link.Key+`"}`, 204)
	c.params["grant"] = string(decode[admin.Link](t, c.call("POST "+room+"/links", `{"moderator": true}`, 201)).ID)
	c.call("GET "+room+"/grants", "", 200)
	c.call("DELETE "+room+"/grants/{grant}", "", 204)
	c.call("POST "+room+"/passwords", `{"secrets": {"moderator": "new"}}`, 204)
	c.call("POST "+room+"/passwords", `{"remove": ["moderator"]}`, 204)
	c.call("PATCH "+room, `{"title": "Changed", "max": 20}`, 200)
	c.call("POST "+room+"/lock", `{"on": true}`, 204)
	c.call("POST "+room+"/mute", `{"track": "audio", "force": true}`, 204)
	c.call("POST "+room+"/move", `{`+participant+`, "room": "other"}`, 204)
	c.call("POST "+room+"/breakouts", `{"count": 2, "duration": "5m"}`, 201)
	c.call("GET "+room+"/breakouts", "", 200)
	c.call("POST "+room+"/breakouts/assign", `{`+participant+`}`, 204)
	c.call("POST "+room+"/breakouts/message", `{"text": "Two minutes left"}`, 204)
	c.call("DELETE "+room+"/breakouts", "", 204)
	c.call("POST "+room+"/kick", `{`+participant+`, "ban": true}`, 204)
	c.call("GET "+room+"?departed=true", "", 200)
	c.params["ban"] = string(decode[admin.Bans](t, c.call("GET "+room+"/bans", "", 200)).Bans[0].ID)
	c.call("DELETE "+room+"/bans/{ban}", "", 204)
	c.call("DELETE "+room+"/bans", "", 204)
	c.call("POST "+room+"/peerings", `{"server": "main"}`, 501)
	c.call("DELETE "+room+"/peerings/{server}", "", 501)
	c.params["file"] = decode[admin.Transcripts](t, c.call("POST /api/v1/transcripts", `{"room": "demo", "on": false}`, 200)).Files[0].Name
	c.call("GET /api/v1/transcripts/{file}", "", 200)
	c.call("DELETE /api/v1/transcripts/{file}", "", 204)
	callRecorder(c)
	callLive(c)
	c.call("GET /api/v1/clients", "", 200)
	c.call("GET /api/v1/history", "", 200)
	c.call("GET /api/v1/history/{id}", "", 404)
	c.params["id"] = decode[admin.StreamKey](t, c.call("POST /api/v1/stream-keys", `{"room": "demo", "valid_for": "1h"}`, 201)).ID
	c.call("GET /api/v1/stream-keys", "", 200)
	c.call("DELETE /api/v1/stream-keys/{id}", "", 204)
	c.call("POST /api/v1/rooms/{room}/dial-in", `{"id": "1234567890"}`, 201)
	c.call("GET /api/v1/rooms/{room}/dial-in", "", 200)
	c.call("DELETE /api/v1/rooms/{room}/dial-in", "", 204)
	callUsers(c, n.URL())
	c.call("POST /api/v1/users/revoke", `{"user": "file:ann"}`, 200)
	c.call("POST /api/v1/users/restore", `{"user": "file:ann"}`, 200)
	c.call("GET /api/v1/nodes/pending", "", 200)
	c.params["node"] = "unknown"
	c.call("DELETE /api/v1/nodes/{node}", "", 404)
	c.call("GET /api/v1/removed-rooms", "", 200)
	c.call("DELETE /api/v1/removed-rooms/{room}", "", 409)
	c.call("POST /api/v1/nodes/reload", `{}`, 200)
	c.call("POST /api/v1/nodes/drain", `{"on": false}`, 204)
	c.call("POST "+room+"/close", `{}`, 204)
	c.call("POST /api/v1/rooms", `{"id": "demo", "keep": true}`, 201)
	c.call("DELETE "+room, "", 204)

	for _, route := range documentedRoutes(c.doc) {
		if !slices.Contains(c.called, route) {
			t.Errorf("this test does not call %s", route)
		}
	}
}
