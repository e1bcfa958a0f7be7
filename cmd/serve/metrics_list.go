package serve

import (
	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/history"
	"dragoman/bridge/notify"
	"dragoman/bridge/store"
	"dragoman/cluster/livekit"
	"dragoman/cmd/serve/tracing"
	"dragoman/dialects"
	"dragoman/dialects/livekit/agents"
	"dragoman/media"
	"dragoman/media/turn"
)

// Metric names use base units, and counters end in _total. Labels have a fixed set of values: never a room, a
// participant or an address.
func roomMetrics() []metric[bridge.Stats] {
	return []metric[bridge.Stats]{
		newMetric(gauge, "rooms", "Current number of rooms.", func(s bridge.Stats) int64 { return s.Rooms }),
		newMetric(gauge, "participants", "Current number of participants, including hidden and waiting ones.", func(s bridge.Stats) int64 { return s.Participants }),
		newMetric(gauge, "sessions", "Current number of sessions, including detached ones.", func(s bridge.Stats) int64 { return s.Sessions }),
		newMetric(gauge, "sessions_detached", "Sessions that are waiting for their disconnected client to resume.", func(s bridge.Stats) int64 { return s.Detached }),
		newMetric(gauge, "peers", "Peer connections that belong to sessions.", func(s bridge.Stats) int64 { return s.Peers }),
		newMetric(counter, "moves_total", "Clients moved to a breakout room, back, or to another room.", func(s bridge.Stats) uint64 { return s.Moves }),
		newMetric(counter, "moves_failed_total", "Participants who could not be moved.", func(s bridge.Stats) uint64 { return s.MovesFailed }),
		newMetric(counter, "breakouts_refused_total", "Requests refused because of limits.breakout_rooms.", func(s bridge.Stats) uint64 { return s.GroupsRefused }),
		newMetric(counter, "peers_refused_total", "Peer connections refused or closed by limits.peer_connections.", func(s bridge.Stats) uint64 { return s.PeersRefused }),
		newMetric(counter, "commands_total", "Commands sent to rooms.", func(s bridge.Stats) uint64 { return s.Commands }),
		newMetric(counter, "refused_total", "Room commands and joins that returned an error.", func(s bridge.Stats) uint64 { return s.Refused }),
		newMetric(counter, "events_total", "Room events delivered to session outboxes.", func(s bridge.Stats) uint64 { return s.Events }),
		newMetric(counter, "events_merged_total", "Room events that replaced an older unread event.", func(s bridge.Stats) uint64 { return s.Merged }),
		newMetric(counter, "lagged_total", "Sessions that read their room events too slowly and overflowed their outbox.", func(s bridge.Stats) uint64 { return s.Lagged }),
		newMetric(counter, "chat_unkept_total", "Chat history changes that could not be written to the database.", func(s bridge.Stats) uint64 { return s.Unkept }),
		newMetric(counter, "chat_gaps_total", "Times that a room's participants had missed more chat messages than cluster.catch_up stores, or had lost some in a restart.", func(s bridge.Stats) uint64 { return s.ChatGaps }),
		newMetric(counter, "chat_unconfirmed_total", "Private messages that their recipient did not confirm within 20 s; the sender got a notice.", func(s bridge.Stats) uint64 { return s.Unconfirmed }),
		newMetric(counter, "room_checkpoint_failures_total", "Failed attempts to store a room's passwords, bans, lock and forced mutes.", func(s bridge.Stats) uint64 { return s.Unsaved }),
		newMetric(counter, "unplayable_tracks_total", "Tracks that a subscriber could not decode or decrypt, counted once per subscriber.", func(s bridge.Stats) uint64 { return s.Unplayable }),
	}
}

func buildMetric() metric[bool] {
	return newMetric(gauge, "build_info", "Always 1; the label gives the version.", boolToInt, "version")
}

func drainMetrics() []metric[bool] {
	return []metric[bool]{newMetric(gauge, "draining", "1 while the node is draining, otherwise 0.", boolToInt)}
}

