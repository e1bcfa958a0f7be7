package sip

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/pins"
	"dragoman/dialects"
)

// stage is the progress of a call.
type stage uint8

const (
	askingID      stage = iota
	askingPIN           // of a dial-in number: ten digits
	askingRulePIN       // of a dispatch rule: digits and #
	awaitingRoom        // the PIN was correct, but the room is not running
	joined              // in a meeting or its waiting room
	sayingGoodbye
)

const (
	maxTries       = 3 // wrong entries, or questions without an answer
	maxClears      = 10
	maxRulePIN     = 16
	answerTimeout  = 20 * time.Second // from a question or the last key
	roomPollPeriod = 3 * time.Second
	goodbyeTimeout = 10 * time.Second // prompts do not play on hold
)

// entry is the state of a call before it joins a meeting.
type entry struct {
	stage      stage
	digits     bridge.Secret // of the current field
	id         string
	fixedID    bool // the ID was dialled
	tries      int
	clears     int           // how often # has cleared a field
	byRule     bool          // a dispatch rule has selected the room
	pin        bridge.Secret // the correct one, which is verified again while the caller waits for the room
	refusal    string        // why the call ends after the goodbye
	entryTimer *time.Timer
}

// startEntry asks the first question. A call to a dial-in ID skips it.
func (c *call) startEntry(ctx context.Context) {
	switch {
	case c.needsRulePIN():
		c.stage = askingRulePIN
	case len(c.rules) > 0:
		c.joinByRule(ctx, c.rules[0])
		return
	case persist.IsDialInNumber(c.called): // a telephone number may have ten digits too
		if _, err := c.server.env.Store.DialIns().ByID(ctx, c.called); err == nil {
			c.stage, c.id, c.fixedID = askingPIN, c.called, true
		}
	}
	c.ask()
}

func (c *call) needsRulePIN() bool {
	return slices.ContainsFunc(c.rules, func(r persist.CallRoute) bool { return r.Secret != "" })
}

// ask plays the stage's question, after the given prompts.
func (c *call) ask(first ...string) {
	c.digits = ""
	c.interrupt(append(first, [...]string{askingID: promptID, askingPIN: promptPIN, askingRulePIN: promptPINHash}[c.stage])...)
	c.entryTimer.Reset(answerTimeout)
}

// askAgain starts over, or ends the call after too many tries.
func (c *call) askAgain(first ...string) {
	if c.tries++; c.tries >= maxTries {
		c.sayGoodbye("no valid ID and PIN were entered", first...)
		return
	}
	if c.stage == askingPIN && !c.fixedID {
		c.stage = askingID
	}
	c.ask(first...)
}

func (c *call) sayGoodbye(why string, first ...string) {
	c.stage, c.refusal, c.digits = sayingGoodbye, why, ""
	c.interrupt(append(first, promptGoodbye)...)
	c.entryTimer.Reset(goodbyeTimeout)
}

func (c *call) onEntryTimer(ctx context.Context) {
	switch c.stage {
	case sayingGoodbye:
		c.end(c.refusal)
	case awaitingRoom:
		c.pollRoom(ctx)
	default:
		c.askAgain()
	}
}

// onEntryKey collects digits. The key # clears an incomplete field, and is ignored after a complete one.
func (c *call) onEntryKey(ctx context.Context, key bridge.Secret) {
	switch {
	case key == "#" && c.stage == askingRulePIN:
		c.checkRulePIN(ctx)
	case key == "#" && c.digits != "":
		if c.clears++; c.clears > maxClears {
			c.askAgain()
		} else {
			c.ask()
		}
	case key < "0" || key > "9":
	case c.stage == askingRulePIN && len(c.digits) == maxRulePIN:
		c.askAgain(promptWrong)
	default:
		c.addDigit(ctx, key)
	}
}

func (c *call) addDigit(ctx context.Context, key bridge.Secret) {
	if c.digits += key; len(c.digits) == 1 {
		c.interrupt()
	}
	c.entryTimer.Reset(answerTimeout)
	switch {
	case c.stage == askingRulePIN || len(c.digits) < persist.DialInDigits:
	case c.stage == askingID: // checked with the PIN, so that IDs cannot be found on their own
		c.stage, c.id = askingPIN, string(c.digits)
		c.ask()
	default:
		c.checkPIN(ctx)
	}
}

func (c *call) checkPIN(ctx context.Context) {
	pin := c.digits
	holder, err := c.server.env.Schedule().PINs.Identify(ctx, c.id, pin)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		c.refuseJoin(err)
		return
	}
	if c.verifyPIN(ctx, c.id, err == nil) {
		c.pin = pin
		c.joinByNumber(ctx, holder)
	}
}

