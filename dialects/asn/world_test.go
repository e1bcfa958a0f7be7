package asn_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/dialects/asn"
	"dragoman/dialects/asn/rose"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/transcript/replay"
)

// world is a test node with the asn dialect and a real store. GET /-/mail returns the mails that it has sent.
type world struct {
	*dialecttest.Stage
	db   *store.DB
	mail *mailbox
	d    *asn.Dialect
}

// admit accepts guests, and any user whose password is "pass".
func admit(c bridge.Credentials) (bridge.Principal, error) {
	switch {
	case c.User == "":
		return bridge.Principal{}, nil
	case c.User == "braked":
		return bridge.Principal{}, bridge.Errorf(bridge.TooMany, "there were too many attempts")
	case c.Secret != "pass":
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "the password is wrong")
	}
	return bridge.Principal{
		User: bridge.UserID("test:" + c.User), Name: strings.ToUpper(c.User[:1]) + c.User[1:],
		Profile: &bridge.Profile{Mail: c.User + "@example.org", MailVerified: true},
	}, nil
}

// issuer is an identity provider that accepts only the token "oidc".
type issuer struct{}

func (issuer) Issuer() (name, url string) { return "test", "https://login.example.org" }

func (issuer) ByIDToken(_ context.Context, token bridge.Secret) (bridge.Principal, error) {
	if token != "oidc" {
		return bridge.Principal{}, bridge.Errorf(bridge.Unauthenticated, "the token does not hold")
	}
	return bridge.Principal{User: "test:olga", Name: "Olga", Profile: &bridge.Profile{Mail: "olga@example.org"}}, nil
}

func (i issuer) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	return i.ByIDToken(ctx, token)
}

// mailbox records mail. Delivery to nowhere.example fails, and delivery to slow.example blocks until the context
// ends.
type mailbox struct {
	mu  sync.Mutex
	got []persist.Mail
}

func (b *mailbox) Post(ctx context.Context, mails []persist.Mail) []error {
	errs := make([]error, len(mails))
	for i, m := range mails {
		switch {
		case strings.HasSuffix(m.To.Mail, "@nowhere.example"):
			errs[i] = bridge.Errorf(bridge.Unavailable, "there is no such address")
			continue
		case strings.HasSuffix(m.To.Mail, "@slow.example"):
			<-ctx.Done()
		}
		b.mu.Lock()
		b.got = append(b.got, m)
		b.mu.Unlock()
	}
	return errs
}

// take returns and clears the recorded mails.
func (b *mailbox) take() []persist.Mail {
	b.mu.Lock()
	defer b.mu.Unlock()
	got := b.got
	b.got = nil
	return got
}

// checkServerMessage checks that a server message follows the ASN.1 module and that every JSON object has a _type.
func checkServerMessage(data []byte) error {
	e, ok := rose.Detect(data)
	if !ok {
		return errors.New("unknown encoding")
	}
	m, err := e.Decode(data)
	if err != nil {
		return err
	}
	if e == rose.JSON {
		var text json.RawMessage = data
		if data[0] == '[' {
			text = data[1 : len(data)-1]
		}
		if err := checkTyped(text); err != nil {
			return err
		}
	}
	if m.Invoke == nil {
		return nil
	}
	op, ok := rose.Lookup(*m.Invoke.OperationID, "")
	if !ok || op.Name != *m.Invoke.OperationName || m.Invoke.InvokeID != rose.EventID || !op.Event() {
		return fmt.Errorf("invalid event %d %q", *m.Invoke.OperationID, *m.Invoke.OperationName)
	}
	v := op.Argument()
	if err := m.Invoke.Argument.Into(v); err != nil {
		return err
	}
	if err := rose.Check(v); err != nil {
		return err
	}
	if e == rose.JSON && !bytes.Contains(data, bytes.TrimPrefix(rose.JSON.Marshal(v), []byte("{"))) {
		return errors.New("the argument has unexpected fields")
	}
	return nil
}

// checkTyped returns an error if a JSON object has no _type.
func checkTyped(text json.RawMessage) error {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	switch {
	case json.Unmarshal(text, &object) == nil && object != nil:
		if object["_type"] == nil {
			return fmt.Errorf("an object has no _type: %s", text)
		}
		for _, v := range object {
			list = append(list, v)
		}
	case json.Unmarshal(text, &list) != nil:
		return nil
	}
	for _, v := range list {
		if err := checkTyped(v); err != nil {
			return err
		}
	}
	return nil
}

func newWorld(t testing.TB) *world {
	options := dialecttest.Options{Check: checkServerMessage, Rooms: bridge.LocalConfig{Invite: checkInvitationCode}}
	w := &world{Stage: dialecttest.NewStage(dialecttest.New(t, options)), mail: &mailbox{}, d: asn.New()}
	var err error
	w.db, err = store.Open(t.Context(), store.Config{
		URL: storetest.URL(t), Key: dialecttest.Key,
	})
	if err != nil {
		t.Fatal(err)
	}
	w.Env.Dev, w.Env.Store, w.Env.Login, w.Env.Mail = true, w.db, issuer{}, w.mail
	w.Gate.Decide, w.Script.BeforeJoin, w.Probes["wish"] = admit, w.beforeJoin, layerPreferences
	return w
}