func loadMetrics() []metric[loadStats] {
	type l = loadStats
	const refused = "Joins refused because of the load: busy for a new meeting, full for any."
	return []metric[l]{
		newMetric(gauge, "load_ratio", "The node's load: the largest of its CPU, bandwidth, memory and connection ratios.", func(s l) float64 { return s.Load }),
		newMetric(gauge, "load_cpu_ratio", "CPU use over 10 s, as a fraction of load.cores.", func(s l) float64 { return s.CPU }),
		newMetric(gauge, "load_bandwidth_ratio", "Expected outgoing media bitrate, as a fraction of load.bandwidth_mbit.", func(s l) float64 { return s.Bandwidth }),
		newMetric(gauge, "load_memory_ratio", "Live heap and stacks, as a fraction of runtime.gomemlimit.", func(s l) float64 { return s.Memory }),
		newMetric(gauge, "load_connections_ratio", "Open connections, as a fraction of limits.connections.", func(s l) float64 { return s.Connections }),
		newMetric(gauge, "load_level", "0 while the node is open, 1 while it is busy, 2 while it is full.", func(s l) int64 { return int64(s.Level) }),
		newMetric(gauge, "load_video_limit_bytes_per_second", "Rate to which an overloaded node limits a video; 0 without overload.", func(s l) int64 { return int64(s.videoLimit / 8) }),
		newMetric(counter, "load_refused_joins_total", refused, func(s l) uint64 { return s.joins.Busy }, "reason").with("busy"),
		newMetric(counter, "load_refused_joins_total", refused, func(s l) uint64 { return s.joins.Full }, "reason").with("full"),
		newMetric(counter, "load_refused_connections_total", "Connections refused because of limits.connections.", func(s l) uint64 { return s.connections }),
	}
}

func historyMetrics() []metric[history.Stats] {
	type h = history.Stats
	return []metric[h]{
		newMetric(gauge, "history_sessions", "Sessions that the call history is recording.", func(s h) int64 { return int64(s.Running) }),
		newMetric(gauge, "history_queued_records", "Records of ended sessions that wait for the database.", func(s h) int64 { return int64(s.Queued) }),
		newMetric(counter, "history_written_records_total", "Records written to the call history, including updates.", func(s h) uint64 { return s.Written }),
		newMetric(counter, "history_failed_writes_total", "Failed writes to the call history. They are repeated.", func(s h) uint64 { return s.Failed }),
		newMetric(counter, "history_dropped_records_total", "Records dropped because 5000 were already waiting for the database.", func(s h) uint64 { return s.Dropped }),
	}
}

func peopleMetric() metric[int] {
	return newMetric(gauge, "people", "Visible participants connected through this node, including waiting and briefly disconnected ones. The livekit dialect includes federated participants that this node imports.",
		func(n int) int64 { return int64(n) }, "dialect")
}

func dialectMetrics() []metric[*dialects.Counts] {
	type c = *dialects.Counts
	const label = "dialect"
	return []metric[c]{
		newMetric(gauge, "connections", "Open signalling connections.", func(s c) int64 { return s.Open.Load() }, label),
		newMetric(counter, "connections_total", "Accepted signalling connections.", func(s c) int64 { return s.Accepted.Load() }, label),
		newMetric(counter, "logins_revoked_total", "Tokens refused and sessions ended because the login was revoked or the account deleted.",
			func(s c) int64 { return s.Revoked.Load() }, label),
		newMetric(counter, "frames_received_total", "Signalling frames received from clients.", func(s c) int64 { return s.FramesIn.Load() }, label),
		newMetric(counter, "frames_sent_total", "Signalling frames sent to clients.", func(s c) int64 { return s.FramesOut.Load() }, label),
		newMetric(counter, "frame_received_bytes_total", "Bytes of signalling frames received from clients.", func(s c) int64 { return s.BytesIn.Load() }, label),
		newMetric(counter, "frame_sent_bytes_total", "Bytes of signalling frames sent to clients.", func(s c) int64 { return s.BytesOut.Load() }, label),
		newMetric(counter, "frames_throttled_total", "Signalling frames delayed because the client exceeded its rate limit.", func(s c) int64 { return s.Throttled.Load() }, label),
		newMetric(counter, "frames_refused_total", "Signalling frames that the dialect rejected.", func(s c) int64 { return s.Refused.Load() }, label),
		newMetric(counter, "connections_lagged_total", "Connections closed because the client read too slowly.", func(s c) int64 { return s.Lagged.Load() }, label),
		newMetric(counter, "data_stalled_total", "Times that a receiver's reliable data channel stalled or overflowed.", func(s c) int64 { return s.DataStalled.Load() }, label),
		newMetric(counter, "tracks_omitted_total", "Tracks not sent to a client because it has reached its track limit.", func(s c) int64 { return s.TracksOmitted.Load() }, label),
		newMetric(counter, "connections_timeout_total", "Connections closed because the client did not join in time.", func(s c) int64 { return s.Timeouts.Load() }, label),
	}
}

