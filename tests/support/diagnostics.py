"""Reads spool's standard error without depending on its wording."""

import re


def messages(text):
    """Each message, together with the hints and indented lines that follow it."""
    return re.findall(r"^.+(?:\n(?:(?:.* )?hint:|[ \t]).*)*", text, re.M)
