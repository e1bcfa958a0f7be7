package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
)

// Cluster sends requests to the admin API of other nodes, which handle them in Dialect.Respond.
type Cluster interface {
	// Survey sends a request to all other nodes. It returns within two seconds.
	Survey(ctx context.Context, request string) ([]NodeResponse[[]byte], []Unanswered)
	// Stream sends a request to one node, and copies the output of its Dialect.RespondWithStream.
	Stream(ctx context.Context, node bridge.NodeID, request string, to io.Writer) error
	// OwnerOf returns the name of the node that runs a room in which this node has a session.
	OwnerOf(bridge.RoomID) string
}

// NodeResponse is one node's response to a survey.
type NodeResponse[T any] struct {
	ID   bridge.NodeID // empty for this node
	Name string
	Data T
}

// Unanswered names a node whose data a response lacks.
type Unanswered struct {
	Node        string    `json:"node"`
	Reason      string    `json:"reason"`
	Version     string    `json:"version,omitempty"`
	LastContact time.Time `json:"last_contact,omitzero"`
}

// The values of Unanswered.Reason.
const (
	NodeNotResponding = "not_responding"
	NodeLost          = "lost"
	NodeTooOld        = "old_version"
)

// String describes the node's state in a sentence for an operator.
func (u Unanswered) String() string {
	text := "node " + u.Node + " does not respond"
	switch u.Reason {
	case NodeTooOld:
		return "node " + u.Node + " runs version " + u.Version + ", which cannot report this"
	case NodeLost:
		text = "node " + u.Node + " is lost"
	}
	if !u.LastContact.IsZero() {
		text += " (last contact " + u.LastContact.Local().Format(time.DateTime) + ")"
	}
	return text
}

// A topicHandler responds to a request in JSON.
type topicHandler func(ctx context.Context, request string) (any, error)

// A topic is a kind of request between nodes. The previous release also sends and receives its name and its JSON.
type topic[Q, A any] struct {
	dialect *Dialect
	name    string
	respond func(context.Context, Q) (A, error)
}

// views holds the topics of the views that cover the cluster.
type views struct {
	usage       topic[struct{}, nodeReport]
	forget      topic[string, bool]
	hasClient   topic[string, bool]
	media       topic[struct{}, Media]
	roomShare   topic[[]bridge.RoomID, RoomShare]
	failures    topic[struct{}, []FailedConnection]
	unsupported topic[struct{}, UnsupportedReport]
}

func newViews(d *Dialect) views {
	return views{
		usage:       newTopic(d, "usage", d.reportUsage),
		forget:      newTopic(d, "forget", d.forgetLocally),
		hasClient:   newTopic(d, "has-client", d.hasClient),
		media:       newTopic(d, "media", d.reportMedia),
		roomShare:   newTopic(d, "room-share", d.reportRoomShare),
		failures:    newTopic(d, "failures", d.reportFailures),
		unsupported: newTopic(d, "unsupported", d.reportUnsupported),
	}
}

// newTopic registers the handler of a topic. It may only be called while Mount runs.
func newTopic[Q, A any](d *Dialect, name string, respond func(context.Context, Q) (A, error)) topic[Q, A] {
	d.topics[name] = func(ctx context.Context, request string) (any, error) {
		var q Q
		if err := json.Unmarshal([]byte(request), &q); err != nil {
			return nil, err
		}
		return respond(ctx, q)
	}
	return topic[Q, A]{d, name, respond}
}

// Respond handles a request of another node's Cluster.
func (d *Dialect) Respond(ctx context.Context, request string) ([]byte, error) {
	name, request, _ := strings.Cut(request, " ")
	handle := d.topics[name]
	if handle == nil {
		return nil, bridge.Errorf(bridge.NotSupported, "unknown admin topic %.40q", name)
	}
	response, err := handle(ctx, request)
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

func (t topic[Q, A]) encode(q Q) string {
	data, _ := json.Marshal(q) // the requests contain only strings and numbers
	return t.name + " " + string(data)
}

// surveyAsRequested is survey, unless the parameter "local" restricts a request to this node.
func (t topic[Q, A]) surveyAsRequested(r *http.Request, q Q) ([]NodeResponse[A], []Unanswered, error) {
	local, err := readSwitch(r, "local", false)
	if err != nil {
		return nil, nil, err
	}
	if local {
		own, err := t.respond(r.Context(), q)
		return []NodeResponse[A]{{Name: t.dialect.cfg.NodeName, Data: own}}, nil, err
	}
	all, missing := t.survey(r.Context(), q)
	return all, missing, nil
}

// readSwitch returns a boolean parameter of a request's query.
func readSwitch(r *http.Request, name string, byDefault bool) (bool, error) {
	on, err := strconv.ParseBool(cmp.Or(r.URL.Query().Get(name), strconv.FormatBool(byDefault)))
	if err != nil {
		return false, bridge.Errorf(bridge.BadRequest, "%s must be true or false", name)
	}
	return on, nil
}

// survey returns the responses of all nodes, starting with this one's, and names the nodes that have given none.
func (t topic[Q, A]) survey(ctx context.Context, q Q) (all []NodeResponse[A], missing []Unanswered) {
	cfg := &t.dialect.cfg
	add := func(response NodeResponse[A], err error) {
		if err != nil {
			t.dialect.log.Warn("a node's part of an admin view failed", "remote_node", response.Name, "topic", t.name, "err", err)
			missing = append(missing, Unanswered{Node: response.Name, Reason: NodeNotResponding})
			return
		}
		all = append(all, response)
	}
	var remote []NodeResponse[[]byte]
	if cfg.Cluster != nil {
		remote, missing = cfg.Cluster.Survey(ctx, t.encode(q))
	}
	own, err := t.respond(ctx, q)
	add(NodeResponse[A]{Name: cfg.NodeName, Data: own}, err)
	for _, r := range remote {
		response := NodeResponse[A]{ID: r.ID, Name: r.Name}
		err := json.Unmarshal(r.Data, &response.Data)
		add(response, err)
	}
	return all, missing
}
