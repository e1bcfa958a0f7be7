package k3k

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/series"
	"dragoman/dialects"
)

// Site is data of an OpenTalk controller: the items of its REST lists, or the result of ReadDatabase.
type Site struct {
	Items  []json.RawMessage // events, exceptions, rooms and invites, in any order
	Assets int               // number of recordings and other files, which are not imported
	// MayBeLiveKit is set for the schemas of sites that may have a frontend 2.x.
	MayBeLiveKit bool

	tenant  string // ID of the tenant whose complete data this is; empty for lists
	users   []exportedUser
	targets map[bridge.RoomID][]targetFields
}

// ImportOptions are the options of Import.
type ImportOptions struct {
	DryRun bool // count, but do not write
	// Overwrite also undoes Dragoman's changes and deletions of imported items, except revocations of invites.
	Overwrite bool
	// UserOf returns the user for an OpenID Connect subject. Only a site from a database needs it.
	UserOf    func(subject string) (bridge.UserID, error)
	TrustMail bool                  // the addresses of a database's users count as verified
	Progress  func(done, total int) // called after each item; may be nil
	// CheckDestination returns an error for a stream URL that the operator does not allow. It may be nil.
	CheckDestination func(ctx context.Context, url bridge.Secret) error
}

// Imported is the result of Import.
type Imported struct {
	Users, Events, Rooms, Invites, Exceptions, DialIns, Targets int // created items

	Total   int      // items of the site
	Present int      // items that were already stored in the same form
	Updated int      // items that were stored in another form
	Pending int      // created rooms whose owner is known only by mail address
	Skipped []string // skipped items, each with the reason

	LeftAlone []string // items that keep a change or a deletion from Dragoman, each with the reason
	Replaced  []string // items that have lost a change from Dragoman, each with the fields
	Deleted   []string // imported items that the site no longer has
	// Created names the created items, because an import that has left no records may have had them too.
	Created []string

	Unverified int      // users who get no mail
	Encrypted  []string // IDs of the rooms that lose their end-to-end encryption
	// RefusedHosts lists the servers of streaming targets to which no stream can start yet, each with the reason.
	RefusedHosts []string
}

// importOutcome is the effect of importing one item.
type importOutcome uint8

const (
	itemIgnored importOutcome = iota
	itemCreated
	itemUpdated
	itemPresent
)

// importer holds the state of one import.
type importer struct {
	*server
	ImportOptions
	store  persist.Store
	tenant string
	result Imported
	done   int

	targets      map[bridge.RoomID][]targetFields // of a database
	checkedHosts map[string]bool

	// Later items refer to these, which a dry run does not store.
	accounts map[string]persist.Account // by the database's user ID
	rooms    map[bridge.RoomID]persist.AccountID
	series   map[persist.MeetingID]*series.Recurring
	edited   map[persist.MeetingID]time.Time // the last edit of each series on the controller

	// The items that depend on these are left alone.
	erased        map[string]bool // the database's user IDs
	deletedRooms  map[bridge.RoomID]bool
	omittedEvents map[persist.MeetingID]bool
	rescheduled   map[persist.MeetingID]bool // affects only the exceptions whose dates no longer exist
}

// Import stores the data of an OpenTalk controller with its IDs and invite codes, and applies to stored items what has
// changed on the controller since the last import. It stops if the store fails, and can then be repeated.
// It uses only env.Store, env.IDs, env.Revocations and env.Config.
func Import(ctx context.Context, env dialects.Env, site Site, o ImportOptions) (Imported, error) {
	im := &importer{
		server: &server{cfg: DefaultConfig(), env: env}, ImportOptions: o, store: env.Store.(persist.Store), tenant: site.tenant,
		targets: site.targets, checkedHosts: map[string]bool{},
		result:   Imported{Total: len(site.users) + len(site.Items)},
		accounts: map[string]persist.Account{}, rooms: map[bridge.RoomID]persist.AccountID{},
		series: map[persist.MeetingID]*series.Recurring{}, edited: map[persist.MeetingID]time.Time{},
		erased: map[string]bool{}, deletedRooms: map[bridge.RoomID]bool{},
		omittedEvents: map[persist.MeetingID]bool{}, rescheduled: map[persist.MeetingID]bool{},
	}
	err := env.Config(&im.cfg)
	if err == nil {
		err = im.run(ctx, site)
	}
	return im.result, err
}

