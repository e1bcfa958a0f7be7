package k3k

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

// shortestQuery is the minimum length of a user search, in characters.
const shortestQuery = 3

// foundUsers is the maximum number of results of a user search.
const foundUsers = 20

// kindProfile is the profile of a registered user in a search result or a list of invitees.
type kindProfile struct {
	publicProfile
	Kind string `json:"kind"`
}

func (srv *server) findUsers(r *request) (reply, error) {
	if err := srv.checkSearcher(r); err != nil {
		return reply{}, err
	}
	text := strings.TrimSpace(r.URL.Query().Get("q"))
	if utf8.RuneCountInString(text) < shortestQuery {
		return reply{}, &restError{400, "query_too_short", "the query must have at least three characters"}
	}
	accounts, err := srv.env.Store.Accounts().Find(r.ctx(), text, foundUsers)
	if err != nil {
		return reply{}, err
	}
	all := []kindProfile{}
	for _, a := range accounts {
		all = append(all, kindProfile{srv.public(a), "registered"})
	}
	return reply{body: all}, nil
}

// checkSearcher refuses an account that cannot invite, because the search reveals the names and addresses of all accounts.
func (srv *server) checkSearcher(r *request) error {
	if !srv.cfg.UserSearch {
		srv.env.Log.Info("user search refused: dialects.k3k.user_search is false", "account", r.me.ID)
		return errDenied
	}
	if srv.checkHost(r) == nil {
		return nil
	}
	owns, err := srv.ownsMeeting(r)
	if err != nil || owns {
		return err
	}
	srv.env.Log.Info("user search refused: the account may not host (oidc.host_claim), and owns no meeting", "account", r.me.ID)
	return errDenied
}

// searchedMeetings is the number of meetings per kind in which ownsMeeting looks for one of the user's own.
const searchedMeetings = 100

// ownsMeeting reports whether the user owns a meeting that has not ended. A co-host cannot invite an account.
func (srv *server) ownsMeeting(r *request) (bool, error) {
	me := schedule.PersonOf(r.me)
	for _, q := range []persist.Query{{From: time.Now()}, {Timeless: new(true)}} {
		q.Viewer, q.Mail, q.Limit = r.me.ID, me.Mail, searchedMeetings
		page, err := srv.listMeetings(r.ctx(), q)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(page.Entries, func(e persist.Entry) bool { return me.Owns(e.Meeting) && !e.Cancelled }) {
			return true, nil
		}
	}
	return false, nil
}
