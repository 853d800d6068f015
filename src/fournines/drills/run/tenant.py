"""What a drill adds on a cloud with compute nodes: tenant resources, more client paths, longer waits."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

from fournines.cluster.topology import COMPUTE, Cluster
from fournines.drills.clients.endpoints import has_many_services, is_cloud
from fournines.drills.clients.fixture_process import run_fixture
from fournines.drills.clients.probe_loop import keep_asking, start
from fournines.drills.clients.process import ClientProcess
from fournines.drills.model.drill import Drill, Target
from fournines.drills.model.schedule import Grid
from fournines.drills.model.settings import PERIOD_S, RPC, KeystoneSettings
from fournines.drills.model.tenant import FixtureRequest, TenantOptions, TenantPath, TenantSettings
from fournines.drills.observe.environment import Environment, PrepareTenant
from fournines.drills.observe.rpc import RpcSettings, RpcWorkload
from fournines.drills.run.preflight import Progress
from fournines.durable import write_durably
from fournines.errors import Refused
from fournines.layers.pacemaker_remote.spec import InstancesSpec
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT, DRILL_VHOST

GUEST_USER = "guest"
KEY_FILE = "drills_ssh_key"
NOVA_COMPUTE_CONFIG = "/etc/nova/nova-compute.conf"
CONVERGE_S = 900.0
LAB_BASELINE_S, LAB_SLOW_S = 35.0, 3.0   # room for seven uploads at the lab's low request rates
LAB_BASELINE_WITHOUT_UPLOADS_S = 20.0
_ON_INSTANCE = frozenset({TenantPath.FLOATING_IP, TenantPath.VOLUME})


def adapted(drill: Drill, cluster: Cluster, *, shares_host: bool, keep_watch: bool) -> Drill:
    """The drill with a cloud's times. The fault outlasts the recovery target, or no gap could exceed that.

    ``shares_host``: the nodes and the clients compete for this host's CPUs.
    """
    if not has_many_services(cluster):
        return drill
    drill = replace(drill, converge_s=CONVERGE_S)
    if drill.fault.target is Target.INSTANCE_HOST:
        spec = cluster.spec(InstancesSpec) or InstancesSpec()
        drill = replace(drill, instance_within_s=spec.recover_within_s)
    if not keep_watch and not drill.rolling:
        drill = replace(drill, observe_s=max(drill.observe_s, 2 * cluster.recovery.recover_within_s,
                                             drill.instance_within_s))
    baseline_s = LAB_BASELINE_WITHOUT_UPLOADS_S if drill.instance_within_s else LAB_BASELINE_S
    return replace(drill, baseline_s=baseline_s, slow_s=LAB_SLOW_S) if shares_host else drill


def chosen_paths(options: TenantOptions, cluster: Cluster, *, has_own_image: bool,
                 progress: Progress) -> frozenset[TenantPath]:
    """The tenant paths that the options allow. Raises ``Refused`` for options that cannot be used."""
    if not is_cloud(cluster):
        if options != TenantOptions():
            raise Refused(f"{cluster.name} has no compute layer, so its drills have no tenant paths",
                          hint="leave out --server, --ssh-key, --ssh-user, --volume-device, --image, "
                               "--flavor and --skip")
        return frozenset()
    check_options(options)
    paths = set(TenantPath) - options.skip
    if "cinder" not in cluster.specs.api.services and not options.server:
        paths.discard(TenantPath.VOLUME)
    if options.server and not options.volume_device and TenantPath.VOLUME in paths:
        progress("leaving out volume writes: name a blank device of the server with --volume-device")
        paths.discard(TenantPath.VOLUME)
    need_an_image = paths & {TenantPath.SERVER, *(() if options.server else _ON_INSTANCE)}
    if need_an_image and not has_own_image and not options.image:
        progress(f"leaving out the paths {', '.join(sorted(need_an_image))}: on real hosts they need --image")
        paths -= need_an_image
    return frozenset(paths)


def check_options(options: TenantOptions) -> None:
    """Raises ``Refused`` for options that do not fit together."""
    if options.server and options.ssh_key is None:
        raise Refused("--server needs --ssh-key", hint="give the private key that logs in to the server")
    if not options.server and (options.ssh_key or options.volume_device):
        raise Refused("--ssh-key and --volume-device describe an existing server",
                      hint="name it with --server, or leave them out")
    if options.image and not options.flavor:
        raise Refused("--image needs --flavor", hint="see `openstack flavor list`")
    if options.image and not options.server and not options.ssh_user and _ON_INSTANCE - options.skip:
        raise Refused("--image needs --ssh-user", hint="give the image's default user, such as debian")
    if options.ssh_key is not None:
        read_keys(options.ssh_key)


def read_keys(path: Path | None) -> tuple[str, str]:
    """The private and the public key in a file. Without a file, a new pair."""
    import asyncssh  # slow to import

    try:
        key = asyncssh.read_private_key(path) if path else asyncssh.generate_private_key("ssh-ed25519")
    except (OSError, asyncssh.KeyImportError) as problem:
        reason = problem.strerror if isinstance(problem, OSError) else problem
        raise Refused(f"cannot use the SSH key {path}: {reason}",
                      hint="give a private key without a passphrase") from None
    return key.export_private_key().decode(), key.export_public_key().decode().strip()


def _own_keys(state: Path) -> tuple[str, str]:
    """The key pair of the drills' instance, created on first use."""
    if not (state / KEY_FILE).exists():
        write_durably(state / KEY_FILE, read_keys(None)[0].encode())
    return read_keys(state / KEY_FILE)


