package main

import (
	"testing"

	"dragoman/cmd/serve"
	"dragoman/config"
)

func TestUserRevoke(t *testing.T) {
	loaded, err := config.Load(config.Options{Sections: sections(), File: write(t, "c.yaml", `
http: {listen: '127.0.0.1:0'}
media: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: [127.0.0.1]}
admin: {listen: '127.0.0.1:0', keys: [{name: ops, key: a-key-that-may-do-everything}, {name: viewer, key: a-key-that-may-only-read-things, read_only: true}]}
store: {temporary: true}
`)})
	if err != nil {
		t.Fatal(err)
	}
	s, err := serve.New(loaded.Config, serve.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Setenv("DRAGOMAN_ADMIN_URL", s.Ports().Admin)
	t.Setenv("DRAGOMAN_ADMIN_KEY", "a-key-that-may-only-read-things")
	want(t, exitRefused, "user", "revoke", "file:ann")
	want(t, exitRefused, "user", "list")
	want(t, exitRefused, "user", "show", "file:ann")
	want(t, exitRefused, "user", "transfer", "file:ann", "file:ben")
	t.Setenv("DRAGOMAN_ADMIN_KEY", "a-key-that-may-do-everything")
	contains(t, want(t, exitOK, "user", "revoke", "file:ann"), "revoked the logins of file:ann", "refused until", "nothing matched file:ann")
	contains(t, want(t, exitOK, "user", "revoke", "oidc:login.example.org/17", "--refuse-undated", "0", "-o", "json"), `"other_versions": []`)
	want(t, exitFailed, "user", "revoke", "ann")
	want(t, exitNotFound, "user", "revoke", "ann@example.org")
	want(t, exitUsage, "user", "revoke")
}
