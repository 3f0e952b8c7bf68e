global:
  scrape_interval: 2s
  evaluation_interval: 2s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: ovirt-spm
    metrics_path: /metrics
    static_configs:
      - targets: ["node1:7400", "node2:7400", "node3:7400"]
