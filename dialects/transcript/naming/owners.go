package naming

import (
	"cmp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// A person is a participant, identified by the first name that it had. Namesakes are one person.
type person struct {
	variable string // that holds the name
	text     string // the name, if it has no variable
}

// variableInfo is what the steps show about a variable.
type variableInfo struct {
	like       string          // the value, if a let or fresh step declares it
	isCaptured bool            // by $cap
	isFixed    bool            // defined in another way
	clients    map[string]bool // whose steps have it
}

// A claim says that a variable describes the participant with an ID. An ID is a variable's placeholder, or a literal.
type claim struct {
	id, label  string
	perDialect bool // each dialect may have its own value
}

// owners finds the participant to whom each variable of a script belongs.
type owners struct {
	script    *transcript.Script
	variables map[string]*variableInfo
	order     []string          // of the variables' first occurrences
	dialects  map[string]string // by client
	claims    map[string]claim  // by placeholder
	byID      map[string]person // also by clientID
	byName    map[person]person // the participant that has had a name
	ownIDs    [][2]string       // pairs of a client and an ID that the server has assigned to it
	ownNames  map[string]person // the first name that each client has sent
}

// connectionLabels maps the stems of the variables that belong to one client to their labels.
var connectionLabels = map[string]string{
	"offer": "offer", "peer": "peer", "sid": "sid", "token": "token", "ticket": "ticket", "resumption": "resumption",
	"session": "session", "sessionid": "session", "sessiontoken": "session_token", "a": "attestation",
	"subscriptionid": "subscription", "publishid": "publication", "transactionid": "transaction",
}

// trackLabels maps the sources of LiveKit's tracks to their labels.
var trackLabels = map[string]string{"CAMERA": "camera", "MICROPHONE": "microphone", "SCREEN_SHARE": "screen", "SCREEN_SHARE_AUDIO": "screen_audio"}

func findOwners(s *transcript.Script) *owners {
	o := &owners{
		script: s, variables: map[string]*variableInfo{}, dialects: map[string]string{}, claims: map[string]claim{},
		byID: map[string]person{}, byName: map[person]person{}, ownNames: map[string]person{},
	}
	views, rules := map[string]*quirks.View{}, map[string]*quirks.Dialect{}
	for i := range s.Steps {
		step := &s.Steps[i]
		o.addVariables(step)
		switch {
		case step.Do == "dial":
			o.dialects[step.Who] = cmp.Or(step.Dialect, s.Dialect)
			rules[step.Who] = quirks.ForMeeting(o.dialects[step.Who])
			views[step.Who] = rules[step.Who].NewView()
		case step.Dir == ">":
			o.ownNames[step.Who] = cmp.Or(o.ownNames[step.Who], o.parseName(quirks.OwnName(flatten(step.Msg.V))))
		case step.Dir == "<" && views[step.Who] != nil:
			o.addFrame(step.Who, rules[step.Who], views[step.Who], flatten(step.Msg.V))
		}
	}
	o.identifyClients()
	return o
}

func (o *owners) addVariables(s *transcript.Step) {
	s.ForEachVariable(func(name string, role transcript.Role) {
		v := o.variables[name]
		if v == nil {
			v = &variableInfo{clients: map[string]bool{}}
			o.variables[name], o.order = v, append(o.order, name)
		}
		switch role {
		case transcript.Captured:
			v.isCaptured = true
		case transcript.Declared, transcript.Grouped:
			v.isFixed, v.like = true, s.Like
		case transcript.Used, transcript.Ranked:
		}
		if s.Who != "" {
			v.clients[s.Who] = true
		}
	})
}

// flatten turns a pattern into a message that has placeholders in place of the variables' values.
func flatten(pattern any) any {
	if m, ok := transcript.AsMatcher(pattern); ok {
		if name := cmp.Or(lkview.Text(m, "$cap"), lkview.Text(m, "$ref")); name != "" {
			return placeholderOf(name)
		}
		for _, key := range []string{"$unordered", "$maybe", "$json"} {
			if inner, ok := m[key]; ok {
				return flatten(inner)
			}
		}
		return nil
	}
	switch p := pattern.(type) {
	case []any:
		out := make([]any, len(p))
		for i, item := range p {
			out[i] = flatten(item)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(p))
		for key, item := range p {
			out[key] = flatten(item)
		}
		return out
	}
	return pattern
}

func placeholderOf(name string) string { return "${" + name + "}" }

// clientID returns an ID for the user of a client, which differs from all IDs in messages.
func clientID(who string) string { return "\x00" + who }

// addFrame applies a flattened message that a client expects. In a meeting, a view has already reduced it.
func (o *owners) addFrame(who string, d *quirks.Dialect, view *quirks.View, msg any) {
	if own, _ := d.Roster(msg); len(own) > 0 {
		o.ownIDs = append(o.ownIDs, [2]string{who, own[0]})
	}
	if name, body := lkview.Split(msg); name == "trackPublished" {
		o.claimTracks(body, clientID(who))
	}
	messages := []any{msg}
	if o.script.Dialect != transcript.Meeting {
		messages = view.Receive(msg)
	}
	for _, m := range messages {
		state, _ := m.(map[string]any)
		o.addState(state)
	}
}

func (o *owners) addState(state map[string]any) {
	id, name, is := lkview.Text(state, "id"), lkview.Text(state, "name"), state["is"]
	switch lkview.Text(state, "state") {
	case "participant", "knock", "elsewhere":
		o.addName(id, cmp.Or(o.parseName(name), o.parseVariable(id))) // LiveKit's identity is a name too
		o.claim(id, claim{id, "id", true})
		o.claim(lkview.Text(is, "sid"), claim{id, "sid", true})
		o.claimTracks(is, id)
	case "publisher":
		o.addName(id, o.parseName(name))
		o.claim(id, claim{id, "publisher", false})
	case "stream":
		label := "camera"
		if lkview.Flag(is, "screen") {
			label = "screen"
		}
		o.claim(id, claim{lkview.Text(is, "owner"), label, false})
	}
}

func (o *owners) claimTracks(v any, id string) {
	transcript.ForEachObject(v, func(m map[string]any) {
		if source := lkview.Text(m, "source"); source != "" {
			o.claim(lkview.Text(m, "sid"), claim{id, cmp.Or(trackLabels[source], "track"), true})
		}
		o.claim(lkview.Text(m, "u8sPublishID"), claim{id, "publication", false})
	})
}

func (o *owners) claim(value string, c claim) {
	if value != "" && c.id != "" {
		o.claims[value] = cmp.Or(o.claims[value], c)
	}
}

// parseVariable returns the person whose name a text starts with, as in "${name1} (screen)".
func (o *owners) parseVariable(text string) person {
	rest, isPlaceholder := strings.CutPrefix(text, "${")
	name, _, _ := strings.Cut(rest, "}")
	if v := o.variables[name]; isPlaceholder && v != nil && v.like != "" {
		return person{variable: name}
	}
	return person{}
}

// parseName is parseVariable, but also accepts the literal name of an account. In a meeting, all users' names are variables.
func (o *owners) parseName(text string) person {
	if o.script.Dialect == transcript.Meeting || strings.Contains(text, "${") {
		return o.parseVariable(text)
	}
	return person{text: text}
}

// addName notes that the participant with an ID has a name. A variable replaces a literal, which may be the server's default.
func (o *owners) addName(id string, name person) {
	if id == "" || name == (person{}) {
		return
	}
	if known := o.byID[id]; known == (person{}) || known.variable == "" && name.variable != "" {
		o.byID[id] = cmp.Or(o.byName[name], name)
	}
	o.byName[name] = cmp.Or(o.byName[name], o.byID[id])
}

// identifyClients finds the user of each client, and of the IDs that only their own client has received.
func (o *owners) identifyClients() {
	byWho := map[string]person{}
	for _, name := range o.script.ParticipantVariables() {
		p := person{variable: name}
		byWho[transcript.ClientName(o.variables[name].like)], o.byName[p] = p, p
	}
	for _, own := range slices.Backward(o.ownIDs) {
		o.byID[clientID(own[0])] = cmp.Or(o.byID[own[1]], o.byID[clientID(own[0])])
	}
	for who, dialect := range o.dialects {
		name, sent := transcript.ParticipantOf(who), o.ownNames[who]
		p := cmp.Or(byWho[name], o.byID[clientID(who)], o.byName[sent], sent)
		if p == (person{}) && (o.script.Dialect != transcript.Meeting || name == dialect) { // other clients have a user's text
			p.text = name
		}
		o.byID[clientID(who)], o.byName[p] = p, p
	}
	for _, own := range o.ownIDs {
		o.byID[own[1]] = cmp.Or(o.byID[own[1]], o.byID[clientID(own[0])])
		label, isSession := connectionLabels[transcript.StemOf(strings.Trim(own[1], "${}"))]
		o.claim(own[1], claim{own[1], cmp.Or(label, "id"), !isSession})
	}
}

// describe returns the participant to whom a variable belongs, if any, and a word for its value.
func (o *owners) describe(name string) (_ person, label string) {
	users, dialects := map[person]bool{}, map[string]bool{}
	var user person
	var dialect string
	for who := range o.variables[name].clients {
		user, dialect = o.byID[clientID(who)], o.dialects[who]
		users[user], dialects[dialect] = true, true
	}
	c, isClaimed := o.claims[placeholderOf(name)]
	switch label = connectionLabels[transcript.StemOf(name)]; {
	case isClaimed && c.perDialect && len(dialects) == 1 && o.script.Dialect == transcript.Meeting:
		return o.byID[c.id], dialect + "_" + c.label
	case isClaimed:
		return o.byID[c.id], c.label
	case label != "" && len(users) == 1:
		return user, label
	}
	return person{}, ""
}
