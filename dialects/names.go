package dialects

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
)

// ParseName is ResolveName for a text that bridge.Normalize has yet to check.
func (e *Env) ParseName(ctx context.Context, text string) (bridge.RoomID, error) {
	typed, err := bridge.Normalize(text)
	if err != nil {
		return "", err
	}
	return e.ResolveName(ctx, typed)
}

// ResolveName returns the room for a name that a visitor has typed. The room need not exist. Do not pass a name from a
// token or an application, or one that the server has just generated: those keep their spelling.
func (e *Env) ResolveName(ctx context.Context, typed bridge.RoomID) (bridge.RoomID, error) {
	if e.FoldName == nil {
		return typed, nil
	}
	return e.ChooseSpelling(ctx, typed, e.FoldName(typed))
}

// ChooseSpelling is ResolveName on a site that ignores case, given both forms of the name. It returns the first of these:
// the typed name if its room belongs to the operator or a user; the result of FindDefined; a name of ConfiguredNames; the
// typed name if only its room exists, or if that is an application's and the older one; the folded name. A name that matches a pattern of
// ConfiguredNames only with its capitals keeps them, unless only the folded name's room exists.
func (e *Env) ChooseSpelling(ctx context.Context, typed, folded bridge.RoomID) (bridge.RoomID, error) {
	room, err := e.Host.Lookup(ctx, typed)
	exists, failed := err == nil, bridge.IgnoreCode(err, bridge.NotFound) != nil
	switch {
	case typed == folded && (exists || failed), exists && takesPrecedence(room.Realm):
		return typed, nil // the caller's next request reports a failure
	case failed: // the room may exist, so no second one is created
		if _, missing := e.Host.Lookup(ctx, folded); missing != nil {
			return typed, err
		}
		return folded, nil
	}
	if defined := e.findDefined(ctx, typed); defined != "" {
		return defined, nil
	}
	if !exists {
		room = bridge.Info{}
	}
	return e.chooseUndefined(ctx, typed, folded, room), nil
}

// chooseUndefined is ChooseSpelling for a name that has no definition. room is the typed name's, or the zero value.
func (e *Env) chooseUndefined(ctx context.Context, typed, folded bridge.RoomID, room bridge.Info) bridge.RoomID {
	exists := room.ID != ""
	needsCapitals := typed != folded && slices.ContainsFunc(e.listConfiguredNames(), func(pattern string) bool {
		return matchesPattern(pattern, typed) && !matchesPattern(pattern, folded)
	})
	if !exists && !needsCapitals {
		return folded
	}
	other, err := e.Host.Lookup(ctx, folded)
	isOlderApplication := room.Realm == bridge.TokenRealm && room.Created.Before(other.Created)
	if bridge.CodeOf(err) == bridge.NotFound || exists && needsCapitals || isOlderApplication {
		return typed
	}
	return folded
}

func (e *Env) findDefined(ctx context.Context, typed bridge.RoomID) (found bridge.RoomID) {
	if e.FindDefined != nil {
		if found = e.FindDefined(ctx, typed); found != "" {
			return found
		}
	}
	for _, name := range e.listConfiguredNames() {
		if strings.EqualFold(name, string(typed)) && (found == "" || name == string(typed)) {
			found = bridge.RoomID(name)
		}
	}
	return found
}

func (e *Env) listConfiguredNames() []string {
	if e.ConfiguredNames == nil {
		return nil
	}
	return e.ConfiguredNames()
}

// matchesPattern reports whether a name matches a pattern in which * stands for any text.
func matchesPattern(pattern string, name bridge.RoomID) bool {
	parts := strings.Split(pattern, "*")
	rest, ok := strings.CutPrefix(string(name), parts[0])
	if !ok || len(parts) == 1 {
		return ok && rest == ""
	}
	for _, part := range parts[1 : len(parts)-1] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, parts[len(parts)-1])
}

// takesPrecedence reports whether a realm is the operator's or a user's.
func takesPrecedence(r bridge.Realm) bool {
	isUser := r.IsAdHoc() && r != bridge.GuestRealm && r != bridge.UnknownRealm
	return isUser || r.IsAccount() || r == bridge.OperatorRealm
}

// WithTypedName completes the spec of a room that a visitor creates. Only the typed name shows whether it is random,
// because the room's ID has lost the capitals.
func (e *Env) WithTypedName(spec bridge.Spec, typed string) bridge.Spec {
	if e.LooksRandom != nil && e.LooksRandom(bridge.RoomID(strings.TrimSpace(typed))) {
		return spec.WithName(bridge.SecretName)
	}
	return spec
}
