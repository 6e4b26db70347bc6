"""What the threads of one run have found and counted."""

import collections
import threading
import time


class Findings:
    def __init__(self):
        self.anomalies = []
        self.counts = collections.Counter()
        self._lock = threading.Lock()

    def report(self, text):
        self.anomalies.append(f"{time.strftime('%T')} {text}")

    def count(self, name, more=1):
        with self._lock:
            self.counts[name] += more

    def summary(self):
        return "; ".join(f"{name}: {count}" for name, count in sorted(self.counts.items()))
