#!/bin/sh
# Compress the files that the messages name:
#	qpop -f --worker jobs sh worker.sh
while IFS= read -r file; do
	gzip -- "$file" </dev/null
	echo $? >&3
done
