"""Django's handler of large uploads, for users who have logged in.

Django stores a request's files when it looks for the CSRF token, before any view has checked the login.

Installed in /usr/lib/fournines/horizon, which is on the dashboard's import path.
"""

from importlib import import_module
from typing import Any

_stock: Any = import_module("django.core.files.uploadhandler")


class AfterLogin(_stock.TemporaryFileUploadHandler):  # type: ignore[misc]
    """For ``FILE_UPLOAD_HANDLERS``."""

    def new_file(self, *arguments: Any, **keywords: Any) -> None:
        """Without a login, the rest of the request is not read."""
        if not self.request.user.is_authenticated:
            raise _stock.StopUpload(connection_reset=True)
        super().new_file(*arguments, **keywords)
