"""The settings that close known holes, and the check that a page has its stylesheet."""

from __future__ import annotations

import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from fournines.errors import ClusterFileError
from fournines.layers.openstack.services import glance
from fournines.on_node.openstack import errands, synthetic_check

from .optional import cloud, options

WORKERS = "    workers: 1 "
PAGE = b'<link rel="stylesheet" href="/static/a.css" type="text/css"><script src="/static/a.js"></script>'


def glance_options(folder, *changes):
    return options(cloud(folder, "heat", *changes).blueprint_with_placeholders(), "ctl1", glance.CONFIG)


def test_by_default_web_download_is_off_and_the_brokers_name_is_verified(tmp_path):
    config = glance_options(tmp_path)
    assert config["DEFAULT", "enabled_import_methods"] == "[glance-direct,copy-image]"
    assert config["oslo_messaging_rabbit", "ssl_enforce_hostname_verification"] == "true"


def test_web_download_is_limited_to_the_listed_hosts(tmp_path):
    config = glance_options(tmp_path, (WORKERS, f"    web_download_hosts: [a.example, 192.0.2.9]\n{WORKERS}"))
    assert "web-download" in config["DEFAULT", "enabled_import_methods"]
    assert config["import_filtering_opts", "allowed_hosts"] == "[a.example,192.0.2.9]"


@pytest.mark.parametrize("host", ["https://a.example", "*.example", "a.example:8443", "a],[b"])
def test_a_host_that_glance_would_never_match_is_refused(tmp_path, host):
    with pytest.raises(ClusterFileError) as refused:
        cloud(tmp_path, "heat", (WORKERS, f"    web_download_hosts: ['{host}']\n{WORKERS}"))
    assert "web_download_hosts" in refused.value.findings[0].summary


@pytest.fixture
def origin(tmp_path):
    (tmp_path / "static").mkdir()
    (tmp_path / "static/a.js").touch()
    handler = partial(SimpleHTTPRequestHandler, directory=tmp_path)
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()
        thread.join()


def test_a_page_fails_both_checks_until_its_stylesheet_exists(origin, tmp_path):
    assert errands.missing_stylesheet(f"{origin}/auth/login/", PAGE) == f"{origin}/static/a.css: 404"
    with pytest.raises(synthetic_check.ApiError, match=r"404.*/static/a\.css"):
        synthetic_check.load_assets(origin, PAGE, 5.0)

    (tmp_path / "static/a.css").touch()

    assert errands.missing_stylesheet(f"{origin}/auth/login/", PAGE) == ""
    synthetic_check.load_assets(origin, PAGE, 5.0)