def preparing(paths: frozenset[TenantPath], options: TenantOptions, prefix: Sequence[str],
              accounts: tuple[KeystoneSettings, KeystoneSettings], state: Path,
              guest_image: Callable[[], Path], small_flavor: bool = False) -> PrepareTenant:
    """``accounts`` are the drills' user and Fournines's own. ``guest_image`` may block while it builds."""
    on_instance = bool(paths & _ON_INSTANCE)
    own = on_instance and not options.server
    template = own or TenantPath.SERVER in paths

    async def prepare(progress: Progress) -> TenantSettings:
        private, public = "", ""
        if own or options.ssh_key:
            private, public = _own_keys(state) if own else read_keys(options.ssh_key)
        file = await asyncio.to_thread(guest_image) if template and not options.image else ""
        found = await run_fixture(prefix, *accounts, FixtureRequest(
            template, own, TenantPath.VOLUME in paths, options.server, options.image, str(file),
            options.flavor, public, small_flavor=small_flavor), progress)
        device = options.volume_device or found.device
        return replace(found, create_server=TenantPath.SERVER in paths, user=options.ssh_user or GUEST_USER,
                       private_key=private, floating_ip=TenantPath.FLOATING_IP in paths,
                       device=device if TenantPath.VOLUME in paths else "",
                       transfer=TenantPath.TRANSFER in paths)

    return prepare


def rpc_settings(secrets: Mapping[str, str], cluster: Cluster | None = None) -> RpcSettings:
    """The drills' broker account, with nova-compute's messaging options and libraries."""
    environment = cluster and cluster.platform.release.environment
    return RpcSettings(NOVA_COMPUTE_CONFIG, DRILL_ACCOUNT.user, secrets[DRILL_ACCOUNT.secret], DRILL_VHOST,
                       site=environment.site if environment else "")


@asynccontextmanager
async def rpc_calls(env: Environment, clients: ClientProcess,
                    failing: Collection[str] = ()) -> AsyncIterator[None]:
    """Send RPC calls from the last compute that is not among the ``failing`` nodes, and record them with the
    other clients' requests."""
    if env.rpc is None:
        yield
        return
    node = [each.name for each in env.cluster.with_role(COMPUTE) if each.name not in failing][-1]
    workload, stop = RpcWorkload(env.transports[node], env.rpc, RPC, PERIOD_S[RPC]), asyncio.Event()

    async def call() -> None:
        await start(workload, clients.hear)
        ready.set()
        grid = Grid(asyncio.get_running_loop().time(), workload.period_s)
        await keep_asking(workload, grid, "rpc-", stop, clients.hear)

    ready = clients.also_wait_for()
    calling = asyncio.create_task(call(), name="RPC calls")
    try:
        yield
        stop.set()
        await calling
        await workload.finish()
    finally:
        calling.cancel()
        await asyncio.gather(calling, return_exceptions=True)
        await workload.close()
