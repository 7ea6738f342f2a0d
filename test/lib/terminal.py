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


def answer_after(event, command):
    """Waits for the command's question, calls `event`, and then agrees. Returns the exit status."""
    return answers_after([lambda: (event(), "y")[1]], command)


def answers_after(events, command):
    """The same for several questions. An event may return another answer."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", "--wait", *command], stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        for event in events:
            output = b""
            while b"[y/N]" not in output:
                output += os.read(ours, 65536)
            os.write(ours, f"{event() or 'y'}\n".encode())
        status = process.wait(DEADLINE)
    os.close(ours)
    return status
