#!/bin/bash
# git-client.sh [sync]: a client of "lincheck run set" for the repository in $GIT_DIR.
# Each item is the message of a commit.  The client exits at the first error.
set -eu
while read -r function _ item; do
	case $function in
	add)
		git commit -q --allow-empty -m "$item"
		[ "${1-}" != sync ] || sync "$GIT_DIR"/{objects/??,objects,refs/heads}
		echo ok ;;
	read)
		items=$(git log --branches --format=%s)
		echo "ok ${items//$'\n'/ }" ;;
	esac
done >&3