func mediaMetrics() []metric[media.Stats] {
	type m = media.Stats
	return []metric[m]{
		newMetric(gauge, "media_peers", "Peer connections in the media engine.", func(s m) int64 { return int64(s.Peers) }),
		newMetric(gauge, "media_publications", "Publications received from clients.", func(s m) int64 { return int64(s.Publications) }),
		newMetric(gauge, "media_subscriptions", "Subscriptions sent to clients.", func(s m) int64 { return int64(s.Subscriptions) }),
		newMetric(counter, "media_received_packets_total", "RTP packets received from clients.", func(s m) uint64 { return s.PacketsIn }),
		newMetric(counter, "media_received_bytes_total", "Bytes of RTP packets received from clients.", func(s m) uint64 { return s.BytesIn }),
		newMetric(counter, "media_sent_packets_total", "RTP packets sent to clients.", func(s m) uint64 { return s.PacketsOut }),
		newMetric(counter, "media_sent_bytes_total", "RTP payload bytes sent to clients.", func(s m) uint64 { return s.BytesOut }),
		newMetric(counter, "media_repeated_packets_total", "RTP packets retransmitted to clients, with or without RTX.", func(s m) uint64 { return s.Repeated }),
		newMetric(counter, "media_retransmitted_packets_total", "RTP packets retransmitted to clients on an RTX stream (RFC 4588).", func(s m) uint64 { return s.Retransmitted }),
		newMetric(counter, "media_padding_packets_total", "RTP padding packets sent to probe a client's bandwidth.", func(s m) uint64 { return s.Padding }),
		newMetric(counter, "media_unrepaired_packets_total", "Retransmission requests from clients that were ignored because too many were queued.", func(s m) uint64 { return s.Unrepaired }),
		newMetric(counter, "media_nacks_received_total", "RTP packets that clients requested by NACK.", func(s m) uint64 { return s.NACKsIn }),
		newMetric(counter, "media_nacks_sent_total", "RTP packets that this node requested from clients by NACK.", func(s m) uint64 { return s.NACKsOut }),
		newMetric(counter, "media_lost_packets_total", "RTP packets from clients that were lost and not recovered.", func(s m) uint64 { return s.Lost }),
		newMetric(counter, "media_repaired_packets_total", "RTP packets from clients that were recovered after a NACK.", func(s m) uint64 { return s.Repaired }),
		newMetric(counter, "media_key_frame_requests_total", "Key frame requests sent to publishers.", func(s m) uint64 { return s.KeyFrameRequests }),
		newMetric(counter, "media_placeholders_total", "Placeholder key frames sent to subscribers before video was available.", func(s m) uint64 { return s.Placeholders }),
	}
}

func brakeMetrics() []metric[gate.LoginLimiterStats] {
	type b = gate.LoginLimiterStats
	return []metric[b]{
		newMetric(gauge, "brake_known", "IP addresses and rooms that the login rate limiter is tracking.", func(s b) int64 { return int64(s.Known) }),
		newMetric(counter, "brake_failures_total", "Failed logins and wrong room passwords.", func(s b) uint64 { return s.Failures }),
		newMetric(counter, "brake_refused_total", "Login attempts refused by the rate limiter.", func(s b) uint64 { return s.Refused }),
		newMetric(counter, "brake_forgotten_total", "IP addresses and rooms that did not fit in the login rate limiter's table (brake.size).", func(s b) uint64 { return s.Forgotten }),
	}
}

