"""An acknowledged job is delivered, unless the log is synced only every 50 ms, as by default: beanstalkd(1), option -f."""

import os
import socket

import greenstalk

from moorings_labs.explore import Queue, eventually, workload

PORT = 11301 if os.environ.get("SAFE") else 11300
jobs = Queue(at_least_once=True)


def connect():
    return greenstalk.Client(socket.create_connection(("queue", PORT), timeout=2))


@workload(clients=3, inside="client")
def put(lab):
    with connect() as queue, jobs.enqueue() as call:
        queue.put(str(call.value))


@eventually(inside="client")
def every_acknowledged_job_is_delivered(lab):
    with connect() as queue:
        while queue.stats()["current-jobs-ready"]:
            with jobs.dequeue() as call:
                job = queue.reserve(timeout=0)
                call.result = int(job.body)
                queue.delete(job)
    jobs.check()
