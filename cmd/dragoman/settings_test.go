package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/admin"
	ahoy "dragoman/dialects/ahoy/client"
)

// setting is a field of bridge.Settings with a value other than its default.
type setting struct {
	key, text string // as an operator writes them
	deferred  bool   // a reload does not change it in an occupied room
}

// sampleSettings gives every field of bridge.Settings a value.
func sampleSettings(t *testing.T) (values bridge.Settings, all []setting) {
	t.Helper()
	for f, v := range reflect.ValueOf(&values).Elem().Fields() {
		key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch to := v.Addr().Interface().(type) {
		case *string:
			*to = "main/" + key // valid for home, too
			if key == "consent" {
				*to = bridge.ConsentAsk
			}
		case *bool:
			*to = true
		case *int:
			*to = 10 + f.Index[0]
		case *time.Duration:
			*to = time.Duration(1+f.Index[0]) * time.Hour
		case *bridge.Role:
			*to = bridge.Listener
		default:
			t.Fatalf("Settings.%s: add its type to this test and to addSettingFlags; a secret is not a setting", f.Name)
		}
		text := fmt.Sprint(v)
		if role, ok := v.Interface().(bridge.Role); ok {
			text = bridge.RoleNames()[role]
		}
		all = append(all, setting{key, text, f.Tag.Get("reload") == "empty"})
	}
	return values, all
}

// settingsCluster starts nodes that share a database and read their rooms from one configuration file.
type settingsCluster struct {
	t          *testing.T
	store      store.Config
	file, keys string
	liveKit    string // URL of a server that refuses all requests
}

func (c *settingsCluster) configure(rooms string) {
	c.file = write(c.t, "dragoman.yaml", fmt.Sprintf(`
dialects: [{name: ahoy, listen: ""}]
livekit: [{name: main, url: "%s", key: k, secret: sixteen-letters-0}]
rooms: [%s]`, c.liveKit, rooms))
}

func (c *settingsCluster) start(name string, seeds ...string) *serve.Server {
	c.t.Helper()
	read := func() (config.Config, error) {
		l, err := config.Load(config.Options{File: c.file, Dev: new(true), Sections: sections()})
		if err != nil {
			return config.Config{}, err
		}
		const free = "127.0.0.1:0"
		l.HTTP.Listen, l.Admin.Listen, l.Media.UDP, l.Media.TCP, l.Cluster.Bind, l.Cluster.Link.Listen = free, free, free, free, free, free
		l.Store.URL, l.Store.Key = bridge.Secret(c.store.URL), c.store.Key
		l.Cluster.Node, l.Cluster.KeyFile, l.Cluster.Seeds = name, c.keys, seeds
		return l.Config, nil
	}
	cfg, err := read()
	if err != nil {
		c.t.Fatal(err)
	}
	s, err := serve.New(cfg, serve.Options{Read: read})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = s.Close() })
	if err := s.Start(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	return s
}

// show waits until a node finds a room, and returns the admin API's response.
func (c *settingsCluster) show(s *serve.Server, room string) map[string]any {
	c.t.Helper()
	var code int
	var text string
	wait(c.t, "the room "+room, func() bool {
		code, text, _ = dragoman("room", "show", room, "-o", "json", "--url="+s.Ports().Admin)
		return code == exitOK
	})
	return parseJSON[map[string]any](c.t, text)
}

func (c *settingsCluster) check(what string, s *serve.Server, room string, all []setting) {
	c.t.Helper()
	shown := c.show(s, room)
	for _, one := range all {
		if got := fmt.Sprint(shown[one.key]); got != one.text {
			c.t.Errorf("%s: the admin API shows %s = %s, want %s", what, one.key, got, one.text)
		}
	}
}

func (c *settingsCluster) join(s *serve.Server, room, password string) {
	c.t.Helper()
	in, err := ahoy.Join(c.t.Context(), ahoy.Config{URL: "ws://" + s.Ports().HTTP + "/ahoy/"}, ahoy.Ticket{Room: room, Name: "Ann", Password: password})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(in.Kill)
}

