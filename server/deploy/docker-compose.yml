# A cluster of three nodes on one machine, for a trial and as a template. README.md explains how to run it.
name: rkv

x-node: &node
  image: rkv
  build:
    context: ../..
    dockerfile: server/deploy/Dockerfile
  # Forwards signals, also while the server is starting.
  init: true
  restart: unless-stopped
  # Allows for the drain of in-flight requests and the handover, up to 6 s each, and the final flush.
  stop_grace_period: 20s
  secrets: [users, cluster-secret]

services:
  node1:
    <<: *node
    hostname: node1
    command:
      - server
      - --name=node1@node1
      - --host=0.0.0.0
      - --port=7001
      - --link-port=8001
      - --metrics-port=9101
      - --data-dir=/data
      - --users=/run/secrets/users
      - --cluster-secret-file=/run/secrets/cluster-secret
      - --cluster-id=rkv
      - --member=node1@node1=node1:7001/8001
      - --member=node2@node2=node2:7001/8001
      - --member=node3@node3=node3:7001/8001
    ports: ["127.0.0.1:7001:7001", "127.0.0.1:9101:9101"]
    volumes: ["node1:/data"]

  node2:
    <<: *node
    hostname: node2
    command:
      - server
      - --name=node2@node2
      - --host=0.0.0.0
      - --port=7001
      - --link-port=8001
      - --metrics-port=9101
      - --data-dir=/data
      - --users=/run/secrets/users
      - --cluster-secret-file=/run/secrets/cluster-secret
      - --cluster-id=rkv
      - --member=node1@node1=node1:7001/8001
      - --member=node2@node2=node2:7001/8001
      - --member=node3@node3=node3:7001/8001
    ports: ["127.0.0.1:7002:7001", "127.0.0.1:9102:9101"]
    volumes: ["node2:/data"]

  node3:
    <<: *node
    hostname: node3
    command:
      - server
      - --name=node3@node3
      - --host=0.0.0.0
      - --port=7001
      - --link-port=8001
      - --metrics-port=9101
      - --data-dir=/data
      - --users=/run/secrets/users
      - --cluster-secret-file=/run/secrets/cluster-secret
      - --cluster-id=rkv
      - --member=node1@node1=node1:7001/8001
      - --member=node2@node2=node2:7001/8001
      - --member=node3@node3=node3:7001/8001
    ports: ["127.0.0.1:7003:7001", "127.0.0.1:9103:9101"]
    volumes: ["node3:/data"]

secrets:
  users:
    file: ./secrets/users.json
  cluster-secret:
    file: ./secrets/cluster-secret

volumes:
  node1:
  node2:
  node3:
