package replay

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
)

// Admin sends requests to the admin API of the server. in and out are JSON values, and may be nil.
type Admin interface {
	Do(ctx context.Context, method, path string, in, out any) error
}

// CheckNeeds returns an error if the transcript of a meeting is incomplete, or the options lack some of its needs. The
// error lists all of them, and how to supply them.
func CheckNeeds(s *transcript.Script, o Options) error {
	if s.Dialect != transcript.Meeting {
		return nil
	}
	if err := checkComplete(s); err != nil {
		return err
	}
	s = completeNeeds(s, o)
	var missing []string
	creates := createsRoom(s, o)
	if s.Room != nil && !creates && o.Values[transcript.RoomVariable] == "" {
		missing = append(missing, describeRoom(s.Room))
	}
	for _, c := range s.Credentials {
		if _, given := findValue(c, o); !given && (!creates || !isCreatable(s.Room, c)) {
			missing = append(missing, describeCredential(s.Room, c, o))
		}
	}
	if missing = append(missing, missingForSteps(s, o)...); len(missing) == 0 {
		return nil
	}
	return errors.New("the meeting needs:\n  - " + strings.Join(missing, "\n  - "))
}

// accountPrefix starts the keys of Options.Values that hold an account's password. Unlike a variable, such a key has the
// same meaning in all files.
const accountPrefix = "account:"

// temporaryPrefix starts the name of a room that the admin API creates for a replay.
const temporaryPrefix = "replay-"

func findValue(c transcript.Credential, o Options) (value string, given bool) {
	if value, given = o.Values[accountPrefix+c.Account]; !given || c.Kind != transcript.LoginCredential {
		value, given = o.Values[c.Variable]
	}
	return value, given
}

func missingForSteps(s *transcript.Script, o Options) (missing []string) {
	if o.Sign == nil && slices.ContainsFunc(s.Steps, func(s transcript.Step) bool { return s.Do == "token" && o.Values[s.As] == "" }) {
		missing = append(missing, "a LiveKit API key of the server: pass --livekit-key-file FILE, or set LIVEKIT_API_KEY and LIVEKIT_API_SECRET")
	}
	if o.TCP == nil && slices.ContainsFunc(s.Steps, func(s transcript.Step) bool { return s.Transport == transcript.OverTCP }) {
		missing = append(missing, "the TCP port for asn clients: pass --tcp-target tcp://HOST:PORT")
	}
	return missing
}

func createsRoom(s *transcript.Script, o Options) bool {
	return s.Room != nil && (s.Room.Requires == "" || s.Room.Hosted != "") && o.Admin != nil && o.Values[transcript.RoomVariable] == ""
}

func isCreatable(room *transcript.Room, c transcript.Credential) bool {
	if room != nil && room.Hosted != "" {
		return c.Kind != transcript.LoginCredential && c.Kind != transcript.PasswordCredential
	}
	return room != nil && room.Requires == "" && (c.Kind == transcript.PasswordCredential || c.Kind == transcript.LinkCredential)
}

func describeRoom(r *transcript.Room) string {
	text := fmt.Sprintf("an empty room like %q, with the settings %s", r.Name, r.Settings)
	if r.Hosted != "" {
		return "a host's " + r.Hosted + ": pass --create-room, or --set room=NAME for " + text
	}
	if len(r.Passwords) > 0 {
		text += " and passwords for " + strings.Join(r.Passwords, ", ")
	}
	if r.Requires != "" {
		return text + ", which requires an " + r.Requires + ": pass --set room=NAME"
	}
	return text + ": pass --create-room, or --set room=NAME"
}

func describeCredential(room *transcript.Room, c transcript.Credential, o Options) string {
	how := "--set " + c.Variable + "=VALUE"
	switch {
	case c.Variable == "":
		return "an account to host the meeting: pass --set " + accountPrefix + "NAME=PASSWORD"
	case c.Account != "" || c.Owner:
		how = "--set " + accountPrefix + cmp.Or(c.Account, "NAME") + "=PASSWORD"
	case isCreatable(room, c) && o.Admin != nil:
		how += ", or omit --set room, which overrides --create-room for all files"
	case isCreatable(room, c):
		how = "--create-room, or " + how
	}
	return fmt.Sprintf("the %s that %s used: pass %s", strings.TrimSpace(c.Role+" "+c.Kind), c.UsedBy, how)
}

