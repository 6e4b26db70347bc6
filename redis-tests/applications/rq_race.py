"""RQ: takes each job as soon as its id is in the queue. RQ drops an id whose job does not exist.
    python3 rq_race.py URL URL JOBS"""

import json
import os
import sys

import redis
from rq import Queue


def main() -> None:
    is_producer = os.fork() == 0
    connection = redis.Redis.from_url(sys.argv[1 + is_producer])
    queue = Queue(connection=connection)
    if is_producer:
        for number in range(int(sys.argv[3])):
            queue.enqueue("rq_jobs.double", number)
        queue.push_job_id(Queue("spare", connection=connection).enqueue("rq_jobs.double").id)
        return
    taken = 0
    while Queue.dequeue_any([queue], 60, connection=connection)[0].args:
        taken += 1
    os.wait()
    print(json.dumps({"taken": taken}))


if __name__ == "__main__":
    main()