func (c *call) checkRulePIN(ctx context.Context) {
	i := slices.IndexFunc(c.rules, func(r persist.CallRoute) bool { return bridge.EqualSecrets(r.Secret, c.digits) })
	if c.verifyPIN(ctx, c.rules[0].ID, i >= 0) {
		c.joinByRule(ctx, c.rules[i])
	}
}

// verifyPIN applies the rate limit to the entered digits, and tells the caller if they are refused.
func (c *call) verifyPIN(ctx context.Context, id string, holds bool) bool {
	// The caller's limit applies to one ID, because its number may be that of a switchboard.
	caller := c.server.env.IDs.PseudoAddress("entry " + id + " " + c.caller.person)
	err := c.server.env.VerifyPIN(ctx, Name, caller, id, c.digits, holds)
	c.digits = ""
	if err != nil {
		c.server.env.LogRefusedJoin(c.flow.remote.Addr(), "", bridge.MessageOf(err))
	}
	switch bridge.CodeOf(err) {
	case 0:
	case bridge.TooMany:
		c.server.count.limited.Add(1)
		c.sayGoodbye("too many wrong PINs (brake.failures)", promptLimited)
	default:
		c.server.count.wrongPINs.Add(1)
		c.askAgain(promptWrong)
	}
	return err == nil
}

// joinByNumber joins the room of a dial-in number. A caller does not create a room that has no definition, and waits
// for it instead.
func (c *call) joinByNumber(ctx context.Context, holder pins.Caller) {
	err := c.join(ctx, bridge.JoinRequest{Room: holder.Grant.Room, User: holder.User, Grant: holder.Grant, Attrs: map[string]string{}}, true)
	switch {
	case bridge.CodeOf(err) != bridge.NotFound:
		c.refuseJoin(err)
	case c.isDrainedFrom(ctx, holder.Grant.Room):
		c.refuseJoin(bridge.ErrDraining)
	case c.stage != awaitingRoom:
		c.stage = awaitingRoom
		c.interrupt(promptNotStarted)
		fallthrough
	default:
		c.entryTimer.Reset(roomPollPeriod)
	}
}

// isDrainedFrom reports whether a drain keeps the call from a room that is not running, so that waiting is useless.
func (c *call) isDrainedFrom(ctx context.Context, room bridge.RoomID) bool {
	err := bridge.ProbeJoin(ctx, c.server.env.Host, bridge.JoinRequest{Room: room, Kind: bridge.Service, Dialect: Name})
	return errors.Is(err, bridge.ErrDraining)
}

// pollRoom tries to join again, unless the PIN has become invalid meanwhile.
func (c *call) pollRoom(ctx context.Context) {
	switch holder, err := c.server.env.Schedule().PINs.Identify(ctx, c.id, c.pin); {
	case err != nil && bridge.CodeOf(err) != bridge.NotFound:
		c.entryTimer.Reset(roomPollPeriod)
	case err != nil:
		c.sayGoodbye("the PIN is no longer valid", promptRefused)
	default:
		c.joinByNumber(ctx, holder)
	}
}

func (c *call) showsNumber(rule *persist.DispatchRule) bool {
	return c.server.cfg.ShowNumbers && !rule.HideNumber && c.caller.number != ""
}

// roomOfRule returns the room to which a rule sends the call. With DispatchRule.Random, each result is a new room.
func (c *call) roomOfRule(rule *persist.DispatchRule) (bridge.RoomID, error) {
	label := hex.EncodeToString(c.server.env.IDs.PseudoAddress(c.caller.line).AsSlice()[1:8])
	if c.showsNumber(rule) {
		label = c.caller.number
	}
	parts := []string{rule.Room, map[string]string{persist.AppendCaller: label, persist.AppendCallee: c.called}[rule.Append]}
	if rule.Random {
		parts = append(parts, rand.Text()[:12])
	}
	room, err := bridge.Normalize(strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "_"))
	if err != nil || room.Internal() {
		return "", bridge.Errorf(bridge.BadRequest, "the dispatch rule yields an invalid room name")
	}
	return room, nil
}

func (c *call) joinByRule(ctx context.Context, route persist.CallRoute) {
	rule := route.Rule
	room, err := c.roomOfRule(rule)
	if err != nil {
		c.refuseJoin(err)
		return
	}
	shown, showsNumber := "***"+dialects.LastDigits(c.caller.number), c.showsNumber(rule)
	if showsNumber {
		shown = c.caller.number
	}
	req := bridge.JoinRequest{Room: room, Create: new(rule.Spec), Grant: route.Grant(), Attrs: map[string]string{}}
	maps.Copy(req.Attrs, rule.Attrs)
	for name, value := range map[string]string{
		"callID": "SCL_" + c.session.At.Self.ID.String(), "callStatus": "active", "trunkID": c.trunk.Name, "ruleID": route.ID,
		"phoneNumber": shown, "trunkPhoneNumber": c.called,
	} {
		req.Attrs[rule.AttrPrefix+name] = value
	}
	req.Attrs[bridge.AttrIdentity] = c.chooseIdentity(ctx, room, showsNumber)
	c.byRule = true
	c.refuseJoin(c.join(ctx, req, rule.Append == ""))
}

