package dialects

import (
	"context"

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
// the typed name if its room belongs to the operator, a user or an application; the result of FindDefined; the folded
// name. A visitor's room with capitals is reachable only while no room has the folded name.
func (e *Env) ChooseSpelling(ctx context.Context, typed, folded bridge.RoomID) (bridge.RoomID, error) {
	room, err := e.Host.Lookup(ctx, typed)
	exists, failed := err == nil, bridge.IgnoreCode(err, bridge.NotFound) != nil
	switch {
	case typed == folded && (exists || failed), exists && !belongsToVisitor(room):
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
	if exists {
		if _, err := e.Host.Lookup(ctx, folded); bridge.CodeOf(err) == bridge.NotFound {
			return typed, nil
		}
	}
	return folded, nil
}

func (e *Env) findDefined(ctx context.Context, typed bridge.RoomID) bridge.RoomID {
	if e.FindDefined == nil {
		return ""
	}
	return e.FindDefined(ctx, typed)
}

func belongsToVisitor(room bridge.Info) bool {
	return room.Public && (room.Realm == bridge.GuestRealm || room.Realm == bridge.UnknownRealm)
}
