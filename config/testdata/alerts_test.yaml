# For "promtool test rules": every alert fires for the sick node, and none for the healthy one.
rule_files: [../deploy/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="healthy"}', values: 1x70}
      - {series: 'up{instance="sick"}', values: 1 0+0x70}
      - {series: 'dragoman_store_usable{instance="healthy"}', values: 1x68 0 1}
      - {series: 'dragoman_store_usable{instance="sick"}', values: 0+0x70}
      - {series: 'dragoman_store_held_records{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_store_held_records{instance="sick"}', values: 1x70}
      - {series: 'dragoman_cluster_divided_nodes{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_cluster_divided_nodes{instance="sick"}', values: 1x70}
      - {series: 'dragoman_cluster_links_down{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_cluster_links_down{instance="sick"}', values: 1x70}
      - {series: 'dragoman_cluster_links_detoured{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_cluster_links_detoured{instance="sick"}', values: 1x70}
      - {series: 'dragoman_relay_lanes_tunneled{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_relay_lanes_tunneled{instance="sick"}', values: 1x70}
      - {series: 'dragoman_config_differing_rooms{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_config_differing_rooms{instance="sick"}', values: 1x70}
      - {series: 'dragoman_webhooks_gone_receivers{instance="healthy"}', values: 0+0x70}
      - {series: 'dragoman_webhooks_gone_receivers{instance="sick"}', values: 1x70}
      - {series: 'dragoman_webhooks_queued{instance="healthy"}', values: 3x70}
      - {series: 'dragoman_webhooks_queued{instance="sick"}', values: 3x70}
      - {series: 'dragoman_webhooks_retried_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_webhooks_retried_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_webhooks_failed_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_webhooks_failed_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_webhooks_lost_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_webhooks_lost_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_certificate_renewal_deadline_timestamp_seconds{instance="healthy"}', values: 86400x70}
      - {series: 'dragoman_certificate_renewal_deadline_timestamp_seconds{instance="sick"}', values: 600x70}
      - {series: 'dragoman_turn_certificate_renewal_deadline_timestamp_seconds{instance="healthy"}', values: 86400x70}
      - {series: 'dragoman_turn_certificate_renewal_deadline_timestamp_seconds{instance="sick"}', values: 600x70}
      - {series: 'dragoman_load_refused_joins_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_load_refused_joins_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_load_refused_connections_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_load_refused_connections_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_mails_given_up_total{instance="healthy"}', values: 5x60 6x9}
      - {series: 'dragoman_mails_sent_total{instance="healthy"}', values: 0+1x70}
      - {series: 'dragoman_mails_given_up_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_recorder_failed_total{instance="healthy"}', values: 5x70}
      - {series: 'dragoman_recorder_failed_total{instance="sick"}', values: 0+1x70}
      - {series: 'dragoman_store_login_rejected{instance="healthy"}', values: 0+0x60 1x9}
      - {series: 'dragoman_store_login_rejected{instance="sick"}', values: 1x70}
      - {series: 'dragoman_store_extra_primaries{instance="healthy"}', values: 0+0x68 1}
      - {series: 'dragoman_store_extra_primaries{instance="sick"}', values: 1x70}
      - {series: 'dragoman_config_differing_nodes{instance="healthy"}', values: 0+0x40 1x29}
      - {series: 'dragoman_config_differing_nodes{instance="sick"}', values: 1x70}
      - {series: 'dragoman_cluster_certificate_renewal_deadline_timestamp_seconds{instance="healthy"}', values: 86400x70}
      - {series: 'dragoman_cluster_certificate_renewal_deadline_timestamp_seconds{instance="sick"}', values: 600x70}
      - {series: 'dragoman_load_video_limit_bytes_per_second{instance="healthy"}', values: 0+0x66 1x3}
      - {series: 'dragoman_load_video_limit_bytes_per_second{instance="sick"}', values: 1x70}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 69m
        exp_samples: [{labels: '{instance="sick"}', value: 23}]
  # After two days, a node that is down and one that discovery has removed are alerts. A replaced node and another program are not.
  - interval: 5m
    input_series:
      - {series: 'up{job="down", instance="a"}', values: 1x24 0+0x600}
      - {series: 'dragoman_store_usable{job="down", instance="a"}', values: 1x24 stale}
      - {series: 'up{job="removed", instance="a"}', values: 1x24 stale}
      - {series: 'dragoman_store_usable{job="removed", instance="a"}', values: 1x24 stale}
      - {series: 'up{job="replaced", instance="a"}', values: 1x26 stale}
      - {series: 'dragoman_store_usable{job="replaced", instance="a"}', values: 1x26 stale}
      - {series: 'up{job="replaced", instance="b"}', values: _x22 1x600}
      - {series: 'dragoman_store_usable{job="replaced", instance="b"}', values: _x22 1x600}
      - {series: 'up{job="other", instance="a"}', values: 0+0x600}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 2d
        exp_samples:
          - {labels: '{alertname="DragomanNodeDown", job="down"}', value: 1}
          - {labels: '{alertname="DragomanNodeMissing", job="removed"}', value: 1}