// chooseIdentity returns the LiveKit identity of a rule's caller. It has the participant's ID instead of a number that is
// private, or that another call in the room has, as behind a switchboard.
func (c *call) chooseIdentity(ctx context.Context, room bridge.RoomID, showsNumber bool) string {
	byNumber, byID := bridge.CallerPrefix+c.caller.number, bridge.CallerPrefix+c.session.At.Self.ID.String()
	if !showsNumber {
		return byID
	}
	at, err := bridge.ReadRoom(ctx, c.server.env.Host, room, Name)
	present := slices.Concat(at.Participants, at.Elsewhere, at.Knocking, at.Hidden)
	taken := slices.ContainsFunc(present, func(p bridge.Participant) bool { return p.ViewerName() == byNumber })
	if taken || bridge.IgnoreCode(err, bridge.NotFound) != nil {
		return byID
	}
	return byNumber
}

// join moves the call from the entry room to a meeting. named is false if the caller has influenced the
// room's name, which could then be that of any room.
func (c *call) join(ctx context.Context, req bridge.JoinRequest, named bool) error {
	info, err := c.server.env.Host.Lookup(ctx, req.Room)
	if err != nil && (req.Create == nil || bridge.CodeOf(err) != bridge.NotFound) {
		return err
	}
	inScope := c.server.cfg.InRuleScope
	isScoped := c.byRule && inScope != nil
	if err == nil && isScoped && !inScope(info) {
		return bridge.Errorf(bridge.Forbidden, "the room is closed to dispatch rules (dialects.livekit.own_rooms_only)")
	}
	if !named && c.isClosedToRule(ctx, info) {
		return bridge.Errorf(bridge.Forbidden, "the room requires a password or an invitation, and the dispatch rule does not name it")
	}
	if req.Grant.Role, err = dialects.CallerRole(info); err != nil {
		return err
	}
	c.describeCaller(&req)
	if err := c.session.Move(ctx, req); err != nil {
		return err
	}
	c.stage = joined
	c.entryTimer.Stop()
	c.server.count.joined.Add(1)
	c.log = c.log.With("room", req.Room, "participant", c.session.At.Self.ID)
	c.log.Info("joined", "peer", c.peer.ID()) // the media engine logs a call by its peer
	return nil
}

// describeCaller sets the fields by which a room and the node recognize the caller.
func (c *call) describeCaller(req *bridge.JoinRequest) {
	req.Name = dialects.CallerName(c.caller.number)
	req.Person = dialects.CallerName("") // the derived address identifies the caller, who may withhold the number next time
	c.server.env.IDs.SetCallerKey(req, c.caller.own)
}

// isClosedToRule reports whether a room refuses the callers of a rule that does not name it. The rooms of the rule's own
// application require an invitation too, but admit them. A room of UnknownRealm counts as one unless it is stored.
func (c *call) isClosedToRule(ctx context.Context, room bridge.Info) bool {
	switch {
	case room.Secured[bridge.Speaker] || room.Secured[bridge.Listener]:
		return true
	case !room.Invited || room.Realm == bridge.TokenRealm:
		return false
	case room.Realm != bridge.UnknownRealm:
		return true
	}
	_, err := c.server.env.Schedule().Rooms().Get(ctx, room.ID)
	return bridge.CodeOf(err) != bridge.NotFound
}

// refuseJoin tells the caller why a join has failed, and ends the call. It does nothing if err is nil.
func (c *call) refuseJoin(err error) {
	if err == nil {
		return
	}
	c.server.env.LogRefusedJoin(c.flow.remote.Addr(), "", bridge.MessageOf(err))
	if errors.Is(err, bridge.ErrDraining) {
		c.sayGoodbye(bridge.MessageOf(err), promptRestart)
		return
	}
	switch bridge.CodeOf(err) {
	case bridge.RoomLocked:
		c.sayGoodbye(bridge.MessageOf(err), promptLocked)
	case bridge.RoomFull:
		c.sayGoodbye(bridge.MessageOf(err), promptFull)
	default:
		c.sayGoodbye(bridge.MessageOf(err), promptRefused)
	}
}
