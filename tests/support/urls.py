"""Requests to servers that may answer with an error, such as those that are still starting."""

import urllib.error
import urllib.request


def open_url(url, data=None, **options):
    """Like `urlopen`, but close an HTTPError before raising it. Python 3.14 warns when the garbage collector has to."""
    try:
        return urllib.request.urlopen(url, data, **options)
    except urllib.error.HTTPError as error:
        error.close()
        raise