func storeMetrics() []metric[store.Stats] {
	type d = store.Stats
	return []metric[d]{
		newMetric(gauge, "store_connections", "Open database connections.", func(s d) int64 { return int64(s.Open) }),
		newMetric(gauge, "store_connections_busy", "Database connections in use.", func(s d) int64 { return int64(s.InUse) }),
		newMetric(counter, "store_waited_total", "Calls that waited for a free database connection.", func(s d) uint64 { return s.Waited }),
		newMetric(counter, "store_repeated_total", "Database transactions retried after a conflict.", func(s d) uint64 { return s.Again }),
		newMetric(counter, "store_failed_total", "Database calls that failed because the database was unavailable, or with an internal error.", func(s d) uint64 { return s.Failed }),
	}
}

func healthMetrics() []metric[storeHealth] {
	type h = storeHealth
	return []metric[h]{
		newMetric(gauge, "store_usable", "1 if the database is reachable and writable, otherwise 0.", func(s h) int64 { return boolToInt(s.usable) }),
		newMetric(counter, "store_outages_total", "Number of times that the database became unusable.", func(s h) uint64 { return s.outages }),
	}
}

func boolToInt(on bool) int64 {
	if on {
		return 1
	}
	return 0
}

func socketMetrics() []metric[media.Sockets] {
	type m = media.Sockets
	return []metric[m]{
		newMetric(counter, "media_strangers_total", "STUN requests from unknown addresses dropped because their queue was full.", func(s m) uint64 { return s.Strangers }),
		newMetric(counter, "media_ice_overrun_total", "Packets dropped because their connection's ICE agent was too slow.", func(s m) uint64 { return s.Overrun }),
		newMetric(counter, "media_socket_overflow_total", "Incoming packets that the kernel dropped because a forwarding loop fell behind.", func(s m) uint64 { return s.Overflow }),
		newMetric(counter, "media_truncated_packets_total", "Packets that were larger than the receive buffer.", func(s m) uint64 { return s.Truncated }),
		newMetric(counter, "media_unsent_packets_total", "Packets that the operating system refused to send.", func(s m) uint64 { return s.Unsent }),
		newMetric(counter, "media_split_sends_total", "Batched sends that had to be split into single packets.", func(s m) uint64 { return s.Splits }),
		newMetric(gauge, "media_tcp_connections", "Open ICE-TCP media connections.", func(s m) int64 { return s.TCP }),
		newMetric(counter, "media_tcp_refused_total", "ICE-TCP media connections refused because of the connection limit.", func(s m) uint64 { return s.TCPRefused }),
	}
}

func oidcMetrics() []metric[gate.OIDCStats] {
	type o = gate.OIDCStats
	return []metric[o]{
		newMetric(counter, "oidc_discoveries_total", "OIDC discovery requests sent to the identity provider.", func(s o) uint64 { return s.Discoveries }),
		newMetric(counter, "oidc_key_fetches_total", "Requests for the identity provider's signing keys (JWKS).", func(s o) uint64 { return s.KeyFetches }),
		newMetric(counter, "oidc_throttled_total", "Key fetches for an unknown key ID that were skipped because the keys had just been fetched.", func(s o) uint64 { return s.Throttled }),
		newMetric(counter, "oidc_introspections_total", "Token introspection requests sent to the identity provider.", func(s o) uint64 { return s.Introspections }),
		newMetric(counter, "oidc_remembered_total", "Access tokens checked from the introspection cache.", func(s o) uint64 { return s.Remembered }),
		newMetric(counter, "oidc_refused_total", "OIDC tokens rejected as invalid.", func(s o) uint64 { return s.Refused }),
	}
}

