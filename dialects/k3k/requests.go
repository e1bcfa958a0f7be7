package k3k

import "slices"

// Requests lists all requests that clients can send: signalling actions as namespace/action, and REST requests as
// their route patterns.
func (Dialect) Requests() []string {
	all := []string{nsEcho}
	for _, r := range routes {
		all = append(all, r.pattern)
	}
	for action := range controlActions {
		all = append(all, nsControl+"/"+action)
	}
	for action := range memberActions {
		all = append(all, nsControl+"/"+action)
	}
	for namespace, actions := range modules {
		for action := range actions {
			all = append(all, namespace+"/"+action)
		}
	}
	slices.Sort(all)
	return all
}
