#!/bin/sh
# Gives a new mount namespace the files of a fresh machine that has Evenkeel installed, and keeps it
# open. What is written to /etc, /run and /var there never reaches the machine that runs the test.
set -eu
checkout=$1 node=$2 disk=$3

mount -t tmpfs -o mode=755 machine /run
mkdir /run/bin /run/checkout /run/etc /run/etc-work /run/cache
# The server's user may not be allowed into the folders that hold the checkout and Node.
touch /run/bin/node
mount --bind "$node" /run/bin/node
mount --rbind "$checkout" /run/checkout
mount --bind "$disk/../cache" /run/cache
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc-work machine /etc
mkdir -p /etc/systemd/system "$disk/lib" "$disk/log"
mount --bind "$disk" /var

cat >/run/bin/evenkeel <<'END'
#!/bin/sh
NODE_COMPILE_CACHE=/run/cache exec node /run/checkout/cmd/main.ts "$@"
END

# This starts the installed unit's command, as its user and with its mask for new files, and stops it.
# A job runs once, in the foreground, and a timer never fires.
cat >/run/bin/systemctl <<'END'
#!/bin/sh
set -eu
runs() { [ -e /run/server.pid ] && grep -qs evenkeel "/proc/$(cat /run/server.pid)/cmdline"; }
case "$*" in
  'stop evenkeel')
    if runs; then kill "$(cat /run/server.pid)"; fi
    while runs; do sleep 0.1; done
    exit ;;
  'start evenkeel' | 'enable --now evenkeel') if runs; then exit; fi ;;
  daemon-reload) exit ;;
  'enable --now '*.timer) exec test -e "/etc/systemd/system/$3" ;;
  'start '*.service)
    setting() { sed -n "s/^$1=//p" "/etc/systemd/system/$job"; }
    job=$2
    set -a
    eval "$(setting Environment)"
    for file in $(setting EnvironmentFile); do . "$file"; done
    eval "exec setpriv --reuid evenkeel --regid evenkeel --init-groups $(setting ExecStart)" ;;
  *) exit 1 ;;
esac
unit=$(cat /etc/systemd/system/evenkeel.service)
setting() { echo "$unit" | sed -n "s/^$1=//p"; }
umask "$(setting UMask)"
setpriv --reuid "$(setting User)" --regid "$(setting User)" --init-groups --no-new-privs \
  $(setting ExecStart) >/var/log/journal 2>&1 &
echo $! >/run/server.pid
END
chmod 755 /run/bin/evenkeel /run/bin/systemctl

echo up
exec sleep infinity