// beforeJoin lets a scripted participant open a stored room, or create the kind of room that the act names.
func (w *world) beforeJoin(a dialecttest.Act, req *bridge.JoinRequest) {
	if r, err := w.db.Rooms().Get(context.Background(), req.Room); err == nil {
		req.Create, req.Secret = &r.Spec, r.Spec.Secrets[req.Grant.Role]
		return
	}
	req.Create.Max = len(a.Text)
	switch a.Object() {
	case "secured":
		req.Secret, req.Create.Secrets = "mod", map[bridge.Role]bridge.Secret{bridge.Moderator: "mod", bridge.Speaker: "speak", bridge.Listener: "listen"}
	case "stage": // listeners need no password
		req.Secret, req.Create.Secrets = "mod", map[bridge.Role]bridge.Secret{bridge.Moderator: "mod", bridge.Speaker: "speak"}
	}
}

func (w *world) open() *world {
	mux := w.Mount(w.d)
	mux.HandleFunc("GET /-/mail", w.serveMails)
	w.Local = replay.Handler(mux)
	return w
}

// Close stops the node and waits for its goroutines.
func (w *world) Close() error {
	err := w.World.Close()
	synctest.Wait()
	return errors.Join(err, w.db.Close())
}

func (w *world) configure(change func(*asn.Config)) { w.Env.Config = dialecttest.Section(change) }

// serveMails responds with the mails sent since the last request. Each has the recipient, the calendar method, the
// sequence, the number of attendees and the subject.
func (w *world) serveMails(rw http.ResponseWriter, _ *http.Request) {
	all := [][]any{}
	for _, m := range w.mail.take() {
		n := -1
		for line := range strings.SplitSeq(m.Calendar, "\r\n") {
			if s, ok := strings.CutPrefix(line, "SEQUENCE:"); ok {
				fmt.Sscan(s, &n)
			}
		}
		all = append(all, []any{m.To.Mail, m.Method, n, strings.Count(m.Calendar, "\r\nATTENDEE"), m.Subject})
	}
	if err := json.NewEncoder(rw).Encode(all); err != nil {
		w.T.Error(err)
	}
}

// layerPreferences describes the layer preference of each stream that a peer connection sends.
func layerPreferences(p *bridgetest.Peer) string {
	var all []string
	for _, pub := range p.Sends() {
		w, _ := p.Wish(pub)
		words := w.RID
		if w.NoMore {
			words += "-video"
		}
		if w.Silent {
			words += "-audio"
		}
		if words == "" {
			words = "best"
		}
		all = append(all, words)
	}
	return strings.Join(all, ",")
}

// berWorld is a world whose clients use BER.
type berWorld struct {
	*world
	calls map[string]rose.Operation // by client name and invokeID
}

var (
	_ replay.Coder = (*berWorld)(nil)
	_ replay.Stage = (*berWorld)(nil)
)

// Encode implements replay.Coder.
func (b *berWorld) Encode(who string, msg any) ([]byte, error) {
	text, err := json.Marshal(msg)
	if err != nil {
		return nil, err
	}
	m, err := rose.JSON.Decode(text)
	if err != nil {
		return nil, err
	}
	if m.Invoke != nil {
		op, ok := rose.Lookup(number(m.Invoke.OperationID), name(m.Invoke.OperationName))
		if ok {
			b.calls[who+fmt.Sprint(m.Invoke.InvokeID)] = op
		}
		if ok && m.Invoke.Argument.Present() {
			v := op.Argument()
			if err := m.Invoke.Argument.Into(v); err != nil {
				return nil, err
			}
			m.Invoke.Argument = rose.Any{Value: v}
		} else {
			m.Invoke.Argument = rose.Any{}
		}
		if m.Invoke.OperationID == nil {
			m.Invoke.OperationID = new(int64)
		}
	}
	return rose.BER.Encode(m), nil
}

// Decode implements replay.Coder.
func (b *berWorld) Decode(who string, data []byte) (any, error) {
	m, err := rose.BER.Decode(data)
	if err != nil {
		return nil, err
	}
	var any *rose.Any
	var v rose.Value
	switch {
	case m.Invoke != nil:
		op, _ := rose.Lookup(*m.Invoke.OperationID, "")
		any, v = &m.Invoke.Argument, op.Argument()
	case m.Result != nil:
		any, v = &m.Result.Result.Result, b.calls[who+fmt.Sprint(m.Result.InvokeID)].Result()
	case m.Error != nil:
		any, v = &m.Error.Error, new(rose.RequestError)
	}
	if any != nil {
		if err := any.Into(v); err != nil {
			return nil, err
		}
		*any = rose.Any{Value: v}
	}
	d := json.NewDecoder(bytes.NewReader(rose.JSON.Encode(m)))
	d.UseNumber()
	var out interface{}
	err = d.Decode(&out)
	return out, err
}

func number(n *int64) int64 {
	if n == nil {
		return 0
	}
	return *n
}

func name(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
