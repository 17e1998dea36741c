# Three zones on one machine, with TLS and access control. First generate their files in a clone:
#
#   evenkeel init deploy/cluster --server a=evenkeel-a --server b=evenkeel-b --server c=evenkeel-c
#
# With --http, other containers of the network reach the JSON API at https://evenkeel-a:7421.
# docs/operate/deploy.md has the other steps.
name: evenkeel

x-container: &container
  image: evenkeel
  pull_policy: never
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-server: &server
  <<: *container
  restart: unless-stopped
  stop_grace_period: 30s
  ulimits:
    nofile: 65536
  healthcheck:
    test:
      - CMD
      - node
      - --eval
      - >-
        fetch('http://' + require('/etc/evenkeel/config.json').metricsListen + '/readyz')
        .then(({ ok }) => process.exit(ok ? 0 : 1))
    interval: 10s
    timeout: 5s
    start_period: 2m

# A source that is missing must be an error, and not a new empty folder.
x-file: &file
  type: bind
  read_only: true
  bind: { create_host_path: false }

services:
  evenkeel-a:
    <<: *server
    volumes:
      - { <<: *file, source: ./cluster/a-1, target: /etc/evenkeel }
      - data-a:/var/lib/evenkeel
  evenkeel-b:
    <<: *server
    volumes:
      - { <<: *file, source: ./cluster/b-2, target: /etc/evenkeel }
      - data-b:/var/lib/evenkeel
  evenkeel-c:
    <<: *server
    volumes:
      - { <<: *file, source: ./cluster/c-3, target: /etc/evenkeel }
      - data-c:/var/lib/evenkeel

  # `docker compose run --rm admin status` runs a command as the first administrator.
  # The CA's key is not mounted.
  admin:
    <<: *container
    profiles: [admin]
    command: [status]
    environment:
      EVENKEEL_CLIENT: /etc/evenkeel/client.json
    volumes:
      - { <<: *file, source: ./cluster/client.json, target: /etc/evenkeel/client.json }
      - { <<: *file, source: ./cluster/certs/ca.crt, target: /etc/evenkeel/certs/ca.crt }
      - { <<: *file, source: ./cluster/certs/admin.crt, target: /etc/evenkeel/certs/admin.crt }
      - { <<: *file, source: ./cluster/certs/admin.key, target: /etc/evenkeel/certs/admin.key }

volumes:
  data-a:
  data-b:
  data-c:
