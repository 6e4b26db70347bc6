"""huey: the jobs of a worker, and the client that sends them until a file appears.
Each job notes its number in DONE_FILE, so the count does not depend on the ring.
    REDIS_URL=... DONE_FILE=... python -m huey.bin.huey_consumer huey_jobs.huey
    REDIS_URL=... DONE_FILE=... python huey_jobs.py END_FILE"""

import json
import os
import pathlib
import sys
import time

from huey import RedisHuey
from redis import RedisError

DONE = pathlib.Path(os.environ["DONE_FILE"])
BACKLOG = 50  # keeps the workers busy
PATIENCE_SECONDS = 40

huey = RedisHuey("jobs", url=os.environ["REDIS_URL"])


@huey.task()
def note(number):
    with DONE.open("a") as done:
        done.write("%d\n" % number)


def send(number):
    """A lost answer may make the job run twice."""
    while True:
        try:
            if huey.pending_count() < BACKLOG:
                return note(number)
        except RedisError as error:
            print(repr(error), flush=True)
        time.sleep(0.005)


def main():
    sent = 0
    while not os.path.exists(sys.argv[1]):
        send(sent)
        sent += 1
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        runs = [int(line) for line in DONE.read_text().split()]
        lost = sorted(set(range(sent)) - set(runs))
        if not lost or time.monotonic() > deadline:
            break
        time.sleep(0.1)
    print(json.dumps({"sent": sent, "lost": lost, "twice": len(runs) - len(set(runs))}))


if __name__ == "__main__":
    # huey names a job after its module, which must not be __main__.
    import huey_jobs
    huey_jobs.main()
