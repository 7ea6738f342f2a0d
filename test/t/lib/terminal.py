"""Commands as a person runs them."""
import os
import pty
import subprocess

from tap import DEADLINE


def at_terminal(answer, command, environment, cwd=None):
    """Runs the command as an interactive shell would. Returns its exit status and output."""
    ours, theirs = pty.openpty()
    os.write(ours, answer.encode())
    done = subprocess.run(["setsid", "--ctty", "--wait", *command], stdin=theirs, stdout=theirs, stderr=theirs,
                          env=environment, cwd=cwd, timeout=DEADLINE, check=False)
    os.close(theirs)
    output = b""
    try:
        while part := os.read(ours, 65536):
            output += part
    except OSError:  # the end of a terminal's output
        pass
    os.close(ours)
    return done.returncode, output.decode().replace("\r\n", "\n").removeprefix(answer)
