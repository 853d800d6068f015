-- Takes the roles from a node that loses packets, or is much slower than its peers.
--
-- Both faults show as slow checks of several services that normally respond at once. This HAProxy keeps such a
-- node's database and cache down, drains its APIs, and tells the node through lua.degraded_node. A node that a
-- majority tells so gives up its VIPs and its broker's clients through lua.is_degraded. It cannot tell that itself,
-- because to it all peers look slow.
--
-- FOURNINES_DEGRADED has SLOW_MS:CHECKS:WINDOW_MS:HOLD_MS, the timers haproxy.degraded.*.
-- HAProxy loads it after slow_servers.lua. Installed as /usr/lib/fournines/degraded_node.lua.

local slow_ms, checks, window_ms, hold_ms = os.getenv("FOURNINES_DEGRADED"):match("(%d+):(%d+):(%d+):(%d+)")
slow_ms, checks, window_ms, hold_ms = tonumber(slow_ms), tonumber(checks), tonumber(window_ms), tonumber(hold_ms)
local PROMPT_MS = slow_ms / 3
local POLL_MS = 200
local GONE = 410   -- a peer's status for a degraded node; see lib/degraded.py

local nodes = {}       -- name -> services, and the recent checks that were not prompt
local majority
local degraded         -- a node's name, or nil
local had_peers_at     -- when the others were last a majority without it
local last_degraded, last_degraded_at
local opinions = {}    -- peer -> when it last called this node degraded
local is_degraded = false

local function find_nodes()
    for _, backend in ipairs(slow_servers.backends) do
        if backend.kind ~= "api" then
            for name, member in pairs(backend.members) do
                nodes[name] = nodes[name] or {services = {}, recent = {}}
                table.insert(nodes[name].services, {member = member, kind = backend.kind})
            end
        end
    end
    local count = 0
    for _ in pairs(nodes) do
        count = count + 1
    end
    majority = count // 2 + 1
end

-- The timeouts of a node that passes no check do not count: it is dead, not degraded.
local function record_checks(node, now)
    local responds = false
    node.is_up = true
    for _, service in ipairs(node.services) do
        responds = responds or service.member.has_passed
        node.is_up = node.is_up and service.member.is_up
    end
    for _, service in ipairs(node.services) do
        local duration = service.member.duration or 0
        local has_timed_out = (service.member.result or ""):sub(3) == "TOUT"
        local is_new = duration ~= service.last_duration
        if responds and is_new and (has_timed_out or duration >= PROMPT_MS) then
            table.insert(node.recent, {at = now, kind = service.kind, is_slow = has_timed_out or duration >= slow_ms})
        end
        service.last_duration = duration
    end
    while node.recent[1] and now - node.recent[1].at > window_ms do
        table.remove(node.recent, 1)
    end
end

-- The number of slow checks, and whether they are more than one service's fault or one stall.
local function slow_checks(node)
    local count, by_kind, services, first_at, last_at = 0, {}, 0, nil, nil
    for _, check in ipairs(node.recent) do
        if check.is_slow then
            count, first_at, last_at = count + 1, first_at or check.at, check.at
            by_kind[check.kind] = (by_kind[check.kind] or 0) + 1
            services = services + (by_kind[check.kind] == 2 and 1 or 0)
        end
    end
    return count, services >= 2 and last_at - first_at >= window_ms / 3
end

-- How many other nodes have all their services up, and how many of those are prompt too.
local function count_peers(name)
    local up, prompt = 0, 0
    for other, node in pairs(nodes) do
        if other ~= name and node.is_up then
            up, prompt = up + 1, prompt + (#node.recent <= #nodes[name].recent / 4 and 1 or 0)
        end
    end
    return up, prompt
end

local function evaluate(now)
    if degraded then
        last_degraded, last_degraded_at = degraded, now
        -- A lossy node makes its peers' databases and brokers fail for moments, which must not end the verdict.
        if count_peers(degraded) >= majority then
            had_peers_at = now
        end
        if slow_checks(nodes[degraded]) <= checks / 4 or now - had_peers_at > window_ms then
            core.log(core.warning, string.format("Node %s may have roles again", degraded))
            degraded = nil
        end
        return
    end
    for name, node in pairs(nodes) do
        -- If the load of the roles is what slows a node down, they must not go round.
        local may_move = not last_degraded or name == last_degraded or now - last_degraded_at > hold_ms
        local count, is_general = slow_checks(node)
        local _, prompt_peers = count_peers(name)
        if may_move and count >= checks and is_general and prompt_peers >= majority then
            core.log(core.warning, string.format("Node %s is degraded: %d slow health checks", name, count))
            degraded, had_peers_at = name, now
            return
        end
    end
end

-- A check that was lost says nothing, so a peer's last response counts for a while.
local function hear_opinions(peers, now)
    local count = 0
    for peer, server in pairs(peers) do
        local stats = server:get_stats()
        if (stats.check_code or 0) > 0 then   -- 0 while the next check is in progress
            opinions[peer] = stats.check_code == GONE and now
        end
        if opinions[peer] and now - opinions[peer] < window_ms / 2 then
            count = count + 1
        end
    end
    is_degraded = count >= majority
end

local function has_other_server(backend, name)
    for other, member in pairs(backend.members) do
        if other ~= name and member.is_up and member.has_weight then
            return true
        end
    end
    return false
end

-- Requests in progress go on, because the node is only slow.
local function drain_apis(backend)
    for name, member in pairs(backend.members) do
        local must_drain = name == degraded and has_other_server(backend, name)
        if must_drain and not member.is_drained then
            member.server:set_drain()
        elseif member.is_drained and not must_drain then
            member.server:set_ready()
        end
        member.is_drained = must_drain
    end
end

core.register_fetches("degraded_node", function() return degraded or "" end)
core.register_fetches("is_degraded", function() return is_degraded and "yes" or "no" end)

core.register_init(find_nodes)   -- after slow_servers.lua has listed the servers

run_periodically("degraded_node", POLL_MS, function()
    local backend = core.backends.opinions   -- only with three or more controllers
    if not backend then
        return
    end
    local now = slow_servers.now_ms()
    for _, node in pairs(nodes) do
        record_checks(node, now)
    end
    evaluate(now)
    for _, service in ipairs(degraded and nodes[degraded].services or {}) do
        if service.kind == "database" or service.kind == "cache" then
            service.member.server:check_force_down()
        end
    end
    for _, each in ipairs(slow_servers.backends) do
        if each.kind == "api" then
            drain_apis(each)
        end
    end
    hear_opinions(backend.servers, now)
end)
