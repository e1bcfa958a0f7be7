# Prometheus alert rules. List this file under rule_files, or use it as the spec of a PrometheusRule.
groups:
  - name: dragoman
    rules:
      - alert: DragomanNodeDown
        expr: up == 0 and on (job, instance) max_over_time(dragoman_store_usable[1d])
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The node does not respond.
          manual: docs/troubleshooting.md
      - alert: DragomanDatabaseUnusable
        expr: dragoman_store_usable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node cannot use its database; /readyz has the cause.
          manual: docs/monitoring.md
      - alert: DragomanQueuesHeld
        expr: dragoman_store_held_records > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A restored or copied store holds mail and webhooks back.
          manual: docs/backup.md
      - alert: DragomanClusterDivided
        expr: dragoman_cluster_divided_nodes > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A running node is unreachable, or uses a different database.
          manual: docs/cluster-failures.md
      - alert: DragomanLinkDown
        expr: dragoman_cluster_links_down > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node has no route to another node.
          manual: docs/cluster-failures.md
      - alert: DragomanLinkDetoured
        expr: dragoman_cluster_links_detoured > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node reaches another node only through a third one.
          manual: docs/cluster-failures.md
      - alert: DragomanMediaTunneled
        expr: dragoman_relay_lanes_tunneled > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: UDP between two nodes is blocked.
          manual: docs/cluster-failures.md
      - alert: DragomanRoomsDiffer
        expr: dragoman_config_differing_rooms > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The configured rooms differ between nodes.
          manual: docs/cluster.md
      - alert: DragomanCertificateExpires
        expr: dragoman_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate is missing, or expires within two weeks.
          manual: docs/proxy-and-tls.md
      - alert: DragomanTURNCertificateExpires
        expr: dragoman_turn_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The TURN certificate expires within two weeks.
          manual: docs/proxy-and-tls.md
      - alert: DragomanWebhooksQueued
        expr: dragoman_webhooks_queued > 0 and (increase(dragoman_webhooks_retried_total[15m]) > 0 or dragoman_webhooks_queued > 100)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A webhook receiver fails or is too slow.
          manual: docs/admin-api.md
      - alert: DragomanWebhooksFailed
        expr: increase(dragoman_webhooks_failed_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A receiver has not accepted webhook events.
          manual: docs/admin-api.md
      - alert: DragomanWebhooksLost
        expr: increase(dragoman_webhooks_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Webhook events were dropped.
          manual: docs/admin-api.md
      - alert: DragomanWebhookReceiverGone
        expr: dragoman_webhooks_gone_receivers > 0
        labels: {severity: warning}
        annotations:
          summary: A receiver has responded with 410, and gets no more events.
          manual: docs/admin-api.md
