"""The sandbox has the locked code, and the tables that this code expects."""

from __future__ import annotations

from fournines.layers.openstack.services import SERVICES
from upstream.sandbox import Sandbox


def test_cinder_of_the_lock_reads_a_row_that_the_test_has_added(sandbox: Sandbox) -> None:
    sandbox.insert("cinder.backups", id="b1", status="creating", deleted=0, user_id="u", project_id="p",
                   volume_id="v1")
    version, status = sandbox.python("""
        from importlib import metadata
        import fournines.on_node.lib.rest
        from cinder import context, objects
        objects.register_all()
        from cinder.common.config import CONF
        CONF([], project="cinder")
        print(metadata.version("cinder"), objects.Backup.get_by_id(context.get_admin_context(), "b1").status)
    """).split()
    assert (version, status) == (sandbox.release.environment.wheel("cinder").version, "creating")


def test_the_databases_have_tables_and_no_rows_of_an_earlier_test(sandbox: Sandbox) -> None:
    expected = {database.name for service in SERVICES for database in service.databases}
    found = {name for name, in sandbox.sql("SELECT DISTINCT table_schema FROM information_schema.tables")}
    assert expected - found == {"gnocchi", "horizon"}   # no statement of ours names their tables
    assert sandbox.sql("SELECT id FROM cinder.backups") == []
