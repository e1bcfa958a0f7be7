package serve

import (
	"context"
	"io"
	"strings"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/dialects/admin"
)

// adminTopic starts the report topics that carry a request to the admin API.
const adminTopic = "admin "

// adminLinks implements admin.Cluster.
type adminLinks struct{ node *cluster.Running }

func (l adminLinks) Survey(ctx context.Context, request string) (all []admin.NodeResponse[[]byte], _ []admin.Unanswered) {
	surveyed := l.node.SurveyReports(ctx, adminTopic+request)
	for _, s := range surveyed {
		if s.Absence == 0 {
			all = append(all, admin.NodeResponse[[]byte]{ID: s.ID, Name: s.Name, Data: s.Response})
		}
	}
	return all, listUnanswered(surveyed)
}

func (l adminLinks) Stream(ctx context.Context, node bridge.NodeID, request string, to io.Writer) error {
	return l.node.StreamReport(ctx, node, adminTopic+request, to)
}

// streamReport implements cluster.Config.StreamReport.
func (s *Server) streamReport(ctx context.Context, topic string, to io.Writer) error {
	if !s.life.waitForStart() {
		return bridge.Errorf(bridge.Unavailable, "the node failed to start")
	}
	return s.admin.RespondWithStream(ctx, strings.TrimPrefix(topic, adminTopic), to)
}

func (l adminLinks) OwnerOf(room bridge.RoomID) string { return l.node.OwnerOf(room) }

var absenceNames = []string{cluster.NotResponding: admin.NodeNotResponding, cluster.NodeLost: admin.NodeLost, cluster.NodeTooOld: admin.NodeTooOld}

// listUnanswered returns the nodes that are absent from a survey.
func listUnanswered[T any](surveyed []cluster.Surveyed[T]) (all []admin.Unanswered) {
	for _, s := range surveyed {
		if s.Absence != 0 {
			all = append(all, admin.Unanswered{Node: s.Name, Reason: absenceNames[s.Absence], Version: s.Version, LastContact: s.LastContact})
		}
	}
	return all
}
