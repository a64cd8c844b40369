# Three nodes on one machine; docs/deploying.md tells how to start them. The password of clients and the secret of the
# nodes come from secrets/kindred.conf, so that they are in no command line and in no environment.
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

# In this form a file that is missing is an error; in the short one Docker would make a directory of that name.
x-secret: &secret
  type: bind
  source: ./secrets/kindred.conf
  target: /etc/kindred/conf.d/secret.conf
  read_only: true

# A node is advertised by its name, because its address may be another one after a restart. All are given the same list;
# its first entry founds the cluster.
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