// checkStored checks the definition of one room and the checkpoint of another.
func (c *settingsCluster) checkStored(kept, temporary bridge.RoomID, values bridge.Settings) {
	c.t.Helper()
	db, err := store.Open(c.t.Context(), c.store)
	if err != nil {
		c.t.Fatal(err)
	}
	defer db.Close()
	if r, err := db.Rooms().Get(c.t.Context(), kept); err != nil || r.Spec.Settings != values {
		c.t.Errorf("the stored room has %+v, %v; want %+v", r.Spec.Settings, err, values)
	}
	var saved bridge.Checkpoint
	wait(c.t, "the checkpoint", func() bool {
		saved, err = db.Checkpoints().Load(c.t.Context(), temporary)
		return err == nil
	})
	if saved.Spec.Settings != values {
		c.t.Errorf("the checkpoint has %+v, want %+v", saved.Spec.Settings, values)
	}
}

// TestEveryRoomSetting checks that each field of bridge.Settings has a flag and a configuration key, and is stored,
// reloaded, replicated and shown. The admin API shows the Info of the running room.
func TestEveryRoomSetting(t *testing.T) {
	values, all := sampleSettings(t)
	var flags, keys []string
	for _, s := range all {
		flags, keys = append(flags, "--"+config.FlagName(s.key)+"="+s.text), append(keys, s.key+": "+s.text)
	}
	liveKit := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(liveKit.Close)
	c := &settingsCluster{
		t: t, store: store.Config{URL: "sqlite:" + filepath.Join(t.TempDir(), "db"), Key: "a key that the nodes share"},
		keys: write(t, "keys", base64.StdEncoding.EncodeToString(make([]byte, 32))), liveKit: "ws://" + liveKit.Listener.Addr().String(),
	}

	// The first node owns all rooms, because it creates them before the second one starts.
	c.configure("{name: empty}, {name: occupied}")
	owner := c.start("a")
	create := slices.Concat([]string{"room", "create", "--moderator-password-file=" + write(t, "pw", "boss"), "--url=" + owner.Ports().Admin}, flags)
	want(t, exitOK, append(create, "kept", "--keep")...)
	want(t, exitOK, append(create, "temporary")...)
	c.check("created", owner, "temporary", all)
	c.checkStored("kept", "temporary", values)
	c.show(owner, "occupied")
	other := c.start("b", owner.Ports().Gossip)
	c.check("on another node", other, "temporary", all)
	c.show(other, "occupied")
	c.join(other, "temporary", "boss")
	c.join(other, "occupied", "")

	c.configure(fmt.Sprintf("{name: empty, %s}, {name: occupied, %[1]s}", strings.Join(keys, ", ")))
	reloaded := want(t, exitOK, "node", "reload", "--url="+other.Ports().Admin)
	var live []setting
	for _, s := range all {
		if s.deferred != strings.Contains(reloaded, "rooms: "+s.key+" of occupied") {
			t.Errorf("%s: deferred is %t, but the reload reports\n%s", s.key, s.deferred, reloaded)
		}
		if !s.deferred {
			live = append(live, s)
		}
	}
	c.check("reloaded while empty", owner, "empty", all)
	c.check("reloaded while occupied", owner, "occupied", live)

	if err := owner.Close(); err != nil {
		t.Fatal(err)
	}
	c.check("failed over", other, "temporary", all)
}

// A node refuses unknown fields, so a request must omit the unset settings that a released node does not know.
func TestNewRoomSettingsAreOmitted(t *testing.T) {
	data, err := json.Marshal(admin.Spec{})
	sent := slices.Sorted(maps.Keys(parseJSON[map[string]any](t, string(data))))
	if err != nil || strings.Join(sent, " ") != "about id max max_bitrate title unlisted waiting_room" {
		t.Errorf("an empty request has %v, %v: a new setting needs omitempty", sent, err)
	}
}
