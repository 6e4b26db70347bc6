"""Celery: the tasks of a worker, and the client that sends them.
    REDIS_URL=... celery -A celery_jobs worker
    REDIS_URL=... python3 celery_jobs.py JOBS"""

import json
import os
import sys

from celery import Celery

URL = os.environ["REDIS_URL"]
app = Celery("celery_jobs", broker=URL, backend=URL)
# A task whose worker has lost its connection is delivered again.
app.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 2},
                broker_connection_retry_on_startup=True, result_expires=600)


@app.task(name="double")
def double(number):
    return 2 * number


def main():
    jobs = int(sys.argv[1])
    results = [double.delay(number) for number in range(jobs)]
    done = 0
    for number, result in enumerate(results):
        done += result.get(timeout=60) == 2 * number
        if number == jobs // 2:
            print("half", flush=True)
    print(json.dumps({"done": done}))


if __name__ == "__main__":
    main()
