# Three nodes on one machine; see docs/deploying.md. The client password and the cluster secret come from
# secrets/kindred.conf, which keeps them out of command lines and the environment.
version: "3.7"

x-node: &node
  image: kindred:latest
  networks: [kindred]
  restart: unless-stopped
  # Longer than shutdown-timeout, so that a node that is stopped flushes and marks its store clean.
  stop_grace_period: 20s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# With this syntax a missing file is an error; with the short one Docker would create a directory in its place.
x-secret: &secret
  type: bind
  source: ./secrets/kindred.conf
  target: /etc/kindred/conf.d/secret.conf
  read_only: true

# A node advertises its name, because its address may change at a restart. All nodes get the same list, whose first
# entry founds the cluster.
services:
  node1:
    <<: *node
    hostname: node1
    command: [/etc/kindred/kindred.conf, --advertise, node1, --join, "node1:6379,node2:6379,node3:6379"]
    ports: ["127.0.0.1:${KINDRED_PORT1:-7001}:6379"]
    volumes: [*secret, {type: volume, source: node1, target: /data}]
  node2:
    <<: *node
    hostname: node2
    command: [/etc/kindred/kindred.conf, --advertise, node2, --join, "node1:6379,node2:6379,node3:6379"]
    ports: ["127.0.0.1:${KINDRED_PORT2:-7002}:6379"]
    volumes: [*secret, {type: volume, source: node2, target: /data}]
  node3:
    <<: *node
    hostname: node3
    command: [/etc/kindred/kindred.conf, --advertise, node3, --join, "node1:6379,node2:6379,node3:6379"]
    ports: ["127.0.0.1:${KINDRED_PORT3:-7003}:6379"]
    volumes: [*secret, {type: volume, source: node3, target: /data}]

networks:
  kindred:

volumes:
  node1:
  node2:
  node3:
