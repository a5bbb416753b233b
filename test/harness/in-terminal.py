"""Runs a command in a terminal and closes that when stdin ends, as when an ssh connection breaks.

Until then it types what comes on stdin, and copies the command's output.
Prints its exit code, or the negative number of its signal.
"""
import os
import pty
import select
import sys

pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[1], sys.argv[1:])
while True:
    if 0 in select.select([0, terminal], [], [])[0]:
        typed = os.read(0, 65536)
        if not typed:
            break
        os.write(terminal, typed)
        continue
    try:
        os.write(1, os.read(terminal, 65536))
    except OSError:  # The command has ended.
        break
os.close(terminal)
print(f"\nexit {os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])}")
