# A demonstration on one machine: three nodes on one file as LUN, Prometheus and Grafana.
#   docker compose -f docker/compose.yaml up --build
#   http://127.0.0.1:7401 to 7403 the nodes, :9090 Prometheus, :3000 Grafana
# No guest can use this pool, because the sockets of its disks stay inside the containers. Do not keep data in it.
#
# tests/docker.sh runs this file on Debian's Docker and Compose, with stand-ins for the images from registries. These have never run:
# those images, the compilation in the image's first stage, Grafana, and Docker Desktop. The dashboard is only checked against Grafana's
# schema and Prometheus.
#
# There is no watchdog in a container: a host that hangs is not reset (the nodes say so in status and metrics).
# A node is told its own address: it is what the others read from the LUN to find the leader.
# Links to other nodes and redirects use these addresses, which Docker Desktop does not route. There, use the published ports, or run
#   docker compose -f docker/compose.yaml exec node1 spm status --url http://172.31.77.11:7400
name: ovirt-spm

# The service `lun` builds the image; several that build the same one at once would get into each other's way.
x-node: &node
  image: ovirt-spm
  pull_policy: never
  depends_on:
    lun:
      condition: service_completed_successfully
  restart: unless-stopped
  # Longer than a hand-over: a node that is killed instead makes the others wait for its lease.
  stop_grace_period: 30s

services:
  lun:
    image: ovirt-spm
    build:
      context: ..
      dockerfile: docker/Dockerfile
    volumes:
      - lun:/lun
    entrypoint: ["/bin/sh", "-ec"]
    # Under its final name only when it is complete: an interrupted start begins anew.
    command:
      - |
        test -e /lun/lun.img && exit 0
        rm -f /lun/new.img
        truncate -s 24G /lun/new.img
        spm domain create --lun /lun/new.img --io-timeout 1 --watchdog-timeout 0
        mv /lun/new.img /lun/lun.img

  node1:
    <<: *node
    command: ["node", "--lun", "/lun/lun.img", "--host-id", "1", "--name", "node1", "--listen", "172.31.77.11:7400", "--insecure-listen", "--state", "/var/lib/spm"]
    healthcheck:
      test: ["CMD", "spm", "status", "--url", "http://172.31.77.11:7400"]
      interval: 30s
      start_period: 30s
    volumes:
      - lun:/lun
      - state1:/var/lib/spm
    ports: ["127.0.0.1:7401:7400"]
    networks:
      hosts:
        ipv4_address: 172.31.77.11

  node2:
    <<: *node
    command: ["node", "--lun", "/lun/lun.img", "--host-id", "2", "--name", "node2", "--listen", "172.31.77.12:7400", "--insecure-listen", "--state", "/var/lib/spm"]
    healthcheck:
      test: ["CMD", "spm", "status", "--url", "http://172.31.77.12:7400"]
      interval: 30s
      start_period: 30s
    volumes:
      - lun:/lun
      - state2:/var/lib/spm
    ports: ["127.0.0.1:7402:7400"]
    networks:
      hosts:
        ipv4_address: 172.31.77.12

  node3:
    <<: *node
    command: ["node", "--lun", "/lun/lun.img", "--host-id", "3", "--name", "node3", "--listen", "172.31.77.13:7400", "--insecure-listen", "--state", "/var/lib/spm"]
    healthcheck:
      test: ["CMD", "spm", "status", "--url", "http://172.31.77.13:7400"]
      interval: 30s
      start_period: 30s
    volumes:
      - lun:/lun
      - state3:/var/lib/spm
    ports: ["127.0.0.1:7403:7400"]
    networks:
      hosts:
        ipv4_address: 172.31.77.13

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    ports: ["127.0.0.1:9090:9090"]
    networks: [hosts]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/ovirt-spm.json
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
    ports: ["127.0.0.1:3000:3000"]
    networks: [hosts]

volumes:
  lun:
  state1:
  state2:
  state3:
  prometheus:

networks:
  hosts:
    ipam:
      config:
        - subnet: 172.31.77.0/24