func turnMetrics() []metric[turn.Stats] {
	type t = turn.Stats
	return []metric[t]{
		newMetric(gauge, "turn_allocations", "Current TURN allocations.", func(s t) int64 { return s.Open }),
		newMetric(counter, "turn_allocations_total", "TURN allocations created.", func(s t) int64 { return s.Allocations }),
		newMetric(counter, "turn_refused_total", "TURN requests refused because of invalid credentials or an allocation limit.", func(s t) int64 { return s.Refused }),
		newMetric(counter, "turn_strangers_total", "Packets that TURN did not relay because the peer was not this node's media address.", func(s t) int64 { return s.Strangers }),
		newMetric(counter, "turn_dropped_total", "Packets dropped because a TURN client on TCP or TLS did not read fast enough.", func(s t) int64 { return s.Dropped }),
	}
}

func mailMetrics() []metric[notify.Stats] {
	type m = notify.Stats
	return []metric[m]{
		newMetric(gauge, "mails_waiting", "Mails that are queued, being sent, or waiting for a retry.", func(s m) int64 { return s.Waiting }),
		newMetric(counter, "mails_sent_total", "Mails accepted by the mail server.", func(s m) int64 { return s.Sent }),
		newMetric(counter, "mails_retried_total", "Retries of sending a mail.", func(s m) int64 { return s.Retried }),
		newMetric(counter, "mails_given_up_total", "Mails abandoned because the mail server rejected them or the retry period ended.", func(s m) int64 { return s.GivenUp }),
		newMetric(counter, "mails_refused_total", "Mails not queued because the queue was full or the address was invalid.", func(s m) int64 { return s.Refused }),
		newMetric(counter, "mails_forsaken_total", "Mails still queued at shutdown and left for the next process.", func(s m) int64 { return s.Forsaken }),
	}
}

func webhookMetrics() []metric[notify.WebhookStats] {
	type w = notify.WebhookStats
	return []metric[w]{
		newMetric(counter, "webhooks_sent_total", "Webhook events delivered.", func(s w) uint64 { return s.Sent }),
		newMetric(counter, "webhooks_failed_total", "Webhook events that the receiver rejected, or did not accept within the retry period.", func(s w) uint64 { return s.Failed }),
		newMetric(counter, "webhooks_lost_total", "Webhook events dropped because the receiver's queue was full, or merged because the store was too slow.", func(s w) uint64 { return s.Lost }),
		newMetric(counter, "webhooks_retried_total", "Failed webhook requests that will be repeated.", func(s w) uint64 { return s.Retried }),
		newMetric(gauge, "webhooks_queued", "Undelivered webhook events in the store. All nodes of a cluster report the same events.", func(s w) int64 { return s.Queued }),
		newMetric(gauge, "webhooks_gone_receivers", "Webhook receivers that responded with 410 and get no further events from this node.", func(s w) int64 { return s.Gone }),
	}
}

func returnMetrics() []metric[*dialects.Returns] {
	type r = *dialects.Returns
	return []metric[r]{
		newMetric(gauge, "reconnections_waiting", "Reconnecting clients that wait for their turn.", func(s r) int64 { return s.Waiting.Load() }),
		newMetric(counter, "reconnections_dropped_total", "Attempts to reconnect that ended before their turn.", func(s r) int64 { return s.Dropped.Load() }),
	}
}

func agentMetrics() []metric[*agents.Counts] {
	type c = *agents.Counts
	return []metric[c]{
		newMetric(gauge, "agent_workers", "LiveKit agent workers that are registered at this node.", func(s c) int64 { return s.Workers.Load() }),
		newMetric(gauge, "agent_jobs", "Running jobs of this node's agent workers.", func(s c) int64 { return s.Jobs.Load() }),
		newMetric(counter, "agent_jobs_unassigned_total", "Agent jobs dropped because no worker was available.", func(s c) int64 { return s.Unassigned.Load() }),
		newMetric(counter, "agent_limited_total", "Dispatches and jobs refused by a limit in dialects.livekit.agents.", func(s c) int64 { return s.Limited.Load() }),
	}
}

