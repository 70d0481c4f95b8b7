# Print the arguments, or the lines of standard input; see ../job.sh.

function handle(message) {
	if (ENVIRON["PAUSE"] != "")
		system("sleep " ENVIRON["PAUSE"])
	print message
	fflush()
	if (ENVIRON["ANSWERS"] != "")
		system("echo 0 >&3")
}

BEGIN {
	for (i = 1; i < ARGC; i++)
		handle(ARGV[i])
	if (ARGC > 1)
		exit
}

{ handle($0) }
