"""retry_after.py COUNT QUEUE SCRIPT: webhooks for a server that answers 429.

SCRIPT posts each of COUNT messages, and qpop is killed half way.  The server
makes every fifth message wait a second.  The output is one line of figures.
"""

import email.utils
import http.server
import json
import subprocess
import sys
import threading
import time

KEYS = 10
JOBS = 4

count, queue, script = int(sys.argv[1]), sys.argv[2], sys.argv[3]
not_before: dict[int, float] = {}
delivered: list[int] = []
early: list[tuple[int, int]] = []       # (number, attempt)
is_half_done = threading.Event()


class Receiver(http.server.BaseHTTPRequestHandler):
    def refuse(self, number: int) -> None:
        """Retry-After is a number of seconds, or a date."""
        due, text = time.time() + 1, "1"
        if number % 2 == 1:
            due = int(due)
            text = email.utils.formatdate(due, usegmt=True)
        not_before[number] = due
        self.send_response(429)
        self.send_header("Retry-After", text)

    def do_POST(self) -> None:
        number = json.loads(
            self.rfile.read(int(self.headers["Content-Length"])))
        if time.time() < not_before.get(number, 0):
            early.append((number, int(self.path[1:])))
            self.refuse(number)
        elif (number + number // KEYS) % 5 == 0 and number not in not_before:
            self.refuse(number)
        else:
            if number not in delivered:
                delivered.append(number)
            self.send_response(204)
        self.end_headers()
        if len(delivered) >= count // 2:
            is_half_done.set()

    def log_request(self, code: int | str = "", size: int | str = "") -> None:
        pass


def main() -> None:
    server = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    messages = [f"{number % KEYS}={number}" for number in range(count)]
    subprocess.run(["qpush", "-K", "=", queue, *messages], check=True)
    subprocess.run(["qctl", "close", queue], check=True)
    # Without a backoff, only the snooze keeps a retry from being early.
    qpop = ["qpop", "-f", "-r", "300", "-B", "0", "-P", str(JOBS), queue,
            "sh", "-c", 'exec sh "$0" "$1/$Q_ATTEMPT"', script,
            f"http://127.0.0.1:{server.server_port}"]
    with subprocess.Popen(qpop) as first:
        is_half_done.wait(300)
        first.kill()
    subprocess.run(qpop, check=True)
    by_key = [[number for number in delivered if number % KEYS == key]
              for key in range(KEYS)]
    disordered = sum(numbers != sorted(numbers) for numbers in by_key)
    # Only the kill counts a try, and it excuses one early request of that job.
    killed = {number for number, attempt in early if attempt > 1}
    print(f"delivered {len(delivered)}, snoozed {len(not_before)}, "
          f"keys out of order {disordered}, early {len(early) - len(killed)}, "
          f"early after the kill {len(killed)}")


if __name__ == "__main__":
    main()