func traceMetrics() []metric[tracing.Stats] {
	type e = tracing.Stats
	return []metric[e]{
		newMetric(counter, "spans_sent_total", "Spans that the trace collector accepted.", func(s e) uint64 { return s.Sent }),
		newMetric(counter, "spans_failed_total", "Spans that the trace collector refused, or did not accept in time.", func(s e) uint64 { return s.Failed }),
		newMetric(counter, "spans_dropped_total", "Spans that did not fit in traces.queue.", func(s e) uint64 { return s.Dropped }),
	}
}

func clusterMetrics() []metric[clusterStats] {
	type c = clusterStats
	return []metric[c]{
		newMetric(gauge, "cluster_members", "Nodes in the cluster, including this one.", func(s c) int64 { return int64(s.gossip.Members) }),
		newMetric(counter, "cluster_views_total", "Changes of cluster membership or of a node's metadata.", func(s c) uint64 { return s.gossip.Views }),
		newMetric(counter, "cluster_joins_total", "Successful attempts to join another node by gossip.", func(s c) uint64 { return s.gossip.Joins }),
		newMetric(counter, "cluster_joins_failed_total", "Attempts to join another node that got no response, or one with a different gossip key.", func(s c) uint64 { return s.gossip.JoinsFailed }),
		newMetric(counter, "cluster_gossip_refused_total", "Gossip messages that could not be decrypted, or belonged to another cluster.", func(s c) uint64 { return s.gossip.Rejected }),
		newMetric(gauge, "cluster_links", "Other nodes with a working link to this one.", func(s c) int64 { return int64(s.host.Links.Usable) }),
		newMetric(gauge, "cluster_links_detoured", "Other nodes that this one reaches only through a third node.", func(s c) int64 { return int64(s.host.Links.Detours) }),
		newMetric(gauge, "cluster_links_down", "Cluster members that this node cannot reach by any route.", func(s c) int64 { return int64(s.host.Links.Peers - s.host.Links.Usable) }),
		newMetric(gauge, "cluster_divided_nodes", "Running nodes that gossip does not reach, or that use a different database.", func(s c) int64 { return int64(s.faults) }),
		newMetric(counter, "cluster_links_refused_total", "Link connections and streams refused because the other node failed authentication.", func(s c) uint64 { return s.host.Links.Refused }),
		newMetric(counter, "cluster_links_failed_total", "Links to other nodes that failed.", func(s c) uint64 { return s.host.Links.Failures }),
		newMetric(gauge, "cluster_clocks_apart_seconds", "Largest clock skew between this node and another.", func(s c) float64 { return s.host.Links.Skew.Seconds() }),
		newMetric(gauge, "cluster_namesakes", "Other nodes that have the same name as this one.", func(s c) int64 { return s.gossip.Twins }),
		newMetric(gauge, "cluster_streams", "Open link streams between this node and others.", func(s c) int64 { return s.host.Links.Streams }),
		newMetric(gauge, "cluster_rooms_owned", "Rooms that this node owns.", func(s c) int64 { return int64(s.host.Owned) }),
		newMetric(gauge, "cluster_rooms_remote", "Rooms owned by other nodes in which this node has clients.", func(s c) int64 { return int64(s.host.Remote) }),
		newMetric(gauge, "cluster_guests", "Link streams from other nodes to rooms that this node owns.", func(s c) int64 { return int64(s.host.Guests) }),
		newMetric(gauge, "cluster_homes", "Rooms for which this node holds the directory entry that names the owner.", func(s c) int64 { return int64(s.host.Homes) }),
		newMetric(counter, "cluster_rooms_reborn_total", "Rooms that this node took over after their owner failed or handed them over.", func(s c) uint64 { return s.host.Reborn }),
		newMetric(counter, "cluster_rooms_yielded_total", "Rooms handed over to other nodes.", func(s c) uint64 { return s.host.Yielded }),
		newMetric(counter, "cluster_lagged_total", "Link streams on which the other node read too slowly.", func(s c) uint64 { return s.host.Lagged }),
		newMetric(gauge, "relay_lanes", "Open media relay connections to other nodes.", func(s c) int64 { return int64(s.relays.Lanes) }),
		newMetric(gauge, "relay_lanes_tunneled", "Media relay connections that use the cluster link because UDP is blocked.", func(s c) int64 { return int64(s.relays.Tunnels) }),
		newMetric(gauge, "relay_lanes_limited", "Media relay connections on which this node reduces video for lack of bandwidth.", func(s c) int64 { return int64(s.relays.Limited) }),
		newMetric(gauge, "relay_budget_bytes_per_second", "Sum of the bandwidth estimates of the limited media relay connections.", func(s c) int64 { return int64(s.relays.Budget / 8) }),
		newMetric(gauge, "relay_layers_taken", "Media layers currently received from other nodes.", func(s c) int64 { return int64(s.relays.Taken) }),
		newMetric(gauge, "relay_layers_served", "Media layers currently sent to other nodes.", func(s c) int64 { return int64(s.relays.Served) }),
		newMetric(counter, "relay_lanes_opened_total", "Media relay connections to other nodes that were established.", func(s c) uint64 { return s.relays.Opened }),
		newMetric(counter, "relay_lanes_lost_total", "Established media relay connections that were lost.", func(s c) uint64 { return s.relays.Lost }),
		newMetric(counter, "relay_lanes_failed_total", "Media relay connections that could not be established.", func(s c) uint64 { return s.relays.Failed }),
		newMetric(counter, "relay_layers_asked_total", "Media layers requested from other nodes.", func(s c) uint64 { return s.relays.Pulled }),
		newMetric(counter, "relay_layers_refused_total", "Requests for a media layer that were refused, or for which the node had no such layer.", func(s c) uint64 { return s.relays.Refused }),
		newMetric(counter, "relay_packets_in_total", "Media packets received from other nodes.", func(s c) uint64 { return s.relays.PacketsIn }),
		newMetric(counter, "relay_packets_out_total", "Media packets sent to other nodes.", func(s c) uint64 { return s.relays.PacketsOut }),
		newMetric(counter, "relay_bytes_in_total", "Media bytes received from other nodes.", func(s c) uint64 { return s.relays.BytesIn }),
		newMetric(counter, "relay_bytes_out_total", "Media bytes sent to other nodes, excluding retransmissions.", func(s c) uint64 { return s.relays.BytesOut }),
	}
}

