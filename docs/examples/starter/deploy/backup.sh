#!/bin/sh
# Takes a backup from the member on this host. Older backups are deleted only after that has succeeded.
set -eu
if [ $# -ne 2 ] || [ ! -d "$1" ] || ! [ "$2" -ge 1 ]; then
  echo "usage: sh deploy/backup.sh DIRECTORY COUNT, with an existing directory and the number of backups to keep" >&2
  exit 2
fi
metalraft="$(cd "$(dirname "$0")/.." && pwd)/node_modules/.bin/metalraft"
cd "$1"

# A backup gets its name once it is complete and on the disk. A killed run leaves a partial file.
rm -f auto-*.part
new="auto-$(date -u +%Y-%m-%dT%H%M%SZ).backup"
if [ -n "${ADMIN_TOKEN:-}" ]; then export METALRAFT_TOKEN="$ADMIN_TOKEN"; fi
"$metalraft" backup "$new" --node "${ADMIN:-127.0.0.1:8201}" --timeout 60

# The new backup stays even if the clock was set back.
printf '%s\n' auto-*Z.backup | grep -vxF "$new" | sort -r | tail -n "+$2" | while read -r old; do rm "$old"; done
