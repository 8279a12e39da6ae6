"""Runs a command on a pseudo-terminal, and types into it as a person would.

    python3 terminal_dialogue.py '[["PATTERN", "KEYS"], …]' COMMAND…

Waits for each regular expression in turn, and then types its keys. Prints what the terminal shows.
The exit code is that of the command, or 99 if the command ends before a pattern appears.
"""

import json
import os
import pty
import re
import sys


def main() -> int:
    dialogue = json.loads(sys.argv[1])
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvpe(sys.argv[2], sys.argv[2:], os.environ | {"TERM": "xterm"})
    unread = b""
    while True:
        try:
            shown = os.read(terminal, 65536)
        except OSError:  # The command has closed the terminal.
            break
        os.write(1, shown)
        unread += shown
        while dialogue and (match := re.search(dialogue[0][0].encode(), unread)):
            unread = unread[match.end():]
            os.write(terminal, dialogue.pop(0)[1].encode())
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    if dialogue:
        print(f"\nthe command ended with {code}, and has not shown {dialogue[0][0]}")
        return 99
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main())