func federationMetrics() []metric[federationStats] {
	type f = federationStats
	return []metric[f]{
		newMetric(gauge, "livekit_rooms", "Rooms that this node monitors for federation with LiveKit servers.", func(s f) int64 { return int64(s.Rooms) }),
		newMetric(gauge, "livekit_rosters", "Peerings for which this node imports the LiveKit participants.", func(s f) int64 { return int64(s.Rosters) }),
		newMetric(gauge, "livekit_seated", "LiveKit participants that this node has imported into local rooms.", func(s f) int64 { return int64(s.Seated) }),
		newMetric(gauge, "livekit_puppets", "Puppets: connections that represent this node's participants in LiveKit rooms.", func(s f) int64 { return int64(s.Puppets) }),
		newMetric(gauge, "livekit_views", "Streams that this node receives from LiveKit servers.", func(s f) int64 { return int64(s.Views) }),
		newMetric(counter, "livekit_packets_in_total", "Media packets received from LiveKit servers.", func(s f) uint64 { return s.PacketsIn }),
		newMetric(counter, "livekit_packets_out_total", "Media packets sent to LiveKit servers.", func(s f) uint64 { return s.PacketsOut }),
		newMetric(counter, "livekit_resubscribed_total", "LiveKit streams that were resubscribed because their packets had stopped.", func(s f) uint64 { return s.Resubscribed }),
		newMetric(counter, "livekit_bytes_in_total", "Media bytes received from LiveKit servers.", func(s f) uint64 { return s.BytesIn }),
		newMetric(counter, "livekit_bytes_out_total", "Media bytes sent to LiveKit servers.", func(s f) uint64 { return s.BytesOut }),
		newMetric(counter, "livekit_joins_total", "Connections to LiveKit rooms that were established.", func(s f) uint64 { return s.Joins }),
		newMetric(counter, "livekit_joins_refused_total", "Connection attempts to LiveKit rooms that were refused or got no response.", func(s f) uint64 { return s.Refused }),
		newMetric(counter, "livekit_lost_total", "Connections to LiveKit rooms that ended unexpectedly.", func(s f) uint64 { return s.Lost }),
		newMetric(counter, "livekit_reconnects_total", "Connections to LiveKit rooms that reconnected automatically.", func(s f) uint64 { return s.Reconnects }),
		newMetric(counter, "livekit_unseated_total", "LiveKit participants that a local room refused to admit.", func(s f) uint64 { return s.Unseated }),
		newMetric(counter, "livekit_full_total", "Local participants not exported to a LiveKit room because of max_puppets.", func(s f) uint64 { return s.Full }),
		newMetric(counter, "livekit_dropped_total", "Messages between federated rooms dropped because a queue was full.", func(s f) uint64 { return s.Dropped }),
		newMetric(counter, "livekit_looped_total", "LiveKit participants not imported because they originated here (loop prevention).", func(s f) uint64 { return s.Looped }),
		newMetric(counter, "livekit_chats_total", "Chat messages forwarded between federated rooms, in both directions.", func(s f) uint64 { return s.Chats }),
		newMetric(counter, "livekit_removed_total", "Participants kicked by a moderator on the other side of a peering, in both directions.", func(s f) uint64 { return s.Removed }),
	}
}

