"""Print the arguments, or the lines of standard input; see ../job.sh."""

import os
import sys
import time

for message in sys.argv[1:] or sys.stdin:
    time.sleep(float(os.environ.get("PAUSE", 0)))
    print(message.rstrip("\n"))
    if "ANSWERS" in os.environ:
        sys.stdout.flush()
        os.write(3, b"0\n")
