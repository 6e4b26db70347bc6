"""Celery and RQ: a job for their workers, and the client that sends it until a file appears.

Each job notes its number in DONE_FILE, so the count does not depend on the ring. Nothing repeats a
lost job, and the client ends at its first error. All commands need REDIS_URL and DONE_FILE.
    celery -A noted_jobs worker
    rq worker --config noted_jobs
    python3 noted_jobs.py celery|rq END_FILE"""

import json
import os
import sys
import time

import redis
from celery import Celery
from rq import Queue

REDIS_URL = os.environ["REDIS_URL"]
BACKLOG = 20  # keeps the workers busy

app = Celery("noted_jobs", broker=REDIS_URL)
app.conf.update(task_publish_retry=False, broker_connection_retry=False)


def note(number):
    with open(os.environ["DONE_FILE"], "a") as done:
        done.write("%d\n" % number)


task = app.task(name="note")(note)


def main():
    kind, end_file = sys.argv[1:]
    broker = redis.Redis.from_url(REDIS_URL)
    queue = Queue(connection=broker)
    key, send = {"celery": (app.conf.task_default_queue, task.delay),
                 "rq": (queue.key, lambda number: queue.enqueue("noted_jobs.note", number))}[kind]
    sent = 0
    while not os.path.exists(end_file):
        if broker.llen(key) < BACKLOG:
            send(sent)
            sent += 1
        else:
            time.sleep(0.005)
    while broker.llen(key):
        time.sleep(0.05)
    print(json.dumps({"sent": sent}))


if __name__ == "__main__":
    main()
