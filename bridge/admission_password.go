package bridge

import "maps"

// WithRoomPassword returns the secrets of a room in which everyone needs a password. A room
// requires one only if both speakers and listeners have one; the speaker's is compared first,
// so the password gives that role. The room needs a default role, or speakers are moderators.
func WithRoomPassword(secrets map[Role]Secret, password Secret) map[Role]Secret {
	if password == "" {
		return secrets
	}
	all := map[Role]Secret{Listener: password, Speaker: password}
	maps.Copy(all, secrets)
	return all
}

// CheckRoomPassword checks that a password for everyone is not empty and does not contradict
// the other secrets or the default role of its room.
func CheckRoomPassword(secrets map[Role]Secret, password Secret, defaultRole Role) error {
	switch {
	case password == "":
		return Errorf(BadRequest, "the password is empty: give one, or leave it out")
	case secrets[Speaker] != "" || secrets[Listener] != "":
		return Errorf(BadRequest, "the password for everyone cannot be combined with a speaker or listener password: remove one of them")
	case secrets[Moderator] == password:
		return Errorf(BadRequest, "the password for everyone equals the moderator password, so everyone would be a moderator: change one of them")
	case defaultRole == Listener:
		return Errorf(BadRequest, "the password for everyone admits speakers, but the default role is listener: set a listener and a speaker password instead")
	}
	return nil
}

// MergeSecrets returns the current secrets with the changed ones. It modifies neither argument.
func MergeSecrets(current, changed map[Role]Secret) (map[Role]Secret, error) {
	all := map[Role]Secret{}
	maps.Copy(all, current)
	maps.Copy(all, changed)
	all, err := checkSecrets(all)
	for role, secret := range all {
		if role != Moderator && secret == all[Moderator] {
			return nil, Errorf(BadRequest, "the moderator password equals another password, so everyone who has that one would be a moderator")
		}
	}
	return all, err
}

// ChangeSecrets is the command with which a service replaces some secrets of the operator's temporary room, whose
// definition only the room has. It returns NotFound for any other room.
type ChangeSecrets struct{ Secrets map[Role]Secret }

func (c ChangeSecrets) apply(r *room, m *member) error {
	if !m.isService() || m.isHiddenClient() {
		return Errorf(Forbidden, "only the operator can change the passwords of a room's definition")
	}
	if r.spec.realm() != OperatorRealm || r.spec.outlastsMeetings() {
		return Errorf(NotFound, "cannot change the password: the room is not from \"room create\" or the admin API")
	}
	all, err := MergeSecrets(r.spec.DefinedSecrets, c.Secrets)
	if err != nil {
		return err
	}
	return SetSecrets{Secrets: all}.apply(r, m)
}

// PasswordGap describes which clients can join without a password although the room has one. It returns "" if the
// room has no password, or if everyone needs one.
func PasswordGap(secured map[Role]bool) string {
	switch {
	case secured[Speaker] && secured[Listener]:
		return ""
	case secured[Speaker]:
		return "listeners need no password"
	case secured[Listener]: // it has no effect without a speaker password
		return "joining needs no password"
	case secured[Moderator]:
		return "only moderators need a password"
	}
	return ""
}

// RoomPasswordWarnings lists the ways in which a room is more open than its passwords suggest.
func RoomPasswordWarnings(secrets map[Role]Secret, defaultRole Role) (warnings []string) {
	moderator := secrets[Moderator]
	if moderator != "" && secrets[Speaker] == "" && defaultRole == Moderator {
		return []string{"everyone who joins without a password is a moderator, because that is the default role"}
	}
	if gap := PasswordGap(Spec{Secrets: secrets}.Info().Secured); gap != "" {
		warnings = append(warnings, gap+"; to require one of everyone, set the room's password, or both a speaker and a listener password")
	}
	if moderator != "" && (moderator == secrets[Speaker] || moderator == secrets[Listener]) {
		warnings = append(warnings, "the moderator password equals another role's password, so everyone who has that one is a moderator")
	}
	return warnings
}