// peeringMetrics returns the metrics for peerings by state and for LiveKit webhooks by result.
func peeringMetrics() (all []metric[federationStats]) {
	type f = federationStats
	for _, state := range []livekit.State{livekit.Waiting, livekit.Connecting, livekit.Up, livekit.Failed} {
		all = append(all, newMetric(gauge, "livekit_peerings", "Peerings between a local room and a LiveKit room, by state.",
			func(s f) int64 { return int64(s.states[state]) }, "state").with(state.String()))
	}
	webhook := func(result string, read func(f) uint64) metric[f] {
		return newMetric(counter, "livekit_webhooks_total", "Webhooks received from LiveKit servers, by result.", read, "result").with(result)
	}
	return append(all, webhook("taken", func(s f) uint64 { return s.Webhooks }), webhook("refused", func(s f) uint64 { return s.Forged }))
}

func dropMetrics() []metric[media.Drops] {
	drop := func(reason string, read func(media.Drops) uint64) metric[media.Drops] {
		return newMetric(counter, "media_dropped_packets_total", "Media packets that were not forwarded, by reason.", read, "reason").with(reason)
	}
	return []metric[media.Drops]{
		drop("malformed", func(d media.Drops) uint64 { return d.Malformed }),
		drop("unrouted", func(d media.Drops) uint64 { return d.Unrouted }),
		drop("duplicate", func(d media.Drops) uint64 { return d.Duplicate }),
		drop("stale", func(d media.Drops) uint64 { return d.Stale }),
		drop("oversized", func(d media.Drops) uint64 { return d.Oversized }),
		drop("padding", func(d media.Drops) uint64 { return d.Padding }),
		drop("congested", func(d media.Drops) uint64 { return d.Congested }),
		drop("thinned", func(d media.Drops) uint64 { return d.Thinned }),
		drop("quiet", func(d media.Drops) uint64 { return d.Quiet }),
		drop("outrun", func(d media.Drops) uint64 { return d.Outrun }),
		drop("socket", func(d media.Drops) uint64 { return d.Socket }),
		drop("forged", func(d media.Drops) uint64 { return d.Forged }),
		drop("replayed", func(d media.Drops) uint64 { return d.Replayed }),
		drop("unknown", func(d media.Drops) uint64 { return d.Unknown }),
		drop("failed", func(d media.Drops) uint64 { return d.Failed }),
	}
}