// prepareMeeting checks the needs of a meeting, signs its users in, and creates its room if the options ask for that.
func (t *trial) prepareMeeting(ctx context.Context) (err error) {
	if t.script.Dialect != transcript.Meeting {
		return nil
	}
	if err := CheckNeeds(t.script, t.Options); err != nil {
		return err
	}
	t.script = withVotesInOrder(completeNeeds(t.script, t.Options))
	t.redirectSpreedClients()
	if t.meeting, err = newMeeting(t.script, t.world); err != nil {
		return err
	}
	values := map[string]string{}
	maps.Copy(values, t.Values)
	t.Values = values
	if t.roomType != "" && t.script.Room == nil {
		values[transcript.RoomVariable] = t.newRoomName()
	}
	if err := t.signInUsers(ctx); err != nil || !createsRoom(t.script, t.Options) {
		return err
	}
	return t.prepareRoom(ctx)
}

// prepareRoom creates the meeting's room with its credentials.
func (t *trial) prepareRoom(interruptible context.Context) error {
	if err := interruptible.Err(); err != nil {
		return err
	}
	// The server may execute an interrupted request, and the room would then remain.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(interruptible), deleteTimeout)
	defer cancel()
	if t.script.Room.Hosted != "" {
		if err := t.createHostedRoom(ctx); err != nil {
			return fmt.Errorf("cannot create the host's %s: %w", t.script.Room.Hosted, err)
		}
	} else if err := t.createRoom(ctx); err != nil {
		return fmt.Errorf("cannot create the meeting's room through the admin API: %w", err)
	}
	t.cleanups = append(t.cleanups, t.cleanUpRecordings)
	return t.createLinks(ctx)
}

// createRoom creates a room with the recorded settings and new credentials, and adds them to Values.
func (t *trial) createRoom(ctx context.Context) error {
	name := t.newRoomName()
	var settings map[string]any
	if err := json.Unmarshal(t.script.Room.Settings, &settings); err != nil {
		return err
	}
	spec := map[string]any{}
	maps.Copy(spec, settings)
	spec["id"], spec["secrets"] = name, t.choosePasswords()
	if spec["title"] == t.script.Room.Name { // the steps have the variable in its place
		spec["title"] = name
	}
	if err := t.Admin.Do(ctx, http.MethodPost, fmt.Sprint("/api/v1/rooms?no_webhooks=", !t.Webhooks), spec, nil); err != nil {
		return err
	}
	t.Values[transcript.RoomVariable], t.meeting.temporary = name, true
	t.cleanups = append(t.cleanups, func(ctx context.Context) {
		_ = t.Admin.Do(ctx, http.MethodDelete, "/api/v1/rooms/"+name, nil, nil) // an empty room also ends by itself
	})
	return nil
}

// createLinks creates the operator's links that clients have used, and adds them to Values.
func (t *trial) createLinks(ctx context.Context) error {
	path := "/api/v1/rooms/" + t.Values[transcript.RoomVariable] + "/links"
	for _, c := range t.script.Credentials {
		if c.Kind != transcript.LinkCredential {
			continue
		}
		var link struct{ Key string }
		if err := t.Admin.Do(ctx, http.MethodPost, path, map[string]any{"moderator": c.Role == "moderator", "valid_for": "24h"}, &link); err != nil {
			return fmt.Errorf("cannot create a link through the admin API: %w", err)
		}
		t.Values[c.Variable] = link.Key
	}
	return nil
}

// choosePasswords returns a new password for each role that had one, and sets the variables.
func (t *trial) choosePasswords() map[string]string {
	passwords := map[string]string{}
	for _, role := range t.script.Room.Passwords {
		passwords[role] = rand.Text()
	}
	for _, c := range t.script.Credentials {
		if c.Kind != transcript.PasswordCredential {
			continue
		}
		if t.Values[c.Variable] = passwords[c.Role]; passwords[c.Role] == "" { // speakers moderate a room without a moderator's password
			t.Values[c.Variable] = passwords["speaker"]
		}
	}
	return passwords
}