func (im *importer) run(ctx context.Context, site Site) error {
	for _, u := range site.users {
		outcome, err := im.importUser(ctx, u)
		if err := im.finishItem(ctx, &im.result.Users, "user "+u.ID, outcome, err); err != nil {
			return err
		}
	}
	if err := im.deleteRemoved(ctx, site); err != nil {
		return err
	}
	items := im.decodeItems(site.Items)
	for _, step := range []struct {
		kind    string
		created *int
		do      func(context.Context, *exported) (importOutcome, error)
	}{
		{"event", &im.result.Events, im.importEvent}, // before the rooms, because an event gives its room a title
		{"exception", &im.result.Exceptions, im.importException},
		{"room", &im.result.Rooms, im.importRoom},
		{"invite to room", &im.result.Invites, im.importInvite},
	} {
		for _, x := range items[step.kind] {
			outcome, err := step.do(ctx, x)
			if err := im.finishItem(ctx, step.created, step.kind+" "+x.ID, outcome, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodeItems returns the valid items by kind.
func (im *importer) decodeItems(items []json.RawMessage) map[string][]*exported {
	byKind := map[string][]*exported{}
	for i, item := range items {
		x, kind := &exported{}, "room"
		switch err := json.Unmarshal(item, x); {
		case err != nil:
			im.result.Skipped = append(im.result.Skipped, fmt.Sprintf("item %d%s", i+1, describeInvalidItem(item, err)))
			im.done++
			continue
		case !x.Code.IsZero():
			kind, x.ID = "invite to room", string(x.RoomID)
		case x.Type == "exception":
			kind = "exception"
		case x.Type != "":
			kind = "event"
		}
		im.noteEncryption(x)
		byKind[kind] = append(byKind[kind], x)
	}
	return byKind
}

// finishItem counts an item and reports the progress. It returns an error if the import must stop.
func (im *importer) finishItem(ctx context.Context, created *int, what string, outcome importOutcome, err error) error {
	if err := im.count(created, what, outcome, err); err != nil {
		return err
	}
	if im.done++; im.Progress != nil {
		im.Progress(im.done, im.result.Total)
	}
	return ctx.Err()
}

// count adds an outcome to the result. It returns err only if the store has failed.
func (im *importer) count(created *int, what string, outcome importOutcome, err error) error {
	if isStoreFailure(err) {
		return fmt.Errorf("cannot import %s: %w", what, err)
	}
	switch {
	case err != nil:
		im.result.Skipped = append(im.result.Skipped, what+": "+err.Error())
	case outcome == itemCreated:
		*created++
		im.result.Created = append(im.result.Created, what)
	case outcome == itemUpdated:
		im.result.Updated++
	case outcome == itemPresent:
		im.result.Present++
	}
	return nil
}

func isStoreFailure(err error) bool {
	e, ok := errors.AsType[*bridge.Error](err)
	return ok && (e.Code == bridge.Unavailable || e.Code == bridge.Internal)
}

// write runs a change of the store, except in a dry run.
func (im *importer) write(change func() error) error {
	if im.DryRun {
		return nil
	}
	return change()
}

// describeInvalidItem says which item could not be decoded, and why. It never quotes err, which might contain an
// invite code.
func describeInvalidItem(item json.RawMessage, err error) string {
	var fields map[string]any
	if json.Unmarshal(item, &fields) != nil {
		return ": not an event, a room or an invite"
	}
	which := ""
	if id, ok := fields["id"].(string); ok {
		which = fmt.Sprintf(" (ID %.64s)", id)
	}
	for _, name := range []string{"created_at", "expiration", "starts_at.datetime", "ends_at.datetime"} {
		outer, inner, nested := strings.Cut(name, ".")
		value := fields[outer]
		if object, ok := value.(map[string]any); ok && nested {
			value = object[inner]
		}
		if text := fmt.Sprint(value); value != nil && new(time.Time).UnmarshalText([]byte(text)) != nil {
			return fmt.Sprintf("%s: invalid date %.40q in %s: expected a form such as 2030-01-31T09:00:00Z", which, text, name)
		}
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		kind, _, _ := strings.Cut(e.Value, " ")
		return fmt.Sprintf("%s: %s must not be a JSON %s", which, e.Field[strings.LastIndex(e.Field, ".")+1:], kind)
	}
	return which + ": invite_code, recurring_event_id, status or an invitee's role is invalid"
}
