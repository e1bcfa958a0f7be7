# Prometheus alert rules. List this file under rule_files, or use it as the spec of a PrometheusRule.
groups:
  - name: dragoman
    rules:
      # The targets that are nodes. The rule refers to itself, so that a node stays known however long it is down.
      - record: dragoman:up
        expr: up and on (job, instance) (last_over_time(dragoman_store_usable[1d]) or last_over_time(dragoman:up[1d]))
      - record: dragoman:nodes
        expr: count by (job) (dragoman:up)
      # The additional nodes of a rollout last less than an hour.
      - record: dragoman:expected_nodes
        expr: max_over_time(min_over_time(dragoman:nodes[1h])[7d:30m])
      - alert: DragomanNodeMissing
        expr: dragoman:expected_nodes unless dragoman:nodes >= dragoman:expected_nodes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Service discovery lists fewer nodes than it did in the last week.
          manual: docs/reference/monitoring.md
      - alert: DragomanNodeDown
        expr: dragoman:up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The node does not respond.
          manual: docs/troubleshooting.md
      - alert: DragomanJoinsRefused
        expr: sum without (reason) (increase(dragoman_load_refused_joins_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node keeps refusing joins because of its load.
          manual: docs/reference/load.md
      - alert: DragomanOverloaded
        expr: dragoman_load_video_limit_bytes_per_second > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node is overloaded, and reduces video.
          manual: docs/reference/load.md
      - alert: DragomanConnectionsRefused
        expr: increase(dragoman_load_refused_connections_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The node keeps refusing clients because of limits.connections.
          manual: docs/reference/load.md
      - alert: DragomanDatabaseUnusable
        expr: dragoman_store_usable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node cannot use its database; /readyz has the cause.
          manual: docs/reference/monitoring.md
      - alert: DragomanDatabaseLoginRejected
        expr: dragoman_store_login_rejected > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: The database rejects the password in store.url, so the node may be unable to reconnect.
          manual: docs/cluster.md
      - alert: DragomanSecondDatabasePrimary
        expr: dragoman_store_extra_primaries > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A second database server accepts writes; the node's log names it.
          manual: docs/reference/cluster-failures.md
      - alert: DragomanQueuesHeld
        expr: dragoman_store_held_records > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A restored or copied store holds mail and webhooks back.
          manual: docs/reference/backup.md
      - alert: DragomanClusterDivided
        expr: dragoman_cluster_divided_nodes > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A running node is unreachable, or uses a different database.
          manual: docs/reference/cluster-failures.md
      - alert: DragomanLinkDown
        expr: dragoman_cluster_links_down > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node has no route to another node.
          manual: docs/reference/cluster-failures.md
      - alert: DragomanLinkDetoured
        expr: dragoman_cluster_links_detoured > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node reaches another node only through a third one.
          manual: docs/reference/cluster-failures.md
      - alert: DragomanMediaTunneled
        expr: dragoman_relay_lanes_tunneled > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: UDP between two nodes is blocked.
          manual: docs/reference/cluster-failures.md
      - alert: DragomanRoomsDiffer
        expr: dragoman_config_differing_rooms > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The configured rooms differ between nodes.
          manual: docs/cluster.md
      - alert: DragomanConfigurationsDiffer
        expr: dragoman_config_differing_nodes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The nodes differ in keys that they should share; the doctor names them.
          manual: docs/cluster.md
      - alert: DragomanCertificateExpires # only if the node terminates TLS; a proxy's certificate needs a probe
        expr: dragoman_certificate_renewal_deadline_timestamp_seconds < time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate is missing, or its renewal is overdue.
          manual: docs/reference/proxy-and-tls.md
      - alert: DragomanTURNCertificateExpires
        expr: dragoman_turn_certificate_renewal_deadline_timestamp_seconds < time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The renewal of the TURN certificate is overdue.
          manual: docs/reference/proxy-and-tls.md
      - alert: DragomanLinkCertificateExpires
        expr: dragoman_cluster_certificate_renewal_deadline_timestamp_seconds < time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The renewal of the cluster links' certificate, or of its CA, is overdue.
          manual: docs/cluster.md
      - alert: DragomanMailAbandoned
        # A few mistyped addresses among delivered mail are normal.
        expr: increase(dragoman_mails_given_up_total[1h]) > 0 unless increase(dragoman_mails_sent_total[1d]) > 4 * increase(dragoman_mails_given_up_total[1d])
        labels: {severity: warning}
        annotations:
          summary: Mail was not delivered; the log has the cause.
          manual: docs/operations.md
      - alert: DragomanRecordingFailed
        expr: increase(dragoman_recorder_failed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: A recording has failed.
          manual: docs/recording.md
      - alert: DragomanWebhooksQueued
        expr: dragoman_webhooks_queued > 0 and (increase(dragoman_webhooks_retried_total[15m]) > 0 or dragoman_webhooks_queued > 100)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A webhook receiver fails or is too slow.
          manual: docs/reference/admin-api.md
      - alert: DragomanWebhooksFailed
        expr: increase(dragoman_webhooks_failed_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A receiver has not accepted webhook events.
          manual: docs/reference/admin-api.md
      - alert: DragomanWebhooksLost
        expr: increase(dragoman_webhooks_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Webhook events were dropped.
          manual: docs/reference/admin-api.md
      - alert: DragomanWebhookReceiverGone
        expr: dragoman_webhooks_gone_receivers > 0
        labels: {severity: warning}
        annotations:
          summary: A receiver has responded with 410, and gets no more events.
          manual: docs/reference/admin-api.md
