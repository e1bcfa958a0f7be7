package bridge

import "testing"

// A takeover and a restart prepare the spec again, which may be that of a node that has ignored the attributes.
func TestUnownedRoomHasNoModerator(t *testing.T) {
	for name, c := range map[string]struct {
		realm Realm
		attr  string
		want  Role
	}{
		"unowned": {GuestRealm, AttrUnowned, Speaker},
		"common":  {UserRealm("vera"), AttrCommonRoom, Speaker},
		"defined": {OperatorRealm, AttrCommonRoom, Moderator},
		"other":   {GuestRealm, "other", Moderator},
	} {
		for _, secrets := range []map[Role]Secret{nil, {Moderator: "m"}} {
			s, err := prepareSpec(Spec{ID: "team", Realm: c.realm, Attrs: map[string]string{c.attr: "1"}, Secrets: secrets}, Spec{})
			if err != nil {
				t.Fatal(err)
			}
			a, _ := roleBySecret(admissionRules{secrets: s.Secrets, defaultRole: s.Default}, "m", EqualSecrets)
			expectSame(t, name, a.role, c.want)
			if c.want == Speaker && !s.needsCheckpoint() {
				t.Errorf("%s: after a restart, a visitor could create the room again", name)
			}
		}
	}
}
