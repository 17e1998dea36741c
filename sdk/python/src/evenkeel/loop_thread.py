"""The thread on which the blocking clients of a process do their work."""

import asyncio
import functools
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

_T = TypeVar("_T")


class LoopThread:
    """A thread with an event loop, which is woken once for all calls that have queued up.

    asyncio's run_coroutine_threadsafe wakes the loop for each call, which gives smaller batches.
    """

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self._inbox: deque[Callable[[], object]] = deque()
        self._is_woken = False
        threading.Thread(target=self.loop.run_forever, name="evenkeel-client", daemon=True).start()

    def run(self, work: Coroutine[Any, Any, _T]) -> _T:
        """Runs a coroutine on the loop, and blocks until it ends. An interrupt cancels it."""
        tasks: list[asyncio.Task[_T]] = []
        running = threading.Lock()
        running.acquire()

        def start() -> None:
            tasks.append(self.loop.create_task(work))
            tasks[0].add_done_callback(lambda _: running.release())

        try:
            self._inbox.append(start)
            if not self._is_woken:
                self._is_woken = True
                self.loop.call_soon_threadsafe(self._empty_inbox)
            running.acquire()
        except BaseException:
            self._inbox.append(lambda: [task.cancel() for task in tasks])
            self.loop.call_soon_threadsafe(self._empty_inbox)
            raise
        return tasks[0].result()

    def _empty_inbox(self) -> None:
        self._is_woken = False
        while self._inbox:
            self._inbox.popleft()()


@functools.cache
def thread_of(_pid: int) -> LoopThread:
    return LoopThread()
