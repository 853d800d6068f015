-- Keeps a server up whose health checks time out while all its peers are slow too.
--
-- HAProxy checks each server alone, so an overload would empty a backend and cut every session. Before the
-- check that would mark a late server down, this script resets its count of failures, unless a peer is much
-- faster. A refused connection, an error status and a node that is gone are left to HAProxy.
--
-- FOURNINES_CHECKS has BACKEND:KIND:FASTINTER_MS for each backend that runs health checks.
-- HAProxy loads it with lua-load. Installed as /usr/lib/fournines/slow_servers.lua.

local MUCH_FASTER = 6   -- a hung server is silent for this many times a peer's slowest recent check
local RECENT = 20       -- in fastinters: a check is remembered for one to two such periods
local LATE = "Late"     -- the reason phrase with which galera_health.py reports a timeout of its own

local backends = {}

local function now_ms()
    local now = core.now()
    return now.sec * 1000 + now.usec // 1000
end

-- A connect also times out if the server's backlog is full, or if this HAProxy got no CPU.
local function is_reachable(node)
    for _, backend in ipairs(backends) do
        local member = backend.members[node]
        if member and member.result and member.result:sub(1, 2) ~= "L4" then
            return true
        end
    end
    return false
end

-- HAProxy's own rtime is an average of 1,024 requests. This is the time that the server last took to finish as
-- many requests as it had in progress.
local function read_requests(member, stats, now)
    if stats.slim and stats.scur >= stats.slim then
        member.full_at = now
    end
    local elapsed = member.awaited and now - member.awaited_since or 0
    if member.awaited and stats.stot - stats.scur < member.awaited then
        member.turnaround = math.max(member.turnaround, elapsed)
    else
        member.turnaround, member.awaited, member.awaited_since = elapsed, stats.scur > 0 and stats.stot, now
    end
end

local function read_check(member, stats, node, now)
    -- "* " precedes the last result while the next check runs. A server in maintenance has none.
    local result = (stats.check_status or ""):match("L%w+")
    member.result, member.duration = result, stats.check_duration or 0
    member.is_up = result ~= nil and stats.check_health >= stats.check_rise
    member.has_last_chance = member.is_up and stats.check_health == stats.check_rise
    member.has_weight = stats.weight > 0
    member.has_passed = result ~= nil and result:sub(3, 4) == "OK"
    member.is_late = result == "L7TOUT" or result == "L6TOUT" or result == "L7STS" and stats.last_chk == LATE
        or result == "L4TOUT" and is_reachable(node)
    member.late_since = member.is_late and (member.late_since or now - member.duration)
    if member.is_up then
        member.slowest = math.max(member.slowest, member.is_late and now - member.late_since or member.duration)
    end
end

local function has_faster_peer(backend, member, now)
    local silence_after_next_check = now - member.late_since + backend.fastinter + member.duration
    -- The check of a full server competes with requests, so it is compared with a peer's requests too.
    local is_queued = member.full_at and member.full_at >= member.late_since
    for _, peer in pairs(backend.members) do
        local can_take_over = peer.is_up and peer.has_passed and (peer.has_weight or not member.has_weight)
        local slowest = math.max(peer.slowest, peer.slowest_before, is_queued and peer.turnaround or 0)
        if can_take_over and MUCH_FASTER * slowest < silence_after_next_check then
            return true
        end
    end
    return false
end

local function keep_busy_servers(backend, now)
    local is_empty = true
    for _, member in pairs(backend.members) do
        is_empty = is_empty and not member.is_up
    end
    -- A database that was down may have left its group, and a cache must be flushed, so only a passed check
    -- brings them back.
    local needs_any = is_empty and backend.kind ~= "database" and backend.kind ~= "cache"
    for node, member in pairs(backend.members) do
        local is_busy = member.is_late and member.has_last_chance and not has_faster_peer(backend, member, now)
        if is_busy or needs_any and member.result == "L7TOUT" then
            member.server:check_force_up()
            if not member.is_logged then
                core.log(core.warning, string.format(
                    "Server %s/%s is late, and stays up because no other is much faster", backend.name, node))
                member.is_logged = true
            end
        end
    end
end

local function list_members(backend)
    for node, server in pairs(core.backends[backend.name].servers) do
        backend.members[node] = {server = server, slowest = 0, slowest_before = 0}
    end
    backend.period_began = now_ms()
end

local function watch(backend)
    local now = now_ms()
    if now - backend.period_began > RECENT * backend.fastinter then
        backend.period_began = now
        for _, member in pairs(backend.members) do
            member.slowest_before, member.slowest, member.is_logged = member.slowest, 0, false
        end
    end
    for node, member in pairs(backend.members) do
        local stats = member.server:get_stats()
        read_requests(member, stats, now)
        read_check(member, stats, node, now)
    end
    keep_busy_servers(backend, now)
end

slow_servers = {backends = backends, now_ms = now_ms}   -- for degraded_node.lua

for name, kind, fastinter in os.getenv("FOURNINES_CHECKS"):gmatch("([^:,]+):(%a+):(%d+)") do
    local backend = {name = name, kind = kind, fastinter = tonumber(fastinter), members = {}}
    table.insert(backends, backend)
    core.register_init(function() list_members(backend) end)
    run_periodically("slow_servers/" .. name, backend.fastinter // 2, function() watch(backend) end)
end
