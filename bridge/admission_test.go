package bridge

import (
	"fmt"
	"testing"
)

// TestRoleBySecret checks the table of dialects/ahoy/PROTOCOL.md 4.3. The three characters stand for the
// moderator, speaker and listener secrets: a letter is a configured secret, a dash is none.
func TestRoleBySecret(t *testing.T) {
	const (
		wrong = NoRole     // WrongSecret
		none  = Role(0xff) // Unauthenticated
	)
	rows := []struct {
		secrets string
		given   Secret
		want    Role
	}{
		// No secrets.
		{"---", "", Moderator},
		{"---", "x", Moderator},
		// Only a moderator secret.
		{"m--", "", Speaker},
		{"m--", "m", Moderator},
		{"m--", "x", wrong},
		// Only a speaker secret.
		{"-s-", "", Listener},
		{"-s-", "s", Moderator},
		{"-s-", "x", wrong},
		// Only a listener secret.
		{"--l", "", Moderator},
		{"--l", "l", Listener},
		{"--l", "x", wrong},
		// Two secrets.
		{"ms-", "", Listener},
		{"ms-", "m", Moderator},
		{"ms-", "s", Speaker},
		{"ms-", "x", wrong},
		{"m-l", "", Speaker},
		{"m-l", "m", Moderator},
		{"m-l", "l", Listener},
		{"-sl", "", none},
		{"-sl", "s", Moderator},
		{"-sl", "l", Listener},
		// All three secrets.
		{"msl", "", none},
		{"msl", "m", Moderator},
		{"msl", "s", Speaker},
		{"msl", "l", Listener},
		{"msl", "M", wrong},
		{"msl", "ms", wrong},
		// A secret shared by several roles gives the highest one.
		{"aaa", "a", Moderator},
		{"-aa", "a", Moderator},
	}
	for _, r := range rows {
		d := admissionRules{secrets: map[Role]Secret{}}
		for i, role := range []Role{Moderator, Speaker, Listener} {
			if s := r.secrets[i : i+1]; s != "-" {
				d.secrets[role] = Secret(s)
			}
		}
		t.Run(fmt.Sprintf("%s given %q", r.secrets, string(r.given)), func(t *testing.T) {
			a, err := roleBySecret(d, r.given, EqualSecrets)
			switch {
			case r.want == wrong && CodeOf(err) == WrongSecret:
			case r.want == none && CodeOf(err) == Unauthenticated:
			case err != nil || a.role != r.want:
				t.Errorf("role %d, %v; want %d", a.role, err, r.want)
			}
			if key := r.given != "" && r.given == d.secrets[Moderator]; a.moderatorSecret != key {
				t.Errorf("key %v, want %v", a.moderatorSecret, key)
			}
		})
	}
}

func TestDefaultRole(t *testing.T) {
	rows := []struct {
		secrets map[Role]Secret
		given   Secret
		want    Role
	}{
		{nil, "", Listener},
		{nil, "x", Listener},
		{map[Role]Secret{Moderator: "m"}, "", Listener},
		{map[Role]Secret{Moderator: "m"}, "m", Moderator},
		{map[Role]Secret{Listener: "l"}, "", Listener},
		{map[Role]Secret{Speaker: "s"}, "s", Speaker}, // the default role prevents the promotion to moderator
	}
	for _, r := range rows {
		a, err := roleBySecret(admissionRules{secrets: r.secrets, defaultRole: Listener}, r.given, EqualSecrets)
		if err != nil || a.role != r.want {
			t.Errorf("%v given %q: role %d, %v; want %d", r.secrets, string(r.given), a.role, err, r.want)
		}
	}
	// If speakers need a secret, the default role does not bypass it.
	p, err := roleBySecret(admissionRules{secrets: map[Role]Secret{Speaker: "s"}, defaultRole: Moderator}, "", EqualSecrets)
	if err != nil || p.role != Listener {
		t.Errorf("role %d, %v", p.role, err)
	}
}

func TestAdmissionWithGrants(t *testing.T) {
	secured := admissionRules{secrets: map[Role]Secret{Moderator: "m", Speaker: "s", Listener: "l"}}
	rows := []struct {
		name string
		door admissionRules
		req  JoinRequest
		want admission
		code Code
	}{
		{"a role limit lowers the role", admissionRules{}, JoinRequest{Grant: Grant{Role: Listener}}, admission{role: Listener}, 0},
		{"a role limit does not raise the role", secured, JoinRequest{Secret: "l", Grant: Grant{Role: Moderator}}, admission{role: Listener, password: Listener}, 0},
		{"moderator secret with a role limit", secured, JoinRequest{Secret: "m", Grant: Grant{Role: Speaker}}, admission{role: Speaker, moderatorSecret: true, password: Moderator}, 0},
		{"internal service", secured, JoinRequest{Kind: Service, Grant: Grant{Role: Moderator}}, admission{role: Moderator, trusted: true}, 0},
		{"internal recorder", secured, JoinRequest{Kind: Recorder, Grant: Grant{Role: Listener}}, admission{role: Listener, trusted: true}, 0},
		{"service without a grant", secured, JoinRequest{Kind: Service}, admission{}, Unauthenticated},
		{"a wrong secret", secured, JoinRequest{Secret: "x", Grant: Grant{Role: Moderator}}, admission{}, WrongSecret},
	}
	for _, r := range rows {
		a, err := checkAdmission(r.door, r.req, EqualSecrets)
		if a != r.want || CodeOf(err) != r.code {
			t.Errorf("%s: %+v, %v; want %+v, %v", r.name, a, err, r.want, r.code)
		}
	}
}
