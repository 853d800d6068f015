-- Keeps all sessions of a backend on the server in its single-entry stick table.
--
-- A server that is marked down loses its sessions anyway. But the entry can also change while both servers are
-- up: a HAProxy that held the VIP during a partition shares its own choice when it returns. New sessions go
-- there, while pooled ones would stay on the old server, and two databases would take writes.
--
-- HAProxy loads it with lua-load. Installed as /usr/lib/fournines/one_member.lua.

local PAUSE_MS = 1000
local KEY = "1"   -- stick on int(1)

local function is_up(server)
    return server and server:get_stats().status:sub(1, 2) == "UP"
end

local function gather(backend, name, member)
    for other, server in pairs(backend.servers) do
        local sessions = server:get_stats().scur
        if other ~= member and sessions > 0 then
            server:shut_sess()
            core.log(core.warning, string.format(
                "%s: %d sessions ended that were still with %s, while new ones go to %s",
                name, sessions, other, member))
        end
    end
end

local before = {}

run_periodically("one_member", PAUSE_MS, function()
    for name, backend in pairs(core.backends) do
        local entry = backend.stktable and backend.stktable:lookup(KEY)
        local member = entry and entry.server_key
        -- Two polls must agree, so that a flapping entry does not close sessions each time.
        -- If a full table could not record a new choice, the entry's server is down.
        if member and member == before[name] and is_up(backend.servers[member]) then
            gather(backend, name, member)
        end
        before[name] = member
    end
end)
